/** Renders wrangler.toml for a federation: one environment per region, each with its own script, hubs and blast radius. */

import { dirname, relative } from "node:path";
import {
  isPlaceholder,
  type Observability,
  type PrivateNetwork,
  resolveObservability,
  type Signal,
  scriptOf,
  sharedScriptOf,
} from "../../hub-core/base/config/index.ts";
import { bindingOf, networkVariables } from "../../hub-core/base/network/network-addresses.ts";
import { BUNDLED_MODULE, IS_BUILT, lastingPath, ZOD_LOCALES } from "../base/layout.ts";
import { quoted } from "../base/quoted.ts";
import { CONSOLE_FILES } from "../build/console/build.ts";
import { kvCanStoreIn } from "./copy-namespaces.ts";
import type { BundledFederation, Deployable } from "./deployable.ts";

export interface Placed {
  /** The folder to which the result is written. */
  readonly directory: string;
  /** The JSON file of the bundled federation, relative to `directory`. */
  readonly federation: string;
  /** Absent for `mpreg deploy`, which checks and builds by itself and needs no development environment. */
  readonly byHand?: ByHand;
  /** The build id that hubs report. */
  readonly build?: string;
}

/** The settings for a user who runs wrangler. */
interface ByHand {
  /** Runs `before-wrangler.ts`. */
  readonly command: string;
  /** With a build command, `wrangler dev` reloads only for changes in these paths. */
  readonly watched: readonly string[];
  /** The script to which the user's Worker is bound. `wrangler dev` runs the federation under this name. */
  readonly boundScript?: string | undefined;
  /** This file's name, if the folder also has the wrangler file of the user's Worker. */
  readonly nameBesideWorker?: string | undefined;
}

const WRITTEN_BY = "Written by `npx --no-install mpreg plan --write`";

/**
 * True if the file has mpreg's marker comment. That of an outdated file may lack `--no-install`, and such a file must not
 * be taken for the configuration of the user's Worker.
 */
export function isWrittenByMpreg(toml: string): boolean {
  return toml.includes(WRITTEN_BY) || toml.includes(WRITTEN_BY.replace(" --no-install", ""));
}

/** Releases before 0.5.0 generated other values, which would be taken for the user's own settings. */
export function isOutdated(generated: string): boolean {
  return !generated.includes(" --split");
}

export const OUTDATED_FILE =
  "The wrangler file was written by a release before 0.5.0. Update through 0.6.0: install that release, run npx --no-install mpreg plan FILE --write, and then install this one again.";

/** The part of the marker comment that names the federation file. */
export function sourceNote(file: string): string {
  return `from ${text(file).slice(1, -1)},`;
}

/** The module that the build command writes for a region, or for `wrangler dev`. */
export function entryOf(region: string | undefined): string {
  return region === undefined ? ".wrangler/mpreg/development.js" : `.wrangler/mpreg/${region}/index.js`;
}

/** The main module of all regions, for `mpreg deploy`. */
export const WORKSPACE_ENTRY = "script/index.js";

export function renderWranglerToml(deployable: Deployable, placed: Placed): string {
  const regions = deployable.bundled.regions.map((region) => environment(region, deployable, placed));
  return [head(deployable, placed), ...regions].join("\n");
}

