// npm runs commands in a shell that dies on a signal without forwarding it. This applies only to this process, not to its children.
import { readFileSync } from "node:fs";

if (process.env.npm_command !== undefined) {
  delete process.env.npm_command;
  const shell = process.ppid;
  // Debian's shell outlives an npm that is killed. Other shells replace themselves with the command.
  const npm = statusOf(shell, "PPid");
  const isNpm = statusOf(npm, "Name")?.startsWith("npm");
  const look = setInterval(() => {
    if (process.ppid === shell && (!isNpm || (statusOf(shell, "PPid") ?? npm) === npm)) return;
    clearInterval(look);
    process.kill(process.pid, "SIGTERM");
  }, 250).unref();
}

/** Returns undefined on systems other than Linux. */
function statusOf(pid, field) {
  try {
    return readFileSync(`/proc/${pid}/status`, "utf8").match(new RegExp(`^${field}:\t(.*)`, "m"))?.[1];
  } catch {
    return undefined;
  }
}
