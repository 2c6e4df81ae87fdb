/** The heap of one region's hubs in one isolate of workerd, read from its inspector after garbage collection. */
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { request } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { build } from "esbuild";
import { loadPlatformSettings } from "../../../infra/base/runtime/platform-settings.ts";
import { listening, startRuntime, workerdBinary } from "../../../infra/base/runtime/workerd-process.ts";
import { reservePorts } from "../../ports.ts";
import { cpuMsOf } from "../edge/runtime.ts";
import { type Report, span } from "../table.ts";
import type { Reading, Step } from "./heap-worker.ts";
import { liveBytesAt } from "./inspector.ts";
import type { Size } from "./population.ts";

const STEPS: Readonly<Record<Step, string>> = {
  start: "empty hubs",
  addForeignClusters: "the other regions' clusters",
  addOwnClusters: "its own clusters",
  addForeignAudits: "the other regions' audit records",
};
const START_WITHIN_MS = 120_000;

export async function measureHeap(size: Size): Promise<Omit<Report, "machine">[]> {
  const directory = await mkdtemp(join(tmpdir(), "mpreg-scale-"));
  const ports = await reservePorts();
  const port = ports.first;
  const inspector = ports.first + 1;
  const config = await configure(directory, port);
  const args = ["serve", "--control-fd=3", `--inspector-addr=127.0.0.1:${inspector}`, config, "config"];
  const runtime = await startRuntime({ file: workerdBinary(), args, cwd: directory }, {}, console.error, {});
  try {
    await listening("127.0.0.1", "http", runtime, START_WITHIN_MS);
    const rows: (string | number)[][] = [];
    for (const [step, name] of Object.entries(STEPS)) {
      const before = cpuMsOf(runtime.pid);
      const { hubs, clusters, estimate } = await take(port, step, size);
      const row = [
        name,
        hubs,
        clusters,
        inMiB(await liveBytesAt(`ws://127.0.0.1:${inspector}/region`, () => fetch(`http://127.0.0.1:${port}`))),
        inMiB(estimate),
        span(cpuMsOf(runtime.pid) - before),
      ];
      console.error(row.join(" | "));
      rows.push(row);
    }
    const notes = ["The heap includes the core's code and the simulator, but no edge. The estimate includes no code."];
    const columns = ["", "hubs", "clusters", "heap, MiB", "estimate, MiB", "CPU time"];
    return [{ title: "The heap of a region's hubs in one isolate", columns, rows, notes }];
  } finally {
    await runtime.kill();
    ports.release();
    await rm(directory, { recursive: true, force: true });
  }
}

async function configure(directory: string, port: number): Promise<string> {
  const entryPoints = [join(import.meta.dirname, "heap-worker.ts")];
  await build({ entryPoints, bundle: true, format: "esm", outfile: join(directory, "heap.mjs") });
  const { compatibilityDate } = await loadPlatformSettings();
  const file = join(directory, "heap.capnp");
  await writeFile(
    file,
    `using Workerd = import "/workerd/workerd.capnp";
const config :Workerd.Config = (
  services = [(name = "region", worker = (modules = [(name = "main", esModule = embed "heap.mjs")], compatibilityDate = "${compatibilityDate}"))],
  sockets = [(name = "http", address = "127.0.0.1:${port}", http = (), service = "region")],
);`,
  );
  return file;
}

/** A step can take longer than `fetch` waits for an answer. */
async function take(port: number, step: string, size: Size): Promise<Reading> {
  const sent = request({ host: "127.0.0.1", port, method: "POST", agent: false }).end(JSON.stringify({ step, size }));
  const [response] = await once(sent, "response");
  const body = await text(response);
  if (response.statusCode !== 200) throw new Error(`${step}: ${body}`);
  return JSON.parse(body) as Reading;
}

function inMiB(bytes: number): string {
  return (bytes / 2 ** 20).toFixed(1);
}
