/** Says in which state a failed or interrupted `mpreg deploy` has left each region, and how to go on. */
import { scriptOf } from "../../../../hub-core/base/config/index.ts";
import { CommandError, EXIT } from "../../../base/errors.ts";
import { quoted } from "../../../base/quoted.ts";
import { RegionUnhealthy } from "../../../base/rollout/region-health.ts";
import { AccountProblem } from "../../../deploy/cloudflare-api.ts";
import type { DeployedRegions } from "../../../deploy/deploy-regions.ts";
import type { RegionStep } from "../../../deploy/survey.ts";
import type { Workspace } from "../../../deploy/workspace.ts";
import { AT_ONCE, WranglerFailed } from "../../../deploy/wrangler.ts";

/** A failed upload may still have replaced the script, because wrangler sets its routes and triggers afterwards. */
export type Stage = "uploading" | "uploaded" | "done";

export interface Progress extends Pick<Workspace, "build" | "config"> {
  readonly steps: readonly RegionStep[];
  /** Lacks the regions that were not touched. */
  readonly stages: ReadonlyMap<string, Stage>;
  readonly renewsSecrets: boolean;
  /** True if regions with the new peer key cannot link to those with the old one. */
  readonly isCutApart: boolean;
}

export function stateLines({ steps, stages, build, renewsSecrets, isCutApart }: Progress): string[] {
  const has = `build ${build}${renewsSecrets ? " and the new secrets" : ""}`;
  const said = {
    uploading: "its upload did not finish, so it may be unchanged",
    uploaded: `has ${has}, but is not healthy yet`,
    done: `runs ${has}`,
  };
  const stateOf = ({ id, change }: RegionStep): string => {
    const stage = stages.get(id);
    if (stage) return said[stage];
    return change === "new" ? "is not deployed" : `is unchanged${renewsSecrets ? ", and has the old secrets" : ""}`;
  };
  return [
    ...steps.map((step) => `  ${step.id}: ${stateOf(step)}`),
    ...(isCutApart
      ? ["Regions with different peer keys refuse each other, so writes may fail until all have the new one."]
      : []),
    renewsSecrets
      ? "To continue, run the same command again with the same secrets. It uploads each region again."
      : "To continue, run the same command again. It skips regions that already run this build.",
  ];
}

/** Throws if a region failed. */
export function reportOf({ deployed, failed, untouched }: DeployedRegions, progress: Progress): object {
  const { build, config, steps } = progress;
  const body = { build, deployed, failed: failed?.region ?? null, untouched };
  if (failed === null) return body;
  const { error, region } = failed;
  if (!(error instanceof WranglerFailed || error instanceof AccountProblem || error instanceof RegionUnhealthy))
    throw error;
  // Suggest a rollback only for existing regions that received an upload.
  const changed = error instanceof RegionUnhealthy ? [...deployed, region] : deployed;
  const before = steps.filter(({ id, change }) => change === "update" && changed.includes(id));
  const stages = new Map(progress.stages);
  if (stages.get(region) === "done") stages.set(region, "uploaded");
  const lines = [
    `${region} failed, so the deployment was stopped`,
    error.message,
    `deployed: ${deployed.join(", ") || "none"}; not touched: ${untouched.join(", ") || "none"}`,
    ...stateLines({ ...progress, stages }),
    ...(before.length === 0 ? [] : ["Back:"]),
    ...before.map(
      ({ id }) => `  npx wrangler rollback --name ${scriptOf(id)} ${AT_ONCE.join(" ")} -c ${quoted(config)}`,
    ),
  ];
  throw new CommandError(lines.join("\n"), EXIT.failed, { ...body, error: error.message });
}
