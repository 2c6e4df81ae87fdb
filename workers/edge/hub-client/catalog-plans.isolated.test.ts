import { expect, test, vi } from "vitest";
import { answered, type Reply, refused } from "../../../hub-core/base/problem.ts";
import { sleep } from "../../../lib/waits.ts";
import { edgeWorld, type Says } from "../dispatch/edge-world.test-helper.ts";

const world = edgeWorld();

const EU = ["regional-eu", "local-eu"];
const starting = refused(503, "hub_starting", "just started", { synced: false });
const unknown = refused(404, "cluster_unknown", "no such cluster");
const moving = refused(404, "cluster_unknown", "no such cluster", { changing_owner: true });
const cluster = {
  cluster_id: "c",
  coordinates: { latitude: 1, longitude: 1 },
  endpoints: [{ url: "https://c.example" }],
  services: [{ name: "api" }],
};

/** The hubs of us-east have just started, and those of eu-west say this. */
const elsewhere =
  (reply: Reply | "silent" | "dead"): Says =>
  (hub) =>
    EU.includes(hub) ? reply : starting;
const askedIn = (region: readonly string[]) =>
  world.asked.filter(({ hub, question }) => region.includes(hub) && question.kind !== "health").length;

const writesAsked = () => world.asked.filter(({ question }) => !["cluster-get", "health"].includes(question.kind));

async function answerOf(path: string, init: Parameters<typeof world.send>[1] = {}) {
  const response = await world.sendAndWait(path, init);
  const text = await response.text();
  const { code } = (text === "" ? {} : JSON.parse(text)) as { readonly code?: string };
  return {
    status: response.status,
    code,
    by: response.headers.get("x-mpreg-hub"),
    again: response.headers.get("retry-after"),
  };
}

const REQUESTS: readonly [string, string, object?][] = [
  ["GET", "/api/clusters/c"],
  ["GET", "/api/clusters"],
  ["POST", "/api/clusters", cluster],
  ["PUT", "/api/clusters/c/heartbeat", { load: 0.5 }],
  ["DELETE", "/api/clusters/c"],
  ["POST", "/api/clusters/c/drain"],
  ["GET", "/api/services/api"],
  ["GET", "/api/route?service=api&lat=1&lon=1"],
  ["GET", "/api/state/k?consistency=eventual"],
  ["DELETE", "/api/state/k?consistency=eventual"],
  ["GET", "/api/state/k?consistency=stale"],
];

test.each(REQUESTS)(
  "ROUTE-70: while the hubs here start, %s %s is answered by another region",
  async (method, path, json) => {
    world.says = elsewhere(unknown);
    const asked = await answerOf(path, { method, ...(json && { json }) });
    expect(asked).toEqual({ status: 404, code: "cluster_unknown", by: "regional-eu", again: null });
    expect(askedIn(EU)).toBe(1);
  },
);

test("ROUTE-70: while all hubs start, the response is 503 with Retry-After instead of 404", async () => {
  world.says = () => starting;
  expect(await answerOf("/api/clusters/c")).toMatchObject({
    status: 503,
    code: "hub_starting",
    again: "1",
  });
});

test("ROUTE-70: where all hubs have just started, a request waits for them", async () => {
  let asked = 0;
  world.says = (hub) => (hub === "local-us" && ++asked === 3 ? answered({ ttl_ms: null }) : starting);
  const heartbeat = { method: "PUT", json: { load: 0.5 } };
  expect(await answerOf("/api/clusters/c/heartbeat", heartbeat)).toMatchObject({ status: 200, by: "local-us" });
  expect(asked).toBe(3);
});

test("ROUTE-70: a cluster is registered here when no hub anywhere has caught up", async () => {
  world.says = (_, question) => {
    if (question.kind !== "cluster-register" || question.onlyIfSynced) return starting;
    return answered({ cluster_id: "c", hub_id: "local-us", catalog_version: 1, ttl_ms: null }, 201);
  };
  expect(await answerOf("/api/clusters", { method: "POST", json: cluster })).toMatchObject({
    status: 201,
    by: "local-us",
  });
});

test("ROUTE-70: where no other region is there the hubs here decide, and where one starts as well they wait for it", async () => {
  world.says = (_, question) =>
    question.kind === "cluster-remove" && !question.onlyIfSynced ? answered(null, 204) : starting;
  const remove = () => answerOf("/api/clusters/c", { method: "DELETE" });
  world.down.add("ap-south");
  expect(await remove()).toMatchObject({ status: 503, code: "hub_starting", again: "1" });
  world.down.add("eu-west");
  await vi.waitFor(async () => expect(await remove()).toMatchObject({ status: 204, by: "local-us" }), 20_000);
});

