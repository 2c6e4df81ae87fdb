/** `mpreg start-node`: one hub as its own process, in the foreground. */

import { resolve } from "node:path";
import { type Command, Option } from "commander";
import {
  type ConfigError,
  formatError,
  hostAndPort,
  type NodeFile,
  parseNodeFile,
  type Scheme,
  type Seed,
  schemeOf,
  seedParts,
} from "../../../hub-core/base/config/index.ts";
import { fieldValue, typedValue } from "../../../hub-core/base/input/typed-value.ts";
import { CommandError, EXIT, usageError } from "../../../infra/base/errors.ts";
import { readText } from "../../../infra/base/runtime/files.ts";
import { AUTHENTICATION_OFF } from "../../../infra/base/runtime/tokens.ts";
import { refuseShortKeys } from "../../../infra/cli/commands/values.ts";
import { printLine } from "../../../infra/cli/output.ts";
import { separateNames } from "../../../infra/cli/parse-name.ts";
import { claimDaemonSignals, onStopSignal } from "../../../infra/cli/stop-signals.ts";
import { jsonOption, stateDirOption } from "../../../infra/cli/target.ts";
import { edgeUrl } from "../../../infra/cli/web-address.ts";
import { secretStates } from "../../../infra/deploy/secrets.ts";
import { LOG_FORMATS, type LogFormat, NodeLog, readableLine, type TopicLog } from "../node/node-log.ts";
import { plainAddressErrors } from "../node/plain-addresses.ts";
import { metricsHost, runNode } from "../node/run-node.ts";
import { CannotStart } from "../node/runtime.ts";
import { killSelfIfFrozen } from "../node/self-watch.ts";

interface StartNodeOptions {
  readonly config?: string;
  readonly nodeId?: string;
  readonly region?: string;
  readonly hubTier?: string;
  readonly parentHub?: string;
  readonly listenHost?: string;
  readonly advertiseUrl?: string;
  readonly listenPort?: string;
  readonly logLevel?: string;
  readonly logFormat?: LogFormat;
  readonly metricsEnabled?: string | boolean;
  readonly seed: readonly string[];
  readonly stateDir: string;
  readonly leaveBehind?: boolean;
  readonly json?: boolean;
}

export function startNodeCommand(command: Command): Command {
  return command
    .option("--config <file>", "node file; also MPREG_CONFIG_PATH")
    .option("--node-id <id>", "the hub's id; overrides the file and MPREG_NODE_ID")
    .option("--region <region>", "the hub's region; overrides the file and MPREG_REGION")
    .option("--hub-tier <tier>", "global, regional or local")
    .option("--parent-hub <id>", "id of the parent hub")
    .option("--listen-host <host>", "name or address to listen on (default: 127.0.0.1); also MPREG_LISTEN_HOST")
    .option("--advertise-url <url>", "where other hubs reach this one; also MPREG_ADVERTISE_URL")
    .option("--listen-port <port>", "port to listen on; overrides the file")
    .option("--log-level <level>", "debug, info, warn or error")
    .addOption(
      new Option("--log-format <format>", "text on a terminal and json elsewhere, unless given")
        .choices(LOG_FORMATS)
        .env("MPREG_LOG_FORMAT"),
    )
    .option("--metrics-enabled [true|false]", "serve Prometheus on metrics_port")
    .option(
      "--seed <address>",
      "a hub on another machine, as HOST:PORT, URL or ID=URL; adds to network.seeds, and may be repeated",
      separateNames,
      [],
    )
    .option(
      "--leave-behind",
      "start even if the hub no longer finds its stored data because its id, tier or region has changed",
    )
    .addOption(stateDirOption())
    .addOption(jsonOption())
    .action(startNode);
}

export async function startNode(options: StartNodeOptions): Promise<void> {
  const file = options.config ?? process.env.MPREG_CONFIG_PATH;
  if (!file) throw usageError("give --config, or set MPREG_CONFIG_PATH");
  const node = await load(file, options);
  const log = logOf(node, options);
  for (const warning of warningsOf(node)) log.about("config")("warn", warning);
  const { stop, kill } = stopSignals(log.about("shutdown"));
  if (process.env.MPREG_WATCHDOG === "1") killSelfIfFrozen();
  const ready = (): void => logReady(node, log);
  const storage = { stateDir: resolve(options.stateDir), leavesBehind: options.leaveBehind };
  // Service managers restart with SIGTERM. Nothing outlives the first process of a container.
  const mayRestart = (): boolean => stop.reason === "SIGTERM" && process.pid !== 1;
  const ending = await runNode({ node, file, ...storage, log, ready, stop, mayRestart, kill }).catch(
    (error: unknown) => {
      throw error instanceof CannotStart ? new CommandError(error.message) : error;
    },
  );
  const inOrder = ending === "in-order";
  log.milestone("stopped", inOrder ? "in order" : "not in order", { by_signal: stop.aborted, in_order: inOrder });
  if (ending === "crashed") throw new CommandError(`the runtime of ${node.hub.hubId} exited unexpectedly`);
  if (!inOrder) process.exitCode = EXIT.failed;
}

