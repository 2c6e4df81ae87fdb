/** Test fixture: the feed of a region, whose rules and catalog the test edits. */

import type { Splits } from "../../hub-core/base/config/index.ts";
import type { ClusterView } from "../../hub-core/base/machine/catalog-view.ts";
import { hash32 } from "../../hub-core/base/random.ts";
import { SliceSource } from "../../hub-core/catalog/mirror/index.ts";
import {
  type ClusterSpec,
  clusterView,
  hubView,
  MemoryCatalog,
} from "../../hub-core/catalog/routing/testing/memory-catalog.ts";
import type { Leases } from "../../hub-core/services/active/lease.ts";
import type { ServiceRules, Site } from "../../hub-core/services/declaration/declaration.ts";
import type { Judge } from "../../hub-core/services/passive-health/judge.test-helper.ts";
import type { FeedAnswer, FeedRequest, SiteRules } from "../../hub-core/services/store/feed.ts";
import { singleActiveNames } from "../../hub-core/services/store/single-active.ts";
import { TrafficInbox } from "../../hub-core/services/traffic/batches.ts";
import type { TroubledRequest } from "../../hub-core/services/traffic/rows.ts";
import { TrafficTable } from "../../hub-core/services/traffic/table.ts";

export const HERE = { latitude: 0, longitude: 0 };
export const PEER_KEY = "the key by which the hubs of this test know each other";

type Written = Partial<Site> & Pick<Site, "hosts"> & { readonly pass?: string };

const DEFAULT_RULES = {
  affinity: "none",
  drain_time_ms: 600_000,
  timeout_ms: 120_000,
  max_request_bytes: 2 ** 30,
  request_headers: {},
  public: false,
} as const;

export class TestRegion {
  readonly catalog = new MemoryCatalog().putHub(hubView({ hubId: "hub", at: HERE }));
  rules: readonly SiteRules[] = [];
  splits: Splits = {};
  missingHubs: string[] | undefined;
  /** The hub's replica of the global keys. Without it, the feed is that of a local hub. */
  log: { id: number; revision: number } | undefined;
  isCurrent = true;
  pace: Pick<FeedAnswer, "wait_ms" | "freshness_ms"> = { wait_ms: 0 };
  /** The active cluster of all `single_active` services. Leases are renewed until `endsAt`, which announces a change. */
  active: { cluster_id: string; epoch: number; endsAt?: number; is_planned?: boolean } | null = null;
  leaseMs = 4_000;
  readonly troubled: TroubledRequest[] = [];
  judge: Judge | undefined;
  readonly reported: string[] = [];
  /** The traffic that site Workers have delivered. */
  readonly traffic = new TrafficTable();
  readonly #inbox = new TrafficInbox();
  readonly #source = new SliceSource(this.catalog);
  #digest = "";

  /** Replaces the namespace `default` with its next version. Its page `down.html` says "Back soon". */
  apply(sites: readonly Written[], services: readonly (Partial<ServiceRules> & { name: string })[]): void {
    const rules = {
      namespace: "default",
      version: (this.rules[0]?.version ?? 0) + 1,
      cookie_key: "the key of this test's cookies",
      sites: sites.map((site) => ({ paths: [], ...site })),
      services: services.map((service) => ({ ...DEFAULT_RULES, ...service })),
      pages: { "down.html": "<h1>Back soon</h1>" },
    };
    this.rules = [rules];
    this.#digest = String(hash32(JSON.stringify(rules)));
  }

  put(id: string, url: string, services: readonly string[], spec: ClusterSpec = {}): ClusterView {
    const offered = services.flatMap((name) => clusterView(id, { service: { name, ...spec.service } }).record.services);
    const record = { endpoints: [{ url, weight: 1 }], services: offered, ...spec.record };
    const cluster = clusterView(id, { ...spec, record });
    this.catalog.putCluster(cluster);
    return cluster;
  }

  leases(): Leases {
    const { cluster_id = null, epoch = 0, endsAt, is_planned } = this.active ?? {};
    const valid_ms = endsAt === undefined ? this.leaseMs : Math.max(0, endsAt - Date.now());
    const lease = { namespace: "default", cluster_id, epoch, valid_ms, is_changing: endsAt !== undefined, is_planned };
    const services = this.active ? [...(singleActiveNames(this.rules).get("default") ?? [])] : [];
    return { leases: services.map((service) => ({ ...lease, service })), renew_ms: this.leaseMs / 8 };
  }

  answer({ protocol_version, rules_digest, unreachable, traffic, ...holding }: FeedRequest): FeedAnswer {
    for (const row of this.#inbox.accept(traffic)) this.traffic.add(row, 0);
    this.troubled.push(...(traffic?.requests ?? []));
    this.judge?.report(traffic?.samples ?? [], Date.now());
    this.reported.push(...unreachable.map(({ cluster_id }) => cluster_id));
    const services = this.rules.flatMap((rules) => rules.services.map(({ name }) => name));
    return {
      protocol_version,
      hub_id: "hub",
      catalog_version: this.catalog.version,
      changed_at: 0,
      ...this.#source.update(services, null, protocol_version, holding),
      rules_digest: this.#digest,
      rules: rules_digest === this.#digest ? undefined : this.rules,
      splits: this.splits,
      missing_hubs: this.missingHubs,
      progress: this.log && { is_current: this.isCurrent, log: this.log, at: Date.now() },
      usual_times: [],
      ...this.judge?.health.findings(Date.now()),
      proxy: { max_attempts: 3, retry_budget: 0.1, private_endpoints: true },
      ...this.pace,
    };
  }
}
