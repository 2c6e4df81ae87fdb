/** `mpreg agent`: runs the agent beside a service. */
import type { Command } from "commander";
import { type ConsulOptions, ConsulServer } from "../../../../addons/consul/agent/server.ts";
import { serveDns } from "../../../../addons/dns/agent/server.ts";
import { followKubernetes } from "../../../../addons/kubernetes/controller.ts";
import { ProblemError, UnreachableError } from "../../../../client/errors.ts";
import { REDACTED } from "../../../../hub-core/base/config/config-error.ts";
import { formatError } from "../../../../hub-core/base/config/index.ts";
import { typedValue } from "../../../../hub-core/base/input/typed-value.ts";
import type { Coordinates } from "../../../../hub-core/base/types.ts";
import { DEFAULT_NAMESPACE } from "../../../../hub-core/base/types.ts";
import { type ClusterFile, parseClusterFile } from "../../../../hub-core/services/files/cluster-file.ts";
import { abandonedServices, isInUse } from "../../../../lib/losses.ts";
import { Agent } from "../../../agent/agent.ts";
import { serveHealth } from "../../../agent/health-port.ts";
import { type AgentContext, type AgentPart, runParts } from "../../../agent/part.ts";
import { probeService, reportOf } from "../../../agent/probe.ts";
import { Promotions } from "../../../agent/promotion.ts";
import { tokenWarnings } from "../../../agent/token-end.ts";
import { problemError, type Target } from "../../../base/api.ts";
import { CommandError, usageError } from "../../../base/errors.ts";
import { readText, useStateDirectory } from "../../../base/runtime/files.ts";
import { readFederationState } from "../../../local/federation-state.ts";
import { type Consent, guard } from "../../guard.ts";
import { listenAt } from "../../listen-address.ts";
import { namespaceOption } from "../../namespace-option.ts";
import { print, printLine, progress } from "../../output.ts";
import { separateNames } from "../../parse-name.ts";
import { placeFlag, placeNote } from "../../parse-place.ts";
import { claimDaemonSignals, onStopSignal } from "../../stop-signals.ts";
import { resolveTarget, type TargetOptions, withTarget } from "../../target.ts";
import { edgeUrl } from "../../web-address.ts";
import { lastCopy } from "./last-copy.ts";
import { registeredAs } from "./register-guard.ts";

interface AgentCommandOptions extends TargetOptions, ConsulOptions, Consent {
  readonly config?: string;
  readonly dns?: string;
  readonly routing?: string;
  readonly kubernetes?: string | true;
  readonly kubeconfig?: string;
  readonly edges?: readonly string[];
  readonly tokenFile?: string;
  readonly place?: string;
  readonly namespace?: string;
  readonly consul?: string;
  readonly healthPort?: string;
  readonly dryRun?: boolean;
}

/** The flags that give the agent something to do. `addParts` starts a part for each. */
const PART_FLAGS = ["config", "consul", "dns", "kubernetes", "routing"] as const;

export function agentCommand(command: Command): Command {
  command
    .option("--config <file>", "register the cluster that this file describes")
    .option("--routing <port>", "serve /api/route and /proxy on this loopback port, from a local catalog")
    .option("--dns <port>", "answer DNS for .mpreg and .consul on this loopback port, or on ADDRESS:PORT")
    .option(
      "--kubernetes [name]",
      "register the annotated Services of a Kubernetes cluster, with this name in their ids",
    )
    .option("--kubeconfig <file>", "with --kubernetes, use this file instead of KUBECONFIG or the pod's account")
    .option("--consul <port>", "serve Consul's HTTP API on this loopback port, or on ADDRESS:PORT")
    .option("--consul-node <name>", "with --consul, the name of this node (default: the host name)")
    .option("--consul-address <host>", "with --consul, the address of services that register without one")
    .option("--edges <urls>", "edges to fail over between, separated by commas, the preferred first", separateNames)
    .option("--token-file <file>", "read the token from this file, again for each connection")
    .option("--place <place>", "without --config, where the agent runs: a city, an airport or a cloud region")
    .addOption(namespaceOption("without --config, the namespace to work in"))
    .option("--health-port <port>", "answer 200 on this port while the agent is ready, and 503 otherwise")
    .option("--dry-run", "check the services once, and print what would be registered");
  return withTarget(command).action(run);
}

