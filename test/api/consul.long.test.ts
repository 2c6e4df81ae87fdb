/** Consul's API shares its data, namespaces and limits with MPREG's own. test/interop compares it with Consul. */
import * as fc from "fast-check";
import { beforeEach, expect, test } from "vitest";
import { fromJson, toJson } from "../../addons/consul/edge/keys/values.ts";
import { BY_AGENT, NODE_HEADER } from "../../addons/consul/formats/index.ts";
import { parseExactly } from "../../hub-core/base/json/exact-json.ts";
import { type Edge, signed, startEdge } from "./edge-in-process.ts";

let edge: Edge;
beforeEach(async () => {
  edge = await startEdge();
});

const REGISTER = "PUT /v1/agent/service/register";
const SHOP = { namespaces: ["shop"] };
const VIEWER = { roles: ["viewer"] };

async function send(line: string, body?: unknown, claims: object = {}) {
  const [method = "", path = ""] = line.split(" ");
  const token = await signed({ sub: "team", roles: ["operator"], ...claims });
  const response = await edge.send(path, {
    method,
    headers: path.startsWith("/v1/") ? { "x-consul-token": token } : { authorization: `Bearer ${token}` },
    ...(body !== undefined && { body: typeof body === "string" ? body : JSON.stringify(body) }),
  });
  const text = await response.text();
  const json = response.headers.get("content-type")?.includes("json") ? JSON.parse(text) : null;
  return { status: response.status, text, json, index: Number(response.headers.get("x-consul-index")) };
}

test("both APIs show the same keys, with all digits", async () => {
  await send("PUT /v1/kv/a?flags=18446744073709551615");
  expect((await send("GET /v1/kv/a")).text).toContain('"Flags":18446744073709551615');
  await send("PUT /v1/kv/a", '{"rate":2.10}');
  expect((await send("GET /api/state/a")).text).toContain('"value":{"rate":2.10}');
  await send(
    "POST /api/transactions",
    '{"writes":[{"op":"put","key":"a","value":1e2},{"op":"put","key":"b","value":"ü"}]}',
  );
  expect([(await send("GET /v1/kv/a?raw")).text, (await send("GET /v1/kv/b?raw")).text]).toEqual(["1e2", "ü"]);
});

test("any bytes survive their storage as JSON", async () => {
  const texts = fc.oneof(
    fc.json(),
    fc.string({ unit: "binary" }),
    fc.constantFrom("\ufeff1", "1e999", "-0", '{"$consul":{}}'),
  );
  await fc.assert(
    fc.property(
      fc.oneof(
        fc.uint8Array(),
        texts.map((text) => new TextEncoder().encode(text)),
      ),
      fc.constantFrom("0", "7"),
      (bytes, flags) => {
        const contents = { bytes, flags, lockIndex: 0, session: null };
        expect(fromJson(parseExactly(JSON.stringify(toJson(contents))))).toEqual(contents);
      },
    ),
  );
});

test("512 KiB of binary data fit even if they are valid UTF-8", async () => {
  const zeros = "\0".repeat(524_288);
  expect((await send("PUT /v1/kv/a", zeros)).text).toBe("true");
  expect((await send("GET /v1/kv/a?raw")).text).toBe(zeros);
});

test("a transaction accepts base64 with line breaks", async () => {
  await send("PUT /v1/txn", [{ KV: { Verb: "set", Key: "a", Value: "YWJj\r\nZA==\n" } }]);
  expect((await send("GET /v1/kv/a?raw")).text).toBe("abcd");
});

test("a session cannot acquire a lock that a lease of MPREG's own API holds", async () => {
  const { lease_id } = (await send("POST /api/leases", { ttl_ms: 600_000 })).json;
  await send(`PUT /api/state/lock?lease=${lease_id}`, 1);
  const { ID } = (await send("PUT /v1/session/create")).json;
  expect((await send(`PUT /v1/kv/lock?acquire=${ID}`)).json).toBe(false);
});

test("a tree of more than one page is listed and deleted completely", async () => {
  for (let part = 0; part < 5; part++)
    await send("POST /api/transactions", {
      writes: Array.from({ length: 250 }, (_, i) => ({ op: "put", key: `t/${part}/${i}`, value: i })),
    });
  expect((await send("GET /v1/kv/t/?keys")).json).toHaveLength(1_250);
  await send("DELETE /v1/kv/t/?recurse");
  expect((await send("GET /v1/kv/t/?keys")).status).toBe(404);
});

