/** The interface between the kernel and a feature. CONTRIBUTING.md has an example. */

import type { Decisions } from "../admin/decisions/decisions.ts";
import type { HubConfig, Splits } from "../base/config/hub-config.ts";
import type { Announcement } from "../base/machine/announcement.ts";
import type { Added, FeatureTypes } from "../base/machine/feature-types.ts";
import type { Check, Context, Notice, ReplyContext } from "../base/machine/outbox.ts";
import type { Definitions } from "../base/telemetry/metric-catalog/index.ts";
import type { Metrics } from "../base/telemetry/metrics.ts";
import type { ClusterId, HubId, HubIdentity, Millis } from "../base/types.ts";
import type { FeatureRecord, RecordChange, RecordKind } from "../base/wire/record-kind.ts";
import type { Filtered, Registry } from "../catalog/registry/index.ts";
import type { Links } from "../protocols/links/index.ts";
import type { Membership } from "../protocols/membership/index.ts";
import type { Agreement } from "./agreement.ts";
import type { CatchUp } from "./catch-up.ts";
import type { HubEvent, HubOptions } from "./contract.ts";
import type { Departure } from "./departure.ts";
import type { CatalogUpdate } from "./requests/routes.ts";
import type { Amendments, RulesByKind } from "./requests/rules.ts";

export type FeatureName = keyof FeatureTypes;
export type States<Name extends FeatureName = FeatureName> = { readonly [N in Name]: FeatureTypes[N]["state"] };

/** Everything that a feature may use of the kernel. */
export interface Host {
  readonly self: HubIdentity;
  readonly config: HubConfig;
  readonly metrics: Metrics;
  readonly startedAt: Millis;
  readonly now: Millis;
  /** The runner's clock. Unlike `now`, it does not stand still after a step back. */
  readonly clock: Millis;
  readonly registry: Pick<
    Registry,
    | "audits"
    | "catalog"
    | "declared"
    | "fullness"
    | "mayLackClusters"
    | "publishRecord"
    | "inFlight"
    | "readiness"
    | "selfRecords"
    | "setEjected"
  >;
  readonly agreement: Pick<
    Agreement,
    "all" | "catalogChanged" | "elsewhere" | "of" | "readSecrets" | "settle" | "writeSecrets"
  >;
  readonly catchUp: Pick<CatchUp, "done">;
  readonly decisions: Pick<Decisions, "exclusion" | "removed">;
  readonly departure: Pick<Departure, "state">;
  readonly links: Pick<Links, "greeted">;
  readonly missingHubs: { readonly all: readonly HubId[] };
  readonly storage: { readonly shortage: string | null };
  readonly peers: {
    linked(): ReturnType<Membership["linked"]>;
    ping(id: HubId, ctx: Context): void;
    hearsOtherRegions(): boolean;
  };
  known(): HubIdentity[];
  announce(announcement: Announcement, ctx: Context): void;
}

/** The events that the kernel offers to features. */
export type FeatureEvent = Added<"event"> | Extract<HubEvent, { kind: "checked" }>;

/** Each function gets the same `View`: the host, the feature's own state, and the states of the features that it needs. */
export interface Feature<
  Name extends FeatureName,
  Needs extends FeatureName = never,
  View = Host & States<Name | Needs>,
> extends Hooks<View, Extract<Added<"record", Name>, FeatureRecord>> {
  readonly name: Name;
  /** A hub refuses to start without these. */
  readonly needs: readonly Needs[];
  readonly records: readonly RecordKind[];
  readonly requests: RulesByKind<View, Extract<Added<"request", Name>, { readonly kind: string }>>;
  /** Creates the feature's state. Only the features before it in the list have theirs at that time. */
  open(hub: Host & States<Needs>, options: HubOptions): FeatureTypes[Name]["state"];
}

/** A feature of any name, as the kernel sees it. */
export interface AnyFeature extends Hooks<Host & States, FeatureRecord> {
  readonly name: FeatureName;
  readonly needs: readonly FeatureName[];
  readonly records: readonly RecordKind[];
  readonly requests: object;
  open(hub: Host & States, options: HubOptions): unknown;
}

interface Hooks<View, Body extends FeatureRecord> {
  // ── The phases of a step, in order ─────────────────────────────────────────────────────────────────────────────────

  /** Until this has been true once, the kernel skips the feature's phases and ignores its deadline. Default: true. */
  isUsed?(hub: View): boolean;
  /** Runs with the kernel's timers, once the deadline has come. */
  tick?(hub: View, ctx: ReplyContext): void;
  /** Reads what the groups have committed, before the registry or any feature acts on it. */
  readLogs?(hub: View, ctx: ReplyContext): void;
  /** Acts on the changes of this step. It must cost only a few comparisons if there are none. */
  review?(hub: View, ctx: ReplyContext): void;
  /** Saves state. Unlike the other phases, this one also runs in the last step of a shutdown. */
  save?(hub: View, ctx: ReplyContext): void;
  nextDeadline?(hub: View): Millis;

  // ── What the feature hears about ───────────────────────────────────────────────────────────────────────────────────

  /** The registry has restored this hub's records. */
  started?(hub: View, ctx: ReplyContext): void;
  /** One of the feature's records has changed at any hub. */
  recordChanged?(hub: View, change: RecordChange<Body>): void;
  /** The hub did not run in this period, and so has watched nothing. */
  wasAbsent?(hub: View, from: Millis, until: Millis): void;
  noticed?(hub: View, notice: Notice): void;
  announced?(hub: View, announcement: Announcement, ctx: Context): void;
  /** A feature that returns true keeps the event from the later features, and from the kernel. */
  readonly events?: {
    readonly [E in FeatureEvent as E["kind"]]?: (hub: View, event: E, ctx: ReplyContext) => unknown;
  };

  // ── How it changes the kernel's work ───────────────────────────────────────────────────────────────────────────────

  /** The metrics that it records in `Host.metrics`, which must survive a restart. */
  readonly keptMetrics?: Definitions;
  readonly amends?: Amendments<View>;
  /** Replaces the configured splits. Only one feature may do that. */
  splits?(hub: View): Splits;
  /** The clusters of a service that get no clients, and therefore cannot replace one that goes into maintenance. */
  withheld?(hub: View, namespace: string, service: string): readonly ClusterId[];
  /** The clusters that each filter in use allows. A window must leave one of them. */
  filtered?(hub: View, ...name: Parameters<Filtered>): ReturnType<Filtered>;
  prepareCheck?(hub: View, check: Check): Check;
  /** Adds fields to every update of an edge's mirror. */
  describeCatalog?(hub: View): Partial<CatalogUpdate>;
}
