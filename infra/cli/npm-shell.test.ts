import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";

const COMMAND = join(import.meta.dirname, "../bin/mpreg.js");
const NOWHERE = "http://127.0.0.1:9";

test("a command that npx started ends in order when npx is told to stop", async () => {
  const directory = await mkdtemp(join(tmpdir(), "mpreg-npx-"));
  onTestFinished(() => rm(directory, { recursive: true }));
  const file = join(directory, "cluster.yaml");
  await writeFile(
    file,
    `cluster: { id: c, place: Paris, endpoints: ["${NOWHERE}"] }\nservices: [{ name: s, health: "${NOWHERE}" }]\n`,
  );
  // As under npm, a shell is the command's parent, and only the shell is killed.
  const line = '"$0" "$@"; echo "ended $?"';
  const shell = spawn("sh", ["-c", line, process.execPath, COMMAND, "agent", "--config", file, "--url", NOWHERE], {
    env: { ...process.env, npm_command: "exec" },
    stdio: ["ignore", "pipe", "inherit"],
    detached: true,
  });
  let isOver = false;
  onTestFinished(() => {
    if (!isOver) process.kill(-(shell.pid as number), "SIGKILL");
  });
  await once(shell.stdout, "data");
  shell.kill("SIGTERM");
  // Its output is open for as long as the agent runs.
  await once(shell, "close");
  isOver = true;
  expect(shell.signalCode).toBe("SIGTERM");
});
