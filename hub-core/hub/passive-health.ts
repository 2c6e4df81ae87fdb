/** Connects the judgement of endpoints to the parts of the hub from which it reads. */
import { isGone, recordKeys } from "../base/wire/catalog.ts";
import { PassiveHealth } from "../sites/passive-health/passive-health.ts";
import { serversOf } from "../sites/serving/serving.ts";
import type { Hub } from "./hub.ts";

type Parts = Pick<Hub, "active" | "canaries" | "catchUp" | "declarations" | "registry" | "self">;

export function openPassiveHealth(hub: Parts): PassiveHealth {
  const { registry } = hub;
  const { catalog } = registry;
  const activeOf = (namespace: string, service: string) => hub.active.of(namespace, service)?.cluster_id;
  return new PassiveHealth({
    self: hub.self.hubId,
    rulesOf: ({ namespace, service }) =>
      hub.declarations.of(namespace)?.declaration.services.find(({ name }) => name === service),
    serversOf: ({ namespace, service }) =>
      serversOf({ catalog, splits: hub.canaries.splits, activeOf }, namespace, service),
    isPresent: (hubId) => !isGone(catalog.hub(hubId)?.state ?? "left"),
    isSynced: (now) => hub.catchUp.done(now),
    publish: (verdicts, ctx) =>
      registry.publish(recordKeys.verdicts, { kind: "verdicts", verdicts }, "urgent", null, ctx),
  });
}
