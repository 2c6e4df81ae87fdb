/** Dispatches the result of an HTTP check to the registry (health checks), to failover by DNS or to the latency probes. */
import type { Context } from "../base/machine/outbox.ts";
import { REPORT_FRESH_MS } from "../catalog/routing/index.ts";
import type { HubEvent } from "./contract.ts";
import type { Hub } from "./hub.ts";

export function checked(
  hub: Pick<Hub, "dns" | "metrics" | "registry" | "latencyProber">,
  event: Extract<HubEvent, { kind: "checked" }>,
  ctx: Context,
): void {
  const { clusterId, token, outcome } = event;
  const { latencyProber } = hub;
  if (hub.dns.checked(token, outcome, ctx.now)) return;
  if (!latencyProber.awaits(token)) return hub.registry.checked(clusterId, token, outcome, ctx);
  hub.metrics.count("routing_soundings_total", 1, { outcome: outcome.kind });
  const publication = latencyProber.checked(token, outcome, ctx);
  if (publication) hub.registry.publish(publication.key, publication.record, "bulk", ctx.now + REPORT_FRESH_MS, ctx);
}
