/**
 * A hub is the kernel's state machines and a list of features. It turns events into effects and performs no I/O.
 * contract.ts has the runner's duties, and steps.ts the order of the work.
 */

import { AuditTrail } from "../admin/audit/trail.ts";
import { Decisions } from "../admin/decisions/decisions.ts";
import { Founding } from "../admin/group-logs/founding.ts";
import { SplitGroups } from "../admin/group-logs/split-groups.ts";
import { ownConfig } from "../base/config/hot-settings.ts";
import type { HubConfig } from "../base/config/hub-config.ts";
import { LocalHealth } from "../base/load/local-health.ts";
import { Random } from "../base/random.ts";
import { Metrics } from "../base/telemetry/metrics.ts";
import type { HubId, HubIdentity, Millis } from "../base/types.ts";
import { Majority, MirrorSource, MirrorWaits, Pacer } from "../catalog/mirror/index.ts";
import type { Registry } from "../catalog/registry/index.ts";
import { DecisionLog } from "../catalog/replay/index.ts";
import { CallerVotes, Router } from "../catalog/routing/index.ts";
import { Coordination } from "../protocols/coordination/index.ts";
import { TestMessages } from "../protocols/gossip/index.ts";
import type { Links } from "../protocols/links/index.ts";
import type { EventualState } from "../protocols/state/index.ts";
import { ActingCoordinator } from "./acting-coordinator.ts";
import type { Agreement } from "./agreement.ts";
import { answerWithClaims } from "./answer.ts";
import { CatchUp } from "./catch-up.ts";
import type { Crash, Effect, HubEvent, HubOptions } from "./contract.ts";
import { Departure } from "./departure.ts";
import { Directory } from "./directory.ts";
import type { StepContext } from "./effects.ts";
import { type Group, openGroups } from "./group.ts";
import { GroupLookup } from "./group-lookup.ts";
import { HubsAbove } from "./hubs-above.ts";
import { Identity } from "./identity.ts";
import { KeptCounts } from "./kept-counts.ts";
import { Claims } from "./lean/claims.ts";
import { LeanRole } from "./lean/role.ts";
import { MissingHubs } from "./missing-hubs.ts";
import type { Request } from "./requests/requests.ts";
import { RequestTable } from "./requests/table.ts";
import { WriteRate } from "./requests/write-rate.ts";
import { RunningFeatures } from "./running-features.ts";
import { Shedding } from "./shedding.ts";
import { Steps } from "./steps.ts";
import { groupPartsOf, openAgreement, openEventual, openLinks, openRegistry, type Setup } from "./wiring.ts";

const MAX_TEST_MESSAGES = 64;

export class Hub {
  readonly self: HubIdentity;
  readonly config: HubConfig;
  readonly softwareVersion: string;
  readonly build: string | null;
  readonly startedAt: Millis;
  /** Set if this hub was restarted after a crash. */
  readonly crashed: Crash | null;

  // The federation: who is in it, and how they are linked.
  readonly identity: Identity;
  readonly directory: Directory;
  readonly groupLookup: GroupLookup;
  readonly links: Links;
  readonly tests: TestMessages;
  readonly catchUp: CatchUp;
  readonly missingHubs: MissingHubs;
  readonly departure: Departure = new Departure(this);

  // Shared state: agreed on with Raft, or merged.
  readonly founding: Founding;
  readonly agreement: Agreement;
  readonly splitGroups: SplitGroups = new SplitGroups(this);
  readonly coordination: Coordination;
  readonly hubsAbove: HubsAbove;
  readonly actingCoordinator: ActingCoordinator;
  readonly decisions: Decisions;
  readonly eventual: EventualState;

  // The catalog, and routing from it.
  readonly registry: Registry;
  readonly lean: LeanRole;
  readonly claims: Claims;
  readonly router: Router;
  readonly callerVotes: CallerVotes;
  readonly mirror: MirrorSource;
  readonly majority: Majority;
  readonly pacer = new Pacer();
  readonly waits: MirrorWaits<StepContext>;
  readonly decided: DecisionLog;

  // Requests, and the hub's own condition.
  readonly requests: RequestTable;
  readonly writeRate: WriteRate;
  readonly audit: AuditTrail;
  readonly metrics = new Metrics();
  readonly keptCounts: KeptCounts;
  readonly health = new LocalHealth();
  readonly shedding = new Shedding(this.metrics);
  /** `shortage` is a clause such as "the disk under hub-a is full". `isLost` is about the hub's earlier storage. */
  readonly storage: { readonly isLost: boolean; shortage: string | null };
  /** Set if this global hub was introduced to a second one, which is a configuration error. */
  otherGlobal: { readonly hubId: HubId; readonly at: Millis } | null = null;
  /** When another running instance of this hub was last detected. */
  clonedAt: Millis | null = null;

