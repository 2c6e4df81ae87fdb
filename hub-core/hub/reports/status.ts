/** What a hub says of itself: `GET /health`, `GET /api/status`, `GET /metrics`. */
import type { Millis } from "../../common/types.ts";
import { MEMBER_STATES, type MemberState } from "../../wire/catalog.ts";
import type { Group } from "../group.ts";
import type { Hub } from "../hub.ts";
import { consensusOf } from "./agreement-status.ts";
import { describeConfig } from "./config-view.ts";
import { coordinationOf } from "./coordination-status.ts";
import { type CostEstimate, estimateCost } from "./cost.ts";
import { healthOf } from "./health.ts";
import { childrenOf, limitsOf } from "./limits.ts";

export function statusOf(hub: Hub, now: Millis): Record<string, unknown> {
  const byGroup = <T>(view: (group: Group) => T): Record<string, T> =>
    Object.fromEntries(hub.groups.map((group) => [group.id, view(group)]));
  return {
    ...healthOf(hub, now),
    incarnation: hub.incarnation,
    config: describeConfig(hub.config),
    parent: hub.self.parent,
    children: childrenOf(hub),
    members: memberCounts(hub),
    groups: byGroup(({ membership }) => membership.status()),
    consensus: consensusOf(hub, now),
    coordination: coordinationOf(hub),
    catalog: hub.registry.status().catalog,
    state: hub.eventual.status(now),
    links: hub.links.greeted().map((link) => ({
      peer: link.peer,
      dialled_by: link.dialler === "us" ? hub.self.hubId : link.peer,
      protocol_version: link.greeting?.version ?? null,
      opened_at: new Date(link.openedAt).toISOString(),
      last_heard_at: new Date(link.lastHeardAt).toISOString(),
      bytes_sent: link.bytesSent,
      bytes_received: link.bytesReceived,
    })),
    limits: limitsOf(hub, now),
    cost: costOf(hub, now),
  };
}

// ── Parts of the status ──────────────────────────────────────────────────────────────────────────────────────────────

function memberCounts(hub: Hub): Record<MemberState, number> {
  const total = Object.fromEntries(MEMBER_STATES.map((state) => [state, 0])) as Record<MemberState, number>;
  for (const { membership } of hub.groups) {
    const counts = membership.counts();
    for (const state of MEMBER_STATES) total[state] += counts[state];
  }
  return total;
}

export function costOf(hub: Hub, now: Millis): CostEstimate {
  return estimateCost(now - hub.startedAt, {
    awakeMs: 1_000 * hub.metrics.value("federation_awake_seconds_total"),
    requests: hub.metrics.value("federation_requests_total") + hub.metrics.value("federation_peer_requests_total"),
    messagesReceived: hub.metrics.value("federation_socket_messages_total"),
    alarmsRung: hub.metrics.value("storage_alarms_rung_total"),
    alarmsSet: hub.metrics.value("storage_alarms_set_total"),
    rowsWritten: hub.metrics.value("storage_rows_written_total"),
    // All is in memory: storage is read when a hub starts.
    rowsRead: 0,
  });
}
