/**
 * Configures and inspects the script that serves sites. It has a wrangler file of its own, because an environment of the
 * regions' file would inherit the console, the cron trigger and the hubs' migration.
 */

import { createHash } from "node:crypto";
import { readFile, writeFile } from "node:fs/promises";
import { dirname, join, relative } from "node:path";
import { parse, stringify, type TomlTable } from "smol-toml";
import { type Federation, sharedScriptOf } from "../../hub-core/base/config/index.ts";
import { networkVariables } from "../../hub-core/base/network/network-addresses.ts";
import { joinedVariable, NO_OVERRIDES, OVERRIDES, type Overrides, overridesIn } from "../../lib/proxy/overrides.ts";
import { SITE_ENTRY } from "../base/layout.ts";
import { compileWorker } from "../base/runtime/bundle.ts";
import type { Account } from "./account.ts";
import { bindCopy, chooseCopy, siteOwner } from "./copy-namespaces.ts";
import { isWildcardHost } from "./deployable-sites.ts";
import { liveVariables, secretsThere, type Wrangler } from "./wrangler.ts";
import { vpcNetworks } from "./wrangler-toml.ts";

/** The only environment of the script's wrangler file. */
export const SITES = "sites";
export const CHECKS = "checks";

export interface SiteScript {
  readonly name: string;
  /** Hash of the code, the regions and the settings. It ignores the hosts. */
  readonly build: string;
  readonly tool: Wrangler;
  /** The wrangler file without hosts. */
  readonly settings: { readonly shared: TomlTable; readonly own: TomlTable & { readonly vars: TomlTable } };
}

export interface DeployedSiteScript {
  readonly build: string | undefined;
  readonly hosts: readonly string[];
  readonly overrides: Overrides;
  readonly secrets: readonly string[];
}

/** The top-level settings of wrangler.toml that apply to the site script and the gateway too, including the user's edits. */
const SHARED = [
  "account_id",
  "compliance_region",
  "compatibility_date",
  "compatibility_flags",
  "send_metrics",
  "minify",
  "keep_names",
  "upload_source_maps",
  "observability",
  "logpush",
  "limits",
];
/**
 * wrangler cannot list a script's domains and routes, so the script carries its hosts in variables. Their names end
 * with a number, because one variable holds only 5 KB.
 */
const HOSTS = "MPREG_SITE_HOSTS_";
const VARIABLE_PARTS = /.{1,5000}/g;
const BUILD_LENGTH = 12;

/** Writes the script's wrangler file without hosts, next to the regions' file that `regions` uses. */
export async function prepareSiteScript(federation: Federation, regions: Wrangler): Promise<SiteScript> {
  const settings = siteSettings(federation, parse(await readFile(regions.config, "utf8")));
  const identity = createHash("sha256")
    .update(await compileWorker(SITE_ENTRY))
    .update(JSON.stringify(settings));
  const script: SiteScript = {
    name: sharedScriptOf("sites", federation.name),
    build: identity.digest("hex").slice(0, BUILD_LENGTH),
    tool: { ...regions, config: join(dirname(regions.config), "sites.toml") },
    settings,
  };
  await writeSiteConfig(script, [], false);
  return script;
}

export function sharedSettings(regions: TomlTable): TomlTable {
  // A user with several accounts may have set the account only in each region.
  const account = Object.values(regions.env as Record<string, TomlTable>).find((each) => each.account_id)?.account_id;
  const shared = Object.entries({ ...(account && { account_id: account }), ...regions });
  return Object.fromEntries(shared.filter(([key]) => SHARED.includes(key)));
}

export function siteSettings(federation: Federation, regions: TomlTable): SiteScript["settings"] {
  const followed = federation.regions.map(({ id, url, coordinates }) => ({ id, url, coordinates }));
  return {
    shared: sharedSettings(regions),
    own: {
      name: sharedScriptOf("sites", federation.name),
      workers_dev: false,
      preview_urls: false,
      // `withSiteCopy` chooses the namespace, which must not change the build.
      kv_namespaces: [{ binding: "SITE_COPY" }],
      ...(federation.gateway && {
        services: [{ binding: "TUNNELS", service: sharedScriptOf("tunnels", federation.name) }],
      }),
      ...(federation.privateNetworks && { vpc_networks: vpcNetworks(federation.privateNetworks) }),
      vars: {
        MPREG_SITE_REGIONS: JSON.stringify(followed),
        MPREG_LOG_LEVEL: federation.settings.monitoring.logLevel,
        ...networkVariables(federation.privateNetworks),
      },
    },
  };
}

