/** Deploys regions one at a time, waits for each to be healthy, and stops at the first failure. */
import { awaitRegion, type ExpectedHealth, type RegionAddress } from "../base/rollout/region-health.ts";
import { endingPreviousKeys } from "./previous-keys.ts";
import { secretValues } from "./secrets.ts";
import type { RegionStep } from "./survey.ts";
import { DEPLOY, type Wrangler, wrangler } from "./wrangler.ts";

export interface RollOut {
  readonly deployed: readonly string[];
  readonly failed: { readonly region: string; readonly error: unknown } | null;
  /** Regions skipped because an earlier one failed. */
  readonly untouched: readonly string[];
}

export interface RollOutOptions extends Omit<DeployOptions, "progress"> {
  /** If the regions cannot link before all are uploaded, those that must have joined each other by the end. */
  readonly founding: readonly RegionAddress[];
  readonly progress: (region: string, doing: string) => void;
  readonly done: (region: string) => void;
}

export async function rollOut(steps: readonly RegionStep[], options: RollOutOptions): Promise<RollOut> {
  const { wanted, withinMs, founding, progress, done } = options;
  const deployed: string[] = [];
  const failure = (region: string, error: unknown): RollOut => ({
    deployed,
    failed: { region, error },
    untouched: steps.map(({ id }) => id).filter((id) => id !== region && !deployed.includes(id)),
  });
  for (const step of steps) {
    try {
      await deployRegion(step, { ...options, progress: (doing) => progress(step.id, doing) });
    } catch (error) {
      return failure(step.id, error);
    }
    deployed.push(step.id);
    done(step.id);
  }
  for (const region of founding) {
    const telling = (well: number, hubs: number): void =>
      progress(region.id, `${well} of ${hubs} hubs have found the others`);
    try {
      await awaitRegion(region, { ...wanted, least: "healthy" }, { withinMs, progress: telling });
    } catch (error) {
      return failure(region.id, error);
    }
  }
  return { deployed, failed: null, untouched: [] };
}

interface DeployOptions {
  readonly wrangler: Wrangler;
  readonly wanted: ExpectedHealth;
  readonly withinMs: number;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Secrets to set even if the region already has them. */
  readonly renewSecrets: readonly string[];
  readonly uploaded: (region: string, secrets: Readonly<Record<string, string>>) => Promise<void>;
  readonly progress: (doing: string) => void;
  /** Resolves when the host may be looked up. */
  readonly awaitHost: (host: string) => Promise<unknown>;
}

/** Deploys one region: uploads the code together with missing secrets, and waits until its hubs are healthy. */
async function deployRegion(region: RegionStep, options: DeployOptions): Promise<void> {
  const { wanted, withinMs, env, renewSecrets, progress } = options;
  const secrets = secretValues([...new Set([...region.missingSecrets, ...renewSecrets])], env);
  const names = Object.keys(secrets);
  progress(names.length === 0 ? "deploying" : `deploying with ${names.join(", ")}`);
  const uploaded = renewSecrets.length > 0 ? await endingPreviousKeys(options.wrangler, region.id, secrets) : secrets;
  await wrangler(options.wrangler, region.id, DEPLOY, uploaded);
  await options.uploaded(region.id, secrets);
  await options.awaitHost(new URL(region.url).hostname);
  await awaitRegion(region, wanted, {
    withinMs,
    progress: (well, hubs) => progress(`${well} of ${hubs} hubs are ${wanted.least === "up" ? "up" : "healthy"}`),
  });
}