async function addParts(parts: AgentPart[], context: AgentContext, options: AgentCommandOptions): Promise<void> {
  if (options.routing !== undefined) parts.push(await routingPart(options.routing, context));
  if (options.dns !== undefined) parts.push(await listenAt(options.dns, "--dns", (at) => serveDns(at, context)));
  if (options.kubernetes !== undefined) parts.push(await kubernetesPart(context, options));
  if (options.consul !== undefined) {
    // The stored services include the headers of their checks.
    const { hideStateDirectory } = await import("../../../base/wrangler/secret-files.ts");
    await hideStateDirectory(options.stateDir, progress);
    // The agent also runs without a disk, and then logs each change that it cannot store.
    await useStateDirectory(options.stateDir).catch(() => null);
    parts.push(await listenAt(options.consul, "--consul", (at) => ConsulServer.open(at, context, options)));
  }
  if (options.healthPort !== undefined) {
    const isReady = (): boolean => parts.every((part) => part.isReady);
    await listenAt(options.healthPort, "--health-port", (at) => serveHealth(at, isReady));
  }
}

function routingPart(address: string, context: AgentContext): Promise<AgentPart> {
  return listenAt(address, "--routing", async (at) => {
    if (!/^(127\.|::1$)/.test(at.host))
      throw usageError(`--routing ${address} is not a loopback address. Callers need no token, so give only a port`);
    // Other agents do not need the router in memory.
    const { serveRouting } = await import("../../../agent/routing/server.ts");
    return serveRouting(at, context);
  });
}

async function kubernetesPart(
  context: AgentContext,
  { kubernetes, kubeconfig }: AgentCommandOptions,
): Promise<AgentPart> {
  const name = kubernetes === true ? undefined : kubernetes;
  if (name !== undefined && !/^[\w.-]{1,63}$/.test(name))
    throw usageError(`--kubernetes ${name} is not a valid name: use 1 to 63 letters, digits and . _ -`);
  return followKubernetes({ name, kubeconfig }, context).catch(({ message }: Error) => {
    throw new CommandError(`cannot connect to Kubernetes: ${message}`);
  });
}

async function run(options: AgentCommandOptions, command: Command): Promise<void> {
  if (PART_FLAGS.every((flag) => options[flag] === undefined))
    throw usageError(`the agent has nothing to do: give ${PART_FLAGS.map((flag) => `--${flag}`).join(" or ")}`);
  if (options.kubeconfig !== undefined && options.kubernetes === undefined)
    throw usageError("--kubeconfig has no effect without --kubernetes");
  const file =
    options.config === undefined
      ? null
      : await readClusterFile(options, command.getOptionValueSource("namespace") === "cli");
  if (options.dryRun) {
    if (file === null) throw usageError("--dry-run shows what a cluster file would register: give --config");
    return preview(file, options);
  }
  await runAgent(file, options);
}

