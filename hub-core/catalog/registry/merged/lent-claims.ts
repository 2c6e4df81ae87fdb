/** Selects the claims that a full hub lends to a lean hub of its region, which has none from other regions. */

import { inTurns } from "../../../base/in-turns.ts";
import type { Drops } from "../../../base/telemetry/drops.ts";
import type { ClusterId, HubId } from "../../../base/types.ts";
import { recordKeys } from "../../../base/wire/catalog.ts";
import type { MessageOf } from "../../../base/wire/messages.ts";
import { MAX_CLAIMS } from "../../../base/wire/registry-messages.ts";
import { MAX_LENT_BYTES } from "../limits.ts";
import { recordSize } from "../records/own-log.ts";
import type { Catalog } from "./catalog.ts";

export type LentClaims = NonNullable<MessageOf<"claims">["claims"]>;

/** A lean hub's record that has lost. */
export interface Defeat {
  readonly hub: HubId;
  readonly id: ClusterId;
  /** Changes when the hub restarts, or the record loses to a higher claim. */
  readonly key: string;
}

/** Returns the claims of other regions on these clusters. At the limit of a message, it leaves out the last clusters. */
export function claimsAbroad(
  catalog: Catalog,
  ids: readonly ClusterId[],
  isAbroad: (origin: HubId) => boolean,
  drops: Drops,
): LentClaims {
  const lent: LentClaims[number][] = [];
  let room = MAX_LENT_BYTES;
  for (const [i, id] of ids.entries()) {
    const key = recordKeys.cluster(id);
    const claims = catalog.claims.of(id).filter(({ origin }) => isAbroad(origin));
    for (const { origin, body } of claims) room -= origin.length + Number(recordSize(key, body));
    if (room < 0 || lent.length + claims.length > MAX_CLAIMS) {
      drops.dropped("lent_claims", ids.length - i);
      break;
    }
    lent.push(...claims.map(({ origin, body }) => ({ origin, key, body })));
  }
  return lent;
}

/**
 * Returns the cluster, followed by the others that offer one of its services. A message holds only a few hundred, so
 * those that decide a request come first. Each service and each kind of cluster in it takes a turn, with the cluster
 * that has the most spare capacity.
 */
export function withSameServices(catalog: Catalog, id: ClusterId): Set<ClusterId> {
  const services = (catalog.cluster(id)?.record.services ?? []).map(({ name }) => {
    const offers = [...catalog.clustersOffering(name)].flatMap(({ record, vouched }) =>
      record.services
        .filter((service) => service.name === name)
        .map(({ version, healthy, capacity, load }) => ({
          id: record.clusterId,
          kind: [
            record.namespace,
            record.state,
            record.draining,
            !record.maintenance,
            vouched,
            healthy,
            version,
          ].join(),
          spare: capacity === null ? Number.MAX_VALUE : capacity * (1 - Math.max(load, record.load)),
        })),
    );
    offers.sort((a, b) => b.spare - a.spare);
    return inTurns([...Map.groupBy(offers, ({ kind }) => kind).values()]);
  });
  return new Set([id, ...inTurns(services).map((offer) => offer.id)]);
}
