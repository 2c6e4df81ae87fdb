/** A token that is limited to namespaces touches no cluster and no key of others. */
import { beforeEach, expect, test } from "vitest";
import { type Edge, type Role, signed, startEdge } from "./edge-in-process.ts";

let edge: Edge;
beforeEach(async () => {
  edge = await startEdge();
});

const LIMITS = { limited: ["payments", "web-*"], neighbour: ["shop"] };

async function call(
  method: string,
  path: string,
  body?: unknown,
  who: Role | keyof typeof LIMITS = "limited",
  headers: Record<string, string> = {},
) {
  if (who === "limited" || who === "neighbour") {
    const token = await signed({ sub: "team", roles: ["operator"], namespaces: LIMITS[who] });
    return answerOf({ method, headers: { ...headers, authorization: `Bearer ${token}` } }, path, body);
  }
  return answerOf({ method, headers, role: who }, path, body);
}

async function answerOf(init: Parameters<Edge["send"]>[1], path: string, body: unknown) {
  const response = await edge.send(path, { ...init, ...(body !== undefined && { body: JSON.stringify(body) }) });
  const text = await response.text();
  const value = text === "" ? {} : (JSON.parse(text) as Record<string, unknown>);
  return { status: response.status, code: value.code, detail: value.detail, value };
}

const cluster = (cluster_id: string, namespace?: string) => ({
  cluster_id,
  ...(namespace && { namespace }),
  endpoints: [{ url: "https://c.example" }],
  services: [{ name: "api" }],
});
const FORBIDDEN = { status: 403, code: "forbidden" };

test("a limited token can manage its own clusters, and cannot see, change or take over others", async () => {
  expect((await call("POST", "/api/clusters", cluster("shop-1", "shop"), "operator")).status).toBe(201);
  expect((await call("POST", "/api/clusters", cluster("pay-1", "payments"))).status).toBe(201);
  expect((await call("POST", "/api/clusters/pay-1/drain")).status).toBe(200);
  expect(await call("GET", "/api/clusters")).toMatchObject({ value: { clusters: [{ cluster_id: "pay-1" }] } });
  for (const [method, path] of [
    ["GET", "/api/clusters/shop-1"],
    ["DELETE", "/api/clusters/shop-1"],
    ["POST", "/api/clusters/shop-1/drain"],
  ] as const)
    expect(await call(method, path), `${method} ${path}`).toMatchObject(FORBIDDEN);
  expect(await call("POST", "/api/clusters", cluster("shop-1", "payments"))).toMatchObject(FORBIDDEN);
  const unnamed = await call("POST", "/api/clusters", cluster("pay-2"));
  expect(unnamed).toMatchObject({ ...FORBIDDEN, detail: expect.stringContaining("payments, web-*") });
});

test("a limited token finds no service or cluster of another namespace in lists, totals and the topology", async () => {
  const secret = { ...cluster("shop-2", "shop"), services: [{ name: "shop-launch" }] };
  for (const each of [cluster("shop-1", "shop"), secret, cluster("pay-1", "payments")])
    await call("POST", "/api/clusters", each, "operator");
  const own = { name: "api", clusters: 1 };
  expect((await call("GET", "/api/services?limit=1")).value).toMatchObject({ services: [own], next_cursor: null });
  expect((await call("GET", "/api/services/api")).value).toMatchObject({ ...own, by_region: [{ clusters: 1 }] });
  expect(await call("GET", "/api/services/shop-launch")).toMatchObject({ status: 404, code: "service_unknown" });
  for (const path of ["/api/services", "/api/topology", "/api/topology/overview"]) {
    expect(JSON.stringify(await call("GET", path)), path).toMatch(/^(?!.*shop).*"api"/);
    expect(JSON.stringify(await call("GET", path, undefined, "viewer")), path).toContain("shop-launch");
  }
});