/** Binds the namespace that `chooseCopy` selects, and may create it. */
export async function withSiteCopy(
  script: SiteScript,
  account: Account,
  federation: Federation,
  warn: (line: string) => void,
): Promise<SiteScript> {
  const { shared, own } = script.settings;
  const owner = siteOwner(federation);
  const choice = await chooseCopy(account, owner);
  if (choice.warning) warn(`warning: ${choice.warning}`);
  return {
    ...script,
    settings: { shared, own: { ...own, kv_namespaces: await bindCopy(account, owner, choice, []) } },
  };
}

/**
 * With `attach`, an upload replaces the script's custom domains and routes with those of `hosts`. Without it the file
 * has no routes, and wrangler leaves the deployed ones alone.
 */
export function writeSiteConfig(
  script: SiteScript,
  hosts: readonly string[],
  attach: boolean,
  overrides = NO_OVERRIDES,
): Promise<void> {
  return writeFile(script.tool.config, renderSiteConfig(script, hosts, attach, overrides));
}

export function renderSiteConfig(
  { settings: { shared, own }, build, tool }: SiteScript,
  hosts: readonly string[],
  attach: boolean,
  overrides = NO_OVERRIDES,
): string {
  const isRouted = hasRoutes(overrides);
  // A custom domain cannot be a wildcard. For a route that is plain text, wrangler finds the zone by itself.
  const routeOf = (host: string): string | TomlTable =>
    isWildcardHost(host) || host in overrides.zones ? `${host}/*` : domainOf(host);
  const environment = {
    ...own,
    main: relative(dirname(tool.config), SITE_ENTRY),
    vars: {
      ...own.vars,
      MPREG_BUILD: build,
      ...inParts(HOSTS, hosts.join(",")),
      ...(isRouted && inParts(OVERRIDES, JSON.stringify(overrides))),
    },
    ...(attach && { routes: hosts.map(routeOf) }),
  };
  return stringify({ ...(isRouted ? reachingOrigins(shared) : shared), env: { [SITES]: environment } });
}

/**
 * The script that relays checks has the site script's code and flags, so a proof with it holds for both. Its custom domains
 * bring certificates, and its routes win over a site's wildcard. Without `hosts`, it keeps those that it has.
 */
export function renderChecksConfig(
  { settings, tool }: SiteScript,
  name: string,
  hosts: readonly string[],
  overrides: Overrides,
): string {
  const environment = {
    name,
    workers_dev: false,
    preview_urls: false,
    main: relative(dirname(tool.config), SITE_ENTRY),
    vars: { MPREG_RELAYS_CHECKS: "1", ...inParts(OVERRIDES, JSON.stringify(overrides)) },
    ...(hosts.length > 0 && { routes: hosts.flatMap((host) => [domainOf(host), `${host}/*`]) }),
  };
  return stringify({ ...reachingOrigins(settings.shared), env: { [CHECKS]: environment } });
}

export const hasRoutes = ({ zones, direct = [] }: Overrides): boolean => Object.keys(zones).length + direct.length > 0;
const domainOf = (pattern: string): TomlTable => ({ pattern, custom_domain: true });

/** With this flag, a request for the site's host would return to the site script. */
function reachingOrigins(shared: TomlTable): TomlTable {
  const flags = (shared.compatibility_flags ?? []) as string[];
  return { ...shared, compatibility_flags: flags.filter((flag) => flag !== "global_fetch_strictly_public") };
}

function inParts(prefix: string, text: string): Record<string, string> {
  return Object.fromEntries((text.match(VARIABLE_PARTS) ?? []).map((part, i) => [prefix + i, part]));
}

/** A WebSocket of a `single_active` service renews its lease, and would use up the default of 10,000. Needs the paid plan. */
export function withMoreSubrequests(script: SiteScript): SiteScript {
  const { shared, own } = script.settings;
  const limits = { subrequests: 1_000_000, ...(shared.limits as TomlTable | undefined) };
  return { ...script, settings: { own, shared: { ...shared, limits } } };
}

/** Null if the script is not deployed. */
export async function deployedSiteScript({ tool }: SiteScript): Promise<DeployedSiteScript | null> {
  const secrets = await secretsThere(tool, SITES);
  if (secrets === null) return null;
  const variables = await liveVariables(tool, SITES);
  return { build: variables.MPREG_BUILD, hosts: hostsIn(variables), overrides: overridesIn(variables), secrets };
}

export function hostsIn(variables: Readonly<Record<string, string>>): string[] {
  return joinedVariable(variables, HOSTS)
    .split(",")
    .filter((host) => host !== "");
}