test("large trees are read in turn and completely, also after a wait, and a transaction returns at most 12 MiB", async () => {
  const value = "x".repeat(64_000);
  for (let i = 0; i < 52; i++) await send(`PUT /v1/kv/big/${i}`, value);
  const { index } = await send("GET /v1/kv/big/?keys");
  const reads = ["", "", `&index=${index}&wait=10ms`].map((more) => send(`GET /v1/kv/big/?keys${more}`));
  for (const read of await Promise.all(reads)) expect([read.json.length, read.index]).toEqual([52, index]);
  const trees = Array(4).fill({ KV: { Verb: "get-tree", Key: "big/" } });
  expect((await send("PUT /v1/txn", [{ KV: { Verb: "set", Key: "new" } }, ...trees])).status).toBe(413);
  expect((await send("GET /v1/kv/new")).status).toBe(404);
});

test("native clusters appear as nodes, sorted by `near`, and stop passing when they drain or report a failure", async () => {
  for (const [cluster_id, longitude] of [
    ["a", 0],
    ["b", 40],
    ["c", 50],
  ] as const) {
    const services = [{ name: "db", version: "2.1" }, { name: "cache" }];
    await send("POST /api/clusters", {
      cluster_id,
      coordinates: { latitude: 0, longitude },
      endpoints: [{ url: "tcp://db.test:5432" }],
      services,
    });
  }
  const nodes = async (query: string): Promise<string> =>
    (await send(`GET /v1/health/service/${query}`)).json
      .map(({ Node }: { Node: { Node: string } }) => Node.Node)
      .join("");
  expect((await send("GET /v1/catalog/service/db")).json[0]).toMatchObject({
    ServiceAddress: "db.test",
    ServicePort: 5432,
    ServiceMeta: { scheme: "tcp", version: "2.1" },
  });
  expect(await nodes("db?near=b")).toBe("bca");
  await send("POST /api/clusters/a/drain");
  await send("PUT /api/clusters/b/heartbeat", { services: { db: { healthy: false } } });
  expect([await nodes("db?passing"), await nodes("cache?passing")]).toEqual(["c", "bc"]);
});

test("a service with a TTL check is routed to only between a pass and the expiry", async () => {
  await send("PUT /v1/agent/service/register", { Name: "web", Address: "web.test", Port: 81, Check: { TTL: "4s" } });
  expect((await send("GET /api/route?service=web")).status).toBe(503);
  await send("PUT /v1/agent/check/pass/service:web");
  expect((await send("GET /api/route?service=web")).text).toContain("http://web.test:81");
  // Each request advances the hub's clock.
  await expect
    .poll(async () => (await send("GET /api/route?service=web")).status, { interval: 1, timeout: 30_000 })
    .toBe(503);
  expect((await send("GET /v1/health/state/critical")).json).toMatchObject([{ CheckID: "service:web" }]);
});

test("a service that registers as unhealthy gets no clients", async () => {
  await send("POST /api/clusters", {
    cluster_id: "a",
    endpoints: [{ url: "http://a.test" }],
    services: [{ name: "web", healthy: false }],
  });
  expect((await send("GET /api/route?service=web")).status).toBe(503);
});

test("the index of the catalog increases with every change", async () => {
  let last = 0;
  for (let i = 0; i < 20; i++) {
    await send("PUT /v1/agent/service/register", { Name: `s${i}`, Address: "a.test" });
    const { index } = await send("GET /v1/catalog/services");
    expect(index).toBeGreaterThan(last);
    last = index;
  }
  expect(String(last).length).toBeLessThanOrEqual(14);
});

test("the list of services gets a new index for a new instance, and accepts indexes of 15 digits", async () => {
  const register = (ID: string): Promise<unknown> => send(REGISTER, { ID, Name: "web", Address: "a.test" });
  await register("1");
  const { index } = await send("GET /v1/catalog/services");
  await register("2");
  expect((await send(`GET /v1/catalog/services?index=${index}&wait=1ms`)).index).toBeGreaterThan(index);
  const long = 254_277_860_559_885;
  expect((await send(`GET /v1/catalog/services?index=${long}&wait=1ms`)).index).toBeGreaterThanOrEqual(long);
  const rounded = await send("GET /v1/catalog/services?index=2.5427786055988e%2B14");
  expect([rounded.status, rounded.index < 1e14]).toEqual([200, true]);
});

