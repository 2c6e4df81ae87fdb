/** Finds the decisions that keep clients from a node's instances, which the node's own checks cannot show. */

import { covers } from "../../../../hub-core/base/namespaces.ts";
import type { Hold } from "../../formats/index.ts";
import type { ConsulCall } from "../call.ts";
import { Admissions, isMark } from "./admissions.ts";
import { listInstances } from "./instances.ts";
import { mirrorFor, STALE_MS } from "./mirrored.ts";

export async function findHolds(call: ConsulCall, name: string): Promise<Hold[]> {
  const { c, node, namespace } = call;
  if (!covers(c.env.caller.namespaces ?? null, namespace)) return [];
  const mirror = await mirrorFor(c, STALE_MS);
  const listed = await listInstances(call, mirror, { service: name, region: node.datacenter });
  const marked = await new Admissions(call, mirror !== null).mark(listed);
  return marked
    .filter((instance) => instance.node.name === node.name)
    .flatMap(({ cluster: { state }, nodeChecks, service }) => {
      const check = state === "draining" || state === "maintenance" ? nodeChecks[0] : service.checks.find(isMark);
      return check ? { serviceId: service.id, check } : [];
    });
}
