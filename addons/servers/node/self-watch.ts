/** Nothing supervises the supervisor, and a service manager notices only its exit. A shell turns a freeze into one. */
import { spawn } from "node:child_process";
import { startReaper } from "../../../infra/base/runtime/reaper.ts";
import { FROZEN } from "../../../infra/base/runtime/watchdog.ts";

const BEAT_EVERY_MS = 3_000;
/**
 * Counts 20 missed beats instead of time, so that a pause of the whole machine kills nothing. SIGWINCH is harmless
 * before the trap is set. The message is written in the background, because a blocked log may be the cause.
 */
const SCRIPT = `missed=0; trap missed=0 WINCH
while [ $missed -lt 20 ]; do sleep "$2" 2>/dev/null || exit; missed=$((missed + 1)); done
echo "$3" >&3 & kill -9 "$1"`;

/** Call only if something starts this process again, because Caddy and the site processes end with it. */
export function killSelfIfFrozen(everyMs = BEAT_EVERY_MS): void {
  const args = ["mpreg-watchdog", String(process.pid), String(everyMs / 1_000), `mpreg ${FROZEN}`];
  // As a child's standard stream, the log would become blocking, and a stalled journal would freeze this process.
  const shell = spawn("/bin/sh", ["-c", SCRIPT, ...args], { stdio: ["ignore", "ignore", "ignore", 2], detached: true });
  shell.on("error", console.error).unref();
  if (shell.pid === undefined) return;
  const reaper = startReaper(shell.pid);
  reaper.unref();
  shell.once("exit", () => reaper.kill("SIGKILL"));
  setInterval(() => shell.kill("SIGWINCH"), everyMs).unref();
}
