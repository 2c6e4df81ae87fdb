/** Finds the edges that were deployed from a project, and signs tokens for them. */

import { isPlaceholder } from "../../hub-core/base/config/index.ts";
import type { Target, TargetChoice } from "../base/api.ts";
import { usageError } from "../base/errors.ts";
import { inProject } from "../base/project-folder.ts";
import { buildsOf } from "../base/rollout/region-health.ts";
import { issueToken, type Role } from "../base/runtime/tokens.ts";
import { previousDeployment } from "../deploy/changed-deployment.ts";
import type { Deployable } from "../deploy/deployable.ts";
import { hubsOf } from "../deploy/plan.ts";
import { userKeyIn } from "../deploy/user-key.ts";
import { topologyToDeploy } from "./files-to-deploy.ts";
import { progress } from "./output.ts";
import { regionNamed } from "./parse-name.ts";
import { FEDERATION_FILE, runsWranglerDev } from "./project.ts";
import { signedTokenAdvice } from "./token-advice.ts";

/** Null if the users' key is not in the environment. */
export async function deploymentToken({ federation, userKey }: Deployable, role: Role): Promise<string | null> {
  const key = userKeyIn({ federation, userKey }, process.env);
  const { security } = federation.settings;
  const subject = process.env.USER || "mpreg";
  return key ? issueToken(key, security, { role, subject, expiresInMs: security.tokenExpiryMs }) : null;
}

/** Null if the project has no addresses yet, or if `--url` is not one of them. No other URL may get its token. */
export async function projectTarget(options: TargetChoice, role: Role): Promise<Target | null> {
  const deployable = await topologyToDeploy(inProject(FEDERATION_FILE));
  const { federation } = deployable;
  const token = options.token ?? (await deploymentToken(deployable, role));
  const tokenAdvice = await signedTokenAdvice(deployable.userKey);
  const regions = federation.regions.flatMap(({ id, url }) => (url === null ? [] : { id, url }));
  if (options.url !== undefined) {
    const [own] = usable(regions.filter(({ url }) => url === options.url));
    return own ? { url: own.url, token, tokenAdvice } : null;
  }
  if (regions.length === 0) return null;
  const ids = regions.map(({ id }) => id);
  const named = options.region && regionNamed(options.region, ids);
  const chosen = usable(regions.filter(({ id }) => !named || id === named));
  // A forgotten flag must not send a trial to production, nor a change that is meant for production to wrangler dev.
  if (await runsWranglerDev())
    throw usageError(
      [
        "wrangler dev runs here, and this command names no federation, so nothing was sent.",
        "For the federation of wrangler dev, add --url wrangler",
        `For your deployment, add --url ${chosen[0]?.url}`,
      ].join("\n"),
    );
  const answering = chosen.map(async ({ id, url }) => {
    const hubs = await buildsOf({ id, url, hubs: hubsOf(federation, id), ...(token && { token: () => token }) });
    return [...hubs.values()].some((hub) => hub !== null) ? url : Promise.reject();
  });
  // If no region answers, the command's own call reports why.
  const answered = await Promise.any(answering).catch(() => null);
  const url = answered ?? chosen[0]?.url ?? "";
  // The same command addresses the local planet while one runs.
  progress(`using the deployment at ${url}`);
  if (answered === null && (await previousDeployment(federation, options.stateDir)) === null)
    progress("no region answers. If you have not deployed yet, run npx --no-install mpreg deploy");
  return { url, token, tokenAdvice, edges: chosen.map((region) => region.url) };
}

/** Leaves out the regions whose address is a placeholder. Throws if that removes all of them. */
function usable(regions: readonly { readonly id: string; readonly url: string }[]): typeof regions {
  const [first] = regions;
  const real = regions.filter(({ url }) => !isPlaceholder(url));
  if (first === undefined || real.length > 0) return real;
  throw usageError(
    [
      `${inProject(FEDERATION_FILE)}: the address of ${first.id}, ${first.url}, is a placeholder, so nothing was sent.`,
      "For your deployment, write your own workers_subdomain or the region's url into that file.",
      "For the federation of wrangler dev, give --url wrangler.",
      "For a local planet, first run npx --no-install mpreg start.",
    ].join("\n"),
  );
}