test("the index of a prefix follows its own writes, deletions and sessions, and nothing else", async () => {
  const { ID } = (await send("PUT /v1/session/create")).json;
  const indexes: number[] = [];
  const changes = [
    "PUT /v1/kv/a/1",
    `PUT /v1/kv/a/2?acquire=${ID}`,
    "DELETE /v1/kv/a/1",
    `PUT /v1/session/destroy/${ID}`,
  ];
  for (const line of [...changes, "DELETE /v1/kv/a/2"]) {
    await send(line);
    const { index } = await send("GET /v1/kv/a/?recurse");
    for (const other of ["PUT /v1/kv/b", "DELETE /v1/kv/b"]) await send(other);
    expect((await send("GET /v1/kv/a/?recurse")).index, line).toBe(index);
    expect(index, line).toBeGreaterThan(indexes.at(-1) ?? 0);
    indexes.push(index);
  }
});

test("the end of a session changes the index of its key, so that the former holder's cas fails", async () => {
  const { ID } = (await send("PUT /v1/session/create")).json;
  const modifyIndex = async (): Promise<number> => (await send("GET /v1/kv/a")).json[0].ModifyIndex;
  await send(`PUT /v1/kv/a?acquire=${ID}`);
  const held = await modifyIndex();
  await send(`PUT /v1/session/destroy/${ID}`);
  const released = await modifyIndex();
  expect((await send(`PUT /v1/kv/a?cas=${held}`)).json).toBe(false);
  expect((await send(`PUT /v1/kv/a?cas=${released}`)).json).toBe(true);
  expect(await modifyIndex()).toBeGreaterThan(released);
  const next = (await send("PUT /v1/session/create")).json.ID;
  expect((await send(`PUT /v1/kv/a?acquire=${next}`)).json, "the lock delay survives the write").toBe(false);
});

test("plain writes and deletions of trees succeed under contention, and spare sessions", async () => {
  const { ID } = (await send("PUT /v1/session/create")).json;
  const replace = [{ KV: { Verb: "delete-tree" } }, { KV: { Verb: "set", Key: "t/a" } }];
  const client = async (): Promise<number[]> => {
    const answers = [await send("PUT /v1/kv/k"), await send("DELETE /v1/kv/k"), await send("PUT /v1/txn", replace)];
    return answers.map(({ status }) => status);
  };
  expect(new Set((await Promise.all(Array.from({ length: 16 }, client))).flat())).toEqual(new Set([200]));
  expect((await send("GET /v1/kv/?keys")).json).toEqual(["t/a"]);
  expect((await send(`GET /v1/session/info/${ID}`)).json).toHaveLength(1);
});

test("repeated slashes in a path count as one, unless they are escaped", async () => {
  await send("PUT /v1//kv//a///b");
  await send("PUT /v1/kv/a%2F%2Fc");
  expect((await send("GET /v1/kv//?keys")).json).toEqual(["a//c", "a/b"]);
});

test("a session with a TTL and serfHealth ends without its agent's renewals, and also without its client's", async () => {
  const authorization = `Bearer ${await signed({ sub: "team", roles: ["operator"] })}`;
  const at = (node: string, path: string, body = "{}"): Promise<Response> =>
    edge.send(`/v1/session/${path}`, {
      method: "PUT",
      headers: { authorization, [NODE_HEADER]: `name=${node}` },
      body,
    });
  const create = async (body: object): Promise<string> =>
    ((await (await at("a", `create?${BY_AGENT}`, JSON.stringify(body))).json()) as { ID: string }).ID;
  const living = async (): Promise<string[]> =>
    (await send("GET /v1/session/list")).json.map(({ Name }: { Name: string }) => Name).sort();
  const both = await create({ Name: "both", TTL: "30s" });
  const onlyAgent = await create({ Name: "only agent", TTL: "30s" });
  const onlyClient = await create({ Name: "only client", TTL: "30s" });
  await create({ Name: "no check", TTL: "1h", Checks: [] });
  const seen = new Set<string>();
  for (let round = 0; round < 25; round++) {
    // Advances the hub's clock by three seconds.
    edge.catalog();
    for (const id of [both, onlyAgent]) await at("a", `renew/${id}?${BY_AGENT}`);
    for (const id of [both, onlyClient]) await at("b", `renew/${id}`);
    seen.add((await living()).join());
  }
  expect([...seen]).toEqual(["both,no check,only agent,only client", "both,no check,only agent", "both,no check"]);
});

