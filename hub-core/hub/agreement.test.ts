import { beforeEach, expect, onTestFinished, test } from "vitest";
import type { Reply } from "../base/problem.ts";
import type { HubRecord, Rumor } from "../base/wire/catalog.ts";
import { NEWEST_VERSION } from "../base/wire/versions.ts";
import { FIRST_MAX_LEASES } from "../protocols/state/strong/limits.ts";
import { briefly, inside } from "../protocols/state/strong/operations.test-helper.ts";
import type { Hub } from "./hub.ts";
import { EMPTY, HubWorld, type WorldHub } from "./hub-world.test-helper.ts";
import type { Request } from "./requests/requests.ts";
import { LOG_ENTRIES_SINCE } from "./requests/version-needed.ts";

const PLANET: readonly WorldHub[] = [
  { id: "g", region: "east", tier: "global", parent: null },
  { id: "r-east", region: "east", tier: "regional", parent: "g" },
  { id: "l-east-1", region: "east", tier: "local", parent: "r-east" },
  { id: "l-east-2", region: "east", tier: "local", parent: "r-east" },
  { id: "r-west", region: "west", tier: "regional", parent: "g" },
];

let world: HubWorld;
let asked = 0;

beforeEach(() => {
  world = new HubWorld(PLANET);
  world.run(8_000);
});

function ask(hub: string, request: Request, within = 300): Reply | undefined {
  asked += 1;
  world.ask(hub, `${asked}`, request);
  world.run(within);
  return world.replies.get(`${asked}`) as Reply | undefined;
}

const ballot = (key: string, value: number) =>
  ({ kind: "proposal-create", proposalKind: "ballot", key, value, timeoutMs: 20_000 }) as const;

test("VOTE-10: every hub votes independently, and lists the results of all its groups", () => {
  const global = inside(ask("r-east", ballot("quota", 5)));
  expect(global).toMatchObject({ group: "global", state: "pending", proposer: "r-east", value: 5 });
  const regional = inside(ask("r-east", { ...ballot("quota", 6), group: "east" }));
  world.run(3_000);
  const listed = inside(ask("r-east", { kind: "proposal-list" })).proposals;
  expect(listed).toMatchObject([
    { proposal_id: regional.proposal_id, group: "east", state: "committed", value: 6 },
    { proposal_id: global.proposal_id, group: "global", state: "committed", value: 5 },
  ]);
  expect(listed[0].votes.every((cast: { by: string; vote: string }) => cast.by === "hub" && cast.vote === "yes")).toBe(
    true,
  );
  expect(inside(ask("r-west", { kind: "proposal-list", state: "decided" })).proposals).toMatchObject([
    { group: "global" },
  ]);
  expect(inside(ask("l-east-1", { kind: "proposal-get", proposalId: regional.proposal_id }))).toEqual(listed[0]);
  const { voters } = inside(ask("r-east", { kind: "vote-statistics" }));
  const yes = voters
    .filter((voter: { yes: number }) => voter.yes > 0)
    .map((v: { group: string; hub_id: string }) => `${v.group} ${v.hub_id}`);
  expect(new Set(yes.map((name: string) => name.split(" ")[0]))).toEqual(new Set(["global", "east"]));
  expect(inside(ask("g", { kind: "state-get", group: "global", key: "quota", consistency: "stale" })).value).toBe(5);
});

test("VOTE-8: an operator can cast a hub's vote before the hub does, and the first vote counts", () => {
  const { proposal_id: proposalId } = inside(ask("g", ballot("quota", 5), 100));
  const no = { kind: "proposal-vote", proposalId, vote: "no", reason: "not now" } as const;
  expect(inside(ask("r-east", no, 100)).votes).toMatchObject([
    { hub_id: "r-east", vote: "no", by: "operator", reason: "not now" },
  ]);
  expect(briefly(ask("r-east", { ...no, vote: "yes" }, 100))).toBe("409 already_voted");
  expect(inside(ask("r-west", no, 100))).toMatchObject({ state: "rejected", reason: "outvoted" });
  expect(briefly(ask("g", no, 100))).toBe("409 already_decided");
  expect(briefly(ask("g", { kind: "state-get", group: "global", key: "quota", consistency: "stale" }))).toBe(
    "404 key_unknown",
  );
});

test("SESS-5: a retry at another hub of the group with the same Idempotency-Key gets the first answer", () => {
  const put = { kind: "state-put", group: "global", key: "k", value: { a: 1 }, idempotencyKey: "once" } as const;
  const first = ask("r-east", put);
  expect(first).toMatchObject({
    status: 201,
    value: { key: "k", version: 1, revision: 1, group: "global", value: { a: 1 } },
  });
  expect(ask("r-west", put)).toEqual(first);
  expect(briefly(ask("g", { ...put, value: 2 }))).toBe("422 idempotency_key_reused");
  const proposed = ask("r-west", { ...ballot("quota", 5), idempotencyKey: "b" }, 200);
  world.run(3_000);
  expect(ask("r-east", { ...ballot("quota", 5), idempotencyKey: "b" })).toEqual(proposed);
});

