/**
 * Models the work that agents add to a hub's hour. Their reports write no rows (REG-13). The figures for gossip were
 * counted with `npm run bench -- agent-hours`, where each report moves a load by up to 0.02.
 */
import type { Federation, FederationHub, HubWork } from "../../../hub-core/base/config/index.ts";
import { leanHubsOf } from "../../../hub-core/base/config/lean-hubs.ts";
import type { DurationMs } from "../../../hub-core/base/types.ts";
import type { BilledProfile } from "./idle-work.ts";

const HOUR_MS = 3_600_000;
/** A third of the TTL that an agent gives a cluster without a check. */
export const REPORT_EVERY_MS: DurationMs = 5_000;
/** Gossip's messages in an hour for each cluster that a hub holds. An upper hub also gets its children's acknowledgements. */
const GOSSIP = {
  responsive: { local: 13, upper: 24 },
  economy: { local: 46, upper: 117 },
} as const;
/** Hubs that never rest batch their gossip (GOSSIP-34). This allows three messages a second on each of seven links. */
const MOST_BATCHED = 3 * 7 * 3_600;
/** A cautious assumption for the timers that follow a message. With 600 agents, hubs were awake all the time. */
const AWAKE_MS_PER_MESSAGE: DurationMs = 500;

/** `agents` is their number in the whole federation. They are spread evenly over the hubs of the lowest tier. */
export function withAgents(
  idle: HubWork,
  federation: Federation,
  hub: FederationHub,
  profile: BilledProfile,
  agents: number,
): HubWork {
  if (agents === 0) return idle;
  const owners = federation.hubs.filter(({ id }) => !federation.hubs.some(({ parent }) => parent === id));
  const each = agents / owners.length;
  const reports = owners.includes(hub) ? (each * HOUR_MS) / REPORT_EVERY_MS : 0;
  const isLean = leanHubsOf(federation, hub.parent).includes(hub.id);
  const held = isLean ? each * owners.filter(({ region }) => region === hub.region).length : agents;
  const unbatched = held * GOSSIP[profile][hub.tier === "local" ? "local" : "upper"];
  const gossip = profile === "responsive" ? Math.min(MOST_BATCHED, unbatched) : unbatched;
  return {
    ...idle,
    messagesReceived: idle.messagesReceived + Math.round(reports + gossip),
    awakeMs: Math.min(HOUR_MS, idle.awakeMs + Math.round(gossip * AWAKE_MS_PER_MESSAGE)),
  };
}
