// This is JavaScript, because the launcher needs it on a Node that cannot run TypeScript.
import { spawn } from "node:child_process";

export function afterExit(script, ...args) {
  const shell = spawn("/bin/sh", ["-c", `read -r _; ${script}`, "mpreg-reaper", ...args], {
    stdio: ["pipe", "ignore", "ignore"],
    detached: true,
  });
  return shell.on("error", console.error);
}

export function startReaper(pid) {
  return afterExit('kill -9 "$1"', String(pid));
}
