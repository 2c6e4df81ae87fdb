/** Looks up the Durable Object of a hub in this region. */
import type { FederationRegion } from "../../hub-core/base/config/index.ts";
import type { HubId } from "../../hub-core/base/types.ts";
import type { Env } from "./env.ts";

export type HubStub = ReturnType<Env["HUB"]["get"]>;

/**
 * Returns the stub of a hub's Durable Object. The location hint applies only when the object is first created. The
 * jurisdiction is part of the object's id, so changing it yields a different object with empty storage.
 */
export function hubObject(
  all: Env["HUB"],
  { jurisdiction, locationHint }: Pick<FederationRegion, "jurisdiction" | "locationHint">,
  hub: HubId,
): HubStub {
  const namespace = jurisdiction === null ? all : all.jurisdiction(jurisdiction);
  return namespace.get(namespace.idFromName(hub), locationHint === null ? {} : { locationHint });
}
