import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { type ClusterShape, ORDINARY } from "../../../../hub-core/services/files/cluster-shape.ts";
import { DEFAULT_TOPOLOGY } from "../../../base/layout.ts";
import { expectedBill } from "../../../deploy/bill/expected-bill.ts";
import { readDeployable } from "../../../deploy/deployable.ts";
import { expectedMemory, spaceWarnings } from "../../../deploy/expected-memory.ts";
import { shapeIn } from "./plan-like.ts";

const { federation } = await readDeployable(DEFAULT_TOPOLOGY);
const directory = await mkdtemp(join(tmpdir(), "mpreg-like-"));
afterAll(() => rm(directory, { recursive: true }));

async function like(content: object): Promise<ClusterShape> {
  await writeFile(join(directory, "like.yaml"), JSON.stringify(content));
  return shapeIn(join(directory, "like.yaml"), federation);
}

const services = [{ name: "web" }];
const body = { cluster_id: "a", endpoints: [{ url: "http://127.0.0.1:1" }], services };
const cluster = { id: "a", place: "London", endpoints: ["http://127.0.0.1:1", "http://127.0.0.1:2"] };

test("metadata adds its size to each region's memory, and the warning names how many clusters fit", async () => {
  const small = await like(body);
  const large = await like({ ...body, metadata: { text: "x".repeat(8_000) } });
  const bytes = (shape: ClusterShape): number => expectedMemory(federation, 1_000, shape)[0]?.bytes ?? 0;
  expect((bytes(large) - bytes(small)) / 8e6).toBeCloseTo(1);
  const room = Number(/beyond about (\d+)/.exec(spaceWarnings(5_000, large).join())?.[1]);
  expect([room, room + 1].map((count) => spaceWarnings(count, large).length)).toEqual([0, 1]);
  expect(spaceWarnings(20_000)).toEqual([]);
});

test("a cluster file gives the checks and heartbeats that the bill counts", async () => {
  expect(await like({ cluster: { ...cluster, tunnel: true }, services })).toMatchObject({
    checks: 0,
    sendsHeartbeats: true,
  });
  const checked = await like({ cluster: { ...cluster, check: "/health" }, services });
  expect(checked).toMatchObject({ checks: 2, sendsHeartbeats: false });
  const price = (shape: ClusterShape): number =>
    expectedBill(federation, "economy", { clusters: 2_000, like: shape, rps: 0, scrapeInterval: 0 }).monthly;
  expect(price({ ...checked, checkEveryMs: 5_000 })).toBeGreaterThan(price(ORDINARY));
});

test("a cluster that a hub would refuse is refused with the cause", async () => {
  await expect(like({ ...body, services: [] })).rejects.toThrow(/like.yaml: services/);
  const endpoints = Array.from({ length: 20 }, (_, i) => ({ url: `http://127.0.0.1/${i}`.padEnd(2_000, "x") }));
  await expect(like({ ...body, endpoints })).rejects.toThrow(/at most 24576 fit/);
});
