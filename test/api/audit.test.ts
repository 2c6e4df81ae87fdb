/** Every change that the API makes can be found again, with who made it. */
import { beforeEach, expect, test } from "vitest";
import { auditPageSchema } from "../../workers/edge/handlers/admin/audit/schemas.ts";
import { type Edge, startEdge } from "./edge-in-process.ts";

let edge: Edge;
beforeEach(async () => {
  edge = await startEdge();
});

async function audited(query = "") {
  const response = await edge.send(`/admin/audit${query}`, { role: "admin" });
  expect(response.status).toBe(200);
  return auditPageSchema.parse(await response.json());
}

const CLUSTER = {
  cluster_id: "paris-1",
  endpoints: [{ url: "https://paris-1.example" }],
  services: [{ name: "checkout" }],
};

test.each<[string, string, unknown, string, string]>([
  ["POST", "/api/clusters", CLUSTER, "cluster.register", "paris-1"],
  ["PUT", "/api/state/rate", 100, "state.put", "global:rate"],
  ["PUT", "/api/state/hits?consistency=eventual", { type: "counter", op: "increment" }, "state.put", "hits"],
  ["POST", "/api/leases", { ttl_ms: 60_000 }, "lease.grant", "global"],
  ["POST", "/api/transactions", { writes: [{ op: "delete", key: "t" }] }, "state.transaction", "global:t"],
  ["POST", "/api/consensus/proposals", { kind: "ballot", key: "k", value: 1 }, "proposal.create", "k"],
  ["POST", "/admin/drain", undefined, "hub.drain", ""],
  ["PUT", "/admin/config", { gossip: { fanout: 4 } }, "proposal.create", "mpreg/config"],
])("%s %s is recorded as %s", async (method, path, value, action, target) => {
  const body = value === undefined ? {} : { body: JSON.stringify(value) };
  const headers = { "x-request-id": "the-request" };
  expect((await edge.send(path, { method, role: "admin", headers, ...body })).ok).toBe(true);
  const { entries } = await audited();
  expect(entries).toMatchObject([{ action, target, count: 1, request_id: "the-request", hub_id: "global-hub" }]);
  expect(entries).toMatchObject([{ subject: "admin", role: "admin" }]);
});

test("an admin request from a lower role is rejected and recorded as refused", async () => {
  expect((await edge.send("/admin/drain", { method: "POST", role: "operator" })).status).toBe(403);
  expect(await audited()).toMatchObject({
    entries: [{ action: "refused", target: "POST /admin/drain", role: "operator" }],
  });
  expect((await edge.send("/admin/audit", { role: "operator" })).status).toBe(403);
  expect((await edge.send("/admin/audit")).status).toBe(401);
});

test("the audit log is paginated and can be filtered", async () => {
  for (const key of ["a", "b", "c"])
    await edge.send(`/api/state/${key}`, { method: "PUT", role: "operator", body: "1" });
  const first = await audited("?limit=2");
  expect(first.entries.map(({ target }) => target)).toEqual(["global:c", "global:b"]);
  const rest = await audited(`?limit=2&cursor=${encodeURIComponent(first.next_cursor ?? "")}`);
  expect(rest).toMatchObject({ entries: [{ target: "global:a" }], next_cursor: null });
  expect((await audited("?target=global:b&action=state")).entries).toHaveLength(1);
  expect((await audited("?subject=nobody")).entries).toHaveLength(0);
  expect((await audited("?since=2030-01-01T00:00:00Z")).entries).toHaveLength(0);
  expect((await edge.send("/admin/audit?since=yesterday", { role: "admin" })).status).toBe(400);
});
