/** An isolate's state for services: their declared rules, the leases, and the traffic that it has not reported yet. */
import type { Deployment, Env } from "../../../durable-objects/deployment/index.ts";
import { hash32 } from "../../../hub-core/base/random.ts";
import type { AnswerTo } from "../../../hub-core/hub/index.ts";
import { filterOf } from "../../../hub-core/services/serving/visitor-filter.ts";
import {
  MAX_DRAINED,
  type TrafficBatch,
  TrafficInbox,
  TrafficOutbox,
} from "../../../hub-core/services/traffic/batches.ts";
import { countryOf } from "../../../hub-core/services/traffic/figures.ts";
import { FilterReports, visitorMark } from "../../../hub-core/services/traffic/filter-reports.ts";
import { ejectionsIn, type Findings } from "../../../hub-core/services/traffic/findings.ts";
import { peerKeysOf } from "../../../lib/env.ts";
import type { IsolateClock } from "../../../lib/isolate-clock.ts";
import { LeaseKeeper } from "../../../lib/single-active/lease-keeper.ts";
import type { FeatureState, Proxied, Visited } from "../isolate/feature-state.ts";
import type { HubClient, SyncFields } from "../replica/index.ts";
import { HeldSites } from "./held-sites.ts";
import { EdgeLeases, type LeasingEdge } from "./leases.ts";

/** Proxies keep what they have derived from the findings while those stay the same object. */
const ALL_WELL: Findings = { usual_times: [] };

export class ServiceState implements FeatureState {
  rules: HeldSites | null = null;
  findings: Findings = {};
  readonly #filters = new FilterReports();
  readonly traffic = new TrafficOutbox(() => crypto.randomUUID(), MAX_DRAINED, this.#filters);
  readonly #edge: LeasingEdge;
  readonly #fromSites = new TrafficInbox();

  constructor(env: Env, deployment: Deployment, clock: IsolateClock) {
    this.#edge = { deployment, peerKeys: peerKeysOf(env), leases: new LeaseKeeper(clock) };
  }

  get hasMore(): boolean {
    return this.traffic.hasNextBatch;
  }

  get hasFailure(): boolean {
    return this.traffic.hasFailure;
  }

  get isFailureNew(): boolean {
    return this.traffic.isFailureNew;
  }

  get received(): Partial<AnswerTo<"edge-sync">> {
    const { rules, findings } = this;
    return { ...(rules && { rules: { digest: rules.digest, rules: rules.rules } }), ...findings };
  }

  get essence(): string {
    return `${this.rules?.digest} ${ejectionsIn(this.findings)}`;
  }

  outgoing(withReports: boolean): SyncFields {
    const traffic = withReports && this.traffic.next();
    return { ...(traffic && { traffic }), rulesDigest: this.rules?.digest ?? null };
  }

  delivered({ traffic }: SyncFields): void {
    this.traffic.acknowledge(traffic);
  }

  receive({ catalog, cautions, usual_times, rules }: AnswerTo<"edge-sync">): void {
    this.findings = cautions || usual_times?.length !== 0 ? { cautions, usual_times } : ALL_WELL;
    // A hub that has just started with empty storage must not make the isolate forget the sites.
    if (rules && (catalog?.synced || this.rules === null)) this.rules = new HeldSites(rules);
  }

  leases(client: HubClient): EdgeLeases {
    return new EdgeLeases(this.#edge, client);
  }

  proxied({ namespace, service, trail, status, tried, tookMs, isSteered, isVisit, cohort, country }: Proxied): void {
    const now = Date.now();
    const trouble = trail.trouble(now);
    if (trouble) this.traffic.troubled.add(trouble);
    const origin = countryOf(country) ?? this.#edge.deployment.region.id;
    this.traffic.count(
      { namespace, service, site: "", isSteered, isVisit, cohort, tried, status, tookMs, origin },
      now,
    );
  }

  visited({ namespace, service, question, visitor, status, tried }: Visited): void {
    const visitors = [visitorMark(hash32(visitor))];
    const filter = filterOf(question);
    this.#filters.add({ namespace, service, filter, visitors, isServed: tried.length > 0, hasFailed: status >= 500 });
  }

  /** Passes on what a site Worker has counted, with the next sync. */
  relay(batch: TrafficBatch): void {
    for (const cluster of batch.busy ?? []) this.traffic.noteBusy(cluster, true);
    for (const sample of batch.samples ?? []) this.traffic.sample(sample, false);
    for (const request of batch.requests ?? []) this.traffic.troubled.add(request);
    this.traffic.relay(this.#fromSites.accept(batch));
  }
}

export function serviceStateOf({ feature }: { readonly feature: FeatureState | null }): ServiceState {
  if (feature instanceof ServiceState) return feature;
  throw new Error("this isolate was created without the state of services");
}
