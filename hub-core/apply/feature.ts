import { covers } from "../base/namespaces.ts";
import { answered } from "../base/problem.ts";
import { DEFAULT_NAMESPACE } from "../base/types.ts";
import type { Feature, Host, States } from "../hub/feature.ts";
import {
  extended,
  forCaller,
  inClustersNamespace,
  inNamespace,
  LISTING,
  onePage,
  READ,
  type Rules,
  URGENT_WRITE,
} from "../hub/requests/rules.ts";
import { visitedStateOf } from "../services/serving/hub-state.ts";
import { groupsOf, type VisitedState } from "../services/serving/visitors.ts";
import type { UseView } from "../services/traffic/cluster-use.ts";
import { replacementsOf } from "./replacements.ts";
import { answerLocally, askGlobalGroup, type GlobalRequest, type SitesAnswers, type SitesRequest } from "./requests.ts";
import { unsafeRemoval, withSafeDrain } from "./restored-clusters.ts";
import { withheldFrom, withheldFromTunnel } from "./secrets.ts";
import { useOf } from "./use-view.ts";

declare module "../base/machine/feature-types.ts" {
  interface FeatureTypes {
    sites: {
      state: null;
      request: SitesRequest | { readonly kind: "cluster-use"; readonly clusterId: string };
      answers: SitesAnswers & { "cluster-use": UseView };
    };
  }
}

type Needs = "active" | "canaries" | "declarations" | "dns" | "incidents" | "outside" | "passiveHealth" | "traffic";

const LOCAL = { ...LISTING, access: inNamespace, answer: answerLocally };
const GLOBAL: Pick<Rules<Host & States<Needs>, GlobalRequest>, "answer" | "isWork"> = {
  isWork: true,
  answer: (hub, request, ctx, { id, caller }) => askGlobalGroup(hub, id, request, caller, ctx),
};
/**
 * A plan writes nothing, but can keep the hub busy as long as many writes. It must know the clusters of all hubs, whose
 * ids it may not take.
 */
const PLAN = { ...READ, ...GLOBAL, isWrite: true, needsSync: true, access: inNamespace, answerBytes: onePage } as const;

/** Lists and changes sites. The requests that bring a site back may use the reserve of a full storage. */
export const sites: Feature<"sites", Needs> = {
  name: "sites",
  needs: ["active", "canaries", "declarations", "dns", "incidents", "outside", "passiveHealth", "traffic"],
  records: [],
  open: () => null,
  requests: {
    "sites-list": {
      ...LOCAL,
      answerBytes: onePage,
      answer: (hub, request, _, asked) => answerLocally(hub, forCaller(request, asked)),
    },
    "sites-export": { ...LOCAL, answerBytes: onePage },
    "sites-versions": LOCAL,
    "service-hosts": { ...LOCAL, agents: true },
    "sites-progress": { ...READ, access: inNamespace, answer: answerLocally },
    "site-hosts": {
      ...READ,
      access: "shared",
      agents: true,
      refusal: (hub, { tunnelIn }, caller) =>
        tunnelIn ? withheldFromTunnel(tunnelIn, hub.declarations, caller) : null,
      answer: answerLocally,
    },
    "cluster-use": {
      ...READ,
      // The edge asks every hub for its own view.
      needsCatalog: () => false,
      access: inClustersNamespace,
      answer: (hub, { clusterId }, ctx) => answered(useOf(hub, clusterId, ctx)),
    },
    "sites-plan": PLAN,
    "sites-switch": { ...PLAN, priority: "urgent" },
    "sites-write": {
      ...URGENT_WRITE,
      ...GLOBAL,
      audit: ({ action, namespace, host }) => ({ action: `sites.${action}`, target: host ?? namespace }),
      access: inNamespace,
      needsRoom: (_, { action }) => action === "apply" || action === "restore",
    },
    "sites-backup": { ...READ, ...GLOBAL, access: "unlimited-token", answerBytes: onePage },
  },
  withheld: (hub, namespace, service) =>
    groupsOf(stateOf(hub), namespace, service)
      .slice(0, 1)
      .flatMap(({ allowed, trusted }) => [...new Set(allowed).difference(new Set(trusted))].map(({ id }) => id)),
  filtered: (hub, namespace, service) =>
    groupsOf(stateOf(hub), namespace, service)
      .slice(1)
      .map(({ text, trusted }) => ({ filter: text, clusters: trusted.map(({ id }) => id) })),
  amends: {
    "cluster-list": {
      answer: (hub, request, next, _, asked) => {
        const { replacing: id, service, namespace = DEFAULT_NAMESPACE, within = null } = forCaller(request, asked);
        if (id === undefined || service === undefined || !covers(within, namespace)) return next(request);
        const replacements = replacementsOf(stateOf(hub), { namespace, service, id }, hub.now);
        return extended(next(request), () => ({ replacements }));
      },
    },
    "cluster-register": {
      refusal: (hub, { cluster }, caller) => withheldFrom(cluster, hub.declarations, hub.registry, caller),
      isRepair: ({ declarations }, { cluster: { namespace = DEFAULT_NAMESPACE, services } }) => {
        const declared = declarations.of(namespace)?.declaration.services ?? [];
        return services.some(({ name }) => declared.some((each) => each.name === name));
      },
      answer: (hub, request, next) => next(withSafeDrain(hub, request, hub.now)),
    },
    "cluster-remove": {
      answer: (hub, request, next) => (request.isRestored && unsafeRemoval(hub, request.clusterId)) ?? next(request),
    },
  },
};

function stateOf(hub: Host & States<Needs>): VisitedState {
  return visitedStateOf(hub, hub.passiveHealth.sick);
}