/** `prepare` makes the changes that must follow the guard and precede the registration. */
export async function runAgent(
  file: ClusterFile | null,
  options: AgentCommandOptions,
  prepare?: () => Promise<void>,
): Promise<void> {
  const stop = new AbortController();
  const signals = claimDaemonSignals();
  const context = await contextOf(file, options, stop.signal);
  const place = options.place === undefined ? file?.place : placeFlag(options.place);
  const note = place && placeNote(place);
  if (note) progress(note);
  let agent: Agent | null = null;
  onStopSignal(
    () => {
      // A supervisor expects the stop to begin at once, so the warning does not hold it up.
      if (file && agent) void warnOfLastCopy(context, file, agent).catch(() => undefined);
      stop.abort();
    },
    () => process.exit(1),
    signals,
  );
  // A token file that is missing or empty ends the agent now, instead of failing every request.
  const token = await context.token();
  if (file) await guardTakeover({ url: context.edges[0] as string, token }, file, options);
  await prepare?.();
  const isFixed = !tokenFileOf(file, options) && Boolean(options.token ?? file?.token);
  const hasMany = options.consul !== undefined || options.kubernetes !== undefined;
  const cluster = hasMany ? "PATTERN" : (file?.clusterId ?? null);
  agent = file && new Agent({ ...context, file });
  const parts: AgentPart[] = agent ? [agent] : [];
  if (agent && file?.services.some(({ promote }) => promote !== undefined))
    parts.push(new Promotions(context, file, agent));
  parts.push(tokenWarnings(context, { isFixed, cluster }));
  try {
    await addParts(parts, context, options).catch(async (error: unknown) => {
      // Stop the servers that have already started, because their sockets would keep the process alive.
      stop.abort();
      await runParts(parts, stop);
      throw error;
    });
    await runParts(parts, stop);
  } catch (error) {
    const services = file && !hasMany ? ` --service ${file.services.map(({ name }) => name)}` : "";
    const role = cluster ? `agent --cluster ${cluster}${services}` : "viewer";
    const flags = context.namespace ? `${role} --namespace ${context.namespace}` : role;
    if (error instanceof ProblemError) throw problemError({ status: error.status, body: error.problem }, flags);
    if (error instanceof UnreachableError)
      throw new CommandError(
        `${error.message}: the cluster was not deregistered, so its hub has to detect that it is gone`,
      );
    throw error;
  }
}

/**
 * An agent replaces the cluster that has its id. It may change any field, because its file describes the whole cluster.
 * Only a known loss stops it, because a supervisor must be able to start it while no edge answers.
 */
async function guardTakeover(
  target: Target,
  { clusterId, registration }: ClusterFile,
  consent: Consent,
): Promise<void> {
  const before = await registeredAs(target, clusterId).catch(() => undefined);
  if (!before || before.declared || !isInUse(before)) return;
  const services = abandonedServices(before, registration);
  const { losses } = await lastCopy(target, { ...before, services }, "for-good");
  if (losses.length === 0) {
    // Only a cluster with a ttl may have had an agent before.
    const later = before.ttl_ms ? [] : (await lastCopy(target, before)).losses;
    const change = `${clusterId} has had no agent so far, and from now on leaves when this agent stops`;
    if (later.length === 0) return;
    const loss = `${change}. Then ${later.join(", and ")}`;
    // An agent on a terminal ends with that terminal. One that a supervisor starts is meant to stay.
    if (!process.stdin.isTTY) return progress(`warning: ${loss}`);
    return guard([loss], consent, "To try the agent, give it another id");
  }
  const cause = `${clusterId} exists in the namespace ${before.namespace}, and this agent would replace it`;
  await guard([cause, ...losses], consent, "Keep that cluster's namespace and services, or choose another id");
}

async function warnOfLastCopy(
  { edges, token, namespace }: AgentContext,
  file: ClusterFile,
  agent: Agent,
): Promise<void> {
  const services = file.services.filter(({ name }) => !agent.isFailing(name));
  const own = { cluster_id: file.clusterId, namespace: namespace ?? DEFAULT_NAMESPACE, services };
  const { losses } = await lastCopy({ url: edges[0] as string, token: await token() }, own);
  for (const loss of losses)
    progress(`warning: ${loss}, because its cluster leaves with this agent. To keep it served, start an agent again`);
}

async function readClusterFile(
  { config = "", place, namespace }: AgentCommandOptions,
  isNamespaceTyped: boolean,
): Promise<ClusterFile> {
  if (place !== undefined || isNamespaceTyped)
    throw usageError(`--place and --namespace do not go with --config: set them under "cluster" in ${config}`);
  const parsed = parseClusterFile(await readText(config), process.env);
  if (!parsed.ok) throw usageError(parsed.errors.map((error) => formatError(error, config)).join("\n"));
  const { registration } = parsed.value;
  if (namespace === undefined || registration.namespace !== undefined) return parsed.value;
  return { ...parsed.value, registration: { ...registration, namespace } };
}

