/**
 * Clusters in a separate process that a test can kill. They have no health check and a one-hour TTL, so only failed
 * proxy requests can reveal their death.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import type { LocalPlanet } from "./local-planet.ts";

const PROGRAM = `
const open = () => new Promise((opened) => {
  const server = require("node:http").createServer((_, answer) => answer.end("ok"));
  server.keepAliveTimeout = 60000;
  server.listen(0, "127.0.0.1", () => opened(server.address().port));
});
const count = Number(process.argv[1]);
Promise.all(Array.from({ length: count }, open)).then((ports) => console.log(JSON.stringify(ports)));
`;
const TTL_MS = 3_600_000;

export interface ClusterPlace {
  readonly id: string;
  readonly service: string;
  readonly region: string;
  readonly latitude: number;
  readonly longitude: number;
  /** A routing penalty that ranks the cluster behind the others. */
  readonly costMs: number;
}

export class ClusterProcess {
  readonly #process: ChildProcess;

  private constructor(process: ChildProcess) {
    this.#process = process;
  }

  static async start(planet: LocalPlanet, ...places: readonly ClusterPlace[]): Promise<ClusterProcess> {
    const child = spawn(process.execPath, ["-e", PROGRAM, String(places.length)], {
      stdio: ["ignore", "pipe", "inherit"],
    });
    const [line] = (await once(child.stdout, "data")) as [Buffer];
    const ports = JSON.parse(line.toString()) as number[];
    try {
      for (const [i, each] of places.entries()) await register(planet, each, ports[i] as number);
    } catch (error) {
      child.kill("SIGKILL");
      throw error;
    }
    return new ClusterProcess(child);
  }

  kill(): void {
    this.#process.kill("SIGKILL");
  }
}

async function register(planet: LocalPlanet, place: ClusterPlace, port: number): Promise<void> {
  const { id, service, region, latitude, longitude, costMs } = place;
  const body = {
    cluster_id: id,
    region,
    coordinates: { latitude, longitude },
    endpoints: [{ url: `http://127.0.0.1:${port}` }],
    services: [{ name: service }],
    ttl_ms: TTL_MS,
    metadata: { routing: { cost_ms: costMs } },
  };
  const { status } = await planet.call(region, "/api/clusters", { method: "POST", role: "operator", body });
  if (status >= 300) throw new Error(`${id} was not registered: ${status}`);
}
