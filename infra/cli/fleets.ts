/** The targets of `mpreg rolling-update`: the local planet, or a federation on Cloudflare. */

import { join, resolve } from "node:path";
import { usageError } from "../base/errors.ts";
import { refuseOlderRelease } from "../base/older-release.ts";
import { type Access, byTier } from "../base/rollout/hub-duties.ts";
import { buildsOf } from "../base/rollout/region-health.ts";
import { centerOf } from "../base/rollout/roll-out.ts";
import type { Installer, UpdatedRegion } from "../base/rollout/rolling-update.ts";
import { bundleWorker } from "../base/runtime/bundle.ts";
import { useStateDirectory } from "../base/runtime/files.ts";
import { exposureWarnings } from "../base/wrangler/published-secrets.ts";
import { buildConsole } from "../build/console/build.ts";
import { bindingLosses } from "../deploy/bound-workers.ts";
import { previousDeployment, recordDeployment } from "../deploy/changed-deployment.ts";
import { AccountProblem } from "../deploy/cloudflare-api.ts";
import { planEdgeCopies } from "../deploy/copy-namespaces.ts";
import { hiddenOf } from "../deploy/login.ts";
import { hubsOf } from "../deploy/plan.ts";
import { writeWorkspace } from "../deploy/workspace.ts";
import { AT_ONCE, DEPLOY, liveVersion, wrangler } from "../deploy/wrangler.ts";
import { control } from "../local/control-client.ts";
import type { FederationState } from "../local/federation-state.ts";
import { planetToken } from "../local/planet-token.ts";
import { loadTopology } from "../local/topology.ts";
import { openAccount, refuseForeignRegions } from "./commands/run/deploy-account.ts";
import { refreshWranglerFiles, topologyToDeploy } from "./files-to-deploy.ts";
import { type Consent, guard } from "./guard.ts";
import { progress } from "./output.ts";
import { deploymentToken } from "./project-deployment.ts";
import { mpregLine } from "./shell.ts";
import { localPlanet } from "./target.ts";
import { refuseUnsafeUpload } from "./unsafe-upload.ts";

export interface Fleet {
  /** Runs before the first region changes, and not in a dry run. */
  readonly prepare?: (regions: readonly string[], consent: Consent) => Promise<void>;
  readonly installer: Installer;
  readonly regions: readonly UpdatedRegion[];
  /** The region of the global hub. */
  readonly center: string | undefined;
  readonly token: Access["token"];
}

export async function localFleet(stateDir: string, from: string | undefined): Promise<Fleet> {
  const state = await localPlanet(stateDir);
  const stopped = state.regions.find(({ state: condition }) => condition !== "running");
  if (stopped) {
    const start = mpregLine(`chaos start ${stopped.region}`, stateDir);
    throw usageError(`${stopped.region} is ${stopped.state}: bring it back first, with ${start}`);
  }
  const entry = from === undefined ? undefined : resolve(from);
  const [bundle] = await Promise.all([bundleWorker(join(resolve(stateDir), "bundle"), entry), buildConsole()]);
  const { hubs } = await loadTopology(state.topology);
  const token = (): Promise<string> => planetToken(stateDir, state, "admin");
  const regions = state.regions.map(({ region: id, url, hubs: here }) => {
    return { id, url, hubs: here, token, tiers: byTier(hubs.filter(({ region }) => region === id)) };
  });
  const running = await Promise.all(regions.map(buildsOf));
  refuseOlderRelease(running.flatMap((region) => [...region.values()]).flatMap((hub) => hub?.version ?? []));
  return { installer: supervisorInstalls(state, bundle), regions, center: centerOf({ hubs }), token };
}

function supervisorInstalls(state: FederationState, { file, hash }: { file: string; hash: string }): Installer {
  const before = new Map(state.regions.map((region) => [region.region, region.bundle]));
  const put = async (region: string, bundle: unknown): Promise<void> => {
    const url = `${state.supervisor.url}/regions/${encodeURIComponent(region)}/update`;
    await control(url, state.control_key, "POST", bundle);
  };
  return {
    build: hash,
    install: (region) => put(region, { file, hash }),
    restore: (region) => put(region, before.get(region)),
  };
}

/** The regions must already exist. `mpreg deploy` creates them and sets their secrets. */
export async function deployedFleet(topology: string, stateDir: string, given: string | undefined): Promise<Fleet> {
  const deployable = await topologyToDeploy(topology);
  const token = given ?? (await deploymentToken(deployable, "admin"));
  if (token === null) throw usageError("draining hubs requires an admin token: give --token, or set MPREG_TOKEN");
  if (deployable.obstacles.length > 0)
    throw usageError(
      `this cannot be deployed yet:\n  ${deployable.obstacles.join("\n  ")}\nThis command updates regions that exist. The first time, run mpreg deploy`,
    );
  for (const warning of exposureWarnings()) progress(`warning: ${warning}`);
  await useStateDirectory(resolve(stateDir));
  const { config, build } = await writeWorkspace(deployable, resolve(stateDir), progress);
  const tool = { config, hidden: hiddenOf(deployable) };
  const { federation } = deployable;
  const previous = await previousDeployment(federation, resolve(stateDir));
  await refuseUnsafeUpload(federation, { previous, token: () => token });
  const regions = federation.regions.map(({ id, url }) => {
    const tiers = byTier(federation.hubs.filter(({ region }) => region === id));
    return { id, url: url ?? "", hubs: hubsOf(federation, id), token: () => token, tiers };
  });
  const prepare = async (chosen: readonly string[], consent: Consent): Promise<void> => {
    const account = await openAccount(deployable);
    // The key needs no check here, because a region refuses the drain if the token is not its own.
    if (previous === null) await refuseForeignRegions(account, federation.name, regions, undefined);
    const cutOff = await bindingLosses(account, { previous, next: federation, regions: chosen });
    await guard(cutOff, consent, `Correct ${topology}, or first change the binding of each Worker`);
    const uploaded = federation.regions.filter(({ id }) => chosen.includes(id));
    try {
      const bindCopies = await planEdgeCopies(account, config, uploaded, progress);
      await bindCopies();
    } catch (error) {
      // wrangler would create a missing namespace outside the jurisdiction.
      if (!(error instanceof AccountProblem) || uploaded.some(({ jurisdiction }) => jurisdiction !== null)) throw error;
      progress(`warning: the KV namespaces of the edges were not checked: ${error.message}`);
    }
    await refreshWranglerFiles(deployable, account.id);
  };
  const message = `mpreg rolling-update: build ${build} did not become healthy`;
  const before = new Map<string, string>();
  const installer = {
    build,
    install: async (region: string) => {
      before.set(region, await liveVersion(tool, region));
      await recordDeployment(deployable, resolve(stateDir));
      await wrangler(tool, region, DEPLOY);
    },
    restore: async (region: string) => {
      const version = before.get(region);
      if (version === undefined) return;
      // Name the version. By default wrangler picks the second newest, which is too old if the upload failed.
      await wrangler(tool, region, ["rollback", version, "--yes", "--message", message, ...AT_ONCE]);
    },
  };
  return { prepare, installer, regions, center: centerOf(federation), token: () => token };
}
