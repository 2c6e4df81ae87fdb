/**
 * Loaded into `mpreg start-node` with `--import`: sets the hub's clock ahead by `CLOCK_AHEAD_MS`. The runtime hangs under libfaketime,
 * so `Date` is replaced in the worker's bundle just before the runtime starts. The node writes a fresh bundle at its next start.
 */
import childProcess, { type ChildProcess, type SpawnOptions } from "node:child_process";
import { globSync, readFileSync, writeFileSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";

const { spawn } = childProcess;
const WRONG_DATE = `globalThis.Date = class extends Date {
  static now() { return super.now() + ${Number(process.env.CLOCK_AHEAD_MS)}; }
  constructor(...parts) { super(...(parts.length > 0 ? parts : [Date.now()])); }
};
`;

function spawnWithWrongClock(command: string, args: readonly string[], options: SpawnOptions): ChildProcess {
  if (command.endsWith("workerd")) {
    for (const bundle of globSync(`${options.cwd}/worker-*.mjs`)) {
      writeFileSync(bundle, WRONG_DATE + readFileSync(bundle, "utf8"));
    }
  }
  return spawn(command, args, options);
}

Object.assign(childProcess, { spawn: spawnWithWrongClock });
syncBuiltinESMExports();
