/** A planet as its user has it: the `mpreg` command in a process of its own, and the HTTP API. */
import { type ChildProcess, spawn } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { PairChange } from "../../infra/local/wan/control.ts";
import { CONTROL_HEADER } from "../../infra/local/wan/control-header.ts";
import { type PortRange, reservePorts } from "../ports.ts";

const COMMAND = join(import.meta.dirname, "../../infra/bin/mpreg.js");
const CALL_TIMEOUT_MS = 10_000;
const POLL_MS = 100;

/** By state directory. A planet returns to its ports at each start, so they stay reserved until it is removed. */
const reservedPorts = new Map<string, PortRange>();

type Role = "viewer" | "operator" | "admin";

/** `mpreg start --json`. */
export interface PlanetState {
  readonly url: string;
  readonly supervisor: { readonly pid: number; readonly url: string };
  readonly regions: readonly {
    readonly region: string;
    readonly url: string;
    readonly pid: number;
    readonly backend_pid: number;
    readonly hubs: readonly string[];
  }[];
  readonly tokens: Readonly<Record<Role, string>>;
  readonly wan: { readonly url: string; readonly pid: number };
  readonly front_door: { readonly pid: number };
  readonly gateway: { readonly url: string; readonly pid: number };
  readonly control_key: string;
  readonly demo_site?: string;
}

export interface Outcome {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

export interface RunningCommand {
  readonly child: ChildProcess;
  readonly printed: Omit<Outcome, "code">;
  /** Resolves when every process that inherited the command's output has ended. */
  readonly ended: Promise<Outcome>;
}

export interface Answer {
  readonly status: number;
  readonly body: unknown;
}

export interface RegistryStatus {
  readonly hubs: readonly { readonly hub_id: string; readonly region: string; readonly state: string }[];
  readonly clusters: { readonly total: number; readonly healthy: number };
}

export interface Question {
  readonly method?: string;
  readonly role?: Role;
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
  readonly timeoutMs?: number;
}

export class LocalPlanet {
  readonly topology: string;
  readonly stateDir: string;
  readonly #command: string;
  readonly #env: NodeJS.ProcessEnv;
  #state: PlanetState | null = null;

  private constructor(topology: string, stateDir: string, command = COMMAND, env: NodeJS.ProcessEnv = {}) {
    this.#env = { ...process.env, ...env };
    this.#command = command;
    this.topology = topology;
    this.stateDir = stateDir;
  }

  /** Prepares a planet without starting it. */
  static async at(topology: string): Promise<LocalPlanet> {
    return new LocalPlanet(topology, await mkdtemp(join(tmpdir(), "mpreg-planet-")));
  }

  /** The same topology and state directory, run by another version of the `mpreg` command. */
  runBy(command: string, env: NodeJS.ProcessEnv = {}): LocalPlanet {
    return new LocalPlanet(this.topology, this.stateDir, command, env);
  }