test("STRONG-8: a lease's keys expire without any request", () => {
  const { lease_id: lease } = inside(ask("r-east", { kind: "lease-grant", group: "global", ttlMs: 2_000 }));
  expect(inside(ask("r-west", { kind: "state-put", group: "global", key: "lock", value: 1, lease }))).toMatchObject({
    lease,
  });
  world.run(3_000);
  for (const hub of ["g", "r-east", "r-west"]) {
    expect(briefly(ask(hub, { kind: "state-get", group: "global", key: "lock", consistency: "stale" }))).toBe(
      "404 key_unknown",
    );
  }
});

const ADVANCE = { kind: "state-advance", group: "east", revision: 5_000 } as const;

test("STRONG-15: a group raises its revision", () => {
  expect(inside(ask("r-east", ADVANCE))).toMatchObject({ revision: 5_000 });
});

/** Makes r-east believe that l-east-2 runs a build of this protocol version. */
function recordProtocol(protocol: number): void {
  const { registry } = world.hubs.get("r-east") as Hub;
  const store = registry.storeFor("east");
  const upTo = store.completeTo("l-east-2");
  const told = store.changesSince("l-east-2", 0, 65_536).rumors.find(({ key }) => key === "hub") as Rumor;
  const body = { ...(told.body as HubRecord), protocol };
  expect(store.apply({ ...told, seq: upTo + 1, body }, "l-east-1", world.now)).toBe("applied");
  expect(registry.catalog.hub("l-east-2")?.record?.protocol).toBe(protocol);
}

/** Pretends that the log entry of `ADVANCE` came with this protocol version. */
function introduceAdvanceIn(version: number): void {
  LOG_ENTRIES_SINCE[ADVANCE.kind] = version;
  onTestFinished(() => void delete LOG_ENTRIES_SINCE[ADVANCE.kind]);
}

test("LINK-17: a new kind of log entry waits until every member can read it, also one that has failed", () => {
  introduceAdvanceIn(NEWEST_VERSION + 1);
  world.kill("l-east-2");
  world.run(30_000);
  expect(ask("r-east", ADVANCE)).toMatchObject({
    problem: { code: "update_unfinished", extra: { hubs: expect.arrayContaining(["l-east-1", "l-east-2"]) } },
  });
  introduceAdvanceIn(NEWEST_VERSION);
  expect(inside(ask("r-east", ADVANCE))).toMatchObject({ revision: 5_000 });
});

test("LINK-17: a link's protocol version takes precedence over a hub's record", () => {
  introduceAdvanceIn(NEWEST_VERSION);
  recordProtocol(NEWEST_VERSION - 1);
  expect(inside(ask("r-east", ADVANCE))).toMatchObject({ revision: 5_000 });
});

test("STRONG-16: every hub of a group applies a transaction", () => {
  const writes = [{ kind: "put", key: "k", value: "1", lease: null, newHolder: false }] as const;
  const transaction = { kind: "state-transaction", group: "east", conditions: [], writes } as const;
  expect(inside(ask("l-east-1", transaction))).toMatchObject({ revision: 1 });
  const read = { kind: "state-get", group: "east", key: "k", consistency: "linearizable" } as const;
  expect(inside(ask("l-east-2", read))).toMatchObject({ value: 1 });
});

test("STRONG-18: a store outgrows its first limits only if it must", () => {
  const put = (key: string, length: number): Reply | undefined =>
    ask("r-east", { kind: "state-put", group: "east", key, value: "x".repeat(length) }, 100);
  const writes = [{ kind: "delete-prefix", prefix: "large" }] as const;
  const deletion = { kind: "state-transaction", group: "east", conditions: [], writes } as const;
  const grant = { kind: "lease-grant", group: "east", ttlMs: 600_000 } as const;
  const resizedTo = (): unknown => world.hubs.get("l-east-1")?.agreement.of("east")?.state.keyValues.resizedTo;
  for (let i = 0; i < FIRST_MAX_LEASES; i++) ask("r-east", grant, 0);
  world.run(2_000);
  expect([put("large", 65_535), ask("r-east", deletion)].map(briefly)).toEqual(["201", "200"]);
  expect(resizedTo()).toBeNull();
  expect(briefly(ask("l-east-1", { ...grant, idempotencyKey: "once" }))).toBe("201");
  expect(resizedTo()).toBe(32 * 1_048_576);
});

test("a regional hub without a parent says why it refuses a write to the global group", () => {
  const { config } = world.hubs.get("r-west") as Hub;
  world.island = new Set(["r-west"]);
  world.boot("r-west", EMPTY, 7, { config: { ...config, hub: { ...config.hub, parent: null }, seeds: [] } });
  expect(JSON.stringify(ask("r-west", ballot("quota", 5), 10_000))).toContain("waiting for a global hub");
});
