import type { HubId } from "../../../../hub-core/base/types.ts";
import type { ReplyTo } from "../../../../hub-core/hub/index.ts";
import type { EventualOp } from "../../../../hub-core/protocols/state/index.ts";
import { askInTurn, askSynced, type HubContext, membersElsewhere, writeKey } from "../../../hub-client/index.ts";

const WITHIN_MS = 6_000;

/** Hubs do not share idempotency keys for eventual writes, so only idempotent operations fail over. */
export function putEventual(c: HubContext, key: string, op: EventualOp): Promise<ReplyTo<"state-eventual-put">> {
  const idempotencyKey = writeKey(c);
  const effect = mayBeRepeated(op) ? "write" : "write-once";
  const question = { kind: "state-eventual-put", key, op, idempotencyKey } as const;
  return askInTurn(c, c.env.hubs.candidates, question, { withinMs: WITHIN_MS, effect, idempotencyKey });
}

export function deleteEventual(c: HubContext, key: string): Promise<ReplyTo<"state-eventual-delete">> {
  const idempotencyKey = writeKey(c);
  const question = { kind: "state-eventual-delete", key, idempotencyKey } as const;
  return askInTurn(c, withOthers(c), question, { withinMs: WITHIN_MS, effect: "write", idempotencyKey });
}

/** Yields this region's hubs and then remote ones, because a starting hub may not know the key yet. */
async function* withOthers({ env: { addressed, deployment, hubs } }: HubContext): AsyncGenerator<HubId> {
  yield* hubs.candidates;
  if (addressed === null) yield* membersElsewhere(deployment, hubs);
}

export function getEventual(c: HubContext, key: string): Promise<ReplyTo<"state-eventual-get">> {
  return askSynced(c, { kind: "state-eventual-get", key });
}

/**
 * Whether applying `op` at two hubs is harmless. A counter would count twice, and an mv register would gain a sibling.
 */
function mayBeRepeated(op: EventualOp): boolean {
  const { type } = op.type === "map" && op.op === "update" ? op.update : op;
  return type === "lww" || type === "set" || type === "map";
}