  get state(): PlanetState {
    if (!this.#state) throw new Error("the planet is not started");
    return this.#state;
  }

  /** Returns when all hubs and clusters are healthy. */
  async start(...flags: readonly string[]): Promise<PlanetState> {
    const ports = reservedPorts.get(this.stateDir) ?? (await reservePorts());
    reservedPorts.set(this.stateDir, ports);
    const { code, stdout, stderr } = await this.mpreg(
      ...["start", "--detach", "--json", "--topology", this.topology, "--port", String(ports.first), ...flags],
    );
    if (code !== 0) throw new Error(`mpreg start ended with ${code}:\n${stderr}${stdout}`);
    this.#state = JSON.parse(stdout) as PlanetState;
    return this.#state;
  }

  async stop(): Promise<Outcome> {
    return this.mpreg("stop");
  }

  async remove(): Promise<void> {
    await this.stop();
    reservedPorts.get(this.stateDir)?.release();
    reservedPorts.delete(this.stateDir);
    await rm(this.stateDir, { recursive: true, force: true });
  }

  /** Runs the command against this planet's state directory. */
  mpreg(...args: readonly string[]): Promise<Outcome> {
    return this.background(...args).ended;
  }

  /** The same, for a command that a test observes or signals while it runs. */
  background(...args: readonly string[]): RunningCommand {
    const endOfFlags = args.includes("--") ? args.indexOf("--") : args.length;
    const child = spawn(
      process.execPath,
      [this.#command, ...args.toSpliced(endOfFlags, 0, "--state-dir", this.stateDir)],
      { env: this.#env },
    );
    const printed = { stdout: "", stderr: "" };
    for (const stream of ["stdout", "stderr"] as const)
      child[stream].setEncoding("utf8").on("data", (text: string) => {
        printed[stream] += text;
      });
    const ended = new Promise<Outcome>((resolve, reject) => {
      child.once("error", reject);
      child.once("close", (code) => resolve({ code, ...printed }));
    });
    return { child, printed, ended };
  }

  /** `mpreg … --json`, which must succeed. */
  async mpregJson<T>(...args: readonly string[]): Promise<T> {
    const { code, stdout, stderr } = await this.mpreg(...args, "--json");
    if (code !== 0) throw new Error(`mpreg ${args.join(" ")} ended with ${code}:\n${stderr}${stdout}`);
    return JSON.parse(stdout) as T;
  }

  region(id: string): PlanetState["regions"][number] {
    const region = this.state.regions.find((candidate) => candidate.region === id);
    if (!region) throw new Error(`no region ${id}`);
    return region;
  }

  /** The region's processes as they are now: a region that came back has new ones. */
  async refresh(): Promise<void> {
    // The exit code is nonzero while a hub is failed, but the output is still complete.
    const { stdout } = await this.mpreg("status", "--json");
    const { regions } = JSON.parse(stdout) as {
      regions: readonly { region: string; pid: number; backend_pid: number }[];
    };
    const now = new Map(regions.map((region) => [region.region, region]));
    this.#state = {
      ...this.state,
      regions: this.state.regions.map((region) => {
        const { pid, backend_pid } = now.get(region.region) ?? region;
        return { ...region, pid, backend_pid };
      }),
    };
  }

  /** `where`: a region, or null for the front door. */
  async call(where: string | null, path: string, question: Question = {}): Promise<Answer> {
    const { method = "GET", role = "viewer", body, headers, timeoutMs = CALL_TIMEOUT_MS } = question;
    const response = await fetch(`${where === null ? this.state.url : this.region(where).url}${path}`, {
      method,
      headers: { authorization: `Bearer ${this.state.tokens[role]}`, "content-type": "application/json", ...headers },
      ...(body === undefined ? {} : { body: JSON.stringify(body) }),
      signal: AbortSignal.timeout(timeoutMs),
    });
    const text = await response.text();
    const json = response.headers.get("content-type")?.includes("json") ?? false;
    return { status: response.status, body: json ? (JSON.parse(text) as unknown) : text };
  }

  async registry(where: string | null, hub?: string): Promise<RegistryStatus> {
    const path = `${hub === undefined ? "" : `/hubs/${hub}`}/api/registry/status`;
    return (await this.call(where, path)).body as RegistryStatus;
  }

  /** Kills through the supervisor, which would otherwise restart the process. */
  async kill(id: string, { clustersLiveOn = false } = {}): Promise<void> {
    await this.#control(id, clustersLiveOn ? "kill-runtime" : "kill");
  }

  async #control(id: string, action: string): Promise<{ pid: number; backend_pid: number }> {
    const { supervisor, control_key } = this.state;
    const response = await fetch(`${supervisor.url}/regions/${id}/${action}`, {
      method: "POST",
      headers: { [CONTROL_HEADER]: control_key },
    });
    if (!response.ok) throw new Error(`${action} ${id}: ${response.status} ${await response.text()}`);
    return (await response.json()) as { pid: number; backend_pid: number };
  }

  /** Like `mpreg chaos start`, but in-process. */
  async revive(id: string): Promise<void> {
    const { pid, backend_pid } = await this.#control(id, "start");
    const regions = this.state.regions.map((each) => (each.region === id ? { ...each, pid, backend_pid } : each));
    this.#state = { ...this.state, regions };
  }

  /** Like `mpreg chaos`, but in-process, so that tests know exactly when the fault began. */
  async changeRoad(a: string, b: string, action: PairChange["action"]): Promise<void> {
    const response = await fetch(`${this.state.wan.url}/pairs`, {
      method: "POST",
      headers: { [CONTROL_HEADER]: this.state.control_key, "content-type": "application/json" },
      body: JSON.stringify({ a, b, action, one_way: false }),
    });
    if (!response.ok) throw new Error(`${action.kind} ${a} ${b}: ${response.status} ${await response.text()}`);
    await response.arrayBuffer();
  }

  /** Sums one counter over every hub of the given regions, and over its labels. */
  async counter(name: string, regions: readonly string[]): Promise<number> {
    let sum = 0;
    for (const region of regions) {
      const { body } = await this.call(region, "/metrics");
      for (const line of String(body).split("\n")) {
        if (line.startsWith(`${name}{`)) sum += Number(line.slice(line.lastIndexOf(" ") + 1));
      }
    }
    return sum;
  }
}

export interface Patience {
  readonly withinMs: number;
  readonly everyMs?: number;
  /** Selects the errors that end the wait immediately. */
  readonly isFatal?: (error: unknown) => boolean;
}

/**
 * Polls until `ask` returns a truthy value. Errors are retried, and a timeout reports the last one. A number as
 * `patience` means `withinMs`.
 */
export async function until<T>(
  what: string,
  patience: number | Patience,
  ask: () => Promise<T | undefined | false | null>,
): Promise<T> {
  const { withinMs, everyMs = POLL_MS, isFatal } = typeof patience === "number" ? { withinMs: patience } : patience;
  const deadline = Date.now() + withinMs;
  let last: unknown = "the condition did not hold";
  for (;;) {
    try {
      const found = await ask();
      if (found) return found;
      last = "the condition did not hold";
    } catch (error) {
      if (isFatal?.(error)) throw error;
      last = error;
    }
    if (Date.now() > deadline) throw new Error(`${what}: not within ${withinMs} ms`, { cause: last });
    await sleep(everyMs);
  }
}
