/** Sends load with wrk, which leaves almost all CPU time to the Worker that is measured. */
import { execFile, spawnSync } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";

export const CONNECTIONS = 16;
const SCRIPT = join(import.meta.dirname, "summary.lua");

export interface Load {
  readonly requests: number;
  readonly elapsedUs: number;
  /** Socket errors, timeouts, and responses with a status of 400 or above. */
  readonly failed: number;
  readonly p99Us: number;
}

export interface Visitor {
  readonly host: string;
  /** Empty for none. */
  readonly cookie: string;
}

export function isWrkInstalled(): boolean {
  return spawnSync("wrk", ["--version"]).error === undefined;
}

/** Throws if a request fails, because an error is cheaper than an answer and would raise the rate. */
export async function wrk(
  url: string,
  seconds: number,
  visitors: readonly Visitor[] = [],
  token?: string,
): Promise<Load> {
  const flags = ["--threads=1", `--connections=${CONNECTIONS}`, `--duration=${Math.ceil(seconds)}s`, "--timeout=10s"];
  if (token) flags.push(`--header=Authorization: Bearer ${token}`);
  const pairs = visitors.flatMap(({ host, cookie }) => [host, cookie]);
  const running = promisify(execFile)("wrk", [...flags, `--script=${SCRIPT}`, url, "--", ...pairs]);
  // wrk takes only whole seconds, but it also reports when it is interrupted after its first line.
  if (!Number.isInteger(seconds))
    running.child.stdout?.once("data", () => setTimeout(() => running.child.kill("SIGINT"), 1_000 * seconds));
  const { stdout } = await running;
  const load = JSON.parse(stdout.slice(stdout.lastIndexOf("{"))) as Load;
  if (load.failed > 0 || load.requests === 0) throw new Error(`Requests to ${url} failed.\n${stdout}`);
  return load;
}