function logOf({ hub, settings }: NodeFile, { json, logFormat }: StartNodeOptions): NodeLog {
  const isJson = json || (logFormat === undefined ? !process.stdout.isTTY : logFormat === "json");
  // A log file on a full disk must not end the hub.
  process.stderr.on("error", () => undefined);
  return new NodeLog(hub, settings.monitoring.logLevel, (line) => {
    // Scripts that use --json read these two fields.
    const value = json ? { at: line.time, hub_id: hub.hubId, ...line } : line;
    printLine(isJson, value, () => readableLine(line));
  });
}

function warningsOf({ settings: { security }, tls, warnings }: NodeFile): string[] {
  const behindProxy =
    "security.tls_enabled has no cert_file, so this node serves plain HTTP on loopback, for a proxy that terminates TLS";
  return [
    ...(security.method === "none" ? [AUTHENTICATION_OFF] : []),
    ...(security.tlsEnabled && schemeOf(tls) === "http" ? [behindProxy] : []),
    ...warnings,
  ];
}

function logReady(node: NodeFile, log: NodeLog): void {
  const {
    hub: { tier, region },
    listenHost,
    ports,
    tls,
  } = node;
  const url = `${schemeOf(tls)}://${hostAndPort(listenHost, ports.listen)}`;
  const metricsUrl = ports.metrics === null ? null : `http://${hostAndPort(metricsHost(node), ports.metrics)}/metrics`;
  const sitesUrl = node.sites.port === null ? null : `http://${hostAndPort(node.sites.host, node.sites.port)}`;
  const others = [metricsUrl && `metrics at ${metricsUrl}`, sitesUrl && `sites at ${sitesUrl}`].filter(Boolean);
  const message = [`${tier} hub in ${region} at ${url}`, ...others].join(", ");
  log.milestone("ready", message, { tier, url, metrics_url: metricsUrl, sites_url: sitesUrl, pid: process.pid });
}

function stopSignals(log: TopicLog): { readonly stop: AbortSignal; readonly kill: AbortSignal } {
  const stop = new AbortController();
  const kill = new AbortController();
  onStopSignal(
    (signal) => {
      log("info", "leaving; a second signal stops it at once");
      stop.abort(signal);
    },
    () => {
      log("warn", "stopped at once, by a second signal");
      kill.abort();
    },
    claimDaemonSignals(),
  );
  return { stop: stop.signal, kill: kill.signal };
}

export async function load(file: string, options: StartNodeOptions): Promise<NodeFile> {
  const text = await readText(file);
  const { metricsEnabled } = options;
  const flags = { ...options, metricsEnabled: metricsEnabled === undefined ? undefined : String(metricsEnabled) };
  const parsed = parseNodeFile(text, process.env, flags);
  const refusal = (errors: readonly ConfigError[]): CommandError =>
    new CommandError(errors.map((error) => formatError(error, file)).join("\nmpreg: "), EXIT.usage, { errors });
  if (!parsed.ok) throw refusal(parsed.errors);
  // Validate the keys that are read from the environment even if the file does not mention them.
  const keys = ["MPREG_PEER_KEY", ...(parsed.value.settings.security.secretKey === null ? ["JWT_SECRET_KEY"] : [])];
  refuseOddKeys(keys);
  refuseShortKeys(secretStates(keys, keys, process.env));
  const { seeds, tls } = parsed.value;
  const node = { ...parsed.value, seeds: [...seeds, ...options.seed.map((text) => seed(text, schemeOf(tls)))] };
  const errors = await plainAddressErrors(node);
  if (errors.length > 0) throw refusal(errors);
  return node;
}

/** Rejects invisible characters, which would make seemingly equal keys differ. */
function refuseOddKeys(names: readonly string[]): void {
  for (const name of names) {
    // Hubs sign with the peer key as it is written, so removing its quotes would give another key.
    const read = (name === "MPREG_PEER_KEY" ? fieldValue : typedValue)(process.env[name] ?? "", "secret");
    if (!read.ok) throw usageError(`${name} ${read.reason}`);
  }
}

export function seed(text: string, scheme: Scheme = "http"): Seed {
  const { hubId, address } = seedParts(text, scheme);
  return { hubId, url: edgeUrl(address, "--seed") };
}
