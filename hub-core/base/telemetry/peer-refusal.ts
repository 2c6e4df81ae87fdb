/** The reasons for which a hub refuses a peer. Metrics and logs use the same values. */
import type { Log, LogFields } from "./log-events.ts";
import type { Metrics } from "./metrics.ts";

export const PEER_REFUSALS = [
  /** The token is missing or is not signed with the federation's key. */
  "unauthenticated",
  "expired",
  "replayed",
  "wrong_federation",
  /** The token is addressed to another hub, or the peer's hello does not match the identity in its token. */
  "wrong_hub",
  "wrong_region",
  "wrong_tier",
  "unknown_tier",
  "version",
  "no_hello",
] as const;
export type PeerRefusal = (typeof PEER_REFUSALS)[number];

export function refusePeer(reason: PeerRefusal, fields: LogFields, metrics: Metrics, log: Log): void {
  metrics.count("federation_peers_refused_total", 1, { reason });
  log("warn", "peer_refused", { reason, ...fields });
}
