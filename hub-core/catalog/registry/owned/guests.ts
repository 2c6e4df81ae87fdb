/** Indexes the owned clusters that may belong to another hub, so that planning their return needs no scan. */
import type { ClusterId, HubIdentity } from "../../../base/types.ts";
import type { ClusterRecord } from "../../../base/wire/catalog.ts";

/** The facts that decide where a cluster belongs. */
export type Belonging = Pick<ClusterRecord, "homeHub" | "region">;

export class Guests {
  readonly #self: Pick<HubIdentity, "hubId" | "region">;
  readonly #groups = new Map<string, Belonging & { readonly ids: Set<ClusterId> }>();

  constructor(self: Pick<HubIdentity, "hubId" | "region">) {
    this.#self = self;
  }

  groups(): Iterable<Belonging & { readonly ids: ReadonlySet<ClusterId> }> {
    return this.#groups.values();
  }

  add(record: ClusterRecord): void {
    const { clusterId, homeHub, region } = record;
    if (homeHub === this.#self.hubId && region === this.#self.region) return;
    const group = this.#groups.getOrInsertComputed(keyOf(record), () => ({ homeHub, region, ids: new Set() }));
    group.ids.add(clusterId);
  }

  delete(record: ClusterRecord): void {
    const ids = this.#groups.get(keyOf(record))?.ids;
    if (ids?.delete(record.clusterId) && ids.size === 0) this.#groups.delete(keyOf(record));
  }
}

function keyOf({ homeHub, region }: Belonging): string {
  return `${homeHub} ${region}`;
}
