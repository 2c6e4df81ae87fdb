/** Connects eventual keys to the hub's origin log and idempotency table. */
import type { Context } from "../base/machine/outbox.ts";
import type { Reply } from "../base/problem.ts";
import { EventualState, type StateRequest } from "../protocols/state/index.ts";
import type { Hub } from "./hub.ts";

export type { EventualState };

/**
 * Creates the state machine for eventual keys. It accesses the registry lazily, because the registry is created later.
 */
export function openEventual(
  hub: Pick<Hub, "config" | "metrics" | "registry" | "self">,
  replica: number,
): EventualState {
  const { config, metrics, self } = hub;
  return new EventualState({
    self: self.hubId,
    replica,
    config,
    metrics,
    get catalog() {
      return hub.registry.catalog;
    },
    get confirmer() {
      return hub.registry.confirmations;
    },
    publish: (...publication) => hub.registry.publish(...publication),
  });
}

export function answerState(
  hub: Pick<Hub, "decisions" | "eventual" | "registry">,
  request: StateRequest,
  ctx: Context,
): Reply {
  switch (request.kind) {
    case "state-eventual-put":
    case "state-eventual-delete":
      return hub.decisions.exclusion() ?? hub.registry.once(request, () => hub.eventual.request(request, ctx), ctx);
    case "state-eventual-restore":
      return hub.decisions.exclusion() ?? hub.eventual.request(request, ctx);
    default:
      return hub.eventual.request(request, ctx);
  }
}