async function contextOf(
  file: ClusterFile | null,
  options: AgentCommandOptions,
  stop: AbortSignal,
): Promise<AgentContext> {
  const cluster = (file?.registration ?? {}) as { readonly coordinates?: Coordinates; readonly namespace?: string };
  const named =
    options.edges?.map((url) => edgeUrl(url, "--edges")) ??
    (options.url === undefined ? (file?.edges ?? []) : [options.url]);
  return {
    coordinates: options.place === undefined ? (cluster.coordinates ?? null) : placeFlag(options.place).coordinates,
    namespace: cluster.namespace ?? options.namespace ?? null,
    edges: named.length > 0 ? named : [(await resolveTarget(options, "operator")).url],
    token: tokenOf(file, options, named.length > 0),
    log: (event, line, fields = {}) => {
      const at = new Date();
      const entry = { at: at.toISOString(), event, detail: line, ...fields };
      printLine(options.json, entry, () => `${at.toTimeString().slice(0, 8)}  ${line}`);
    },
    stop,
  };
}

/**
 * Returns the function that supplies the agent's token. The token of a local planet is never sent to edges that the
 * user has named.
 */
function tokenOf(
  file: ClusterFile | null,
  options: AgentCommandOptions,
  hasNamedEdges: boolean,
): AgentContext["token"] {
  const tokenFile = tokenFileOf(file, options);
  if (tokenFile) return async () => tokenIn(await readText(tokenFile), tokenFile);
  const token = options.token ?? file?.token ?? null;
  if (token !== null || hasNamedEdges) return async () => token;
  // The holder of the key may add a cluster to a service with secret headers, but must not lend that right to others.
  const role = options.consul === undefined && options.kubernetes === undefined ? "admin" : "operator";
  let last: string | null = null;
  return async () => {
    // While the planet is stopped, keep using the last token so that the agent retries until it is back.
    if (last === null || (await readFederationState(options.stateDir)))
      last = (await resolveTarget(options, role)).token;
    return last;
  };
}

/** `--token` overrides the key `token_file`. `MPREG_TOKEN` does not, because the renewed token would never be used. */
function tokenFileOf(file: ClusterFile | null, { tokenFile, token }: AgentCommandOptions): string | undefined {
  const isFlag = token !== undefined && !process.env.MPREG_TOKEN?.includes(token);
  return tokenFile ?? (isFlag ? undefined : (file?.tokenFile ?? undefined));
}

function tokenIn(text: string, file: string): string {
  const read = typedValue(text, "token");
  if (!read.ok) throw usageError(`${file} ${read.reason}`);
  if (read.value === "")
    throw usageError(
      `${file} is empty: write a token into it, as npx --no-install mpreg token --role agent --cluster ID prints it`,
    );
  return read.value;
}

function withoutHeaderValues(registration: ClusterFile["registration"]): object {
  const { health_check: check } = registration;
  if (!check?.headers) return registration;
  const headers = Object.fromEntries(Object.keys(check.headers).map((name) => [name, REDACTED]));
  return { ...registration, health_check: { ...check, headers } };
}

async function preview(file: ClusterFile, { json }: AgentCommandOptions): Promise<void> {
  const { services, place } = file;
  const registration = withoutHeaderValues(file.registration);
  const probes = await Promise.all(services.map((service) => probeService(service, file)));
  const heartbeat = reportOf(probes);
  const taken = place === null ? {} : { place: place.label, other_places: place.others };
  const others = place === null || place.others.length === 0 ? "" : ` (not in ${place.others.join("; ")})`;
  print(json, { registration, heartbeat, ...taken }, () =>
    [
      place === null ? "would register" : `would register in ${place.label}${others}`,
      JSON.stringify(registration, null, 2),
      ...probes.map(({ name, isChecked, healthy, reason, load }) => {
        const busy = load === null ? "does not report its load" : `load ${load.toFixed(2)}`;
        const how = isChecked ? "healthy" : "assumed healthy, because it has no `health` address";
        return `${name}: ${healthy ? `${how}; ${busy}` : `not healthy (${reason})`}`;
      }),
      ...probes.flatMap(({ name, failing }) => failing.map(({ url, reason }) => `${name} fails at ${url} (${reason})`)),
    ].join("\n"),
  );
}
