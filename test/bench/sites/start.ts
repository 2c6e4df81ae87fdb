/**
 * The CPU time that the site script adds to the start of an isolate. One process starts many isolates of it, and another
 * as many of an empty script, because a single start is shorter than the kernel's clock tick.
 */
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { SITE_ENTRY } from "../../../infra/base/layout.ts";
import { compileWorker } from "../../../infra/runtime/bundle.ts";
import { loadPlatformSettings } from "../../../infra/runtime/platform-settings.ts";
import { listening, startWorkerd } from "../../../infra/runtime/workerd-process.ts";
import { cpuMsOf } from "../edge/runtime.ts";

const ISOLATES = 40;
const TRIALS = 5;

export async function startCpuMs(directory: string): Promise<number[]> {
  const site = await compileWorker(SITE_ENTRY, { minify: true });
  const samples: number[] = [];
  for (let trial = 0; trial < TRIALS; trial++) {
    const empty = await cpuMsToStart("export default { fetch() {} };", directory);
    samples.push(((await cpuMsToStart(site, directory)) - empty) / ISOLATES);
  }
  return samples;
}

async function cpuMsToStart(script: string | Uint8Array, directory: string): Promise<number> {
  const { compatibilityDate } = await loadPlatformSettings();
  const worker = `(modules = [(name = "main", esModule = embed "start.mjs")], compatibilityDate = "${compatibilityDate}")`;
  const services = Array.from({ length: ISOLATES }, (_, i) => `(name = "w${i}", worker = ${worker})`);
  const config = `using Workerd = import "/workerd/workerd.capnp";
const config :Workerd.Config = (
  services = [${services.join(", ")}],
  sockets = [(name = "http", address = "127.0.0.1:0", http = (), service = "w0")],
);`;
  const file = join(directory, "start.capnp");
  await Promise.all([writeFile(join(directory, "start.mjs"), script), writeFile(file, config)]);
  const process = await startWorkerd(file, {}, join(directory, "start.log"));
  try {
    await listening("127.0.0.1", "http", process, 120_000);
    return cpuMsOf(process.pid);
  } finally {
    await process.kill();
  }
}
