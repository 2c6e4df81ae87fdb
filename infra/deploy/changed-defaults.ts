/** Names the new defaults that an update brings to one federation, because its callers may have relied on the old ones. */
import type { Federation } from "../../hub-core/base/config/index.ts";
import { isBefore } from "../base/older-release.ts";
import { type Deployed, hasUnusedSide } from "./changed-deployment.ts";

type Running = Pick<
  Deployed,
  "versions" | "hasRequestHeaders" | "hasDefaultCache" | "hasCheckWithoutSite" | "withholds" | "active" | "isIncomplete"
>;

interface ChangedDefault {
  /** The first version with the new default. */
  readonly since: string;
  readonly affects: (settings: Federation["settings"], running: Running) => boolean;
  readonly change: string;
}

const CHANGED_DEFAULTS: readonly ChangedDefault[] = [
  {
    since: "0.7.0",
    affects: ({ security }) => security.method === "jwt" && !security.setsOpen,
    change:
      "/api/route, DNS look-ups and /proxy need a token. Give their callers tokens, or list the paths in security.authorization.open",
  },
  {
    since: "0.7.0",
    affects: ({ security }) => security.audience === null && (security.jwks !== null || security.jwksUrl !== null),
    change:
      "a token that names another audience than mpreg is refused. If your issuer has another name for this federation, set security.authentication.audience",
  },
  {
    since: "0.7.0",
    affects: ({ security: { oidc, jwks, jwksUrl, roleMapping } }) =>
      (oidc ?? jwks ?? jwksUrl) !== null && Object.values(roleMapping).flat().length === 0,
    change:
      "an identity provider's roles admin, operator and viewer grant nothing by themselves. If your tokens come from one, list its roles in security.authorization.role_mapping",
  },
  {
    since: "0.7.0",
    affects: ({ security }, { hasRequestHeaders = false }) =>
      hasRequestHeaders && security.method === "jwt" && !security.setsAgentTokens,
    change:
      "an operator's token cannot add a cluster to a service with request_headers, or keep a tunnel in its namespace. Give such servers tokens from mpreg token issue --role agent --cluster ID --service NAME",
  },
  {
    since: "0.7.0",
    affects: (_, { active = [] }) => active.some(({ promotion }) => promotion !== null),
    change:
      "a single_active service with a promotion fails over to no former primary. After the update, run mpreg services, and readmit each listed cluster that replicates",
  },
  {
    since: "0.7.0",
    affects: ({ proxy }) => !proxy.hasRetiredKey,
    change:
      "visits are always protected: browsers get error pages, and copies that fail only their checks are last resorts. If a failing check must stop a service's visits, give the service last_resorts: false",
  },
  {
    since: "0.7.0",
    affects: (_, { hasCheckWithoutSite = false }) => hasCheckWithoutSite,
    change:
      "the checks of a service without a site send x-forwarded-proto: https. If they have passed on a redirect to https, they now reach the health page, so make sure that it works",
  },
  {
    since: "0.7.0",
    affects: (_, { hasDefaultCache = false }) => hasDefaultCache,
    change:
      "a site caches only the files whose response allows it, so its copies may get more requests. Send Cache-Control, or give the service cache: true",
  },
  {
    since: "0.7.0",
    affects: ({ security }, { hasRequestHeaders = false }) =>
      hasRequestHeaders && security.method === "jwt" && security.open.includes("/proxy"),
    change:
      "a request to /proxy without a token never gets a service's request_headers. Give tokens to the callers that need them",
  },
  {
    since: "0.7.0",
    affects: ({ routing }, { withholds = false }) => withholds || hasUnusedSide(routing.splits),
    change:
      "a stopped version, or one without a share in a split, gets no traffic even while the other versions are down. Use priority for a backup. A configured split stays in force beside a stopped version",
  },
  {
    since: "0.7.0",
    affects: (_, { isIncomplete = false }) => isIncomplete,
    change:
      "further defaults may affect your services, but the running federation has not listed them all. Read the changelog before you go on",
  },
];

export function changedDefaults({ settings }: Federation, running: Running): string[] {
  const { versions = [] } = running;
  const isNew = (since: string): boolean => versions.some((version) => isBefore(version, since));
  return CHANGED_DEFAULTS.filter(({ since, affects }) => isNew(since) && affects(settings, running)).map(
    ({ since, change }) => `from ${since} on, ${change}`,
  );
}
