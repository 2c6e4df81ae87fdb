#!/usr/bin/env node
// An installation runs the built code. A clone runs TypeScript, for which a Node before 26 hands over to the one in node_modules.
import { spawn } from "node:child_process";
import { existsSync } from "node:fs";
import nodeModule from "node:module";
import { fileURLToPath } from "node:url";
import "./npm-shell.js";
import { startReaper } from "./reaper.js";

const isClone = existsSync(new URL("../cli/main.ts", import.meta.url));

// The cache saves compiling the sources again, here and in child processes.
if (isClone)
  process.env.NODE_COMPILE_CACHE ??= fileURLToPath(new URL("../../node_modules/.cache/mpreg", import.meta.url));

if (!isClone) {
  await import("./old-node.js");
  const built = new URL("../../dist/programs/cli.js", import.meta.url);
  if (!existsSync(built)) {
    console.error(
      "mpreg was installed from git without its build script. Allow its scripts, or install the tarball of npm pack.",
    );
    process.exit(1);
  }
  await import(built);
} else if (Number.parseInt(process.versions.node, 10) >= 26) {
  nodeModule.enableCompileCache();
  await import("../cli/main.ts");
} else {
  const own = fileURLToPath(new URL("../../node_modules/.bin/node", import.meta.url));
  if (!existsSync(own)) {
    console.error(
      `mpreg needs Node 26 or later, and this is ${process.versions.node}: run npm ci first, which brings one.`,
    );
    process.exit(1);
  }
  const main = fileURLToPath(new URL("../cli/main.ts", import.meta.url));
  const child = spawn(own, [main, ...process.argv.slice(2)], { stdio: "inherit" });
  // SIGKILL cannot be forwarded, and this Node cannot replace itself with another program.
  const reaper = startReaper(child.pid);
  // The child decides when to exit. It receives a Ctrl-C twice, and treats that as one request to stop.
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP", "SIGQUIT", "SIGUSR1", "SIGUSR2"])
    process.on(signal, () => child.kill(signal));
  child.on("exit", (code, signal) => {
    reaper.kill("SIGKILL");
    process.exit(code ?? (signal ? 1 : 0));
  });
}
