import { answered } from "../../base/problem.ts";
import type { RecordOf } from "../../base/wire/record-kind.ts";
import type { Feature } from "../../hub/feature.ts";
import { extended, forCaller, inNamespace, onePage, READ } from "../../hub/requests/rules.ts";
import type { TrafficBatch } from "./batches.ts";
import { FiltersInUse } from "./filters-in-use.ts";
import { Ledger } from "./ledger.ts";
import { reportsUptime, trafficMetrics } from "./metrics.ts";
import { type TrafficPart, type TrafficQuery, uncountedIn } from "./parts.ts";
import { RecentVisits } from "./recent-visits.ts";
import { filtersRecord, visitsRecord } from "./records.ts";
import type { RequestQuery, RequestsPart } from "./request-list.ts";
import type { StoredJournal, TrafficWrite } from "./rows.ts";
import { UptimeWatch } from "./uptime-watch.ts";

declare module "../../base/machine/feature-types.ts" {
  interface FeatureTypes {
    traffic: {
      state: {
        readonly ledger: Ledger;
        readonly uptime: UptimeWatch;
        readonly visits: RecentVisits;
        readonly filters: FiltersInUse;
      };
      record: RecordOf<typeof visitsRecord | typeof filtersRecord>;
      request:
        | { readonly kind: "traffic-read"; readonly query: TrafficQuery }
        | { readonly kind: "requests-read"; readonly query: RequestQuery };
      answers: { "traffic-read": TrafficPart; "requests-read": RequestsPart };
      write: TrafficWrite;
    };
  }
}

declare module "../../hub/contract.ts" {
  interface StoredState {
    readonly trafficJournal?: StoredJournal | null;
  }
}

declare module "../../hub/requests/routes.ts" {
  interface SyncRequest {
    readonly traffic?: TrafficBatch | undefined;
  }
}

/** The edge adds up the answers of all hubs, so no hub may answer for another. */
const OF_THIS_HUB = { ...READ, needsCatalog: () => false } as const;

export const traffic: Feature<"traffic", "declarations"> = {
  name: "traffic",
  needs: ["declarations"],
  records: [visitsRecord, filtersRecord],
  open: (hub, { stored }) => {
    const ledger = new Ledger(hub, stored.trafficJournal ?? null);
    const visits = new RecentVisits(hub);
    ledger.listeners.push((rows, _, now) => visits.count(rows, now));
    return { ledger, uptime: new UptimeWatch(hub), visits, filters: new FiltersInUse(hub) };
  },
  tick: ({ traffic: { visits, filters } }, ctx) => {
    for (const each of [visits, filters]) if (each.nextDeadline() <= ctx.now) each.tick(ctx);
  },
  nextDeadline: ({ traffic: { visits, filters } }) => Math.min(visits.nextDeadline(), filters.nextDeadline()),
  recordChanged: ({ traffic: { visits, filters } }, { of, origin, body }) => {
    if (of === visitsRecord) visits.changed(origin, body?.kind === "visits" ? body.visits : []);
    else filters.changed(origin, body?.kind === "filters" ? body.filters : []);
  },
  save: (hub, ctx) => {
    hub.traffic.ledger.tick(ctx);
    if (hub.departure.state !== "leaving") hub.traffic.uptime.tick(ctx);
  },
  requests: {
    // The core returns what is `Unstored`, which the runner completes to a `TrafficPart`.
    "traffic-read": {
      ...OF_THIS_HUB,
      access: ({ query }, limit) => inNamespace(query, limit),
      answerBytes: onePage,
      answer: (hub, request, _, asked) => {
        const query = forCaller(request.query, asked);
        const uncounted = hub.declarations.all().flatMap(({ declaration }) => uncountedIn(declaration, query));
        return answered({ ...hub.traffic.ledger.unstored(query), uncounted });
      },
    },
    "requests-read": {
      ...OF_THIS_HUB,
      access: ({ query }, limit) => inNamespace(query, limit),
      answerBytes: onePage,
      answer: (hub, { query }, { now }, asked) => answered(hub.traffic.ledger.requests(forCaller(query, asked), now)),
    },
  },
  amends: {
    "edge-sync": {
      answer: (hub, request, next) => {
        hub.traffic.ledger.receive(request.traffic, hub.now);
        hub.traffic.filters.count(request.traffic?.filters ?? [], hub.now);
        return next(request);
      },
    },
    metrics: {
      answer: (hub, request, next, _, asked) => {
        const uptime = reportsUptime(hub) ? hub.traffic.uptime : null;
        const own = trafficMetrics(hub.traffic.ledger, uptime, forCaller(request, asked).within ?? null);
        return extended(next(request), ({ counters, gauges, histograms }) => ({
          counters: [...counters, ...own.counters],
          gauges: [...gauges, ...own.gauges],
          histograms: [...histograms, ...own.histograms],
        }));
      },
    },
  },
};
