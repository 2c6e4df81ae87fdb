/** The roll-out of `mpreg deploy`. It neither drains a region nor rolls it back, because the region may be new. */
import { messageOf } from "../base/errors.ts";
import { awaitRegion, type ExpectedHealth, type RegionAddress } from "../base/rollout/region-health.ts";
import { type Outcome, outcomeOf, rollOut } from "../base/rollout/roll-out.ts";
import { endingPreviousKeys } from "./previous-keys.ts";
import { secretValues } from "./secrets.ts";
import type { RegionStep } from "./survey.ts";
import { DEPLOY, type Wrangler, wrangler } from "./wrangler.ts";

export interface DeployedRegions {
  readonly deployed: readonly string[];
  readonly failed: { readonly region: string; readonly error: unknown } | null;
  /** Regions skipped because an earlier one failed. */
  readonly untouched: readonly string[];
}

interface DeployOptions {
  readonly wrangler: Wrangler;
  readonly wanted: ExpectedHealth;
  /** If the regions cannot link before all are uploaded, those that must have joined each other by the end. */
  readonly founding: readonly RegionAddress[];
  readonly withinMs: number;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Secrets to set even if the region already has them. */
  readonly renewSecrets: readonly string[];
  readonly uploaded: (region: string, secrets: Readonly<Record<string, string>>) => Promise<void>;
  readonly progress: (region: string, doing: string) => void;
  readonly done: (region: string) => void;
  /** Resolves when the host may be looked up. */
  readonly awaitHost: (host: string) => Promise<unknown>;
}

export async function deployRegions(steps: readonly RegionStep[], options: DeployOptions): Promise<DeployedRegions> {
  let failed: DeployedRegions["failed"] = null;
  const attempt = async (region: RegionAddress, work: Promise<void>): Promise<Outcome> => {
    try {
      await work;
      return outcomeOf(region, "updated");
    } catch (error) {
      failed = { region: region.id, error };
      return outcomeOf(region, "broken", messageOf(error));
    }
  };
  const outcomes = await rollOut(steps, { update: (step) => attempt(step, deployRegion(step, options)) });
  if (!failed) await rollOut(options.founding, { update: (region) => attempt(region, awaitOthers(region, options)) });
  const regionsThatAre = (wanted: Outcome["result"]): string[] =>
    outcomes.filter(({ result }) => result === wanted).map(({ region }) => region);
  return { deployed: regionsThatAre("updated"), failed, untouched: regionsThatAre("untouched") };
}

/** Uploads the code together with missing secrets, and waits until the region's hubs are healthy. */
async function deployRegion(region: RegionStep, options: DeployOptions): Promise<void> {
  const { wanted, withinMs, env, renewSecrets, progress } = options;
  const { id } = region;
  const secrets = secretValues([...new Set([...region.missingSecrets, ...renewSecrets])], env);
  const names = Object.keys(secrets);
  progress(id, names.length === 0 ? "deploying" : `deploying with ${names.join(", ")}`);
  const uploaded = renewSecrets.length > 0 ? await endingPreviousKeys(options.wrangler, id, secrets) : secrets;
  await wrangler(options.wrangler, id, DEPLOY, uploaded);
  await options.uploaded(id, secrets);
  await options.awaitHost(new URL(region.url).hostname);
  await awaitRegion(region, wanted, {
    withinMs,
    progress: (well, hubs) => progress(id, `${well} of ${hubs} hubs are ${wanted.least === "up" ? "up" : "healthy"}`),
  });
  options.done(id);
}

function awaitOthers(region: RegionAddress, { wanted, withinMs, progress }: DeployOptions): Promise<void> {
  const report = (well: number, hubs: number): void =>
    progress(region.id, `${well} of ${hubs} hubs have found the others`);
  return awaitRegion(region, { ...wanted, least: "healthy" }, { withinMs, progress: report });
}