test("a limited token works in its own namespace, and sees nothing of others", async () => {
  await send("PUT /v1/agent/service/register", { Name: "web", Address: "a.test", Tags: ["default"] });
  await send("PUT /v1/agent/service/register", { Name: "web", Address: "b.test", Tags: ["shop"] }, SHOP);
  expect((await send("GET /v1/catalog/services", undefined, SHOP)).json).toEqual({ web: ["shop"] });
  expect((await send("GET /v1/catalog/services?ns=default", undefined, SHOP)).json).toEqual({});
  const other = (await send("PUT /v1/session/create")).json.ID;
  const own = (await send("PUT /v1/session/create", {}, SHOP)).json.ID;
  await send(`PUT /v1/kv/shop/held?acquire=${other}`);
  expect((await send(`PUT /v1/kv/shop/held?acquire=${own}`, "", SHOP)).json).toBe(false);
  expect((await send(`PUT /v1/kv/shop/free?acquire=${own}`, "", SHOP)).json).toBe(true);
  const writes = [{ op: "delete", key: "shop/a" }];
  const forbidden: [string, unknown?][] = [
    ["PUT /v1/agent/service/deregister/web?ns=default"],
    [`PUT /v1/session/destroy/${other}?ns=default`],
    ["GET /v1/kv/?recurse"],
    ["PUT /v1/kv/bank/a"],
    ["PUT /v1/txn", [{ KV: { Verb: "get", Key: "bank/a" } }]],
    ["POST /api/transactions", { writes: [...writes, { op: "delete", key: "bank/a" }] }],
    ["POST /api/transactions", { writes, conditions: [{ key: "bank/a", version: 0 }] }],
    ["POST /api/transactions", { writes, conditions: [{ prefix: "", unchanged_since: 0 }] }],
  ];
  for (const [line, body] of forbidden) expect((await send(line, body, SHOP)).status, line).toBe(403);
});

test("a viewer can only read, and a revoked token can do nothing", async () => {
  expect((await send("PUT /v1/txn", [{ KV: { Verb: "get-tree" } }], VIEWER)).status).toBe(200);
  expect((await send("PUT /v1/txn", [{ KV: { Verb: "set", Key: "a" } }], VIEWER)).status).toBe(403);
  expect((await edge.send(`/v1/status/leader?token=${await signed(VIEWER)}`)).status).toBe(200);
  await send("POST /admin/revocations", { token_id: "lost" }, { roles: ["admin"] });
  for (const path of ["agent/self", "catalog/services", "kv/a"])
    expect(await send(`GET /v1/${path}`, undefined, { jti: "lost" })).toMatchObject({
      status: 403,
      text: expect.stringMatching(/^Permission denied/),
    });
});

test.each([
  [501, "/v1/acl/tokens", "GET /v1/acl/tokens", undefined],
  [501, "mpreg agent", REGISTER, { Name: "a", Check: { TCP: "a.test:1", Interval: "1s" } }],
  [501, "Args", REGISTER, { Name: "a", Check: { Args: ["true"], Interval: "1s" } }],
  [501, "matches", "GET /v1/catalog/nodes?filter=Node+matches+a", undefined],
  [400, "256 tokens", `GET /v1/catalog/nodes?filter=${"(".repeat(257)}`, undefined],
  [400, "Missing service ID", "PUT /v1/agent/service/deregister/", undefined],
  [400, "percent", "GET /v1/kv/100%", undefined],
  [400, "512 bytes", `PUT /v1/kv/${"k".repeat(513)}`, ""],
  [403, "reserved", "PUT /v1/kv/default/.consul/sessions/a", ""],
  [403, "mpreg/", "POST /api/transactions", { writes: [{ op: "delete", key: "mpreg/revoked/tokens/a" }] }],
  [413, "8192", REGISTER, { Name: "a", Meta: { a: "x".repeat(9_000) } }],
  [413, "too large. The limit is 524288", "PUT /v1/kv/a", "x".repeat(524_289)],
  [413, "too large", "PUT /v1/txn", [{ KV: { Verb: "set", Key: "a", Value: btoa("x".repeat(524_289)) } }]],
  [413, "too large", "PUT /v1/txn", [{ KV: { Verb: "set", Key: "a", Value: btoa("x".repeat(1_000_000)) } }]],
  [400, "Namespace", "PUT /v1/session/create", { Namespace: "shop" }],
  [501, "ServiceChecks", "PUT /v1/session/create", { ServiceChecks: [{ ID: "web" }] }],
])("a refusal with %i names %s", async (status, cause, line, body) => {
  expect(await send(line, body)).toMatchObject({ status, text: expect.stringContaining(cause) });
});