test("a heartbeat waits until the hubs have noticed that the cluster's owner is dead, and another one takes the cluster", async () => {
  const toDead = refused(421, "redirect", "ask the owner", { hub_id: "regional-eu", region: "eu-west" });
  world.down.add("eu-west");
  let asked = 0;
  world.says = () => (++asked < 3 ? toDead : answered({ ttl_ms: null }));
  const heartbeat = { method: "PUT", json: { load: 0.5 } };
  expect(await answerOf("/api/clusters/c/heartbeat", heartbeat)).toMatchObject({ status: 200, by: "local-us" });
  expect(asked).toBe(3);
  world.says = () => toDead;
  const refusal = await world.sendAndWait("/api/clusters/c/heartbeat", heartbeat);
  expect(await refusal.json()).toMatchObject({ status: 503, code: "region_unreachable" });
});

test("REG-98: a heartbeat waits for the record of a cluster's new owner, but not for ever", async () => {
  const heartbeat = { method: "PUT", json: { load: 0.5 } };
  let asked = 0;
  world.says = () => (++asked < 5 ? moving : answered({ ttl_ms: null }));
  expect(await answerOf("/api/clusters/c/heartbeat", heartbeat)).toMatchObject({ status: 200 });
  world.says = () => moving;
  const before = writesAsked().length;
  expect(await answerOf("/api/clusters/c/heartbeat", heartbeat)).toMatchObject({ status: 404 });
  expect(writesAsked().length - before).toBeLessThanOrEqual(8);
});

test.each<[string, (hub: string, isFirst: boolean) => Reply | "dead" | Promise<Reply> | null]>([
  ["from another region, while the hubs here start", (hub) => (EU.includes(hub) ? null : starting)],
  ["from another region, while the hubs here are down", (hub) => (EU.includes(hub) ? null : "dead")],
  [
    "late, from slow hubs",
    (hub, isFirst) => (isFirst ? sleep(2_500).then(() => (hub === "local-us" ? starting : moving)) : null),
  ],
])("REG-98: a heartbeat also waits for the new owner if the 404 comes %s", async (_, says) => {
  world.says = (hub) => says(hub, askedIn([hub]) === 1) ?? (askedIn([hub]) < 3 ? moving : answered({ ttl_ms: null }));
  expect(await answerOf("/api/clusters/moved/heartbeat", { method: "PUT" })).toMatchObject({ status: 200 });
});

test("the waits for starting hubs and for a new owner have one limit together", async () => {
  world.says = (hub) => (hub === "local-us" && askedIn([hub]) > 9 ? moving : starting);
  expect(await answerOf("/api/services/api")).toMatchObject({ status: 404 });
  expect(askedIn(["local-us"])).toBeLessThanOrEqual(13);
});

test("ROUTE-70: HEAD gets the status that another region answers", async () => {
  world.says = elsewhere(unknown);
  expect(await answerOf("/api/clusters/c", { method: "HEAD" })).toMatchObject({ status: 404, by: "regional-eu" });
});

test("ROUTE-70: a partial answer from here is better than none", async () => {
  const some = { clusters: [], next_cursor: null };
  world.says = (hub) => (EU.includes(hub) ? starting : { ok: true, status: 200, value: some, synced: false });
  expect(await answerOf("/api/clusters")).toMatchObject({ status: 200, by: "local-us" });
});

test("ROUTE-70: a listing waits for a hub that is about to be synced, if no other region answers", async () => {
  const page = (clusters: readonly object[]) => answered({ clusters, next_cursor: null });
  world.down.add("eu-west");
  world.says = () => (askedIn(["local-us"]) < 3 ? { ...page([]), synced: false } : page([cluster]));
  expect(await (await world.sendAndWait("/api/clusters")).json()).toMatchObject({ clusters: [cluster] });
});

test("ROUTE-70: a change that another region may have made is sent to no further hub", async () => {
  world.says = elsewhere("dead");
  expect(await answerOf("/api/clusters/c", { method: "DELETE" })).toMatchObject({
    status: 503,
    code: "hub_unreachable",
  });
  expect(askedIn(EU)).toBe(1);
});

test("ROUTE-70: a request that names its hub is answered by that hub alone", async () => {
  world.says = elsewhere(unknown);
  expect(await answerOf("/hubs/local-us/api/clusters/c")).toMatchObject({ status: 503, code: "hub_starting" });
  expect(askedIn(EU)).toBe(0);
});

test("ROUTE-70: a strong write goes past a hub that has just started and has no quorum", async () => {
  const noQuorum = refused(503, "no_quorum", "1 of 2 votes", { synced: false });
  const written = answered({ key: "k", value: 1, version: 1, revision: 1, group: "global" }, 201);
  world.says = (hub) => (EU.includes(hub) ? written : noQuorum);
  expect(await answerOf("/api/state/k", { method: "PUT", json: 1 })).toMatchObject({ status: 201, by: "regional-eu" });
});

