import { Hono } from "hono";
import { expect, test } from "vitest";
import type { Splits } from "../../../../hub-core/base/config/hub-config.ts";
import { onItsSide, type RouteAnswer, type RouteQuestion } from "../../../../hub-core/catalog/routing/index.ts";
import { clusterView, hubView, MemoryCatalog } from "../../../../hub-core/catalog/routing/testing/memory-catalog.ts";
import { plainQuestion } from "../../../../hub-core/catalog/routing/testing/question.ts";
import { routerOver } from "../../../../hub-core/catalog/routing/testing/router.ts";
import { quiet } from "../../../base/telemetry/quiet.test-helper.ts";
import { anyone } from "../../filters/auth/index.ts";
import type { EdgeBindings, EdgeEnv } from "../../filters/edge-env.ts";
import { FROM_CLIENT } from "../../hub-client/index.ts";
import { decisionOf } from "../routing/route/index.ts";
import { Destinations } from "./destinations.ts";

const PARIS = { latitude: 48.85, longitude: 2.35 };

/** `clusters`: their versions, by id, nearest first. */
async function destinations<T>(
  clusters: Readonly<Record<string, string>>,
  about: {
    readonly splits?: Splits;
    readonly question?: Partial<RouteQuestion>;
    readonly url?: (id: string) => string;
  },
  use: (to: Destinations, asked: readonly RouteQuestion[], env: EdgeBindings) => Promise<T>,
): Promise<T> {
  const hub = hubView({ hubId: "h", at: PARIS });
  const catalog = new MemoryCatalog().putHub(hub);
  for (const [i, [id, version]] of Object.entries(clusters).entries()) {
    const url = about.url?.(id) ?? `https://${id}.example`;
    const record = { endpoints: [{ url, weight: 1 }] };
    const at = { ...PARIS, latitude: PARIS.latitude - 8 * i };
    catalog.putCluster(clusterView(id, { owner: "h", at, service: { version }, record }));
  }
  const router = routerOver(catalog, hub);
  const asked: RouteQuestion[] = [];
  const env = {
    caller: anyone("1", ""),
    addressed: null,
    telemetry: quiet(),
    decider: async (question: RouteQuestion) => {
      asked.push(question);
      return { reply: router.route(onItsSide(question, about.splits ?? {}), 1), hubId: "h", doubt: "none" };
    },
    deployment: {
      hosted: ["h"],
      federation: { settings: { proxy: { privateEndpoints: false } } },
      region: { id: "r" },
      regionUrls: new Map(),
    },
    sync: { lagMs: 0, held: null },
    clusters: null,
    handover: FROM_CLIENT,
  } as unknown as EdgeBindings;
  const question = { ...plainQuestion("api", PARIS), decisionId: "first", ...about.question };
  let result: Promise<T> | undefined;
  const app = new Hono<EdgeEnv>().get("/", async (c) => {
    const reply = await decisionOf(c, question);
    if (!reply.ok) throw new Error(reply.problem.detail);
    result = use(new Destinations(c, question, reply.value as RouteAnswer), asked, env);
    await result;
    return c.body(null);
  });
  await app.request("/", {}, env);
  return result as Promise<T>;
}

const ids = (targets: readonly { readonly cluster_id: string }[]): string =>
  targets.map((one) => one.cluster_id).join();

test("further decisions find other clusters within the client's constraints", async () => {
  const clusters = { a: "1.0.0", b: "1.0.0", c: "1.0.0", d: "1.0.0", e: "1.0.0", f: "1.0.0" };
  await destinations(clusters, { question: { exclude: ["b"] } }, async (to, asked, env) => {
    expect([ids(to.named), to.decision.decision_id]).toEqual(["a,c,d", "first"]);
    expect(ids(await to.others(["a", "c", "d"]))).toBe("e,f");
    // The response must carry the id of the decision that chose its cluster.
    expect([to.decision.decision_id, env.decisionId]).toEqual([asked[1]?.decisionId, asked[1]?.decisionId]);
    expect(await to.others(["a", "c", "d", "e", "f"])).toEqual([]);
    expect(asked).toHaveLength(2);
  });
});

test("a decision below its limit is complete, so no further one is made", async () => {
  await destinations({ a: "1.0.0", b: "1.0.0" }, {}, async (to, asked) => {
    expect(await to.others(["a", "b"])).toEqual([]);
    expect([asked.length, to.decision.decision_id]).toEqual([1, "first"]);
  });
});

test("a client stays on its side of a split while anybody is there, and then goes to the other", async () => {
  const clusters = { a: "2.0.0", b: "1.0.0", c: "2.0.0", d: "2.0.0", e: "2.0.0" };
  const splits = { api: [{ version: "^2", tags: [], share: 0.5 }] };
  const sides = new Set<string>();
  for (const decisionId of ["x1", "x2", "x3", "x4", "x5", "x6"]) {
    await destinations(clusters, { splits, question: { decisionId } }, async (to) => {
      const named = ids(to.named);
      sides.add(named);
      expect(ids(await to.others(named.split(",")))).toBe(named === "b" ? "a,c,d,e" : "e");
      if (named !== "b") expect(ids(await to.others(["a", "c", "d", "e"]))).toBe("b");
    });
  }
  expect(sides).toEqual(new Set(["a,c,d", "b"]));
});

test("on Cloudflare the proxy skips clusters with IP literals", async () => {
  const url = (id: string) => (id === "a" ? "http://203.0.113.7:8080" : `https://${id}.example`);
  await destinations({ a: "1.0.0", b: "1.0.0" }, { url }, async (to) => expect(ids(to.named)).toBe("b"));
});

test("the other endpoints of a cluster follow the mirror's changes", async () => {
  const siblings = await destinations({ a: "1" }, {}, async (to, _, env) => {
    const mirror = new MemoryCatalog();
    Object.assign(env, { sync: { held: { mirror } } });
    return [["a"], ["a", "b"], ["a", "c"]].map((hosts) => {
      const endpoints = hosts.map((host) => ({ url: `https://${host}.example`, weight: 1 }));
      mirror.putCluster(clusterView("a", { record: { endpoints } }));
      return to.withSiblings(to.named).map(({ url }) => new URL(url).hostname[0]);
    });
  });
  expect(siblings).toEqual([["a"], ["a", "b"], ["a", "c"]]);
});

test("a sticky key always tries the other endpoints of a cluster in the same order", async () => {
  await destinations({ a: "1" }, { question: { sticky: "customer-42" } }, async (to, _, env) => {
    const endpoints = [..."abcde"].map((host) => ({ url: `https://${host}.example`, weight: 1 }));
    const mirror = new MemoryCatalog().putCluster(clusterView("a", { record: { endpoints } }));
    Object.assign(env, { sync: { held: { mirror } } });
    const first = to.withSiblings(to.named);
    expect(first).toHaveLength(5);
    for (let i = 0; i < 10; i++) expect(to.withSiblings(to.named)).toEqual(first);
  });
});
