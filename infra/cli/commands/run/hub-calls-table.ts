/** The load on each hub, as `mpreg plan` prints it. */
import { FULL_LOCAL_HUBS, SMALL_REGION } from "../../../../hub-core/base/config/lean-hubs.ts";
import { counted } from "../../../base/plural.ts";
import type { Plan } from "../../../deploy/plan.ts";
import { table, wrapped } from "../../table.ts";

/** Cloudflare's soft limit for one Durable Object. */
const MAX_CALLS_PER_SECOND = 1_000;

export function hubCallLines(plan: Plan): string[] {
  const { hub_calls: hubs, hub_shortages, isolates } = plan;
  if (plan.rps + plan.site_rps + plan.heartbeat_rps === 0 && !plan.cached_reads)
    return [wrapped("Calls per second from edges to each hub: 0 without traffic (--rps).", "  ")];
  // The only region of a federation has no lean hubs (LEAN-1).
  const remedy =
    plan.regions.length === 1
      ? "Add local hubs"
      : `Add regions, or up to ${SMALL_REGION} local hubs in a region (in a larger one, edges use only ${FULL_LOCAL_HUBS} of them for calls other than heartbeats)`;
  const overloaded = hubs.filter(({ calls_per_second }) => calls_per_second > MAX_CALLS_PER_SECOND);
  const warning = `warning: ${overloaded.length} of these hubs would exceed the ${MAX_CALLS_PER_SECOND} calls a second that one Durable Object can answer. ${remedy}.`;
  const shortages = hub_shortages.map(
    ({ region, hubs, needed }) =>
      `warning: region ${region} needs ${counted(needed, "hub")} for ${counted(isolates, "busy isolate")}, and has ${hubs}. ${remedy}, so that a change typically reaches an isolate within 1 s.`,
  );
  return [
    wrapped(`Calls per second from edges to each hub (busy isolates in each region: ${isolates}):`, "  "),
    table(
      [
        { title: "hub", value: (one) => one.hub },
        { title: "region", value: (one) => one.region, spare: 2 },
        { title: "calls/s", value: (one) => one.calls_per_second.toFixed(1), align: "right" },
        { title: "of those syncs", value: (one) => one.syncs_per_second.toFixed(1), align: "right", spare: 1 },
        { title: "sync interval", value: (one) => `${(one.sync_interval_ms / 1_000).toFixed(2)} s`, align: "right" },
      ],
      hubs,
    ),
    ...(overloaded.length > 0 ? [wrapped(warning, "  ")] : []),
    ...shortages.map((shortage) => wrapped(shortage, "  ")),
  ];
}
