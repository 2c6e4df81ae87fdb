/** Inspects the deployed regions and returns the deployment steps in order. */
import type { Federation } from "../../hub-core/base/config/index.ts";
import { type ExpectedHealth, type RegionAddress, troubles } from "../base/rollout/region-health.ts";
import { centerOf, inRollOutOrder } from "../base/rollout/roll-out.ts";
import { hubsOf } from "./plan.ts";
import { askFeed } from "./site-step.ts";
import { secretsThere, type Wrangler } from "./wrangler.ts";

export interface RegionStep extends RegionAddress {
  /** `new`: nothing is deployed yet. `current`: the region runs this build and is healthy. */
  readonly change: "new" | "update" | "current";
  readonly missingSecrets: readonly string[];
}

export interface SurveyOptions {
  readonly wrangler: Wrangler;
  readonly wanted: ExpectedHealth;
  readonly secrets: readonly string[];
  readonly token: RegionAddress["token"];
  /** Hosts that their script does not have yet. They are not looked up, because resolvers cache "no such name". */
  readonly unattached: readonly string[];
  /** Regions to deploy. Null means all. */
  readonly only: readonly string[] | null;
  /** Region to deploy first. Null means the smallest. */
  readonly canary: string | null;
}

/**
 * Whether the global hub is healthy. Until then the federation is bootstrapping: its first regions have no quorum, so a
 * deployment can only require that hubs are up.
 */
export async function isFounded(
  { hubs, regions }: Federation,
  { token, unattached }: Pick<SurveyOptions, "token" | "unattached">,
): Promise<boolean> {
  const center = hubs.find(({ tier }) => tier === "global");
  const url = regions.find(({ id }) => id === center?.region)?.url;
  if (!center || !url || unattached.includes(new URL(url).hostname)) return false;
  const there = { id: center.region, url, hubs: [center.id], token };
  return (await troubles(there, { build: null, least: "healthy" })).size === 0;
}

export async function survey(federation: Federation, options: SurveyOptions): Promise<RegionStep[]> {
  const { wrangler, wanted, secrets, token, unattached, only, canary } = options;
  const steps: RegionStep[] = [];
  for (const { id, url } of federation.regions) {
    if (only !== null && !only.includes(id)) continue;
    const address = { id, url: url ?? "", hubs: hubsOf(federation, id), token };
    const there = await secretsThere(wrangler, id);
    const missingSecrets = secrets.filter((name) => there?.includes(name) !== true);
    const runs =
      there !== null && missingSecrets.length === 0 && !unattached.includes(URL.parse(address.url)?.hostname ?? "");
    const current = runs && (await troubles(address, wanted)).size === 0;
    steps.push({ ...address, missingSecrets, change: there === null ? "new" : current ? "current" : "update" });
  }
  const center = centerOf(federation);
  // A new center goes early, because the other hubs join through it.
  const founder = steps.find(({ id, change }) => id === center && change === "new");
  const first = [canary, founder?.id].filter((id) => typeof id === "string");
  return inRollOutOrder(steps, center, first);
}

/** The running regions that accept none of these peer keys. A region that does not answer is not among them. */
export async function regionsWithOtherKey(
  regions: readonly Pick<RegionAddress, "id" | "url">[],
  peerKeys: readonly string[],
): Promise<string[]> {
  const refuses = async (url: string): Promise<boolean> => {
    const response = await askFeed(url, peerKeys).catch(() => null);
    await response?.body?.cancel();
    return response?.status === 401;
  };
  const refusals = peerKeys.length > 0 ? await Promise.all(regions.map(({ url }) => refuses(url))) : [];
  return regions.filter((_, i) => refusals[i]).map(({ id }) => id);
}
