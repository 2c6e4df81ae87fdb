/** Fencing tokens of a node whose disk goes back to a snapshot, and whose backup is restored twice. */
import { cp, rm } from "node:fs/promises";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { freePort } from "../ports.ts";
import { until } from "./local-planet.ts";
import { NodeProcesses } from "./node-process.ts";
import { PATIENCE_MS } from "./questions.ts";

const NODE = "{ id: hub, region: us-east, hub_tier: global, coordinates: { latitude: 39, longitude: -77 } }";

test("fencing tokens rise after a disk's snapshot, which does not wait for a silent seed, and after each restore of one backup", async () => {
  const processes = await NodeProcesses.open();
  const port = await freePort();
  onTestFinished(() => processes.close());
  const file = await processes.file("node", NODE, port);
  const url = `http://127.0.0.1:${port}`;
  const token = await processes.token("admin", file);
  const silentSeed = ["--seed", `127.0.0.1:${await freePort()}`];
  const headers = {
    authorization: `Bearer ${token}`,
    "content-type": "application/json",
  };
  const call = async (method: string, path: string, body: string | null = null): Promise<string> => {
    const response = await fetch(url + path, { method, headers, body });
    if (!response.ok) throw new Error(await response.text());
    return response.text();
  };
  const tokens: number[] = [];
  /** Starts the node, takes some locks after `first`, and stops it. */
  const run = async (first: () => Promise<string> = async () => "", args: string[] = []): Promise<string> => {
    const node = processes.start("disk", ["--config", file, ...args]);
    await until("the node answers", PATIENCE_MS, () => call("GET", "/api/state"));
    const result = await first();
    for (let n = 0; n < 3; n++)
      tokens.push(JSON.parse(await call("PUT", `/api/state/locks/${tokens.length}`, "1")).fencing_token);
    node.process.kill("SIGTERM");
    await node.ended;
    return result;
  };
  const disk = join(processes.directory, "disk");
  const snapshot = join(processes.directory, "snapshot");

  await run();
  await cp(disk, snapshot, { recursive: true });
  const backup = await run(() => call("POST", "/admin/backup"), silentSeed);
  await rm(disk, { recursive: true });
  await cp(snapshot, disk, { recursive: true });
  await run(undefined, silentSeed);
  for (let restores = 0; restores < 2; restores++) {
    await rm(disk, { recursive: true });
    await run(() => call("POST", "/admin/restore", backup));
  }
  expect(tokens).toEqual([...new Set(tokens)].sort((a, b) => a - b));
});
