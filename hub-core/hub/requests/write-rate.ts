/** Limits each caller's write rate, so that a runaway client cannot starve the others. */
import type { Caller } from "../../base/caller.ts";
import type { LimitsConfig } from "../../base/config/hub-config.ts";
import { type Reply, refused } from "../../base/problem.ts";
import { isoTime } from "../../base/time/iso-time.ts";
import { RateLimit } from "../../base/time/rate-limit.ts";
import type { DurationMs, Millis } from "../../base/types.ts";
import type { Request } from "./requests.ts";

/**
 * A caller may use the write allowance of this period in one burst, for example to register all its clusters at once.
 */
const BURST_MS: DurationMs = 10_000;

/** Writes are limited because they cost storage and traffic. Reads, drains and shutdowns never are. */
const IS_LIMITED: Readonly<Record<Request["kind"], boolean>> = {
  "cluster-register": true,
  "cluster-heartbeat": true,
  "cluster-remove": true,
  "hub-remove": true,
  "cluster-drain": true,
  "cluster-undrain": true,
  "cluster-maintenance": true,
  "cluster-maintenance-end": true,
  "canary-start": true,
  "canary-stop": true,
  "canary-clear": true,
  "canary-restore": true,
  "latency-report": true,
  "lease-grant": true,
  "lease-renew": true,
  "lease-revoke": true,
  "dns-pause": true,
  "notifications-test": true,
  "proposal-create": true,
  "proposal-vote": true,
  "proposal-withdraw": true,
  "state-put": true,
  "state-delete": true,
  "state-transaction": true,
  "state-advance": true,
  "state-eventual-put": true,
  "state-eventual-delete": true,
  "state-eventual-restore": true,
  "test-message-start": true,
  "audit-note": true,
  "active-promote": true,
  // A site is down until its promotion is reported.
  "active-report": false,
  "active-restore": true,
  "active-leases": false,
  "active-list": false,
  "sites-write": true,
  // A plan writes nothing, but can keep the hub busy as long as many writes.
  "sites-plan": true,
  "sites-switch": true,
  // The cluster's owner already limits how often it checks.
  "cluster-check": false,
  // Only observations that improve a prediction cause a write.
  "latency-bounds": false,
  "audit-list": false,
  "canary-export": false,
  "canary-list": false,
  "incident-list": false,
  "incident-end": true,
  "incident-get": false,
  "group-log-get": false,
  "group-log-export": false,
  "group-log-repair": false,
  "log-read": false,
  drain: false,
  undrain: false,
  shutdown: false,
  health: false,
  status: false,
  metrics: false,
  mirror: false,
  "edge-sync": false,
  "decisions-made": false,
  "decision-get": false,
  "decision-replay": false,
  config: false,
  locate: false,
  "group-list": false,
  route: false,
  paths: false,
  topology: false,
  "traffic-read": false,
  "cluster-use": false,
  "requests-read": false,
  "registry-status": false,
  "cluster-list": false,
  "cluster-get": false,
  "service-list": false,
  "service-get": false,
  "gossip-stats": false,
  "test-message-report": false,
  "consensus-status": false,
  "dns-list": false,
  "dns-entrance": false,
  "notifications-list": false,
  "proposal-list": false,
  "proposal-get": false,
  "vote-statistics": false,
  "state-get": false,
  "state-list": false,
  "state-watch": false,
  "watch-cancel": false,
  "state-eventual-get": false,
  "state-eventual-list": false,
  "state-eventual-export": false,
  "state-conflicts": false,
  "lease-get": false,
  "lease-list": false,
  "site-hosts": false,
  "sites-backup": false,
  "sites-export": false,
  "sites-list": false,
  "sites-progress": false,
  "service-hosts": false,
  "sites-versions": false,
};

export class WriteRate {
  readonly #limits: LimitsConfig;
  readonly #rate: RateLimit;

  constructor(limits: LimitsConfig) {
    this.#limits = limits;
    this.#rate = new RateLimit({ perSecond: () => limits.maxWritesPerSecond, burstMs: BURST_MS });
  }

  /**
   * Returns 429, or null to proceed. Callers are identified by token subject or token id. Unidentified callers share
   * one bucket.
   */
  refusal({ kind }: Request, caller: Caller | undefined, now: Millis): Reply | null {
    if (!IS_LIMITED[kind]) return null;
    const freesAt = this.#rate.take(caller?.subject || caller?.tokenId || "", now);
    if (freesAt === null) return null;
    const max = this.#limits.maxWritesPerSecond;
    const detail = `This hub takes ${max} writes per second from one caller, with bursts of ten times that number. Nothing was applied.`;
    const extra = { limit: max, frees_at: isoTime(Math.ceil(freesAt)) };
    return refused(429, "rate_limited", detail, extra);
  }

  cleanUp(now: Millis): number {
    return this.#rate.cleanUp(now);
  }

  /** Returns the usage of the busiest caller. */
  usage(now: Millis): { readonly used: number; readonly max: number } {
    const max = this.#limits.maxWritesPerSecond;
    return { used: Math.round(this.#rate.used(now) * max), max };
  }
}