function environment(
  { id, url }: BundledFederation["regions"][number],
  { federation: { name, regions, settings, privateNetworks, gateway }, secrets }: Deployable,
  { byHand, build }: Placed,
): string {
  const vars = {
    MPREG_REGION: id,
    MPREG_LOG_LEVEL: settings.monitoring.logLevel,
    ...(build === undefined ? {} : { MPREG_BUILD: build }),
    ...(gateway?.url && !isPlaceholder(gateway.url) && { MPREG_TUNNEL_URL: gateway.url }),
    ...networkVariables(privateNetworks),
  };
  const written = Object.entries(vars).map(([name, value]) => `${name} = ${text(value)}`);
  const rate = `{ limit = ${settings.limits.maxRequestsPerClient}, period = 10 }`;
  const code = byHand
    ? `${buildStep(byHand, id)}\nsecrets.required = ${list(secrets)}`
    : `main = ${text(WORKSPACE_ENTRY)}`;
  const tunnels = gateway
    ? `services = [{ binding = "TUNNELS", service = ${text(sharedScriptOf("tunnels", name))} }]\n`
    : "";
  const jurisdiction = regions.find((region) => region.id === id)?.jurisdiction ?? null;
  // The binding needs no id, because wrangler or `copy-namespaces.ts` finds or creates its namespace at the upload.
  const copy = kvCanStoreIn(jurisdiction) ? 'kv_namespaces = [{ binding = "EDGE_COPY" }]\n' : "";
  return `[env.${/^[\w-]+$/.test(id) ? id : text(id)}]
name = ${text(scriptOf(id))}
${code}
no_bundle = true
minify = false
vars = { ${written.join(", ")} }
durable_objects.bindings = [{ name = "HUB", class_name = "HubObject" }]
durable_objects.code_update_strategy = { mode = "immediate" }
${copy}ratelimits = [{ name = "CLIENT_RATE", namespace_id = "${numberOf(name)}", simple = ${rate} }]
${tunnels}${networks(privateNetworks)}${address(url)}`;
}

export function vpcNetworks(networks: readonly PrivateNetwork[]): { binding: string; tunnel_id: string }[] {
  return networks.map(({ name, tunnel_id }) => ({ binding: bindingOf(name), tunnel_id }));
}

function networks(all: readonly PrivateNetwork[] = []): string {
  const bindings = vpcNetworks(all).map((each) => `{ binding = "${each.binding}", tunnel_id = "${each.tunnel_id}" }`);
  return all.length === 0 ? "" : `vpc_networks = [${bindings.join(", ")}]\n`;
}

/** The top level of the file, which wrangler uses without `--env`. */
function development(regions: Deployable["federation"]["regions"], { byHand }: Placed): string {
  if (byHand === undefined) return "";
  // `wrangler triggers deploy` runs no build command, and applies `workers_dev` to the region of this name.
  const bound = regions.find(({ id }) => scriptOf(id) === byHand.boundScript);
  const withoutSecrets = "# The secrets in .dev.vars and .env belong to your own Worker.\nsecrets.required = []\n";
  return `
# Without --env: the federation of npx wrangler dev, which cannot be uploaded.
# The build command checks an upload, and then writes main${IS_BUILT ? "" : " from workers/index.ts"}.
${buildStep(byHand, undefined)}
durable_objects.bindings = [{ name = "HUB", class_name = "HubObject" }]
workers_dev = ${bound !== undefined && ownDomainOf(bound.url) === null}
${byHand.nameBesideWorker ? withoutSecrets : ""}`;
}

function buildStep({ command, watched }: ByHand, region: string | undefined): string {
  return `main = ${text(entryOf(region))}
build.command = ${text(`${command} ${region === undefined ? "--development" : `--region ${quoted(region)} --split`}`)}
build.watch_dir = ${list(watched)}`;
}

function list(values: readonly string[]): string {
  return `[${values.map(text).join(", ")}]`;
}

/**
 * A TOML string on one line, which is also safe in a comment. TOML has JSON's escapes, but forbids more control
 * characters and lone surrogates.
 */
function text(value: string): string {
  const escaped = (character: string): string => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
  return JSON.stringify(value.replace(/\p{Cs}/gu, "\ufffd")).replace(/[\p{Cc}\p{Zl}\p{Zp}]/gu, escaped);
}

/**
 * Derives a rate limit namespace id from the federation's name (FNV-1a, 31 bits), so that federations in one account do
 * not share counters.
 */
export function numberOf(name: string): number {
  let hash = 0x811c9dc5;
  for (const character of name) hash = Math.imul(hash ^ (character.codePointAt(0) ?? 0), 0x01000193);
  return hash >>> 1;
}

