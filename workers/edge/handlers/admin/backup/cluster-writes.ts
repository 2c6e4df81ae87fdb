/** Registers the clusters of a backup. They travel to their regions in batches, because a call costs more than a registration. */

import { answered, type Reply } from "../../../../../hub-core/base/problem.ts";
import type { DurationMs, HubId } from "../../../../../hub-core/base/types.ts";
import type { Period } from "../../../../../hub-core/base/wire/decisions.ts";
import { registrationOf } from "../../../../../hub-core/catalog/registry/index.ts";
import type { RequestOf } from "../../../../../hub-core/hub/index.ts";
import { jsonBytes, MAX_BODY_BYTES } from "../../../filters/http/index.ts";
import { ask, type HubContext, membersOf, relay } from "../../../hub-client/index.ts";
import { instead } from "./reach.ts";
import { batchesOf, type Write, writeAll } from "./retries.ts";
import type { ClusterBackup } from "./schemas.ts";

export const RESTORE_CLUSTER = "/admin/restore/cluster";
export const RESTORE_CLUSTERS = "/admin/restore/clusters";
export const MAX_BATCH = 64;
/** For writes that go on to other regions one by one. A Worker may wait for only six responses at a time. */
export const FORWARDED_AT_ONCE = 12;
const BATCH_WITHIN_MS: DurationMs = 30_000;

export async function writeClusters(c: HubContext, entries: readonly ClusterBackup[]): Promise<Reply<null>> {
  const here = c.env.deployment.region.id;
  for (const [region, own] of Map.groupBy(entries, ({ registration }) => registration.region ?? here)) {
    const done = await (region === here ? writeFromHere(c, own) : writeInRegion(c, region, own));
    if (!done.ok) return done;
  }
  return answered(null);
}

export function writeFromHere(
  c: HubContext,
  entries: readonly ClusterBackup[],
  atOnce = MAX_BATCH,
): Promise<Reply<null>> {
  const writeOf = (entry: ClusterBackup): Write => {
    const question = { ...restoring(entry), onlyIfSynced: true };
    const options = instead(c, "POST", RESTORE_CLUSTER, entry);
    return { send: () => ask(c, question, options) };
  };
  return writeAll(entries.map(writeOf), atOnce);
}

/** If the region is gone or does not take them, the hubs here find an owner for each remaining cluster. */
async function writeInRegion(c: HubContext, region: string, entries: readonly ClusterBackup[]): Promise<Reply<null>> {
  const hub = await membersOf(region, c.env.deployment, c.env.hubs).next();
  const sized = entries.map((entry) => ({ entry, characters: jsonBytes(entry) }));
  let written = 0;
  for (const batch of batchesOf(sized, MAX_BATCH, MAX_BODY_BYTES / 2)) {
    if (
      hub.done ||
      !(await sendBatch(
        c,
        hub.value,
        batch.map(({ entry }) => entry),
      ))
    )
      break;
    written += batch.length;
  }
  return writeFromHere(c, entries.slice(written), FORWARDED_AT_ONCE);
}

/** Returns true if all clusters are registered. */
async function sendBatch(c: HubContext, hub: HubId, entries: readonly ClusterBackup[]): Promise<boolean> {
  const options = { ...instead(c, "POST", RESTORE_CLUSTERS, { entries }), withinMs: BATCH_WITHIN_MS };
  return (await relay(c, hub, 0, options)).ok;
}

export function restoring({
  registration,
  draining,
  maintenance,
  windows,
}: ClusterBackup): RequestOf<"cluster-register"> {
  const periodOf = ({ starts_at, ends_at }: NonNullable<typeof maintenance>): Period => ({
    startsAt: Date.parse(starts_at),
    endsAt: Date.parse(ends_at),
  });
  const restored = {
    draining,
    maintenance: maintenance && periodOf(maintenance),
    ...(windows && { windows: windows.map((window) => ({ ...periodOf(window), isAbsolute: window.force })) }),
  };
  return { kind: "cluster-register", cluster: registrationOf(registration), restored };
}
