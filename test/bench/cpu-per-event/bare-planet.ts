/** Runs a federation's regions with the objects of `bare-hub.ts` instead of hubs. */
import { join } from "node:path";
import type { Federation } from "../../../hub-core/base/config/index.ts";
import { Runtime } from "../edge/runtime.ts";

const ENTRY = join(import.meta.dirname, "bare-hub.ts");

export class BarePlanet {
  readonly #regions: Runtime[] = [];

  async start({ regions, hubs }: Federation, directory: string): Promise<void> {
    for (const { id } of regions) {
      const vars = {
        PEERS: JSON.stringify(this.#regions.map(({ url }) => url)),
        HUBS: `${hubs.filter(({ region }) => region === id).length}`,
      };
      const runtime = await Runtime.start({ name: id, directory, entry: ENTRY, vars: () => vars });
      this.#regions.push(runtime);
      const linked = await fetch(runtime.url, { method: "POST" });
      if (!linked.ok) throw new Error(`the bare objects of ${id} could not connect: ${await linked.text()}`);
    }
  }

  get cpuMs(): number {
    return this.#regions.reduce((sum, { cpuMs }) => sum + cpuMs, 0);
  }

  async heartbeat(cluster: number, load: number): Promise<Response> {
    const { url } = this.#regions[cluster % this.#regions.length] as Runtime;
    const response = await fetch(url, { method: "PUT", body: JSON.stringify({ cluster: `${cluster}`, load }) });
    await response.arrayBuffer();
    return response;
  }

  async stop(): Promise<void> {
    await Promise.all(this.#regions.map((runtime) => runtime.stop()));
  }
}