test("after another region timed out, a hub here that has caught up meanwhile answers", async () => {
  world.says = (hub) => {
    if (EU.includes(hub)) return "silent";
    return world.asked.some((each) => EU.includes(each.hub)) ? answered({ ttl_ms: null }) : starting;
  };
  const heartbeat = { method: "PUT", json: { load: 0.5 } };
  expect(await answerOf("/api/clusters/c/heartbeat", heartbeat)).toMatchObject({ status: 200, by: "local-us" });
});

test("ROUTE-70: while all regions start, a hub here takes a heartbeat", async () => {
  world.says = (_, question) =>
    "onlyIfSynced" in question && question.onlyIfSynced ? starting : answered({ ttl_ms: null });
  expect(await answerOf("/api/clusters/early/heartbeat", { method: "PUT" })).toMatchObject({
    status: 200,
    by: "local-us",
  });
});

test.each(["local-eu", "regional-us"])(
  "a write for a cluster of %s, which has just left, waits for the next owner",
  async (left) => {
    world.says = (hub) => {
      if (hub === left) return refused(503, "hub_left", "gone");
      if (hub === "regional-eu") return answered(null, 204);
      return refused(421, "redirect", "", { hub_id: askedIn([left]) < 2 ? left : "regional-eu", region: "eu-west" });
    };
    expect(await answerOf("/api/clusters/c", { method: "DELETE" })).toMatchObject({ status: 204, by: "regional-eu" });
  },
);

test("ROUTE-70: the starting hubs here decide a drain if no other region answers", async () => {
  world.cut.add("eu-west");
  world.says = (_, question) => ("onlyIfSynced" in question && question.onlyIfSynced ? starting : answered({}));
  expect(await answerOf("/api/clusters/c/drain", { method: "POST" })).toMatchObject({ status: 200, by: "local-us" });
});

test("REG-29: a registration for another region has a deadline, because a hub here may take it afterwards", async () => {
  world.says = elsewhere(unknown);
  await answerOf("/api/clusters", { method: "POST", json: cluster });
  expect(world.asked.at(-1)).toMatchObject({ hub: "regional-eu", question: { notAfter: expect.any(Number) } });
});

const toEurope = refused(421, "redirect", "", { hub_id: "regional-eu", region: "eu-west" });

test.each([
  ["POST", "/api/clusters/c/drain", 200],
  ["DELETE", "/api/clusters/c", 204],
])(
  "REG-29: after a broken connection, %s %s applies here, and is confirmed after its deadline",
  async (method, path, status) => {
    world.cut.add("eu-west");
    let hasDeadlinePassed = false;
    world.says = (_, question) => {
      if ("withoutOwner" in question) return hasDeadlinePassed ? unknown : answered({});
      setTimeout(() => {
        hasDeadlinePassed = true;
      }, 5_000);
      return toEurope;
    };
    expect(await answerOf(path, { method })).toMatchObject({ status, by: "local-us" });
    expect(hasDeadlinePassed).toBe(true);
  },
);

test.each([
  ["the hub here refuses what the owner may have applied", unknown, {}],
  ["an instance asks", answered({}), { "if-match": '"1"' }],
])("REG-29: a broken connection to the owner stays 503 if %s", async (_, reply, headers) => {
  world.cut.add("eu-west");
  world.says = (_, question) => ("withoutOwner" in question ? reply : toEurope);
  expect(await answerOf("/api/clusters/c", { method: "DELETE", headers })).toMatchObject({
    code: "region_unreachable",
  });
});

test("REG-76: a decision waits briefly for a registration at another hub", async () => {
  const early = refused(404, "cluster_unknown", "", { may_be_new: true });
  const drain = () => answerOf("/api/clusters/c/drain", { method: "POST" });
  world.says = () => (world.asked.length < 2 ? early : answered({}));
  expect(await drain()).toMatchObject({ status: 200 });
  world.says = () => early;
  expect(await drain()).toMatchObject({ status: 404 });
  expect(writesAsked().length).toBeLessThanOrEqual(6);
});

const noKey = refused(404, "key_unknown", "no such key");

test.each([
  ["is starting", starting],
  ["is dead", "dead"],
  ["names another region", refused(421, "redirect", "ask there", { hub_id: "regional-eu", region: "eu-west" })],
] as const)(
  "STATE-42: a deletion is applied once, although the hub asked for the eventual key %s",
  async (_, reply) => {
    world.says = (hub, { kind }) => (kind === "state-delete" || EU.includes(hub) ? noKey : reply);
    expect(await answerOf("/api/state/k", { method: "DELETE" })).toMatchObject({ status: 404, code: "key_unknown" });
    expect(world.asked.filter(({ question }) => question.kind === "state-delete")).toHaveLength(1);
    expect(world.asked.filter(({ hub }) => hub === "local-us")).toHaveLength(1);
  },
);

test("a replay reaches the region that made the decision, although it is a read with the method POST", async () => {
  world.says = elsewhere(answered({ question: {} }));
  expect(await answerOf("/api/decisions/d/replay", { method: "POST", role: "admin" })).toMatchObject({
    status: 200,
    by: "regional-eu",
  });
});
