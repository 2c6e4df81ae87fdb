/** Reads for a guard or a hint. Such a read must neither fail its command nor delay it for long. */
import type { BodyOf } from "../../../client/typed.ts";
import { type ApiCall, callOk, type Target } from "../../base/api.ts";

export const LOOK_UP_WITHIN_MS = 2_000;

/** Returns undefined if the edge refuses the call, or does not answer in time. */
export function lookUp<R>(target: Target, made: ApiCall<R>): Promise<BodyOf<R> | undefined> {
  return callOk(target, made, { timeoutMs: LOOK_UP_WITHIN_MS }).catch(() => undefined);
}
