/** Wakes the hubs after a start by polling them until they are healthy. */
import { setTimeout as sleep } from "node:timers/promises";
import type { RegistryStatus } from "../../client/answers.ts";
import { fetchAsMpreg } from "../../client/user-agent.ts";
import { PATIENCE_MS } from "../../hub-core/base/time/patience.ts";
import { messageOf } from "../base/errors.ts";
import { awaitRegion, type RegionAddress } from "../base/rollout/region-health.ts";

const UP = { build: null, least: "up" } as const;
const SYNCED = { build: null, least: "synced" } as const;

export interface WakingRegion extends RegionAddress {
  readonly running: boolean;
}

const CLUSTERS_WITHIN_MS = 30_000;
const CALL_TIMEOUT_MS = 5_000;
const PAUSE_MS = 200;

/** The startup timeout grows with the number of hubs, because they compete for the CPU. */
export function patienceMs(hubs: number): number {
  return 60_000 + 2_000 * hubs;
}

/** Throws if a region's hubs do not come up in time. */
export async function wakeHubs(regions: readonly WakingRegion[], progress: (line: string) => void): Promise<void> {
  const well = new Map<WakingRegion, number>();
  const total = regions.reduce((sum, { hubs }) => sum + hubs.length, 0);
  const ended = (): string | null => {
    const gone = regions.find(({ running }) => !running);
    return gone ? `the runtime of ${gone.id} ended: see its log` : null;
  };
  await Promise.all(
    regions.map((region) =>
      awaitRegion(region, UP, {
        withinMs: patienceMs(total),
        hopeless: ended,
        progress: (now) => {
          if (now <= (well.get(region) ?? 0)) return;
          well.set(region, now);
          progress(`${[...well.values()].reduce((sum, one) => sum + one, 0)}/${total} hubs healthy`);
        },
      }),
    ),
  );
}

/**
 * A group accepts writes before all its hubs have the catalog. Until then, those hubs refuse changes to clusters, and
 * answer 503 instead of 404.
 */
export async function awaitSync(regions: readonly RegionAddress[], progress: (line: string) => void): Promise<void> {
  await Promise.all(
    regions.map((region) =>
      awaitRegion(region, SYNCED, {
        withinMs: PATIENCE_MS,
        progress: (synced, hubs) => {
          if (synced < hubs) progress(`${synced}/${hubs} hubs of ${region.id} have the catalog`);
        },
      }).catch((error: unknown) => progress(`continuing, although ${messageOf(error)}`)),
    ),
  );
}

/** Waits until one edge sees all clusters as healthy, so that routes work as soon as startup ends. */
export async function awaitClusters(
  url: string,
  viewerToken: string,
  clusters: number,
  progress: (line: string) => void,
): Promise<void> {
  const deadline = Date.now() + CLUSTERS_WITHIN_MS;
  let known = -1;
  for (;;) {
    const seen = await clusterCount(url, viewerToken);
    if (seen !== known) progress(`${seen}/${clusters} clusters healthy`);
    known = seen;
    if (known >= clusters) return;
    if (Date.now() > deadline) {
      progress(`continuing with ${known} of ${clusters} clusters: mpreg status shows which are missing`);
      return;
    }
    await sleep(PAUSE_MS);
  }
}

async function clusterCount(url: string, viewerToken: string): Promise<number> {
  try {
    const response = await fetchAsMpreg(`${url}/api/registry/status`, {
      headers: { authorization: `Bearer ${viewerToken}` },
      signal: AbortSignal.timeout(CALL_TIMEOUT_MS),
    });
    const body = (await response.json()) as Partial<RegistryStatus>;
    return body.clusters?.healthy ?? 0;
  } catch {
    // Count an error as zero. The caller polls until its deadline.
    return 0;
  }
}
