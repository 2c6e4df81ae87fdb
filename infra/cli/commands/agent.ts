/** `mpreg agent`: beside a service, from its start to its end. */
import type { Command } from "commander";
import { ProblemError, UnreachableError } from "../../../client/errors.ts";
import { typedValue } from "../../../hub-core/common/typed-value.ts";
import { type ClusterFile, formatError, parseClusterFile } from "../../../hub-core/config/index.ts";
import { Agent } from "../../agent/agent.ts";
import { serveHealth } from "../../agent/health-port.ts";
import { lookAt, reportOf } from "../../agent/look.ts";
import { endsSoon } from "../../agent/token-end.ts";
import { readFederationState } from "../../local/federation-state.ts";
import { readText } from "../../local/files.ts";
import { HIGHEST_PORT, portFault } from "../../local/ports.ts";
import { problemError } from "../api.ts";
import { CommandError, usageError } from "../errors.ts";
import { print, printLine } from "../output.ts";
import { wholeNumber } from "../parse-number.ts";
import { onStopSignal } from "../stop-signals.ts";
import { resolveTarget, type TargetOptions, withTarget } from "../target.ts";

interface AgentCommandOptions extends TargetOptions {
  readonly config: string;
  readonly healthPort?: string;
  readonly dryRun?: boolean;
}

export function agentCommand(command: Command): Command {
  command
    .requiredOption("--config <file>", "the cluster file, which lists the services and the edges")
    .option("--health-port <port>", "answer 200 on this loopback port while connected to a hub, and 503 otherwise")
    .option("--dry-run", "check the services once, and print what would be registered");
  return withTarget(command).action(run);
}

async function run(options: AgentCommandOptions): Promise<void> {
  const parsed = parseClusterFile(await readText(options.config), process.env);
  if (!parsed.ok) throw usageError(parsed.errors.map((error) => formatError(error, options.config)).join("\n"));
  const file = parsed.value;
  if (options.dryRun) return preview(file, options);
  const token = tokenOf(file, options);
  const edges =
    options.url === undefined && file.edges.length > 0 ? file.edges : [(await resolveTarget(options, "operator")).url];
  const stop = new AbortController();
  onStopSignal(
    () => stop.abort(),
    () => process.exit(1),
  );
  const tell = (event: string, line: string, fields: object = {}): void => {
    const at = new Date();
    const told = { at: at.toISOString(), event, detail: line, ...fields };
    printLine(options.json, told, () => `${at.toTimeString().slice(0, 8)}  ${line}`);
  };
  const ending = endsSoon(options.token ?? file.token ?? "", Date.now());
  if (ending !== null) tell("token_ends", ending);
  const agent = new Agent({ file, edges, token, tell, stop: stop.signal });
  if (options.healthPort !== undefined) {
    const port = wholeNumber(options.healthPort, "--health-port", { least: 1, most: HIGHEST_PORT });
    const fault = await portFault(port);
    if (fault !== null) throw new CommandError(`port ${port} ${fault}: choose another with --health-port`);
    await serveHealth(port, () => agent.isConnected);
  }
  try {
    await agent.run();
  } catch (error) {
    if (error instanceof ProblemError) throw problemError({ status: error.status, body: error.problem });
    if (error instanceof UnreachableError) throw new CommandError(`${error.message}: its hub will notice by itself`);
    throw error;
  }
}

/** Read anew for each connection: whoever renews it writes the file again. */
function tokenOf({ token, tokenFile, edges }: ClusterFile, options: AgentCommandOptions): () => Promise<string | null> {
  if (options.token !== undefined) return async () => options.token ?? null;
  if (tokenFile !== null) return async () => tokenIn(await readText(tokenFile), tokenFile);
  if (token !== null || edges.length > 0) return async () => token;
  let last: string | null = null;
  return async () => {
    // A planet that is stopped comes back: until then the agent tries, as with any edge that is away.
    if (last === null || (await readFederationState(options.stateDir)))
      last = (await resolveTarget(options, "operator")).token;
    return last;
  };
}

function tokenIn(text: string, file: string): string {
  const read = typedValue(text, "token");
  if (!read.ok) throw usageError(`${file} ${read.reason}`);
  if (read.value === "")
    throw usageError(`${file} is empty: write a token into it, as npx --no-install mpreg token prints it`);
  return read.value;
}

async function preview({ registration, services, place }: ClusterFile, { json }: AgentCommandOptions): Promise<void> {
  const looks = await Promise.all(services.map(lookAt));
  const heartbeat = reportOf(looks);
  const taken = place === null ? {} : { place: place.label, other_places: place.others };
  const others = place === null || place.others.length === 0 ? "" : ` (not in ${place.others.join("; ")})`;
  print(json, { registration, heartbeat, ...taken }, () =>
    [
      place === null ? "would register" : `would register in ${place.label}${others}`,
      JSON.stringify(registration, null, 2),
      ...looks.map(({ name, isAsked, healthy, reason, load }) => {
        const busy = load === null ? "does not say how busy it is" : `load ${load.toFixed(2)}`;
        const how = isAsked ? "healthy" : "taken for healthy, as no `health` address is given";
        return `${name}: ${healthy ? `${how}; ${busy}` : `not healthy (${reason})`}`;
      }),
    ].join("\n"),
  );
}