test("a key's first segment is its namespace in reads, writes, lists and watches of strong and eventual keys", async () => {
  for (const key of ["shop/k", "payments/k"]) await call("PUT", `/api/state/${key}`, 1, "operator");
  for (const more of ["", "?consistency=eventual"]) {
    const value = more === "" ? 1 : { type: "counter", op: "increment" };
    for (const [key, ok] of [
      ["payments/a", true],
      ["web-1/a", true],
      ["shop/a", false],
      ["payments2", false],
    ] as const) {
      const outcomes = [
        await call("PUT", `/api/state/${key}${more}`, value),
        await call("GET", `/api/state/${key}${more}`),
        await call("DELETE", `/api/state/${key}${more}`),
      ];
      expect(
        outcomes.map(({ status }) => status === 403),
        `${key}${more}`,
      ).toEqual(Array(3).fill(!ok));
    }
  }
  expect(await call("GET", "/api/state?prefix=payments/")).toMatchObject({ value: { keys: [{ key: "payments/k" }] } });
  for (const path of ["/api/state", "/api/state?prefix=pay", "/api/state/conflicts", "/api/watch?kinds=state"])
    expect(await call("GET", path), path).toMatchObject({
      ...FORBIDDEN,
      detail: expect.stringContaining("use the prefix payments/"),
    });
});

test("proposals and leases are restricted by the namespaces of their keys", async () => {
  const propose = (key: string, role: Role | "limited") =>
    call(
      "POST",
      "/api/consensus/proposals",
      { kind: "ballot", key, value: 1, timeout_ms: 600_000, threshold: 1 },
      role,
    );
  const foreign = await propose("shop/x", "operator");
  const own = await propose("payments/x", "limited");
  expect([foreign.status, own.status, (await propose("shop/y", "limited")).status]).toEqual([202, 202, 403]);
  const path = `/api/consensus/proposals/${foreign.value.proposal_id}`;
  expect(await call("GET", path)).toMatchObject(FORBIDDEN);
  expect(await call("DELETE", path)).toMatchObject(FORBIDDEN);
  expect(await call("POST", `${path}/votes`, { vote: "no" })).toMatchObject(FORBIDDEN);
  expect(await call("GET", "/api/consensus/proposals")).toMatchObject({
    value: { proposals: [{ key: "payments/x" }] },
  });

  const lease = async (key: string) => {
    const { lease_id } = (await call("POST", "/api/leases", { ttl_ms: 60_000 }, "operator")).value;
    await call("PUT", `/api/state/${key}?lease=${lease_id}`, 1, "operator");
    return `/api/leases/${lease_id}`;
  };
  const theirs = await lease("shop/lock");
  const ours = await lease("payments/lock");
  for (const method of ["GET", "PUT", "DELETE"]) {
    expect(await call(method, theirs), method).toMatchObject(FORBIDDEN);
    expect((await call(method, ours)).status, method).toBeLessThan(300);
  }
  for (const refused of [path, theirs])
    expect(JSON.stringify((await call("GET", refused)).value)).not.toContain("shop");
});

test("a write cannot use a lease or a fence of another namespace", async () => {
  const { lease_id } = (await call("POST", "/api/leases", { ttl_ms: 60_000 }, "neighbour")).value;
  expect((await call("PUT", `/api/state/shop/lock?lease=${lease_id}`, 1, "neighbour")).status).toBe(201);
  expect(await call("PUT", `/api/state/payments/a?lease=${lease_id}`, 1)).toMatchObject(FORBIDDEN);
  expect((await call("PUT", `/api/leases/${lease_id}`, undefined, "neighbour")).status).toBe(200);
  for (const method of ["PUT", "DELETE"])
    expect(await call(method, "/api/state/payments/a?fence=shop/lock@9", 1), method).toMatchObject(FORBIDDEN);
});

