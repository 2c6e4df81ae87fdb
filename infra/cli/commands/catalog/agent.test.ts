import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { programFor } from "../../program.ts";

let directory: string;
beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "mpreg-agent-"));
});
afterAll(() => rm(directory, { recursive: true }));

async function runAgent(token: string | Buffer, edge: string, services: object[] = [{ name: "s" }]): Promise<unknown> {
  const config = join(directory, "cluster.yaml");
  const file = join(directory, "token.txt");
  await writeFile(file, token);
  const cluster = { id: "a", endpoints: ["http://127.0.0.1:1"] };
  await writeFile(config, JSON.stringify({ cluster, services, edges: [edge], token_file: file }));
  // The file can be renewed, so it must win over the variable.
  vi.stubEnv("MPREG_TOKEN", "eyJ.e30.b2xk");
  const args = ["agent", "--config", config];
  return (await programFor(args)).parseAsync(args, { from: "user" });
}

test("the token of token_file is sent instead of MPREG_TOKEN, also if PowerShell wrote the file", async () => {
  const seen: (string | undefined)[] = [];
  const server = createServer((request, response) => {
    seen.push(request.headers.authorization);
    response.writeHead(403, { "content-type": "application/json" }).end('{"code":"forbidden","status":403}');
  }).listen(0, "127.0.0.1");
  await new Promise((listening) => server.once("listening", listening));
  const { port } = server.address() as AddressInfo;
  void runAgent(Buffer.from("\uFEFFeyJ.e30.c2ln\r\n", "utf16le"), `http://127.0.0.1:${port}`).catch(() => null);
  await vi.waitFor(() => expect(seen).toContain("Bearer eyJ.e30.c2ln"), 10_000);
  process.emit("SIGTERM");
  server.closeAllConnections();
  server.close();
});

test("an agent that stops warns of each healthy service that has no other healthy cluster", async () => {
  const page = { clusters: [], next_cursor: null, replacements: [{ filter: "", clusters: [] }] };
  const server = createServer(({ url = "" }, response) => {
    const status = url.startsWith("/api/clusters?") ? 200 : 503;
    response.writeHead(status, { "content-type": "application/json" }).end(JSON.stringify(page));
  }).listen(0, "127.0.0.1");
  await new Promise((listening) => server.once("listening", listening));
  const stderr = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  const stdout = vi.spyOn(process.stdout, "write").mockReturnValue(true);
  // The handler of an earlier test's agent would take this signal for a second one, and exit.
  process.removeAllListeners("SIGTERM");
  const edge = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const services = [
    { name: "broken", health: `${edge}/broken` },
    { name: "working", health: `${edge}/api/clusters?limit=1` },
  ];
  void runAgent("eyJ.e30.c2ln", edge, services).catch(() => null);
  await vi.waitFor(() => expect(stdout.mock.calls.join()).toContain("broken is not healthy"), 10_000);
  process.emit("SIGTERM");
  await vi.waitFor(() => expect(stderr.mock.calls.join()).toContain("working: no healthy cluster"), 10_000);
  expect(stderr.mock.calls.join()).not.toContain("broken: no healthy cluster");
  for (const spy of [stdout, stderr]) spy.mockRestore();
  server.close().closeAllConnections();
});

test("a file without a usable token is named", async () => {
  await expect(runAgent("\r\n", "http://127.0.0.1:1")).rejects.toThrow("token.txt is empty");
  await expect(runAgent("eyJ.e30”", "http://127.0.0.1:1")).rejects.toThrow("contains the character ” (U+201D)");
});

test("a dry run names the place that was taken, and others of that name", async () => {
  const config = join(directory, "placed.yaml");
  const cluster = { id: "a", place: "Portland", endpoints: ["http://127.0.0.1:1"] };
  await writeFile(config, JSON.stringify({ cluster, services: [{ name: "s" }] }));
  const print = vi.spyOn(process.stdout, "write").mockReturnValue(true);
  const args = ["agent", "--config", config, "--dry-run"];
  await (await programFor(args)).parseAsync(args, { from: "user" });
  expect(print.mock.calls.join("\n")).toMatch(/^would register in Portland, OR, US \(not in Portland, ME, US/);
  print.mockRestore();
});
