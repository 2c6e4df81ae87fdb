import type { Feature, Host, States } from "../../hub/feature.ts";
import { forCaller, inNamespace, LISTING, type Rules, URGENT_WRITE, WRITE } from "../../hub/requests/rules.ts";
import { serviceKey } from "../active/lease.ts";
import { withheldOf } from "../serving/serving.ts";
import { Canaries } from "./canaries.ts";
import { CANARY_RECORDS, type CanaryRecord } from "./records.ts";
import type { CanaryAnswers, CanaryChange, CanaryRequest } from "./requests.ts";

declare module "../../base/machine/feature-types.ts" {
  interface FeatureTypes {
    canaries: {
      state: Canaries;
      record: CanaryRecord;
      request: CanaryRequest;
      answers: CanaryAnswers;
    };
  }
}

type Needs = "active" | "declarations" | "traffic";

export const canaries: Feature<"canaries", Needs> = {
  name: "canaries",
  needs: ["active", "declarations", "traffic"],
  records: CANARY_RECORDS,
  open,
  isUsed: (hub) => hub.canaries.isUsed,
  review: (hub, ctx) => hub.canaries.review(ctx),
  nextDeadline: (hub) => hub.canaries.nextDeadline(),
  recordChanged: (hub, { origin, key, body }) => hub.canaries.changed(origin, key, body),
  splits: (hub) => hub.canaries.splits,
  withheld: (hub, ...name) => withheldOf(hub.registry.catalog, hub.canaries.splits, ...name),
  requests: {
    "canary-stop": change("canary.stop"),
    // Another hub may know a newer canary, which would supersede these three changes.
    "canary-start": { ...change("canary.start"), needsSync: true },
    "canary-clear": { ...change("canary.clear"), needsSync: true },
    "canary-restore": { ...change("canary.restore"), ...WRITE, needsSync: true, access: "unlimited-token" },
    "canary-export": {
      ...LISTING,
      access: "unlimited-token",
      answer: (hub, request, ctx) => hub.canaries.request(request, ctx),
    },
    "canary-list": {
      ...LISTING,
      access: inNamespace,
      answer: (hub, request, ctx, asked) => hub.canaries.request(forCaller(request, asked), ctx),
    },
  },
};

function change(action: string): Rules<States<"canaries">, CanaryChange> {
  return {
    ...URGENT_WRITE,
    audit: (request) => ({ action, target: serviceKey(request) }),
    access: inNamespace,
    answer: (hub, request, ctx) => hub.canaries.request(request, ctx),
  };
}

function open(hub: Host & States<Needs>): Canaries {
  const opened = new Canaries({
    drops: hub.metrics,
    self: hub.self.hubId,
    catalog: hub.registry.catalog,
    configured: () => hub.config.routing.splits,
    isSynced: (at) => hub.catchUp.done(at) && !hub.registry.mayLackClusters(at),
    declaredVersions: ({ namespace, service }) => {
      const declared = hub.declarations.of(namespace)?.declaration.services.find(({ name }) => name === service);
      return declared?.clusters.map(({ version }) => version ?? null) ?? [];
    },
    isDeliveredByDns: ({ namespace, service }) =>
      hub.declarations
        .of(namespace)
        ?.declaration.sites.some((site) => site.delivery === "dns" && site.service === service) ?? false,
    isSingleActive: ({ namespace, service }) => hub.active.of(namespace, service) !== undefined,
    publish: (record, ctx) => hub.registry.publishRecord(record, ctx),
    announce: hub.announce,
  });
  hub.traffic.ledger.listeners.push((rows, samples, now) => {
    opened.sampled(samples, now);
    opened.counted(rows, now);
  });
  return opened;
}
