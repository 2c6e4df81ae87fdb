import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";

const COMMAND = join(import.meta.dirname, "../bin/mpreg.js");
const NOWHERE = "http://127.0.0.1:9";

// As under npm, a shell is the command's parent.
const SHELL = ["sh", "-c", '"$0" "$@"; echo "ended $?"', process.execPath];
const NPM = `process.title = "npm exec";
  require("node:child_process").spawn(process.argv[1], process.argv.slice(2), { stdio: "inherit" })`;

test.each([
  ["npx's shell", "SIGTERM", SHELL],
  ["npx", "SIGKILL", [process.execPath, "--eval", NPM, ...(process.platform === "linux" ? SHELL : [process.execPath])]],
] as const)("a command ends when %s gets %s", async (_, signal, [program = "", ...args]) => {
  const directory = await mkdtemp(join(tmpdir(), "mpreg-npx-"));
  onTestFinished(() => rm(directory, { recursive: true }));
  const file = join(directory, "cluster.yaml");
  await writeFile(
    file,
    `cluster: { id: c, place: Paris, endpoints: ["${NOWHERE}"] }\nservices: [{ name: s, health: "${NOWHERE}" }]\n`,
  );
  const first = spawn(program, [...args, COMMAND, "agent", "--config", file, "--url", NOWHERE], {
    env: { ...process.env, npm_command: "exec" },
    stdio: ["ignore", "pipe", "inherit"],
    detached: true,
  });
  let isOver = false;
  onTestFinished(() => {
    if (!isOver) process.kill(-(first.pid as number), "SIGKILL");
  });
  await once(first.stdout, "data");
  first.kill(signal);
  // Its output is open for as long as the agent runs.
  await once(first, "close");
  isOver = true;
  expect(first.signalCode).toBe(signal);
});
