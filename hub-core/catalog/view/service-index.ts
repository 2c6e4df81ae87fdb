/**
 * An index from service name to the clusters that offer the service. It is updated incrementally, so a lookup needs no
 * scan.
 */
import type { ClusterId } from "../../base/types.ts";
import type { ClusterRecord } from "../../base/wire/catalog.ts";
import { IdLists } from "./id-lists.ts";

export class ServiceIndex {
  readonly #offering = new IdLists();
  #offers = 0;

  /** The sum of the services of all clusters. */
  get offers(): number {
    return this.#offers;
  }

  get size(): number {
    return this.#offering.size;
  }

  names(): IterableIterator<string> {
    return this.#offering.names();
  }

  offering(service: string): readonly ClusterId[] {
    return this.#offering.of(service);
  }

  replace(clusterId: ClusterId, before: ClusterRecord | undefined, after: ClusterRecord | undefined): void {
    if (before && after && sameNames(before, after)) return;
    this.#offers += (after?.services.length ?? 0) - (before?.services.length ?? 0);
    for (const name of namesOf(before)) this.#offering.remove(name, clusterId);
    for (const name of namesOf(after)) this.#offering.add(name, clusterId);
  }
}

/** The wire format does not forbid a repeated name. */
function namesOf(record: ClusterRecord | undefined): ReadonlySet<string> {
  return new Set(record?.services.map(({ name }) => name));
}

function sameNames(a: ClusterRecord, b: ClusterRecord): boolean {
  return a.services.length === b.services.length && a.services.every(({ name }, i) => name === b.services[i]?.name);
}