function ownDomainOf(url: string | null | undefined): string | null {
  const host = url ? new URL(url).hostname : null;
  return host?.endsWith(".workers.dev") ? null : host;
}

/** Cloudflare assigns workers.dev addresses automatically. A custom domain needs a route. */
function address(url: string | undefined): string {
  const host = ownDomainOf(url);
  if (host === null) return "workers_dev = true\n";
  return `workers_dev = false\nroutes = [{ pattern = ${text(host)}, custom_domain = true }]\n`;
}

function observability({ logs, traces, invocationLogs }: Observability): string {
  return `[observability]
enabled = ${logs.samplingRate + traces.samplingRate > 0}
# Queries can contain tickets, tokens and sticky keys.
redact_query_string = true

[observability.logs]
invocation_logs = ${invocationLogs}${signal(logs, true)}

[observability.traces]${signal(traces, false)}`;
}

/** Omits Cloudflare's defaults, which would override what the user sets directly under `[observability]`. */
function signal({ samplingRate, destinations, persist }: Signal, isOnByDefault: boolean): string {
  if (samplingRate === 0) return "\nenabled = false";
  return [
    "",
    ...(isOnByDefault && destinations.length === 0 ? [] : ["enabled = true"]),
    ...(samplingRate === 1 ? [] : [`head_sampling_rate = ${samplingRate}`]),
    ...(destinations.length === 0 ? [] : [`destinations = [${destinations.map(text).join(",")}]`]),
    ...(persist ? [] : ["persist = false"]),
  ].join("\n");
}

/** The package's script is already built without zod's translations. */
function englishOnly({ directory }: Placed): string {
  if (IS_BUILT) return "";
  return `# Leaves out zod's translations.\n${text(ZOD_LOCALES.all)} = ${text(`./${relative(directory, ZOD_LOCALES.english)}`)}\n`;
}

function configFlag({ byHand }: Placed): string {
  return byHand?.nameBesideWorker ? ` --config ${byHand.nameBesideWorker}` : "";
}

const head = (
  { file, federation }: Deployable,
  placed: Placed,
): string => `# One environment per region: npx wrangler deploy${configFlag(placed)} --env ${federation.regions[0]?.id}
# ${WRITTEN_BY} ${sourceNote(file)} which also names each region's URL. Two secrets per
# environment: MPREG_PEER_KEY (hubs know each other by it) and JWT_SECRET_KEY (users' tokens are signed with it).
# Settings that you add here are kept when the file is written again. Comments are not.
name = ${text(placed.byHand?.boundScript ?? "mpreg")}
compatibility_date = "2026-11-01"
# The first flag lets the regions of one account fetch from each other (error 1042).
# The second one ends the work for a client that has disconnected.
# The third one compiles a module only when a request needs it.
compatibility_flags = ["global_fetch_strictly_public", "enable_request_signal", "new_module_registry"]
send_metrics = false
minify = true
upload_source_maps = true
# Functions would be named again at every request, which takes a third of an edge's time.
keep_names = false
${development(federation.regions, placed)}
# A hub runs once somebody has called it; its own alarm keeps it going from then on.
[triggers]
crons = ["*/5 * * * *"]

${observability(resolveObservability(federation.observability))}

[alias]
"./federation.json" = ${text(`./${placed.federation}`)}
${englishOnly(placed)}
# The console. The edge serves its files and sets their security headers.
[assets]
directory = ${text(lastingPath(placed.directory, CONSOLE_FILES))}
binding = "ASSETS"
html_handling = "none"
run_worker_first = true

[[rules]]
type = "Text"
globs = ["**/*.sql"]
fallthrough = true

# A region's script is already split into modules and minified, so its environment turns off wrangler's bundler.
[[rules]]
type = "ESModule"
globs = ["${dirname(BUNDLED_MODULE)}/*.js"]
fallthrough = true

[[migrations]]
tag = "v1"
new_sqlite_classes = ["HubObject"]
`;
