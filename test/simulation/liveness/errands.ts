/** The requests that must succeed after the faults. Each errand removes what it has created. */

import { cluster, declaration, service } from "../../../hub-core/apply/sites.test-helper.ts";
import type { GroupId, HubIdentity, Millis } from "../../../hub-core/base/types.ts";
import { NEWEST_VERSION } from "../../../hub-core/base/wire/versions.ts";
import type { AnswerTo, Request, RequestOf } from "../../../hub-core/hub/index.ts";
import type { Script } from "../operator/commands.ts";
import { route } from "../workload/requests.ts";

export interface Caller {
  /** No other name begins with this one. */
  readonly name: string;
  readonly hub: HubIdentity;
  now(): Millis;
  /** Repeats the request until it succeeds. */
  get<K extends Request["kind"]>(request: RequestOf<K>): Script<AnswerTo<K>>;
  /** Like `get`, but returns undefined if a condition of the request does not hold. */
  commit(request: Request): Script<unknown>;
  /** Repeats the request until the answer is 404. */
  miss(request: Request): Script;
}

export type Errand = (caller: Caller) => Script;

const PLANS = 3;
const HOUR_MS = 3_600_000;

export function errandsIn(group: GroupId): Errand[] {
  function* keys({ name: key, get }: Caller): Script {
    const { version } = yield* get({ kind: "state-put", group, key, value: 1 });
    yield* get({ kind: "state-get", group, key, consistency: "linearizable" });
    yield* get({ kind: "state-watch", group, prefix: key, since: version, waitMs: 0 });
    yield* get({ kind: "state-delete", group, key });
    yield* get({ kind: "state-transaction", group, conditions: [], writes: [{ kind: "delete-prefix", prefix: key }] });
  }
  function* reads({ name: key, get, miss }: Caller): Script {
    yield* miss({ kind: "state-get", group, key, consistency: "stale" });
    yield* miss({ kind: "state-get", group, key, consistency: "linearizable" });
    yield* get({ kind: "state-list", group, prefix: key, consistency: "linearizable" });
    yield* get({ kind: "proposal-list", group });
    yield* get({ kind: "vote-statistics", group });
  }
  function* leases({ get }: Caller): Script {
    const { lease_id: lease } = yield* get({ kind: "lease-grant", group, ttlMs: HOUR_MS });
    yield* get({ kind: "lease-renew", group, lease });
    yield* get({ kind: "lease-get", group, lease });
    yield* get({ kind: "lease-list", group });
    yield* get({ kind: "lease-revoke", group, lease });
  }
  function* proposals({ name: key, get }: Caller): Script {
    yield* get({ kind: "proposal-create", group, proposalKind: "write", key, value: 1 });
    yield* get({ kind: "state-delete", group, key });
  }
  return [keys, reads, leases, proposals];
}

function* clusters({ name, hub, now, get, miss }: Caller): Script {
  const clusterId = name;
  const endpoints = [{ url: `https://${name}.example` }];
  const added = { clusterId, region: hub.region, endpoints, services: [{ name }], ttlMs: HOUR_MS };
  yield* get({ kind: "cluster-register", cluster: added });
  yield* get({ kind: "cluster-heartbeat", clusterId });
  yield* get({ kind: "cluster-get", clusterId });
  yield* get({ kind: "service-get", name });
  yield* get(route(name, hub.coordinates));
  yield* get({ kind: "cluster-drain", clusterId });
  yield* get({ kind: "cluster-undrain", clusterId });
  // The only cluster of a service gets no maintenance window.
  yield* get({ kind: "cluster-register", cluster: { ...added, services: [] } });
  yield* get({ kind: "cluster-maintenance", clusterId, startsAt: now() + HOUR_MS, endsAt: now() + 2 * HOUR_MS });
  yield* get({ kind: "cluster-maintenance-end", clusterId });
  yield* get({ kind: "cluster-remove", clusterId });
  yield* miss({ kind: "cluster-get", clusterId });
}

function* eventualKeys({ name: key, get, miss }: Caller): Script {
  yield* get({ kind: "state-eventual-put", key, op: { type: "lww", op: "set", value: 1 } });
  yield* get({ kind: "state-eventual-get", key });
  yield* get({ kind: "state-eventual-list", prefix: key });
  yield* get({ kind: "state-eventual-delete", key });
  yield* miss({ kind: "state-eventual-get", key });
}

const REPORTS = [
  "cluster-list",
  "config",
  "consensus-status",
  "gossip-stats",
  "group-list",
  "health",
  "metrics",
  "registry-status",
  "service-list",
  "state-conflicts",
  "state-eventual-export",
  "status",
  "topology",
] as const;

function* reports({ hub, get }: Caller): Script {
  for (const kind of REPORTS) yield* get({ kind });
  yield* get({ kind: "audit-list", limit: 1 });
  yield* get({ kind: "locate", hubId: hub.hubId });
  yield* get({ kind: "mirror", standing: null, protocolVersion: NEWEST_VERSION });
}

export const CATALOG_ERRANDS: readonly Errand[] = [clusters, eventualKeys, reports];

const SITE_REPORTS = ["active-list", "canary-list", "dns-list", "notifications-list", "sites-list"] as const;

export function* siteReports({ get }: Caller): Script {
  for (const kind of SITE_REPORTS) yield* get({ kind });
  yield* get({ kind: "incident-list", limit: 1 });
  yield* get({ kind: "sites-backup" });
}

export function* siteChanges({ name: namespace, hub, get, commit }: Caller): Script {
  const asked = { kind: "sites-plan", namespace, allow: [], edges: [], cookieKey: "" } as const;
  for (const services of [[service(namespace, [cluster(namespace, hub.region)])], []]) {
    const wanted = { kind: "apply", declaration: declaration(services, namespace) } as const;
    for (let plans = 1; ; plans++) {
      const request = `${namespace} ${services.length} ${plans}`;
      const { write } = yield* get({ ...asked, wanted, request });
      if (!write) throw new Error(`the plan for ${namespace} changes nothing`);
      // Like an edge, this plans again if the revision has skipped ahead after an election.
      if (
        yield* (plans < PLANS ? commit : get)({
          kind: "sites-write",
          action: "apply",
          idempotencyKey: request,
          ...write,
        })
      )
        break;
    }
  }
}
