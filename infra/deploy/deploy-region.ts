/** Deploys one region: uploads the code together with missing secrets, and waits until its hubs are healthy. */
import { awaitRegion, type Wanted } from "../rollout/region-health.ts";
import { secretValues } from "./secrets.ts";
import type { RegionStep } from "./survey.ts";
import { DEPLOY, type Wrangler, wrangler } from "./wrangler.ts";

export interface DeployOptions {
  readonly wrangler: Wrangler;
  readonly wanted: Wanted;
  readonly withinMs: number;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Secrets to set even if the region already has them. */
  readonly renewSecrets: readonly string[];
  readonly progress: (doing: string) => void;
}

export async function deployRegion(region: RegionStep, options: DeployOptions): Promise<void> {
  const { wanted, withinMs, env, renewSecrets, progress } = options;
  const secrets = secretValues([...new Set([...region.missingSecrets, ...renewSecrets])], env);
  const names = Object.keys(secrets);
  progress(names.length === 0 ? "deploying" : `deploying with ${names.join(", ")}`);
  await wrangler(options.wrangler, region.id, DEPLOY, secrets);
  await awaitRegion(region, wanted, {
    withinMs,
    progress: (well, hubs) => progress(`${well} of ${hubs} hubs are healthy`),
  });
}
