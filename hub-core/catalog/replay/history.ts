/**
 * Retains past catalog versions as the oldest one plus the changes since. It refers to the catalog's own records, so
 * only those that have been replaced cost memory.
 */
import type { ClusterView } from "../../base/machine/catalog-view.ts";
import type { ClusterId } from "../../base/types.ts";
import { NEWEST_VERSION } from "../../base/wire/versions.ts";
import { type Delta, encodeItems, HeldClusters, type Item, Mirror, type MirrorSource } from "../mirror/index.ts";
import { sizeOf } from "../view/size-of.ts";

/** Maximum size of the retained changes. When it is exceeded, the oldest are dropped. */
const MAX_BYTES = 2 * 1_024 * 1_024;
const MAX_STEPS = 4_096;
/** The assumed size of an item that is not a cluster. */
const ITEM_BYTES = 256;
const FOLLOW_EVERY_VERSIONS = 256;

interface Step extends Delta {
  readonly bytes: number;
}

interface Content {
  readonly clusters: Map<ClusterId, ClusterView>;
  readonly others: Map<string, Item>;
}

export class History {
  readonly #source: MirrorSource;
  /** The catalog after the first step, which has no changes of its own. */
  #oldest: Content = { clusters: new Map(), others: new Map() };
  #steps: Step[] = [];
  #bytes = 0;
  #marked = 0;

  constructor(source: MirrorSource) {
    this.#source = source;
  }

  /** Retains the current catalog version. */
  mark(): void {
    this.#marked = this.#source.version;
    if (this.#follow()) return;
    this.#clear();
    this.#beginAt(this.#source.all());
  }

  /** Call after changes. A hub that no edge follows any more would otherwise keep a whole outdated catalog. */
  review(): void {
    const newest = this.#steps.at(-1);
    if (!newest || this.#source.version < newest.about.version + FOLLOW_EVERY_VERSIONS) return;
    if (!this.#follow() || !this.has(this.#marked)) this.#clear();
  }

  has(version: number): boolean {
    return this.#steps.some(({ about }) => about.version === version);
  }

  /** Rebuilds the catalog at `version`. Returns null if that version was never marked or has been dropped. */
  at(version: number): Mirror | null {
    const steps = this.#steps.filter(({ about }) => about.version <= version);
    const about = steps.at(-1)?.about;
    if (about?.version !== version) return null;
    const then: Content = { clusters: new Map(this.#oldest.clusters), others: new Map(this.#oldest.others) };
    for (const step of steps) apply(step, then);
    const clusters = new HeldClusters();
    for (const view of then.clusters.values()) clusters.put(view);
    const changes = encodeItems(then.others.values(), NEWEST_VERSION);
    return new Mirror({ ...about, protocol_version: NEWEST_VERSION, whole: null, changes }, clusters);
  }

  /** Adds the changes since the newest step. Returns false if they are not known. */
  #follow(): boolean {
    const newest = this.#steps.at(-1)?.about.version;
    if (newest === this.#source.version) return true;
    const delta = newest === undefined ? null : this.#source.deltaSince(newest);
    if (!delta) return false;
    let bytes = delta.others.length * ITEM_BYTES;
    for (const [id, view] of delta.clusters)
      bytes += Math.max(...[view, this.#oldest.clusters.get(id)].map((each) => (each ? sizeOf(each) : ITEM_BYTES)));
    this.#steps.push({ ...delta, bytes });
    this.#bytes += bytes;
    while (this.#bytes > MAX_BYTES || this.#steps.length > MAX_STEPS) {
      this.#steps.shift();
      const next = this.#steps[0] as Step;
      this.#bytes -= next.bytes;
      this.#beginAt(next);
    }
    return true;
  }

  #beginAt(delta: Delta): void {
    apply(delta, this.#oldest);
    this.#steps[0] = { about: delta.about, clusters: [], others: [], bytes: 0 };
  }

  #clear(): void {
    this.#oldest = { clusters: new Map(), others: new Map() };
    this.#steps = [];
    this.#bytes = 0;
  }
}

function apply(delta: Delta, { clusters, others }: Content): void {
  for (const [id, view] of delta.clusters)
    if (view) clusters.set(id, view);
    else clusters.delete(id);
  for (const [key, item] of delta.others)
    if (item.kind === "gone") others.delete(key);
    else others.set(key, item);
}
