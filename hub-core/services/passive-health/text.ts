/** Describes sick endpoints, for the command line and the console. */
import type { SickEndpointAnswer } from "./answers.ts";

/** Follows the name of the endpoint or its cluster. */
export function sickText({ service, ejected }: Pick<SickEndpointAnswer, "service" | "ejected">): string {
  return ejected ? `has lost the visitors of ${service}` : `fails the visitors of ${service}, and keeps them`;
}

/** Returns null if no endpoint is sick. An endpoint that keeps its visitors is the worse case. */
export function sickState(sick: readonly Pick<SickEndpointAnswer, "ejected">[] = []): string | null {
  if (sick.length === 0) return null;
  return sick.every(({ ejected }) => ejected) ? "lost visitors" : "fails visitors";
}
