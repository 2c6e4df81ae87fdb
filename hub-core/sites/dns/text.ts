/** Describes DNS records alike in the API's errors, the commands and the console. */
import type { ShownRecord, TakenOver } from "./answers.ts";

export const UNSHARED =
  "this hub is cut off from other regions, which go on as before. Repeat the command at one of their hubs";

export function recordsText(records: readonly ShownRecord[]): string {
  return records.map(({ type, value }) => `${type} ${value}`).join(", ") || "none";
}

export function takenOverText({ host, present, candidates }: TakenOver): string {
  const among = candidates.length > 0 ? recordsText(candidates) : "the nodes' addresses";
  const moves = present?.length !== 0 && !present?.some(({ value }) => candidates.some((each) => each.value === value));
  const gap = moves
    ? ". If those have no certificate for it yet, https fails until they get one. docs/guides/DNS-FAILOVER.md shows how to avoid that"
    : "";
  return `The hubs take over the DNS records of ${host} (now ${present ? recordsText(present) : "unknown"}), and choose among ${among}${gap}`;
}
