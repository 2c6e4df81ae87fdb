/** The faults of a node's machine: a full disk, and a certificate that expires (INC-17). */
import type { Fault } from "./records.ts";
import { type Found, NOWHERE, type Outcome, type Scene, seenBy } from "./scene.ts";

export function machineFaults({ alarms, catalog }: Scene): Found[] {
  return [...alarms].flatMap(([hubId, { machine }]) =>
    ((catalog.hub(hubId)?.state ?? "left") === "left" ? [] : machine).map(({ kind, since, detail }) => {
      return { ...NOWHERE, kind, name: hubId, since, seen: [seenBy(hubId, detail, catalog)], occurrence: since };
    }),
  );
}

/** Returns null while the hub's alarms are unknown. */
export function machineOutcome({ name }: Fault, { catalog, alarms }: Scene): Outcome | null {
  if ((catalog.hub(name)?.state ?? "left") === "left") return "removed";
  return alarms.has(name) ? "recovered" : null;
}
