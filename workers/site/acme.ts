/** Lets each copy renew its own certificate for the site's host. Only the copy that has ordered it knows the challenge. */
import type { DurationMs } from "../../hub-core/base/types.ts";
import type { Target } from "../../lib/proxy/candidates.ts";
import { NO_BODY } from "../../lib/proxy/payload.ts";
import type { Answer, Transport } from "../../lib/proxy/transport.ts";
import type { Visit } from "../../lib/visit/visit.ts";

/** A token has at least 128 bits, in base64url (RFC 8555 §8.3). */
const CHALLENGE = /^\/\.well-known\/acme-challenge\/[\w-]{22,128}$/;
const MAX_ASKED = 32;
const WITHIN_MS: DurationMs = 5_000;

export function isChallenge({ method, path }: Visit): boolean {
  return path.startsWith("/.") && method === "GET" && CHALLENGE.test(path);
}

/** Asks all copies at once, including standbys. Returns null if none has the challenge. */
export async function challengeAnswer<A extends Answer>(
  targets: readonly Target[],
  transport: Transport<A>,
): Promise<A | null> {
  const waiting = new Set<AbortController>();
  const stop = (): void => {
    for (const call of waiting) call.abort();
  };
  const timer = setTimeout(stop, WITHIN_MS);
  const answers = targets.slice(0, MAX_ASKED).map(async (target) => {
    const call = new AbortController();
    waiting.add(call);
    const answer = await transport.send(target, call.signal, { payload: NO_BODY, fence: undefined, needsProof: false });
    waiting.delete(call);
    // A single-page application answers every path with its HTML.
    if (call.signal.aborted || answer.status !== 200 || /html/i.test(answer.headers.get("content-type") ?? "")) {
      transport.discard(answer);
      throw new Error("this copy lacks the challenge");
    }
    stop();
    return answer;
  });
  return Promise.any(answers)
    .catch(() => null)
    .finally(() => clearTimeout(timer));
}
