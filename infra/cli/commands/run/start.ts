/** `mpreg start`: the whole federation on this machine. */

import { type ChildProcess, spawn } from "node:child_process";
import { closeSync, openSync, truncateSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { type Command, Option } from "commander";
import type { FederationCluster } from "../../../../hub-core/base/config/index.ts";
import { MAX_PROXY_PROCESSES } from "../../../../hub-core/base/config/proxy-limits.ts";
import { outgoingCallsOf } from "../../../../lib/outgoing-calls.ts";
import { CommandError, EXIT } from "../../../base/errors.ts";
import { DEFAULT_TOPOLOGY, programFile } from "../../../base/layout.ts";
import { RegionUnhealthy } from "../../../base/rollout/region-health.ts";
import { makeDirectory, useStateDirectory } from "../../../base/runtime/files.ts";
import { hideStateDirectory } from "../../../base/wrangler/secret-files.ts";
import { type FederationState, readIntactState } from "../../../local/federation-state.ts";
import { AlreadyRunning, supervisorPid } from "../../../local/leftovers.ts";
import type { Planet } from "../../../local/planet.ts";
import { LIMIT_MODES, LIMITS, type LimitMode } from "../../../local/platform/limits.ts";
import { HIGHEST_PORT, refuseUnusable, UnusablePort } from "../../../local/ports.ts";
import { InvalidTopology, loadTopology, registrationFault } from "../../../local/topology.ts";
import { endSteps, fail, print, progress, step } from "../../output.ts";
import { wholeNumber } from "../../parse-number.ts";
import { durationMs } from "../../parse-time.ts";
import { FEDERATION_FILE, projectFederation, projectSites } from "../../project.ts";
import { mpregLine } from "../../shell.ts";
import { onStopSignal } from "../../stop-signals.ts";
import { jsonOption, stateDirOption } from "../../target.ts";

interface StartOptions {
  readonly topology: string;
  /** Undefined unless `--port` was given. */
  readonly port?: string;
  readonly worker?: string;
  readonly siteProcesses?: string;
  readonly platformLimits: LimitMode;
  readonly codeUpdateDelay: string;
  readonly stateDir: string;
  readonly leaveBehind?: boolean;
  readonly detach?: boolean;
  readonly json?: boolean;
}

/** Give up after this long without progress. Each startup stage also has its own, shorter timeout. */
const SILENT_FOR_MS = 600_000;
const USUAL_PORT = 8_080;
const ERROR_PREFIX = "mpreg: ";

export function startCommand(command: Command): Command {
  return command
    .addOption(
      new Option("--topology <file>", "federation file").default(
        projectFederation() ?? DEFAULT_TOPOLOGY,
        `${FEDERATION_FILE}, or else the planet in infra/topologies`,
      ),
    )
    .option("--port <port>", `port of the front door (default: ${USUAL_PORT}, or the next free one)`)
    .option("--site-processes <count>", "processes that serve sites, or 0 (default: one for each core, at most 4)")
    .option("--worker <file>", "entry file of another build of the worker, for testing updates")
    .addOption(
      new Option(
        "--platform-limits <mode>",
        "enforce Cloudflare's limits; the mode strict also refuses clients without a User-Agent, and the mode network also imitates Cloudflare's errors and cache",
      )
        .choices(LIMIT_MODES)
        .default("on")
        .env("MPREG_PLATFORM_LIMITS"),
    )
    .option(
      "--code-update-delay <time>",
      "how long hubs keep their old code and variables after an update, at most 5m",
      "0s",
    )
    .addOption(stateDirOption())
    .option("--leave-behind", "start even if the federation file no longer names hubs that hold data")
    .option("--detach", "return once the planet is healthy, and leave it running")
    .addOption(jsonOption())
    .action(start);
}

async function start(options: StartOptions): Promise<void> {
  const port =
    options.port === undefined ? null : wholeNumber(options.port, "--port", { least: 1, most: HIGHEST_PORT });
  const siteProcesses =
    options.siteProcesses === undefined
      ? undefined
      : wholeNumber(options.siteProcesses, "--site-processes", { least: 0, most: MAX_PROXY_PROCESSES });
  const stateDir = resolve(options.stateDir);
  const topologyFile = resolve(options.topology);
  const workerEntry = options.worker === undefined ? undefined : resolve(options.worker);
  const { platformLimits } = options;
  const codeUpdateDelayMs = durationMs(options.codeUpdateDelay, "--code-update-delay", {
    mostMs: LIMITS.code_update_delay_ms,
  });
  if (codeUpdateDelayMs > 0 && platformLimits === "off")
    throw new CommandError("--code-update-delay needs --platform-limits on or strict", EXIT.usage);
  try {
    outgoingCallsOf(process.env.MPREG_OUTGOING_CALLS, "loopback");
  } catch (error) {
    throw new CommandError((error as RangeError).message, EXIT.usage);
  }
  const began = Date.now();
  try {
    const { clusters } = await loadTopology(topologyFile);
    if (options.detach) {
      const state = await startDetached(options, port, stateDir, topologyFile);
      endSteps();
      if (!state.ready) {
        const error = notUp(state, options.stateDir);
        throw new CommandError(error, EXIT.failed, { error, url: state.url, without_quorum: state.without_quorum });
      }
      announce(state, clusters, options, began);
      return;
    }
    // Imported lazily, because only the foreground process needs the bundler and the supervisor.
    const { CUT_OFF, startPlanet } = await import("../../../local/planet.ts");
    // A log file on a full disk must not crash the supervisor.
    process.stderr.on("error", () => undefined);
    let started: Planet | null = null;
    onStopSignal(
      (signal) => {
        if (started === null) {
          fail(new CommandError(stoppedEarly(signal)), options.json ?? false);
          // Child processes exit with their parent.
          process.exit(EXIT.failed);
        }
        progress("stopping once requests in flight have ended; a second signal stops at once");
        void started.stop();
      },
      () => started?.hurry(),
    );
    const planet = await startPlanet({
      topologyFile,
      stateDir,
      port: port ?? USUAL_PORT,
      isPortChosen: port !== null,
      leavesBehind: options.leaveBehind,
      workerEntry,
      siteProcesses,
      platformLimits,
      codeUpdateDelayMs,
      progress: timed(began, () => started !== null),
    });
    endSteps();
    started = planet;
    if (planet.state.ready || options.json) announce(planet.state, clusters, options, began);
    if (!planet.state.ready) progress(notUp(planet.state, options.stateDir));
    const inOrder = await planet.stopped;
    progress(inOrder ? "stopped" : `stopped; ${CUT_OFF}`);
    process.exit(inOrder ? EXIT.ok : EXIT.failed);
  } catch (error) {
    throw await explained(error, options.stateDir);
  }
}

/** Prints progress with the elapsed time. Lines overwrite each other until the planet is up. */
function timed(began: number, isUp: () => boolean): (line: string) => void {
  return (line) => {
    const whole = `${((Date.now() - began) / 1_000).toFixed(1).padStart(5)} s  ${line}`;
    if (isUp()) progress(whole);
    else step(whole);
  };
}

/** Converts known startup errors into messages with a remedy. */
async function explained(error: unknown, stateDir: string): Promise<unknown> {
  if (error instanceof AlreadyRunning) {
    const state = await readIntactState(stateDir);
    const where = state ? `${state.name} at ${state.url}` : "still starting";
    return new CommandError(
      `a planet runs here already (supervisor ${error.pid}): ${where}. Stop it with ${mpregLine("stop", stateDir)}, or use another --state-dir and --port`,
    );
  }
  if (error instanceof UnusablePort) return new CommandError(`${error.message}: choose another with --port`);
  if (error instanceof InvalidTopology) return new CommandError(error.message, EXIT.usage, { errors: error.errors });
  if (error instanceof RegionUnhealthy) return new CommandError(`${error.message}\nlogs: ${join(stateDir, "logs")}`);
  return error;
}

/** Runs this command again in the background, and follows its log until the planet is ready or fails. */
async function startDetached(
  options: StartOptions,
  port: number | null,
  stateDir: string,
  topologyFile: string,
): Promise<FederationState> {
  const running = await supervisorPid(stateDir);
  if (running !== null) throw new AlreadyRunning(running);
  if (port !== null) await refuseUnusable(port);
  await hideStateDirectory(stateDir, progress);
  await useStateDirectory(stateDir);
  await makeDirectory(join(stateDir, "logs"));
  const logFile = join(stateDir, "logs/supervisor.log");
  // Append, so that the supervisor continues at the beginning of the file after a rotation.
  const log = openSync(logFile, "a", 0o600);
  truncateSync(logFile);
  const args = [
    programFile("cli"),
    "start",
    "--topology",
    topologyFile,
    "--state-dir",
    stateDir,
    "--platform-limits",
    options.platformLimits,
    "--code-update-delay",
    options.codeUpdateDelay,
    ...(port === null ? [] : ["--port", String(port)]),
    ...(options.siteProcesses === undefined ? [] : ["--site-processes", options.siteProcesses]),
    ...(options.leaveBehind ? ["--leave-behind"] : []),
    ...(options.worker === undefined ? [] : ["--worker", resolve(options.worker)]),
  ];
  const child = spawn(process.execPath, args, { detached: true, stdio: ["ignore", log, log] });
  closeSync(log);
  let deadline = Date.now() + SILENT_FOR_MS;
  let shown = 0;
  for (;;) {
    // Read these before the log, so that the log of an ended process is complete.
    const { exitCode, signalCode } = child;
    const state = await readIntactState(stateDir);
    const isSettled = state?.ready === true || state?.without_quorum !== undefined;
    const lines = (await readFile(logFile, "utf8")).split("\n").slice(0, -1);
    if (isSettled && state.supervisor.pid === child.pid) {
      // Show the remaining progress lines, but not the supervisor's final summary.
      for (const line of lines.slice(shown)) if (/^ *[\d.]+ s /.test(line)) step(line);
      child.unref();
      return state;
    }
    for (const line of lines.slice(shown, errorStart(lines))) step(line);
    if (exitCode !== null || signalCode !== null) throw notStarted({ exitCode, signalCode }, lines, logFile);
    if (lines.length > shown) deadline = Date.now() + SILENT_FOR_MS;
    shown = lines.length;
    if (Date.now() > deadline)
      throw new CommandError(
        `not ready, and no progress for ${SILENT_FOR_MS / 1_000} s, see ${logFile}; ${mpregLine("stop", options.stateDir)} ends it`,
      );
    await sleep(100);
  }
}

function stoppedEarly(signal: NodeJS.Signals): string {
  const sender = signal === "SIGTERM" ? ", which mpreg stop sends" : "";
  return `the start was interrupted by ${signal}${sender}`;
}

/** The index at which the supervisor's error message begins in its log, or the log's length if there is none. */
function errorStart(lines: readonly string[]): number {
  const index = lines.findIndex((line) => line.startsWith(ERROR_PREFIX));
  return index === -1 ? lines.length : index;
}

/** Explains why a detached supervisor ended before the planet was up. */
export function notStarted(
  { exitCode, signalCode }: Pick<ChildProcess, "exitCode" | "signalCode">,
  lines: readonly string[],
  logFile: string,
): CommandError {
  const message = lines.slice(errorStart(lines)).join("\n").slice(ERROR_PREFIX.length);
  const ending = signalCode === null ? `exited with code ${exitCode}` : `was ended by ${signalCode}`;
  const reason = message || `its supervisor ${ending}, see ${logFile}`;
  return new CommandError(`the planet did not start: ${reason}`, exitCode || EXIT.failed);
}

/** The message for groups without a quorum. The planet keeps running, so that it can be inspected or recover. */
export function notUp(state: Pick<FederationState, "name" | "url" | "without_quorum">, stateDir: string): string {
  const groups = Object.entries(state.without_quorum ?? {}).map(([group, reason]) => `  ${group}: ${reason}`);
  return [
    `${state.name} runs at ${state.url}, but these groups do not accept writes:`,
    ...groups,
    `It keeps trying. ${mpregLine("status", stateDir)} shows their hubs, ${join(stateDir, "logs")} has the logs, and ${mpregLine("stop", stateDir)} stops it.`,
  ].join("\n");
}

function announce(
  state: FederationState,
  clusters: readonly FederationCluster[],
  options: StartOptions,
  began: number,
): void {
  const services: string[] = [];
  for (const cluster of clusters) {
    const fault = registrationFault(cluster);
    if (fault === null) services.push(...cluster.services.map(({ name }) => name));
    else progress(`cluster ${cluster.id} is not registered: ${fault}`);
  }
  const seconds = ((Date.now() - began) / 1_000).toFixed(1);
  print(options.json, state, () =>
    ["", `${state.name} is up after ${seconds} s: ${state.url}`, "", ...whatNext(state, options, services[0])].join(
      "\n",
    ),
  );
}

/** Suggested next commands, ready to paste. */
export function whatNext(
  state: Pick<FederationState, "url" | "regions" | "demo_site">,
  options: Pick<StartOptions, "stateDir" | "detach">,
  service?: string,
): string[] {
  const [first, second] = state.regions.map((region) => region.region);
  const near = state.regions.find((region) => region.region.startsWith("eu-"))?.region ?? second ?? first;
  const line = (args: string): string => `  ${mpregLine(args, options.stateDir)}`;
  const routes = [
    line(`route --service ${service} --from Nairobi --explain`),
    `  curl '${state.url}/api/route?service=${service}&from=Nairobi&explain=1'`,
  ];
  const partition = [
    "Cut the network between two regions, then repair it:",
    line(`chaos cut ${first} ${near}`),
    line(`chaos heal ${first} ${near}`),
  ];
  return [
    ...(state.demo_site === undefined ? [] : [`The demo site at ${state.demo_site} shows which cluster answers.`]),
    `The console is at ${state.url}/console/, and this opens it signed in:`,
    line("console --open"),
    "Try next:",
    ...(projectSites() ? [line("apply")] : []),
    line("status"),
    ...(service === undefined ? [line("register --help")] : routes),
    "Kill a region, check again, then restart it:",
    line(`chaos kill ${near}`),
    line(`chaos start ${near}`),
    ...(first === near ? [] : partition),
    "",
    `${options.detach ? "" : "Ctrl-C, or from elsewhere "}${mpregLine("stop", options.stateDir)} ends it.`,
  ];
}
