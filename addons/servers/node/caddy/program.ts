/** Runs the installed Caddy. */
import { execFile, spawn } from "node:child_process";
import { promisify } from "node:util";
import { splitLines } from "../../../../infra/base/runtime/lines.ts";
import { startReaper } from "../../../../infra/base/runtime/reaper.ts";

interface CaddyProcess {
  /** Its log, which ends when it exits. */
  readonly lines: AsyncIterable<string>;
  kill(signal: NodeJS.Signals): void;
}

const INSTALL = "Install a current one (https://caddyserver.com/docs/install), and run systemctl disable --now caddy";
/** Caddy gets none of the node's secrets. */
const INHERITED = /^(PATH|SSL_CERT_(FILE|DIR)|HTTPS_PROXY|NO_PROXY)$/i;

/** Throws with advice if Caddy is missing or too old. */
export async function caddyVersion(): Promise<string> {
  const { stdout } = await promisify(execFile)("caddy", ["version"]).catch(({ code }: NodeJS.ErrnoException) => {
    throw new Error(`Caddy ${code === "ENOENT" ? "is not installed" : `cannot be run (${code})`}. ${INSTALL}`);
  });
  const [version = ""] = stdout.trim().split(" ");
  // A build from source may have no number.
  if (/^v?([01]|2\.[0-5])\./.test(version)) throw new Error(`Caddy ${version} is older than 2.6. ${INSTALL}`);
  return version;
}

/** It ends with this process. */
export function runCaddy(config: object, home: string): CaddyProcess {
  const env = { ...Object.fromEntries(Object.entries(process.env).filter(([key]) => INHERITED.test(key))), HOME: home };
  const child = spawn("caddy", ["run", "--config", "-"], {
    cwd: home,
    env,
    stdio: ["pipe", "ignore", "pipe"],
    detached: true,
  });
  const reaper = child.pid === undefined ? null : startReaper(child.pid);
  child.on("error", (error) => child.stderr.destroy(error)).once("exit", () => reaper?.kill("SIGKILL"));
  child.stdin.on("error", () => undefined).end(JSON.stringify(config));
  return { lines: splitLines(child.stderr), kill: (signal) => child.kill(signal) };
}

/** Leaves out the request that a line may contain, with its visitor's headers. */
export function entryOf(line: string): { readonly level: string; readonly msg: string; readonly error?: string } {
  try {
    const { level, msg, error } = JSON.parse(line);
    return { level, msg: String(msg), error };
  } catch {
    return { level: "error", msg: line };
  }
}
