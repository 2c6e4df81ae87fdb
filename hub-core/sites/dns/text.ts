/** Describes DNS records alike in the API's errors, the commands and the console. */
import type { ShownRecord, TakenOver } from "./answers.ts";

export function recordsText(records: readonly ShownRecord[]): string {
  return records.map(({ type, value }) => `${type} ${value}`).join(", ") || "none";
}

export function takenOverText({ host, present, candidates }: TakenOver): string {
  const among = candidates.length > 0 ? recordsText(candidates) : "the nodes' addresses";
  return `The hubs take over the DNS records of ${host} (now ${present ? recordsText(present) : "unknown"}), and choose among ${among}`;
}
