/**
 * Decides whether to retry an RPC that a Durable Object restart interrupted. The platform restarts objects on every
 * deployment and at arbitrary times.
 */
import { isConsensusRequest, isWrite } from "../../hub-core/consensus/index.ts";
import type { Request as HubRequest } from "../../hub-core/hub/index.ts";

/** Delay before the retry. A hub loads in tens of milliseconds. */
export const AGAIN_AFTER_MS = 50;

/** See https://developers.cloudflare.com/durable-objects/best-practices/error-handling for these error flags. */
export function wasRestarted(error: unknown): boolean {
  const { retryable, overloaded } = (error ?? {}) as { readonly retryable?: boolean; readonly overloaded?: boolean };
  return retryable === true && overloaded !== true;
}

/** Whether the request is idempotent when it is sent to the same hub again. */
export function mayRepeat(question: HubRequest): boolean {
  if ("idempotencyKey" in question && question.idempotencyKey !== undefined) return true;
  switch (question.kind) {
    case "test-message-start":
    case "state-eventual-put":
    case "state-eventual-delete":
      return false;
    default:
      return !(isConsensusRequest(question) && isWrite(question));
  }
}
