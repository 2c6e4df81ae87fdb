/** The declarations that a hub knows from the logs of its groups. A coordinator also copies them into its region's log. */

import { atEdges } from "../../base/config/keys/key.ts";
import { canonical } from "../../base/json/canonical-json.ts";
import { SharedValues } from "../../base/json/shared-values.ts";
import type { Check, ReplyContext } from "../../base/machine/outbox.ts";
import { hash32 } from "../../base/random.ts";
import type { DurationMs, GroupId, Millis } from "../../base/types.ts";
import type { SecretKeys } from "../../base/wire/key-values.ts";
import { GLOBAL_GROUP } from "../../base/wire/log.ts";
import { type ClusterRegistration, type DeclaredSet, registrationOf } from "../../catalog/registry/index.ts";
import type { Host } from "../../hub/feature.ts";
import type { Declaration } from "../declaration/declaration.ts";
import { SERVICE, SITE, TOP_LEVEL } from "../declaration/keys.ts";
import { registrationsOf } from "../declaration/registrations.ts";
import { asVisitor, serviceHostsOf, servicesOf } from "../declaration/service-hosts.ts";
import type { Audience } from "../notifications/index.ts";
import type { SiteRules } from "./feed.ts";
import {
  closureOf,
  type Head,
  headsIn,
  MAX_DECLARED_BYTES,
  MAX_NAMESPACES,
  partsIn,
  replacement,
  stampOf,
  unpack,
} from "./stored-form.ts";

export interface Declared {
  readonly head: Head;
  readonly declaration: Declaration;
}

/** The rules of all namespaces. The digest depends on no secret. */
export interface AllRules {
  readonly digest: string;
  readonly rules: readonly SiteRules[];
}

/** One version of a namespace, with all that follows from it alone. */
interface Unpacked extends Declared {
  readonly stored: readonly string[];
  readonly rules: SiteRules;
  readonly set: DeclaredSet;
}

/** The hubs of an isolate share the version of each namespace that one of them has read last. */
const shared = new SharedValues<Unpacked>({
  maxValues: MAX_NAMESPACES,
  maxBytes: MAX_DECLARED_BYTES,
  sizeOf: ({ head }) => head.versions[0].json_bytes,
});

interface Replica {
  readonly keys: SecretKeys;
  readonly heads: ReadonlyMap<string, Head>;
}

/** Time for a copy to be committed, and the pause after a failure, such as a group without space. */
const COPY_WITHIN_MS: DurationMs = 10_000;

export class Declarations {
  hasDns = false;
  hasReceivers = false;
  // Each of the next four is the same object until a declaration changes.
  rules: AllRules = rulesOf([]);
  audiences: readonly Audience[] = [];
  /** Each `namespace/service` to which a site sends visitors. */
  visited: ReadonlySet<string> = new Set();
  /** Those of them whose sites are all in maintenance. Their applications may be stopped on purpose. */
  closed: ReadonlySet<string> = new Set();
  readonly #hub: Pick<Host, "agreement" | "registry">;
  readonly #replicas = new Map<GroupId, Replica>();
  readonly #declared = new Map<string, Unpacked>();
  #all: readonly Declared[] = [];
  /** Groups whose stored commit index may not cover their newest declaration. */
  readonly #unsealed = new Set<GroupId>();
  /** The earliest time for the next copy, or Infinity while the region has everything. */
  #copyAt: Millis = Number.POSITIVE_INFINITY;

  constructor(hub: Pick<Host, "agreement" | "registry">) {
    this.#hub = hub;
  }

  of(namespace: string): Declared | undefined {
    return this.#declared.get(namespace);
  }

  /** Gives a check the `Host` and the TLS name of visitors' requests. */
  readonly addressed = (check: Check): Check => {
    // An address is checked for DNS even while the catalog lacks its cluster.
    for (const { declaration } of check.isExtra ? this.#declared.values() : []) {
      const hosts = serviceHostsOf(declaration);
      for (const service of declaration.services.filter(({ name }) => hosts.get(name)?.direct)) {
        const cluster = service.clusters.find(({ id }) => id === check.clusterId);
        if (cluster) return asVisitor(check, { endpoints: cluster.endpoints, services: [service] }, hosts);
      }
    }
    const record = this.#hub.registry.catalog.cluster(check.clusterId)?.record;
    const declared = record && this.of(record.namespace);
    return declared ? asVisitor(check, record, serviceHostsOf(declared.declaration)) : check;
  };

  /** In the order of their namespaces. */
  all(): readonly Declared[] {
    return this.#all;
  }

