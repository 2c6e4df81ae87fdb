/** Finds the routes and custom domains that were given to a script in the dashboard, and that a command would delete. */
import { unknownEffect } from "../../lib/losses.ts";
import type { Account } from "./account.ts";
import { domainsOf, type Route } from "./claims.ts";
import { AccountProblem } from "./cloudflare-api.ts";
import { type DeployableSites, isRouted, isWildcardHost } from "./deployable-sites.ts";
import type { SiteStep } from "./site-step.ts";

/** The list of scripts has their routes in all zones, also in those without a site. */
async function routesOfScripts({ api, path }: Account, scripts: readonly string[]): Promise<Route[]> {
  const all = await api.call<{ id: string; routes?: Route[] | null }[]>("GET", `${path}/workers/scripts`);
  return all.flatMap(({ id, routes }) => (scripts.includes(id) ? (routes ?? []) : []));
}

function ifUnknown(error: unknown): string[] {
  if (!(error instanceof AccountProblem)) throw error;
  return [unknownEffect(error.message)];
}

/** wrangler replaces the script's routes, and its custom domains, unless the new list of that kind is empty. */
export async function lostByUpload(account: Account, step: SiteStep, sites: DeployableSites | null): Promise<string[]> {
  const { script, hosts, released, direct, detached } = step;
  if (!step.attach || step.change === "new") return [];
  const known = [...hosts, ...released, ...direct];
  const getsRoute = (host: string): boolean => isWildcardHost(host) || isRouted(host, sites);
  const uploaded = [...hosts, ...detached];
  try {
    const domains = uploaded.every(getsRoute) ? [] : await domainsOf(account);
    const routes = uploaded.some(getsRoute) ? await routesOfScripts(account, [script.name]) : [];
    return [
      ...domains
        .filter(({ service, hostname }) => service === script.name && !known.includes(hostname))
        .map(({ hostname }) => `the custom domain ${hostname}`),
      ...routes
        .filter(({ pattern }) => !known.some((host) => pattern === `${host}/*`))
        .map(({ pattern }) => `the route ${pattern}`),
    ].map((lost) => `${script.name} would lose ${lost}, which no sites file has`);
  } catch (error) {
    return ifUnknown(error);
  }
}

/** Cloudflare deletes a script's routes with it. `listed` has the patterns that the removal names already. */
export function lostByRemoval(
  account: Account,
  scripts: readonly string[],
  listed: readonly string[],
): Promise<string[]> {
  return routesOfScripts(account, scripts).then(
    (routes) =>
      routes
        .filter(({ pattern }) => !listed.includes(pattern))
        .map(({ pattern }) => `the route ${pattern} would be deleted with its script`),
    ifUnknown,
  );
}
