import { expect, test } from "vitest";
import { Applier, answerOf, declaration, service } from "../apply/sites.test-helper.ts";
import type { Hub } from "./hub.ts";
import { EMPTY, HubWorld, TWO_REGIONS } from "./hub-world.test-helper.ts";
import { healthOf } from "./reports/health.ts";
import type { Request } from "./requests/requests.ts";

const SETTLED_MS = 15_000;
/** A global, a regional and a local hub. */
const HUBS = TWO_REGIONS.slice(0, 3);
const consensusOf = (world: HubWorld, id: string) =>
  healthOf(world.hubs.get(id) as Hub, world.now).checks.consensus_manager;

function answerTo(world: HubWorld, request: Request, withinMs = 1_000) {
  const id = `${world.now}`;
  world.ask("g", id, request);
  world.run(withinMs);
  return world.replies.get(id);
}

test("HUB-15: without room in storage, writes are refused with the reason, and all else is answered", () => {
  const world = new HubWorld(HUBS);
  world.run(SETTLED_MS);
  const write = { kind: "state-put", group: "global", key: "k", value: 1 } as const;
  const read = { kind: "state-get", group: "global", key: "k", consistency: "linearizable" } as const;
  expect(answerTo(world, write)).toMatchObject({ ok: true, status: 201 });
  const hub = world.hubs.get("g") as Hub;
  hub.step({ kind: "storage", shortage: "the disk under g is full" }, world.now);
  const refusal = { status: 507, code: "storage_full", detail: expect.stringMatching(/^the disk under g is full, so/) };
  expect(answerTo(world, write)).toMatchObject({ ok: false, problem: refusal });
  expect(answerTo(world, { ...write, kind: "state-eventual-put", value: 1 } as never)).toMatchObject({
    problem: refusal,
  });
  expect(answerTo(world, read)).toMatchObject({ ok: true, value: { value: 1 } });
  expect(answerTo(world, { kind: "state-delete", group: "global", key: "k" })).toMatchObject({ ok: true });
  expect(consensusOf(world, "g")).toMatchObject({
    status: "degraded",
    details: expect.stringContaining("the disk under g is full, and writes are refused"),
  });
  hub.step({ kind: "storage", shortage: null }, world.now);
  expect(answerTo(world, write)).toMatchObject({ ok: true, status: 201 });
  expect(consensusOf(world, "g").status).toBe("healthy");
});

test("HUB-15: a full disk refuses neither a rollback nor a cluster that returns or serves a site", () => {
  const world = new HubWorld(HUBS.slice(0, 1));
  const hubs = new Applier(world);
  const register = (clusterId: string, name: string) => {
    const cluster = { clusterId, endpoints: [{ url: "https://a.example" }], services: [{ name }] };
    return hubs.ask("g", { kind: "cluster-register", cluster }).ok;
  };
  world.run(2_000);
  for (const timeout_ms of [1_000, 2_000]) hubs.apply("g", declaration([service("web", [], { timeout_ms })]));
  register("returns", "queue");
  hubs.ask("g", { kind: "cluster-remove", clusterId: "returns" });
  world.hubs.get("g")?.step({ kind: "storage", shortage: "the disk is full" }, world.now);
  expect([register("returns", "queue"), register("new", "web"), register("other", "queue")]).toEqual([
    true,
    true,
    false,
  ]);
  const { write } = answerOf(hubs.plan("g", { kind: "rollback" }));
  expect(write && hubs.ask("g", { kind: "sites-write", action: "rollback", idempotencyKey: "k", ...write }).ok).toBe(
    true,
  );
});

test("RAFT-64: hubs that all lost their storage report that and do not create a new log", () => {
  const world = new HubWorld(HUBS);
  world.run(SETTLED_MS);
  for (const { id } of HUBS) world.kill(id);
  for (const { id } of HUBS) world.boot(id, { ...EMPTY, isLost: true }, 100);
  world.run(60_000);
  for (const id of ["g", "r-east"]) {
    expect(consensusOf(world, id)).toMatchObject({
      status: "degraded",
      details: expect.stringContaining("lost its data"),
    });
  }
  const refused = { ok: false, problem: { status: 503, code: "no_quorum" } };
  expect(answerTo(world, { kind: "state-put", group: "global", key: "k", value: 1 }, 30_000)).toMatchObject(refused);
});
