/** Everything that a hub knows about one host, and how it is shown. */

import { isoTime } from "../../base/time/iso-time.ts";
import type { HubId, Millis } from "../../base/types.ts";
import { typeOf } from "../../services/declaration/dns-values.ts";
import type { Clearance, DnsHost, ShownRecord } from "./answers.ts";
import { areSame, type DnsDecision, type Judged } from "./decision.ts";
import type { Observers } from "./observers.ts";
import type { HostReport } from "./records.ts";
import { cachedFor } from "./reports.ts";
import type { KeptHost, Target } from "./targets.ts";

export interface HostState {
  readonly kept: KeptHost;
  readonly targets: readonly Target[];
  readonly report: HostReport;
  readonly observers: Observers;
  /** The observers that cannot use the provider. */
  readonly faults: readonly { readonly hubId: HubId; readonly detail: string }[];
  readonly decision: DnsDecision;
}

const CUT_OFF = "this hub is cut off from most regions, so it changes nothing";

export const shown = (value: string): ShownRecord => ({ type: typeOf(value), value });

export function hostView(state: HostState, now: Millis): DnsHost {
  const { kept, report, decision, observers, faults } = state;
  const { namespace, host, settings, clusters } = kept;
  const fault = faults[0] && `${faults[0].detail} (from ${faults.map(({ hubId }) => hubId).join(", ")})`;
  return {
    namespace,
    host,
    delivery: clusters ? "dns" : "proxy",
    provider: settings.provider,
    ttl_ms: settings.ttl_ms,
    state: summaryOf(state),
    detail: fault ?? (observers.side === "minority" ? CUT_OFF : decision.exception),
    wanted: decision.wanted.map(shown),
    published: (report.published?.values ?? []).map(shown),
    addresses: decision.addresses.map((address) => ({
      ...shown(address.value),
      cluster_id: clusters ? address.server : null,
      hub_id: clusters ? null : address.server,
      state: address.state,
      reason: address.reason,
      ...clearanceOf(address, state, now),
    })),
    changes: (report.published?.changes ?? []).map(({ at, hubId, values, reason }) => ({
      at: isoTime(at),
      hub_id: hubId,
      records: values.map(shown),
      reason,
    })),
  };
}

/** A record that stays is named only when the others are clear, so that a node still waits for those. */
export function clearanceOfAll(all: readonly Clearance[]): Clearance {
  const waits = all.flatMap(({ clear_in_ms }) => clear_in_ms ?? []);
  const isOver = all.every(({ clear_in_ms, stays }) => clear_in_ms === 0 || stays !== null);
  return {
    clear_in_ms: waits.length < all.length ? null : Math.max(0, ...waits),
    stays: (isOver && all.find(({ stays }) => stays !== null)?.stays) || null,
  };
}

function summaryOf({ report, faults, decision }: HostState): DnsHost["state"] {
  if (report.pause.isOn) return "paused";
  if (faults.length > 0) return "failing";
  if (!report.published) return "unread";
  return areSame(decision.wanted, report.published.values) ? "in_sync" : "changing";
}

function clearanceOf(address: Judged, state: HostState, now: Millis): Clearance {
  const clear_in_ms = cachedFor(address.value, state.report.published, now);
  return { clear_in_ms, stays: clear_in_ms === null ? obstacleTo(address, state) : null };
}

function obstacleTo({ value, state }: Judged, { kept, report, observers, faults, decision }: HostState): string | null {
  if (report.pause.isOn) return `the records of ${kept.host} are paused`;
  if (observers.side === "minority") return CUT_OFF;
  if (faults[0] && faults.length === observers.hubs.length) return `the DNS provider fails: ${faults[0].detail}`;
  if (state !== "drained" || !decision.wanted.includes(value)) return null;
  return `${kept.host}: ${decision.exception || `no other address can replace ${value}`}`;
}
