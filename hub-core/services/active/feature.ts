import { describedKeys } from "../../admin/group-logs/log-repair.ts";
import { foreignName } from "../../base/namespaces.ts";
import { answered } from "../../base/problem.ts";
import type { KeyValues } from "../../base/wire/key-values.ts";
import { noActiveCluster } from "../../catalog/routing/index.ts";
import type { Feature, Host, States } from "../../hub/feature.ts";
import {
  extended,
  forCaller,
  inNamespace,
  LISTING,
  type Rules,
  URGENT,
  URGENT_WRITE,
  WRITE,
} from "../../hub/requests/rules.ts";
import type { Consensus } from "../../protocols/consensus/index.ts";
import { reservedKeysIn } from "../../protocols/reserved-keys/decided-keys.ts";
import { isSingleActive } from "../store/single-active.ts";
import { ActiveClusters } from "./active-clusters.ts";
import { ACTIVE_PREFIX, type ActiveDecision } from "./decision.ts";
import { serviceKey } from "./lease.ts";
import {
  type ActiveAnswers,
  type ActiveRequest,
  type ActiveWrite,
  leasesOf,
  listActive,
  notePromoter,
  writeActive,
} from "./requests.ts";

declare module "../../base/machine/feature-types.ts" {
  interface FeatureTypes {
    active: {
      state: ActiveClusters;
      request: ActiveRequest;
      answers: ActiveAnswers & { "group-log-get": { readonly active: Readonly<Record<string, string>> } };
    };
  }
}

export const activeCluster: Feature<"active", "declarations"> = {
  name: "active",
  needs: ["declarations"],
  records: [],
  open: (hub) => new ActiveClusters(hub),
  isUsed: ({ active }) => active.services.size > 0 || active.store.isAsking,
  review: ({ active, clock }, ctx) => {
    active.leases.setClock(clock);
    active.review(ctx);
  },
  nextDeadline: ({ active, now }) => active.nextDeadline(now),
  events: { posted: ({ active }, { id, outcome }) => active.posted(id, outcome) },
  requests: {
    "active-leases": {
      ...URGENT,
      access: "shared",
      answer: (hub, { askedAt }) => {
        hub.active.leases.setClock(hub.clock);
        return leasesOf(hub, hub.now, askedAt);
      },
    },
    "active-list": {
      ...LISTING,
      access: inNamespace,
      agents: true,
      answer: (hub, request, { now }, asked) => {
        const list = listActive(hub, forCaller(request, asked));
        if (request.mayPromote && asked.caller) notePromoter(hub, list, asked.caller, now);
        return answered(list);
      },
    },
    "active-promote": { ...change("service.promote"), needsSync: true },
    "active-readmit": { ...change("service.readmit"), needsSync: true },
    "active-report": {
      ...change("service.promotion_report"),
      // A site is down until its promotion is reported.
      isWrite: false,
      agents: ({ cluster_id }, { clusters = [] }) => foreignName(clusters, cluster_id),
    },
    "active-restore": { ...change("service.restore"), ...WRITE, access: "unlimited-token" },
  },
  amends: {
    // After a refusal, the edge gets a lease and asks again.
    route: {
      answer: (hub, request, next) => {
        const { namespace, service, active } = request.question;
        if (active !== undefined) return next(request);
        if (isSingleActive(hub.declarations.rules.rules, namespace, service)) return noActiveCluster(service);
        const reply = next(request);
        const isRenamed = reply?.ok && hub.active.isBeingRenamed(reply.value.chosen.cluster_id, service);
        return isRenamed ? noActiveCluster(service) : reply;
      },
    },
    "group-log-get": {
      answer: ({ agreement }, request, next) =>
        extended(next(request), () => ({
          active: activeClustersIn(describedKeys(agreement.of(request.group) as Consensus)),
        })),
    },
  },
};

function change(action: string): Rules<Host & States<"active" | "declarations">, ActiveWrite> {
  return {
    ...URGENT_WRITE,
    audit: (request) => ({
      action,
      target: `${serviceKey(request)}${"clusterId" in request ? ` → ${request.clusterId}` : ""}`,
    }),
    access: inNamespace,
    answer: (hub, request, ctx, { id, caller }) => writeActive(hub, id, request, caller, ctx),
  };
}

function activeClustersIn(keyValues: KeyValues): Record<string, string> {
  const decisions = reservedKeysIn(keyValues).filter(({ key }) => key.startsWith(ACTIVE_PREFIX));
  return Object.fromEntries(
    decisions.flatMap(({ key, value }) => {
      const { change, cluster_id } = value as unknown as ActiveDecision;
      const cluster = change?.to ?? cluster_id;
      return cluster ? [[key.slice(ACTIVE_PREFIX.length), cluster]] : [];
    }),
  );
}
