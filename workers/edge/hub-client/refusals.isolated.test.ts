import { expect, test } from "vitest";
import { answered, type Reply, refused } from "../../../hub-core/base/problem.ts";
import { quiet } from "../../base/telemetry/quiet.test-helper.ts";
import { edgeWorld } from "../dispatch/edge-world.test-helper.ts";
import { HubLoad } from "./hub-load.ts";
import type { HubStub } from "./hub-stub.ts";
import { type Doubts, Hubs } from "./hubs.ts";

const world = edgeWorld();

const unknown = refused(404, "cluster_unknown", "no such cluster");
const cluster = { cluster_id: "c", endpoints: [{ url: "https://c.example" }], services: [{ name: "api" }] };
const window = { starts_at: "2099-01-01T00:00:00Z", ends_at: "2099-01-02T00:00:00Z" };
const toEurope = refused(421, "redirect", "", { hub_id: "regional-eu", region: "eu-west" });

async function answerOf(method: string, path: string, json?: object) {
  const response = await world.sendAndWait(`/api/clusters${path}`, { method, ...(json && { json }) });
  const { code } = (response.ok ? {} : await response.json()) as { readonly code?: string };
  return { status: response.status, code, by: response.headers.get("x-mpreg-hub") };
}

const OF_KNOWN: readonly [string, string, object?][] = [
  ["PUT", "/c/heartbeat", {}],
  ["POST", "/c/drain"],
  ["POST", "/c/undrain"],
  ["POST", "/c/maintenance", window],
  ["DELETE", "/c/maintenance"],
  ["DELETE", "/c"],
];
const REFUSALS: readonly Reply[] = [
  unknown,
  refused(409, "id_taken", "taken"),
  refused(412, "version_mismatch", "replaced"),
  refused(429, "rate_limited", "too fast"),
  refused(507, "capacity_exhausted", "full"),
];

test.each([
  ["POST", "/c/drain"],
  ["GET", "/c"],
])("REG-173: the answer to %s %s is final although it shows a draining cluster", async (method, path) => {
  world.says = (hub) => (hub === "local-us" ? answered({ hub_id: hub, draining: true }) : unknown);
  expect(await answerOf(method, path)).toMatchObject({ status: 200, by: "local-us" });
  expect(world.asked).toHaveLength(1);
});

test.each([["POST", "", cluster] as const, ...OF_KNOWN])(
  "REG-173: %s /api/clusters%s is not refused after a hub has been silent",
  async (method, path, json) => {
    for (const refusal of REFUSALS) {
      world.says = (hub) => (hub === "local-us" ? "silent" : refusal);
      expect(await answerOf(method, path, json)).toMatchObject({ status: 503, code: "hub_unreachable" });
    }
  },
);

test("REG-173: a removal is not refused after the owner's edge has timed out", async () => {
  world.says = (hub) => {
    if (hub === "regional-eu") return "silent";
    return world.asked.length === 1 ? toEurope : unknown;
  };
  expect((await answerOf("DELETE", "/c")).status).toBe(503);
});

test.each([["GET", "/c"] as [string, string], ...OF_KNOWN])(
  "REG-174: %s /api/clusters%s reaches the hub that has just registered the cluster",
  async (method, path, json) => {
    world.says = (hub) => (hub === "regional-us" ? answered({ hub_id: hub }) : unknown);
    expect((await answerOf(method, path, json)).status).toBeLessThan(300);
    world.says = (hub) => ({ "global-hub": toEurope, "regional-eu": answered({ hub_id: hub }) })[hub] ?? unknown;
    expect((await answerOf(method, path, json)).status).toBeLessThan(300);
  },
);

test("REG-174: a hub that has missed a removal does not overrule the owner", async () => {
  world.says = (hub) => (hub === "local-us" ? unknown : answered({ hub_id: "local-us" }));
  expect(await answerOf("DELETE", "/c")).toMatchObject({ status: 404, by: "local-us" });
});

test("REG-174: a cluster is not denied while a hub of the edge is silent, unless that hub has failed", async () => {
  world.says = (hub) => (hub === "regional-us" ? "silent" : unknown);
  expect(await answerOf("POST", "/c/drain")).toMatchObject({ status: 503, code: "owner_unsettled" });
  world.failed.add("us-east");
  expect(await answerOf("POST", "/c/drain")).toMatchObject({ status: 404 });
});

test("REG-173: a hub that has been silent gets no write until it answers a read, so that a refusal is certain", async () => {
  const asked: string[] = [];
  const ask = ({ kind }: { readonly kind: string }): Promise<Reply> => {
    asked.push(kind);
    return Promise.reject(new Error("the object was reset"));
  };
  const stubOf = () => ({ ask }) as unknown as HubStub;
  const hubs = new Hubs({ candidates: ["dead"], stubOf, load: new HubLoad(), telemetry: quiet() });
  const first: Doubts = [];
  const second: Doubts = [];
  for (const doubts of [first, second]) await hubs.ask({ kind: "cluster-drain", clusterId: "c" }, undefined, doubts);
  expect([asked, first.length, second.length]).toEqual([["cluster-drain", "health"], 1, 0]);
});

test("REG-174: a drain finds the region that took a registration whose first target was silent", async () => {
  const astray = refused(404, "cluster_unknown", "", { redirected_to: "local-eu" });
  world.says = (hub) => (hub === "regional-eu" ? answered({ hub_id: hub }) : hub === "local-us" ? astray : unknown);
  expect(await answerOf("POST", "/c/drain")).toMatchObject({ status: 200, by: "regional-eu" });
});

test.each(OF_KNOWN.slice(1))(
  "REG-174: %s /api/clusters%s finds the region that took a registration while all hubs of this edge were silent",
  async (method, path, json) => {
    world.says = (hub) => (hub === "regional-eu" ? answered({ hub_id: hub }) : unknown);
    expect(await answerOf(method, path, json)).toMatchObject({ code: undefined, by: "regional-eu" });
    world.says = (hub) => (hub === "regional-eu" ? "silent" : unknown);
    expect(await answerOf(method, path, json)).toMatchObject({ status: 404 });
  },
);

test("REG-174: the heartbeat of an unknown cluster costs no call to another region", async () => {
  world.says = (hub) => (hub === "regional-eu" ? answered({ hub_id: hub }) : unknown);
  expect(await answerOf("PUT", "/c/heartbeat", {})).toMatchObject({ status: 404 });
});
