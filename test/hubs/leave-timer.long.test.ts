import { execFile } from "node:child_process";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { build } from "esbuild";
import { expect, onTestFinished, test } from "vitest";
import { loadPlatformSettings } from "../../infra/base/runtime/platform-settings.ts";
import { workerdBinary } from "../../infra/base/runtime/workerd-process.ts";

const WORKER = `
import { leaveTimer } from "./lib/waits.ts";
export default {
  async test() {
    let event = "the same event";
    await new Promise((resolve) => setTimeout(resolve, 0));
    const left = leaveTimer().then(() => console.log("continued in " + event));
    for (let microtask = 0; microtask < 1000; microtask++) await null;
    event = "a later event";
    await left;
  },
};`;

// Cloudflare turns changes of the runtime on with autogates, before a release of workerd has them by default.
test.each([
  ["as it is released", []],
  ["with all autogates", ["--all-autogates"]],
])("leaveTimer continues in a later event of workerd %s", async (_, flags) => {
  const directory = await mkdtemp(join(tmpdir(), "mpreg-waits-"));
  onTestFinished(() => rm(directory, { recursive: true, force: true }));
  const stdin = { contents: WORKER, resolveDir: join(import.meta.dirname, "../..") };
  await build({ stdin, bundle: true, format: "esm", outfile: join(directory, "worker.js") });
  const { compatibilityDate, compatibilityFlags } = await loadPlatformSettings();
  const config = join(directory, "config.capnp");
  await writeFile(
    config,
    `using Workerd = import "/workerd/workerd.capnp";
    const config :Workerd.Config = (services = [(name = "waits", worker = (
      modules = [(name = "worker.js", esModule = embed "worker.js")],
      compatibilityDate = "${compatibilityDate}",
      compatibilityFlags = ${JSON.stringify(compatibilityFlags)},
    ))]);`,
  );
  const { stdout, stderr } = await promisify(execFile)(workerdBinary(), ["test", ...flags, config]);
  expect(stdout + stderr).toContain("continued in a later event");
});
