/**
 * A hub that has stored the stop of a canary never gives that run clients again, also after a restart. No canary of a
 * broken version, and none with too few requests, passes its first step.
 */
import { readStored } from "../../../hub-core/catalog/registry/records/stored-records.ts";
import { CANARY_RECORDS, type CanaryRecord } from "../../../hub-core/services/canary/records.ts";
import { Violation } from "../failure.ts";
import { applicationOf } from "../operator/sites-file.ts";
import type { Invariant } from "./invariant.ts";

export function canaryIsSafe(): Invariant {
  const name = "canary-is-safe";
  const stopped = new Set<string>();
  return {
    name,
    afterStep: ({ hub, durable }, world) => {
      for (const write of durable) {
        if (write.table !== "record" || !write.key.startsWith("canary/") || !write.bytes) continue;
        const stored = readStored(write.bytes, CANARY_RECORDS);
        if (stored instanceof Error || stored.body.kind !== "carried") continue;
        const { service, number, id, state, step, cause } = (stored.body.record as CanaryRecord).run;
        const copy = `${hub.id} (storage ${hub.storage.epoch}), run ${number} ${id} of ${service}`;
        world.marks.reach(`canary:${state}${state === "stopped" ? `-${cause}` : ""}`);
        if (state === "stopped") stopped.add(copy);
        else if (state !== "cleared" && stopped.has(copy))
          throw new Violation(name, `${copy} is ${state} after its stop`);
        // The versions of the operator's service are good or broken one by one.
        if (applicationOf(service) === "web") continue;
        if (step > 0 && service !== "good") throw new Violation(name, `${copy} has reached step ${step}`);
        if (cause === "errors" && service !== "broken") throw new Violation(name, `${copy} was stopped without errors`);
      }
    },
  };
}
