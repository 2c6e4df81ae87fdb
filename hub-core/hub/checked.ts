/** Dispatches the result of an HTTP check to the registry (health checks) or to the latency probes. */
import type { Context } from "../common/outbox.ts";
import { REPORT_FRESH_MS } from "../routing/index.ts";
import type { HubEvent } from "./contract.ts";
import type { Hub } from "./hub.ts";

export function checked(
  hub: Pick<Hub, "metrics" | "registry" | "soundings">,
  event: Extract<HubEvent, { kind: "checked" }>,
  ctx: Context,
): void {
  const { clusterId, token, outcome } = event;
  const { soundings } = hub;
  if (!soundings.awaits(token)) return hub.registry.checked(clusterId, token, outcome, ctx);
  hub.metrics.count("routing_soundings_total", 1, { outcome: outcome.kind });
  const told = soundings.checked(token, outcome, ctx);
  if (told) hub.registry.publish(told.key, told.record, "bulk", ctx.now + REPORT_FRESH_MS, ctx);
}
