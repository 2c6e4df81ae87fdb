/** `mpreg expose`: runs an agent with a tunnel for one local port, without a file. */
import { hostname } from "node:os";
import type { Command } from "commander";
import type { Declaration } from "../../../client/sites.ts";
import { APPLY_WITHIN_MS } from "../../../client/timeouts.ts";
import type { ConfigError, Parsed } from "../../../hub-core/base/config/config-error.ts";
import { DEFAULT_NAMESPACE } from "../../../hub-core/base/types.ts";
import { type ClusterFile, parseClusterFile } from "../../../hub-core/services/files/cluster-file.ts";
import { parseSitesFile } from "../../../hub-core/services/files/sites-file.ts";
import { call, callOk, problemError, type Target } from "../../../infra/base/api.ts";
import { usageError } from "../../../infra/base/errors.ts";
import { runAgent } from "../../../infra/cli/commands/catalog/agent.ts";
import { namespaceOption } from "../../../infra/cli/namespace-option.ts";
import { progress } from "../../../infra/cli/output.ts";
import { wholeNumber } from "../../../infra/cli/parse-number.ts";
import { resolveTarget, type TargetOptions, withTarget } from "../../../infra/cli/target.ts";
import { webAddress } from "../../../infra/cli/web-address.ts";
import { HIGHEST_PORT } from "../../../infra/local/ports.ts";

interface ExposeOptions extends TargetOptions {
  readonly service: string;
  readonly host?: string;
  readonly health?: string;
  readonly id?: string;
  readonly place?: string;
  readonly namespace?: string;
}

/** The flag from which each key of the two generated files comes. */
const FLAGS: readonly (readonly [RegExp, string])[] = [
  [/endpoints/, "the address"],
  [/health/, "--health"],
  [/hosts/, "--host"],
  [/\bid$/, "--id"],
  [/place$/, "--place"],
  [/namespace$/, "--namespace"],
  [/service/, "--service"],
];

export function exposeCommand(command: Command): Command {
  command
    .argument("<address>", "a port on this machine, or the URL of a server that this machine reaches")
    .requiredOption("--service <name>", "the service that gets this port as a cluster")
    .option("--host <name>", "also declare a site with this host, if the namespace declares nothing else")
    .option("--health <path>", "a page that shows whether the application works")
    .option("--id <id>", "the cluster's id (default: the service, this machine's name and the port)")
    .option("--place <place>", "where this machine is: a city, an airport or a cloud region")
    .addOption(namespaceOption());
  return withTarget(command).action(expose);
}

async function expose(address: string, options: ExposeOptions): Promise<void> {
  const file = clusterFileOf(address, options);
  const target = await resolveTarget(options, "operator");
  const { host: _host, place: _place, namespace: _namespace, ...forAgent } = options;
  await runAgent(file, forAgent, async () => {
    if (options.host !== undefined) await declareSite(target, options);
    progress(await whereToVisit(target, options));
  });
}

export function clusterFileOf(address: string, options: Omit<ExposeOptions, keyof TargetOptions>): ClusterFile {
  const { service, health, place, namespace } = options;
  // An application may listen on only one of the two loopback addresses, and the name leads to both.
  const url = /^\s*:?\d+\s*$/.test(address)
    ? `http://localhost:${wholeNumber(address.replace(":", ""), "the port", { least: 1, most: HIGHEST_PORT })}`
    : webAddress(address, "the address");
  const id =
    options.id ??
    [service, hostname(), new URL(url).port]
      .join("-")
      .replace(/[^\w.-]/g, "-")
      .replace(/-$/, "");
  const cluster = { id, place, namespace, endpoints: [url], tunnel: true };
  return accepted(parseClusterFile(asFile({ cluster, services: [{ name: service, health }] }), {}));
}

/** `apply` replaces everything in a namespace, so a dry run must first show that nothing would be lost. */
async function declareSite(target: Target, { host, service, namespace }: ExposeOptions): Promise<void> {
  const text = asFile({ namespace, sites: [{ hosts: [host], service }], services: [{ name: service }] });
  const { declaration } = accepted(parseSitesFile(text, {}, () => ({ ok: false, reason: "no page is named" })));
  const listed = await call(target, ({ api }) => api.sites.$get({ query: { namespace: declaration.namespace } }));
  if (listed.status === 403)
    throw usageError(
      `--host needs an operator's token for the namespace ${declaration.namespace}. With an agent's token, leave out --host and declare the site with mpreg apply`,
    );
  if (!listed.ok) throw problemError(listed);
  const [name = ""] = declaration.sites[0]?.hosts ?? [];
  if (listed.body.sites.some((site) => site.service === service && site.hosts.includes(name))) return;
  const apply = (dry_run: boolean) => {
    const json = { declaration: declaration as Declaration, dry_run };
    return callOk(target, ({ api }) => api.sites.apply.$post({ header: {}, json }), { timeoutMs: APPLY_WITHIN_MS });
  };
  if ((await apply(true)).changes.some(({ action }) => action !== "add"))
    throw usageError(
      `--host would replace the sites of the namespace ${declaration.namespace}. Add the host to its sites file, or choose another --namespace`,
    );
  await apply(false);
}

async function whereToVisit(
  target: Target,
  { service, namespace = DEFAULT_NAMESPACE }: ExposeOptions,
): Promise<string> {
  const listed = await call(target, ({ api }) => api.sites.$get({ query: { namespace } }));
  // An agent's token may not read the sites.
  if (listed.status === 403) return `the sites of the service ${service} will lead here`;
  if (!listed.ok) throw problemError(listed);
  const hosts = listed.body.sites.flatMap((site) => (site.service === service ? site.hosts : []));
  if (hosts.length === 0) {
    // `--host` is refused once the namespace declares anything else.
    const isEmpty = listed.body.sites.length + listed.body.services.length === 0;
    const site = isEmpty ? `add --host ${service}.localhost` : "add a site to the namespace's sites file";
    return `your Worker reaches this port with mpreg.fetch("${service}", request) in the namespace ${namespace}. To visit it under a host name instead, ${site}`;
  }
  const { protocol, port } = new URL(target.url);
  return `visit ${hosts.map((host) => `${protocol}//${host}${port && `:${port}`}`).join(" or ")}`;
}

/** A flag's value is text, in which `${…}` names no variable. */
function asFile(contents: object): string {
  return JSON.stringify(contents).replaceAll("$", "$$$$");
}

function accepted<T>(parsed: Parsed<T>): T {
  if (parsed.ok) return parsed.value;
  const line = ({ path, message }: ConfigError): string =>
    `${FLAGS.find(([keys]) => keys.test(path))?.[1] ?? path}: ${message.replace(`${path} `, "")}`;
  throw usageError(parsed.errors.map(line).join("\n"));
}
