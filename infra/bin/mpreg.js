#!/usr/bin/env node
// An installation runs the built code, and a clone runs the TypeScript sources.
import "./old-node.js";
import "./npm-shell.js";
import { existsSync } from "node:fs";
// A Node that is too old lacks the named export, and would fail before the check of its version.
import nodeModule from "node:module";
import { fileURLToPath } from "node:url";

const source = new URL("../cli/main.ts", import.meta.url);
const built = new URL("../../dist/programs/cli.js", import.meta.url);

if (existsSync(source)) {
  // The cache saves compiling the sources again, here and in child processes.
  process.env.NODE_COMPILE_CACHE ??= fileURLToPath(new URL("../../node_modules/.cache/mpreg", import.meta.url));
  nodeModule.enableCompileCache();
  await import("../cli/main.ts");
} else if (existsSync(built)) {
  await import(built);
} else {
  console.error(
    "mpreg was installed from git without its build script. Allow its scripts, or install the tarball of npm pack.",
  );
  process.exit(1);
}
