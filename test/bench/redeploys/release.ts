/** One release of a service: a server in this process, and a real agent beside it. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { createInterface } from "node:readline";
import type { LocalPlanet } from "../../planet/local-planet.ts";

const AGENT = join(import.meta.dirname, "../../../infra/cli/agent-main.ts");
const COMPILE_CACHE = join(import.meta.dirname, "../../../node_modules/.cache/mpreg");

/** A crash kills the agent and its service. SIGKILL kills only the agent. */
export type Signal = "SIGTERM" | "SIGKILL" | "crash" | "SIGSTOP" | "SIGCONT";

export class Release {
  static readonly running = new Set<Release>();
  readonly url: string;
  readonly registered: Promise<unknown>;
  readonly exited: Promise<unknown>;
  readonly #server: Server;
  readonly #agent: ChildProcess;
  #hasRegistered = false;
  #isEnding = false;
  #isPaused = false;

  private constructor(planet: LocalPlanet, id: string, server: Server) {
    this.#server = server;
    this.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const file = join(planet.stateDir, `${id}-${new URL(this.url).port}.yaml`);
    const cluster = { id, place: "Dublin", endpoints: [this.url] };
    const edges = planet.state.regions.map(({ url }) => url);
    const services = [{ name: id, health: `${this.url}/health` }];
    writeFileSync(file, JSON.stringify({ cluster, services, edges }));
    const agent = spawn(process.execPath, [AGENT, "--config", file, "--json"], {
      env: { ...process.env, MPREG_TOKEN: planet.state.tokens.operator, NODE_COMPILE_CACHE: COMPILE_CACHE },
      stdio: ["ignore", "pipe", "inherit"],
    });
    this.#agent = agent;
    this.exited = once(agent, "exit");
    this.registered = new Promise((resolve) => {
      createInterface(agent.stdout).on("line", (line) => {
        this.#hasRegistered ||= (JSON.parse(line) as { event: string }).event === "registered";
        if (this.#hasRegistered) resolve(null);
      });
      void this.exited.then(resolve);
    });
    Release.running.add(this);
  }

  static async start(planet: LocalPlanet, id: string): Promise<Release> {
    const server = createServer((_, answer) => answer.end('{"in_flight":0}'));
    await once(server.listen(0, "127.0.0.1"), "listening");
    return new Release(planet, id, server);
  }

  /** A release on standby counts, because it could have the cluster. */
  get isHealthyAndUndrained(): boolean {
    return this.#hasRegistered && !this.#isEnding && !this.#isPaused;
  }

  get answers(): boolean {
    return this.#server.listening;
  }

  signal(signal: Signal): void {
    if (signal === "SIGSTOP" || signal === "SIGCONT") this.#isPaused = signal === "SIGSTOP";
    else this.#isEnding = true;
    this.#agent.kill(signal === "crash" ? "SIGKILL" : signal);
    // A supervisor stops the service after its agent.
    if (signal === "SIGTERM") void this.exited.then(() => this.signal("crash"));
    if (signal !== "crash") return;
    this.#server.close().closeAllConnections();
    Release.running.delete(this);
  }
}
