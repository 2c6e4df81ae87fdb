/**
 * Turns the catalog's changes into the spans of each cluster's uptime. Every regional and global hub watches all
 * clusters, so that the loss of a region is recorded by the others (TRAFFIC-7).
 */
import type { ClusterView } from "../../base/machine/catalog-view.ts";
import type { Context } from "../../base/machine/outbox.ts";
import type { ClusterId, Millis } from "../../base/types.ts";
import { clustersServing, isHealthy } from "../../catalog/view/service-health.ts";
import type { Host } from "../../hub/feature.ts";
import { isInConsulMaintenance } from "../serving/consul-maintenance.ts";
import type { Span, UptimeState } from "./rows.ts";

/** The number of services of clusters that a hub watches. */
const MAX_WATCHED = 10_000;
/** Bounds the duration of a step. After a start, all clusters are new. */
const CLUSTERS_AT_ONCE = 100;

type WatchParts = Pick<Host, "catchUp" | "metrics" | "missingHubs" | "registry" | "self" | "storage"> & {
  readonly declarations: { readonly closed: ReadonlySet<string> };
};

export class UptimeWatch {
  readonly #hub: WatchParts;
  readonly #open = new Map<ClusterId, readonly Span[]>();
  readonly #changed = new Set<ClusterId>();
  #closed: ReadonlySet<string> = new Set();
  #watched = 0;
  #version: number | null = null;

  constructor(hub: WatchParts) {
    this.#hub = hub;
  }

  /** The spans that still last. */
  current(): Span[] {
    return [...this.#open.values()].flat();
  }

  /** The spans cannot tell this, because a cluster has none while no hub vouches for it or its record is missing. */
  isInMaintenance({ namespace, service }: Pick<Span, "namespace" | "service">): boolean {
    const { missingHubs, registry } = this.#hub;
    if (this.#closed.has(`${namespace}/${service}`)) return true;
    const clusters = clustersServing(registry.catalog, namespace, service);
    return missingHubs.all.length === 0 && clusters.every((cluster) => stateOf(cluster, service) === "planned");
  }

  tick(ctx: Context): void {
    const { catchUp, declarations, registry, self, storage } = this.#hub;
    const { catalog } = registry;
    if (declarations.closed !== this.#closed && declarations.closed.size + this.#closed.size > 0) this.#version = null;
    this.#closed = declarations.closed;
    if (catalog.version === this.#version && this.#changed.size === 0) return;
    if (self.tier === "local" || storage.shortage !== null || !catchUp.done(ctx.now)) return;
    const changed = (this.#version === null ? null : catalog.changedSince(this.#version)) ?? [
      ...this.#open.keys(),
      ...Array.from(catalog.clusters(), ({ record }) => record.clusterId),
    ];
    this.#version = catalog.version;
    for (const id of changed) this.#changed.add(id);
    let written = 0;
    for (const id of this.#changed) {
      this.#changed.delete(id);
      if (this.#review(id, catalog.cluster(id), ctx) && ++written === CLUSTERS_AT_ONCE) return;
    }
  }

  /** Returns whether anything was written. */
  #review(id: ClusterId, cluster: ClusterView | undefined, ctx: Context): boolean {
    const before = this.#open.get(id) ?? [];
    const spans = cluster ? spansOf(cluster, this.#closed, ctx.now) : [];
    const after = spans.slice(0, MAX_WATCHED - this.#watched + before.length);
    this.#hub.metrics.dropped("uptimes", spans.length - after.length);
    const ended = before.filter((span) => !after.some((other) => isSame(span, other)));
    const begun = after.filter((span) => !before.some((other) => isSame(span, other)));
    if (ended.length + begun.length === 0) return false;
    for (const span of ended) ctx.persist({ table: "uptime", span: { ...span, until: ctx.now } });
    for (const span of begun) ctx.persist({ table: "uptime", span });
    this.#watched += after.length - before.length;
    if (after.length === 0) this.#open.delete(id);
    // V8 gives `concat` an array of the exact size, whereas spreading leaves room for 16 more spans.
    else this.#open.set(id, before.filter((span) => !ended.includes(span)).concat(begun));
    return true;
  }
}

function spansOf(view: ClusterView, closed: ReadonlySet<string>, since: Millis): Span[] {
  const { clusterId: cluster, namespace, services, reason } = view.record;
  return [...new Set(services.map(({ name }) => name))].flatMap((service) => {
    const state = closed.has(`${namespace}/${service}`) ? "planned" : stateOf(view, service);
    return state === null ? [] : [{ namespace, service, cluster, state, reason, since, until: null }];
  });
}

/** Returns null if no live hub has confirmed that the cluster is up. */
function stateOf(view: ClusterView, service: string): UptimeState | null {
  const { state, draining } = view.record;
  if (draining || state === "draining" || state === "maintenance") return "planned";
  if (!isHealthy(view, service)) return isInConsulMaintenance(view.record) ? "planned" : "down";
  return view.vouched ? "up" : null;
}

/** Both spans belong to one cluster. */
function isSame(a: Span, b: Span): boolean {
  return a.state === b.state && a.service === b.service && a.namespace === b.namespace;
}