  readonly features: RunningFeatures;
  readonly steps: Steps;
  /** The time of the latest step. It never goes back. */
  now: Millis;
  /** The runner's clock at the latest step. */
  clock: Millis;

  constructor(options: HubOptions, now: Millis) {
    const { stored, features, relays } = options;
    const config = ownConfig(options.config);
    const self = config.hub;
    const metrics = this.metrics;
    const random = new Random(options.seed);
    const records = [...features.flatMap((feature) => feature.records), ...relays];
    const setup: Setup = { options, records, random, instance: random.uint32() };
    this.self = self;
    this.config = config;
    this.softwareVersion = options.softwareVersion;
    this.build = options.build ?? null;
    this.startedAt = this.now = this.clock = now;
    this.crashed = options.crashed ?? null;
    this.storage = { isLost: stored.isLost ?? false, shortage: null };
    this.requests = new RequestTable(features);
    this.writeRate = new WriteRate(config.limits, metrics);
    const keptMetrics = Object.assign({}, ...features.map((feature) => feature.keptMetrics));
    this.keptCounts = new KeptCounts(metrics, keptMetrics, stored.counts ?? null, now);
    this.catchUp = new CatchUp(this, stored.identity === null);
    this.missingHubs = new MissingHubs(this, stored);

    this.identity = new Identity(stored.identity, random, now);
    this.directory = new Directory(self.hubId, [...config.seeds, ...config.above, ...stored.peers], metrics);
    this.groupLookup = new GroupLookup({
      directory: this.directory,
      catalog: () => this.registry.catalog,
      isRemoved: ({ region }) => region !== self.region && this.decisions.removed.has(region),
    });
    this.coordination = new Coordination(self);
    this.links = openLinks(this, setup);
    this.eventual = openEventual(this);
    this.registry = openRegistry(this, setup);
    this.audit = new AuditTrail(self.hubId, this.registry.audits, stored, metrics);
    const parts = groupPartsOf(this, setup);
    this.groupLookup.groups = openGroups(parts);
    this.hubsAbove = new HubsAbove(this, stored.peers);
    this.actingCoordinator = new ActingCoordinator(this, parts);

    this.lean = new LeanRole(this);
    this.claims = new Claims(this, setup.instance, (asked, ctx) => answerWithClaims(this, asked, ctx));
    const { catalog } = this.registry;
    this.mirror = new MirrorSource(self.hubId, catalog);
    this.majority = new Majority(catalog, self, () => this.decisions.removed);
    this.waits = new MirrorWaits(catalog, this.mirror, this.pacer);
    this.decided = new DecisionLog(this.mirror, metrics);
    this.callerVotes = new CallerVotes(metrics);
    this.router = new Router({ self, catalog, config: config.limits, metrics, random });
    this.tests = new TestMessages({ self, random, limit: MAX_TEST_MESSAGES, resendMs: config.gossip.intervalMs });

    this.decisions = new Decisions({ config, file: options.config, hub: this });
    this.founding = new Founding(this, config.seedUrls ?? []);
    this.agreement = openAgreement(this, setup);
    this.features = new RunningFeatures(this, options);
    this.steps = new Steps(this);
  }

  /** Processes one event and returns the effects that the runner must perform, in order. */
  step(event: HubEvent, now: Millis): Effect[] {
    this.now = Math.max(this.now, now);
    this.clock = now;
    return this.steps.take(event);
  }

  /** Estimates the size of an answer before it is built. It is 0 if the answer is always small. */
  answerBytes(request: Request): number {
    const rules = this.requests.of(request);
    return rules?.answerBytes?.(rules.viewOf(this), request) ?? 0;
  }

  get incarnation(): number {
    return this.identity.incarnation;
  }

  get groups(): readonly Group[] {
    return this.groupLookup.groups;
  }

  groupFor(hub: HubIdentity): Group | undefined {
    return this.groupLookup.groupFor(hub);
  }

  find(id: HubId): HubIdentity | undefined {
    return this.groupLookup.find(id);
  }

  /** Every hub whose address this one knows, in id order. */
  known(): HubIdentity[] {
    const hubs = new Map([...this.registry.catalog.hubs(), ...this.directory.all()].map((hub) => [hub.hubId, hub]));
    hubs.delete(this.self.hubId);
    return [...hubs.values()].sort((a, b) => (a.hubId < b.hubId ? -1 : 1));
  }
}
