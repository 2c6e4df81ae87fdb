import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import type { HubIdentity } from "../../../hub-core/base/types.ts";
import { writeJson } from "../../../infra/base/runtime/files.ts";
import { announce, introduced, neighbours, nodeOf, withdraw } from "./neighbours.ts";

let directory: string;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), "mpreg-nodes-"));
});
afterEach(() => rm(directory, { recursive: true }));

const hub = (hubId: string): HubIdentity => ({
  hubId,
  tier: "local",
  region: "us-east",
  coordinates: { latitude: 1, longitude: 2 },
  parent: "us-east-hub",
  address: `http://127.0.0.1/${hubId}`,
});

test("a node sees the others that run, and not itself", async () => {
  await announce(directory, hub("a"));
  await announce(directory, hub("b"));
  expect(await neighbours(directory, "a")).toEqual([introduced(hub("b"))]);
  await withdraw(directory, "b");
  expect(await neighbours(directory, "a")).toEqual([]);
});

test("a hub counts as running only if its pid has not been reused", async () => {
  const started = (name: string) => spawn(process.execPath, ["-e", "console.log(); process.stdin.resume()", name]);
  const node = started("start-node");
  const other = started("something-else");
  try {
    // At the event "spawn", Linux may not show the command line yet.
    await Promise.all([once(node.stdout, "data"), once(other.stdout, "data")]);
    // Simulate a restarted container, in which process ids repeat.
    await announce(directory, hub("own"));
    for (const [id, { pid }] of Object.entries({ node, other }))
      await writeJson(join(directory, `${id}.json`), { ...introduced(hub(id)), pid });
    const found = await Promise.all(["node", "other", "own"].map((id) => nodeOf(directory, id)));
    expect(found.map((entry) => entry?.hub_id)).toEqual(["node", undefined, undefined]);
  } finally {
    for (const child of [node, other]) child.kill("SIGKILL");
  }
});

test("a crashed node is not listed", async () => {
  // No process has this number: it is beyond what any system gives.
  await writeJson(join(directory, "gone.json"), { ...introduced(hub("gone")), pid: 2 ** 30 });
  expect(await neighbours(directory, "a")).toEqual([]);
  expect(await nodeOf(directory, "gone")).toBeNull();
});
