/** One attempt at a tunnelled cluster, through whichever of its objects works. */
import { mayRepeat } from "../../../lib/proxy/decisions.ts";
import { Unsent } from "../../../lib/proxy/transport.ts";
import { OBJECTS } from "./limits.ts";
import type { Fault } from "./protocol.ts";

interface Attempt {
  readonly method: string;
  /** A streamed body can be sent only once, so a probe goes first. */
  readonly isStream: boolean;
  readonly needsProof: boolean;
}

/** Throws `Unsent` if the application has certainly not got the request. */
export async function throughAnyObject<A extends object>(
  { method, isStream, needsProof }: Attempt,
  call: (object: number, isProbe: boolean) => Promise<A | Fault>,
): Promise<A> {
  const first = Math.floor(Math.random() * OBJECTS);
  let mayHaveArrived = false;
  let fault: Fault = "closed";
  for (let turn = 0; turn < OBJECTS && fault !== "refused"; turn++) {
    const object = (first + turn) % OBJECTS;
    const proof = needsProof || isStream ? await call(object, true) : null;
    if (typeof proof === "string") {
      fault = proof;
      continue;
    }
    const answer = await call(object, false);
    if (typeof answer !== "string") return answer;
    fault = answer;
    mayHaveArrived ||= fault === "lost" || fault === "broken";
    if (isStream || fault === "broken" || (mayHaveArrived && !mayRepeat(method, "broken"))) break;
  }
  throw mayHaveArrived
    ? new Error("the request broke off in the tunnel")
    : new Unsent(`cannot connect through the tunnel: ${fault}`);
}