test("a list of leases has full pages, and shows a limited token only the leases of its own keys", async () => {
  const grant = async (...keys: string[]): Promise<unknown> => {
    const { lease_id } = (await call("POST", "/api/leases", { ttl_ms: 600_000 }, "operator")).value;
    for (const key of keys) await call("PUT", `/api/state/${key}?lease=${lease_id}`, 1, "operator");
    return lease_id;
  };
  const hidden = [await grant(), await grant("shop/a"), await grant("payments/a", "shop/b")];
  const [first, second] = [await grant("payments/b"), await grant("payments/c")].sort();
  expect((await call("GET", "/api/leases?limit=1")).value).toMatchObject({
    leases: [{ lease_id: first }],
    next_cursor: first,
  });
  expect((await call("GET", `/api/leases?limit=1&cursor=${first}`)).value).toMatchObject({
    leases: [{ lease_id: second }],
    next_cursor: null,
  });
  const leases = [...hidden, first, second].sort().map((lease_id) => ({ lease_id }));
  expect((await call("GET", "/api/leases", undefined, "viewer")).value).toMatchObject({ leases });
});

test("reusing another caller's Idempotency-Key does not reveal that caller's result", async () => {
  const grant = async (who: "limited" | "neighbour") =>
    (await call("POST", "/api/leases", { ttl_ms: 60_000 }, who, { "idempotency-key": "job-1" })).value.lease_id;
  const theirs = await grant("neighbour");
  const ours = await grant("limited");
  expect(ours).not.toBe(theirs);
  expect(await grant("limited")).toBe(ours);
  const write = (key: string, who: "limited" | "neighbour") =>
    call("PUT", `/api/state/${key}`, 1, who, { "idempotency-key": "job-2" });
  expect([(await write("shop/a", "neighbour")).status, (await write("payments/a", "limited")).status]).toEqual([
    201, 201,
  ]);
});

test("when routes and the proxy need a token, they reach only its namespaces", async () => {
  const ask = async (path: string, headers = {}) => (await call("GET", path, undefined, "limited", headers)).status;
  expect(await ask("/api/route?service=api&namespace=shop")).toBe(404);
  edge = await startEdge(undefined, "{ authorization: { open: [/health] } }");
  await call("POST", "/api/clusters", cluster("shop-1", "shop"), "operator");
  await call("POST", "/api/clusters", cluster("pay-1", "payments"), "operator");
  expect(await ask("/api/route?service=api&namespace=payments")).toBe(200);
  for (const more of ["", "&namespace=shop"]) expect(await ask(`/api/route?service=api${more}`), more).toBe(403);
  expect(await ask("/proxy/api/", { "x-mpreg-namespace": "shop" })).toBe(403);
  for (const [namespace, status] of Object.entries({ payments: 200, shop: 403 })) {
    const route = await call("GET", `/api/route?service=api&namespace=${namespace}`, undefined, "viewer");
    const path = `/api/decisions/${route.value.decision_id}`;
    expect([await ask(path), (await call("POST", `${path}/replay`)).status], namespace).toEqual([status, status]);
  }
});

test("a limited token can read federation-wide state but not change it", async () => {
  for (const path of ["/api/status", "/api/registry/status", "/api/topology", "/api/consensus/status"])
    expect((await call("GET", path)).status, path).toBe(200);
  expect(await call("POST", "/api/gossip/test-message", {})).toMatchObject({
    ...FORBIDDEN,
    detail: expect.stringContaining("whole federation"),
  });
});

test("REG-105: a namespace that has filled the catalog gets 507, and another one still registers", async () => {
  edge = await startEdge(undefined, undefined, "{ max_clusters: 2000 }");
  const endpoints = Array.from({ length: 12 }, (_, i) => ({ url: `https://c.example/${i}/${"p".repeat(1_980)}` }));
  const add = (id: string, namespace: string) =>
    call("POST", "/api/clusters", { ...cluster(id, namespace), endpoints }, "operator");
  let accepted = 0;
  while ((await add(`c${accepted}`, "payments")).status === 201) accepted += 1;
  const refusal = { status: 507, code: "capacity_exhausted", detail: expect.stringContaining("32.0 MiB of 32.0 MiB") };
  expect(await add("one-more", "payments")).toMatchObject(refusal);
  expect((await call("POST", "/api/clusters/c0/drain")).status).toBe(200);
  expect((await call("DELETE", "/api/clusters/c0")).status).toBe(204);
  expect([(await add("c0", "payments")).status, (await add("shop-1", "shop")).status]).toEqual([201, 201]);
});
