import type { Feature, Host, States } from "../../hub/feature.ts";
import { extended } from "../../hub/requests/rules.ts";
import { completed, holderOfAllWrites, isChanging } from "../active/decision.ts";
import { serviceKey } from "../active/lease.ts";
import { type Active, policyOf, type Visitors } from "./policy.ts";
import { WATCH_RECORDS, type WatchRecord } from "./records.ts";
import type { HubUsage } from "./usage.ts";
import { LossWatch } from "./watch.ts";

declare module "../../base/machine/feature-types.ts" {
  interface FeatureTypes {
    lossWatch: {
      state: LossWatch;
      record: WatchRecord;
      /** The facts besides the catalog that a simulation at an edge needs. */
      answers: {
        mirror: {
          readonly usages?: readonly HubUsage[];
          readonly actives?: readonly Active[];
          readonly visitors?: Visitors;
        };
      };
    };
  }
}

type Needs = "active" | "canaries" | "declarations" | "passiveHealth" | "traffic";

export const lossWatch: Feature<"lossWatch", Needs> = {
  name: "lossWatch",
  needs: ["active", "canaries", "declarations", "passiveHealth", "traffic"],
  records: WATCH_RECORDS,
  open,
  review: (hub, ctx) => hub.lossWatch.review(ctx),
  recordChanged: (hub, { origin, key, body }) => hub.lossWatch.changed(origin, key, body),
  requests: {},
  amends: {
    mirror: {
      answer: (hub, request, next) =>
        request.forSimulation
          ? extended(next(request), () => ({
              usages: hub.lossWatch.usages,
              actives: activesOf(hub),
              visitors: { filters: filtersOf(hub), sick: hub.passiveHealth.sick },
            }))
          : next(request),
    },
  },
};

function open(hub: Host & States<Needs>): LossWatch {
  const { self, config, registry } = hub;
  const opened = new LossWatch({
    drops: hub.metrics,
    self,
    catalog: registry.catalog,
    config: config.registry,
    // An incident reports a sick endpoint, so it causes no notice of a weak spot.
    policy: () => policyOf(hub.canaries.splits, activesOf(hub), { filters: filtersOf(hub), sick: [] }),
    closed: () => hub.declarations.closed,
    isSynced: (now) => hub.catchUp.done(now),
    publish: (record, ctx) => registry.publishRecord(record, ctx),
    announce: hub.announce,
  });
  hub.traffic.ledger.listeners.push((rows, _, now) => opened.counted(rows, now));
  return opened;
}

function filtersOf({ traffic: { filters }, now }: Pick<Host, "now"> & States<"traffic">): Visitors["filters"] {
  return Object.fromEntries(
    filters.services().map((name) => [serviceKey(name), filters.of(name.namespace, name.service, now)]),
  );
}

/** A change that is under way counts as done. */
function activesOf({ active, now }: Pick<Host, "now"> & States<"active">): Active[] {
  return [...active.services.values()].map((governed) => {
    const decision = active.withKnownStandbys(governed, active.store.of(governed).decision);
    const done = isChanging(decision) ? completed(decision, decision.lease_ms, now) : decision;
    const { namespace, service, cluster_id, standby, former_primaries, automatic_failover } = active.describe(
      governed,
      done,
    );
    const returnable = decision.change ? holderOfAllWrites(decision) : null;
    return {
      namespace,
      service,
      cluster_id,
      standby,
      former_primaries,
      automatic_failover,
      ...(returnable && { returnable }),
    };
  });
}
