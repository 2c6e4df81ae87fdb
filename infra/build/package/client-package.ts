/** The package `mpreg-client`: the client and the agent, for services that must not install a runtime. */
import { cp, readFile, writeFile } from "node:fs/promises";
import { basename, join } from "node:path";
import { DIST, ROOT } from "../../base/layout.ts";

interface Manifest {
  readonly version: string;
  readonly license: string;
  readonly type: string;
  readonly engines: object;
  readonly dependencies: { readonly hono: string };
}

const FILES = [
  "dist/client.js",
  "dist/client",
  "dist/agent.js",
  "dist/LICENSES.md",
  "client/README.md",
  "infra/systemd/mpreg-agent@.service",
  "LICENSE",
  "NOTICE",
];

export async function writeClientPackage(): Promise<void> {
  const folder = join(DIST, "mpreg-client");
  for (const file of FILES) await cp(join(ROOT, file), join(folder, basename(file)), { recursive: true });
  const { version, license, type, engines, dependencies } = JSON.parse(
    await readFile(join(ROOT, "package.json"), "utf8"),
  ) as Manifest;
  const client = { types: "./client/index.d.ts", default: "./client.js" };
  const own = {
    name: "mpreg-client",
    description: "The client and the agent of MPREG, without the runtime for hubs",
    version,
    license,
    type,
    engines,
    bin: { "mpreg-agent": "agent.js" },
    // With `./client`, a project that installs this under the name `mpreg` keeps its imports.
    exports: {
      ".": client,
      "./client": client,
      "./worker": { types: "./client/worker.d.ts", default: "./client/worker.js" },
    },
    // The client's type declarations import hono.
    dependencies: { hono: dependencies.hono },
  };
  await writeFile(join(folder, "package.json"), `${JSON.stringify(own, null, 2)}\n`);
}