  /** Runs in every step, and costs a few comparisons while nothing changes. */
  review(ctx: ReplyContext): void {
    const isSealing = this.#seal(ctx.now);
    if (this.#handDown(ctx.now) || isSealing) this.#hub.agreement.catalogChanged(ctx);
  }

  /** Takes over the versions that are newer than the known ones. A log that is replayed or replaced undoes nothing. */
  read(now: Millis): void {
    const { agreement, registry } = this.#hub;
    let hasNews = false;
    for (const { group, state } of agreement.all()) {
      const keys = state.keyValues.secrets();
      if (keys === this.#replicas.get(group)?.keys) continue;
      const heads = headsIn(keys);
      this.#replicas.set(group, { keys, heads });
      if (heads.size > 0) this.#unsealed.add(group);
      this.#copyAt = 0;
      for (const [namespace, head] of heads) {
        const isNewer = stampOf(head) > stampOf(this.of(namespace)?.head);
        const parts = isNewer ? partsIn(keys, namespace, head.versions[0]) : null;
        if (!parts) continue;
        this.#declared.set(namespace, unpacked(head, parts));
        hasNews = true;
      }
    }
    if (!hasNews) return;
    const all = [...this.#declared.values()].sort((a, b) => (a.head.namespace < b.head.namespace ? -1 : 1));
    this.#all = all;
    this.hasDns = all.some(({ declaration }) => declaration.dns);
    this.hasReceivers = all.some(({ declaration }) => declaration.notifications?.length);
    this.rules = rulesOf(all);
    this.visited = servicesAt(this.rules, () => true);
    const open = servicesAt(this.rules, ({ pass }) => !pass);
    this.closed = new Set([...this.visited].filter((service) => !open.has(service)));
    this.audiences = all.map(({ head, declaration: { namespace, notifications = [] } }) => ({
      namespace,
      stamp: stampOf(head),
      receivers: notifications,
    }));
    const sets = all.map(({ set }) => set);
    registry.declared.set(sets, now);
    registry.selfRecords.setDeclaredStamp(registry.declared.stamp, now);
  }

  /**
   * A replica stores the commit index only with the next entry. Without one, a hub that restarts without a quorum would
   * not know that the last apply was committed.
   */
  #seal(now: Millis): boolean {
    let hasProposed = false;
    for (const group of this.#unsealed) {
      const consensus = this.#hub.agreement.of(group);
      if (!consensus?.raft.leadership?.settled) continue;
      consensus.propose({ kind: "lapse" }, now + COPY_WITHIN_MS, () => undefined);
      this.#unsealed.delete(group);
      hasProposed = true;
    }
    return hasProposed;
  }

  /** Copies one namespace at a time in one transaction, oldest first, so that the highest stamp arrives last. */
  #handDown(now: Millis): boolean {
    if (now < this.#copyAt) return false;
    const target = this.#hub.agreement.all().find(({ group }) => group !== GLOBAL_GROUP);
    const source = this.#replicas.get(GLOBAL_GROUP);
    const copy = target && this.#replicas.get(target.group);
    if (!source || !copy || !target?.raft.leadership?.settled) return false;
    const [head] = [...source.heads.values()]
      .filter((each) => stampOf(each) > stampOf(copy.heads.get(each.namespace)))
      .sort((a, b) => stampOf(a) - stampOf(b));
    const parts = head && partsIn(source.keys, head.namespace, head.versions[0]);
    this.#copyAt = parts ? now + COPY_WITHIN_MS : Number.POSITIVE_INFINITY;
    if (!head || !parts) return false;
    const change = replacement(copy.keys, head, parts, []);
    target.propose({ kind: "transaction", ...change }, this.#copyAt, () => undefined);
    return true;
  }
}

/** The clock keeps stamps rising when the global group is founded again, while a region still has its copies. */
export function nextStamp(registry: Host["registry"], now: Millis): number {
  const stamps = [...registry.catalog.hubs()].map(({ record }) => record?.declaredStamp ?? 0);
  return Math.max(Math.floor(now), Math.max(registry.declared.stamp, ...stamps) + 1);
}

export function clustersOf(declaration: Declaration): ClusterRegistration[] {
  return registrationsOf(declaration).map((body) => registrationOf(body as Parameters<typeof registrationOf>[0]));
}

function servicesAt({ rules }: AllRules, isMeant: (site: SiteRules["sites"][number]) => boolean): Set<string> {
  const used = rules.flatMap(({ namespace, sites }) =>
    sites
      .filter(isMeant)
      .flatMap(servicesOf)
      .map((service) => `${namespace}/${service}`),
  );
  return new Set(used);
}

function unpacked(head: Head, parts: readonly string[]): Unpacked {
  const { namespace, cookie_key } = head;
  const hash = hash32(namespace);
  const stored = [JSON.stringify(head), ...parts];
  // Equal heads have the same number of parts.
  const known = shared.find(hash, (held) => held.stored.every((text, i) => text === stored[i]));
  if (known) return known;
  const declaration = unpack(parts);
  const headers = new Map(
    declaration.services.map(({ name, request_headers }) => [name, hash32(cookie_key + canonical(request_headers))]),
  );
  const set = { namespace, stamp: stampOf(head), clusters: clustersOf(declaration), headers };
  return shared.keep(hash, { head, declaration, stored, rules: siteRulesOf(head, declaration), set });
}

function siteRulesOf(head: Head, declaration: Declaration): SiteRules {
  return {
    ...atEdges(TOP_LEVEL, declaration),
    version: head.versions[0].version,
    cookie_key: head.cookie_key,
    stamp: stampOf(head),
    sites: declaration.sites.map((site) => {
      const closure = closureOf(head, site);
      return { ...atEdges(SITE, site), ...(closure && { pass: closure.pass }) };
    }),
    services: declaration.services.map((service) => ({
      ...atEdges(SERVICE, service),
      ...(serviceHostsOf(declaration).get(service.name)?.direct && { host_header: "site" }),
    })),
  };
}

function rulesOf(all: readonly Unpacked[]): AllRules {
  const stamps = all.map(({ head }) => stampOf(head));
  const rules = all.map((each) => each.rules);
  return { digest: `${Math.max(0, ...stamps).toString(36)}-${hash32(stamps.join()).toString(36)}`, rules };
}
