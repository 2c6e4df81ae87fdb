import { mkdtemp, readFile, rm } from "node:fs/promises";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { expect, onTestFinished, test } from "vitest";
import { parseClusterFile } from "../../hub-core/services/files/cluster-file.ts";
import { listen } from "../base/runtime/listen.ts";
import type { AgentContext } from "./part.ts";
import { failureOf, Promotions } from "./promotion.ts";

const NEVER = new AbortController().signal;
const NODE = process.execPath;
const WAIT = '"$NODE" --eval "setTimeout(() => {}, 600_000)"';

test("the command keeps its variables for the shell, and is not part of the registration", () => {
  const promote = `echo "$MPREG_EPOCH \${MPREG_SERVICE} $(date)"`;
  const file = { cluster: { id: "a", endpoints: ["https://a.example"] }, services: [{ name: "web", promote }] };
  const parsed = parseClusterFile(JSON.stringify(file), {});
  expect(parsed).toMatchObject({ value: { services: [{ promote }] } });
  expect(parsed.ok && JSON.stringify(parsed.value.registration)).not.toContain("echo");
});

test("a failure has the status and the end of the output, and names stay text", async () => {
  const command = 'i=0; while [ $i -lt 1000 ]; do i=$((i + 1)); echo $i; done; echo "$MPREG_SERVICE"; exit 3';
  const failure = await failureOf(command, { MPREG_SERVICE: "$(exit 9)" }, Infinity, NEVER);
  expect(failure).toMatch(/^the command ended with status 3: [\d\n]{200,240}\n1000\n\$\(exit 9\)$/);
});

test("a command that takes too long is stopped", async () => {
  expect(await failureOf(`exec ${WAIT}`, { NODE }, 50, NEVER)).toBe("the command did not end within 0.05 s");
});

test("a command succeeds although a process that it has started keeps its output open", async () => {
  const folder = await mkdtemp(join(tmpdir(), "mpreg-promotion-"));
  const PID_FILE = join(folder, "pid");
  onTestFinished(async () => {
    process.kill(Number.parseInt(await readFile(PID_FILE, "utf8"), 10));
    await rm(folder, { recursive: true });
  });
  expect(await failureOf(`${WAIT} & echo $! > "$PID_FILE"`, { NODE, PID_FILE }, Infinity, NEVER)).toBeNull();
});

test("commands that fail at the same time each report their output", async () => {
  const failures = Array.from({ length: 20 }, () => failureOf("echo why; exit 3", {}, Infinity, NEVER));
  expect(new Set(await Promise.all(failures))).toEqual(new Set(["the command ended with status 3: why"]));
});

test("the output of a failed command goes to the agent's log, and not to the hubs", async () => {
  const change = { to: "a", phase: "promoting", attempt: 1 };
  const active = { service: "web", epoch: 2, change, promotion: { type: "agent", timeout_ms: 60_000 } };
  const stopping = new AbortController();
  const reports: string[] = [];
  const edge = createServer(async (request, response) => {
    if (request.method === "POST") reports.push(await text(request));
    response.end(JSON.stringify({ services: [active], poll_ms: 10 }));
  });
  onTestFinished(() => void edge.close());
  const edges = [`http://127.0.0.1:${await listen(edge, 0)}`];
  const services = [{ name: "web", promote: "echo postgres://app:hunter2@db; exit 3" }];
  const file = parseClusterFile(JSON.stringify({ cluster: { id: "a", endpoints: edges }, services }), {});
  if (!file.ok) throw new Error("the file is invalid");
  const logged: string[] = [];
  const log = (_: string, line: string): void => void logged.push(line);
  const context = { edges, token: async () => null, stop: stopping.signal, log } as unknown as AgentContext;
  const running = new Promotions(context, file.value, context).run();
  await expect.poll(() => reports, { timeout: 20_000 }).toHaveLength(1);
  stopping.abort();
  await running;
  expect(reports[0]).toContain("the command ended with status 3");
  expect(reports[0]).not.toContain("hunter2");
  expect(logged.join()).toContain("hunter2");
});
