/** Every way of following changes, at an edge whose region gets cut off. */
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { connect } from "../../client/index.ts";
import { cutApart, write } from "./consensus-questions.ts";
import { LocalPlanet, until } from "./local-planet.ts";
import { PATIENCE_MS } from "./questions.ts";

const FAR = "ap-southeast";
const NEAR = "us-east";
const OTHER = "eu-west";
const ended = new AbortController();
const { signal } = ended;
let planet: LocalPlanet;
let edges: string[];
let token: string;

beforeAll(async () => {
  planet = await LocalPlanet.at(join(import.meta.dirname, "three-servers.yaml"));
  await planet.start();
  edges = [FAR, NEAR, OTHER].map((region) => planet.region(region).url);
  token = planet.state.tokens.viewer;
});

afterAll(async () => {
  ended.abort();
  await planet.remove();
});

function reader(known: string[], kind: "state" | "clusters", transport: "http" | "session") {
  const seen = { names: [] as string[], isCurrent: false };
  const onCurrent = (isCurrent: boolean): void => void Object.assign(seen, { isCurrent });
  const read = async (): Promise<void> => {
    const mpreg = connect({ edges: known, token, transport });
    // The first requests open the session.
    for (let n = 0; n < 5; n++) await mpreg.call(({ api }) => api.state.$get({ query: { prefix: "config/" } }));
    for await (const change of mpreg.watch({ kinds: [kind], prefix: "config/", onCurrent, signal }))
      seen.names.push(change.kind === "state" ? change.key : change.kind === "clusters" ? change.cluster_id : "");
  };
  read().catch((error: unknown) => seen.names.push(String(error)));
  return seen;
}

const atFar = (path: string): Promise<Response> =>
  fetch(`${edges[0]}${path}`, { headers: { authorization: `Bearer ${token}` } });

/** A stall may cost the region its leader for a moment, even before it is cut off. */
const servedAtFar = (path: string): Promise<Response> =>
  until(`${path} is served`, PATIENCE_MS, async () => {
    const response = await atFar(path);
    return response.ok && response;
  });

async function put(key: string, body: unknown = 1): Promise<void> {
  const question = { body, headers: { "idempotency-key": crypto.randomUUID() } };
  await until(key, PATIENCE_MS, async () => (await write(planet, NEAR, `/api/state/${key}`, question)).status < 300);
}

test("watches outlast large writes, and move or report when their region is cut off", async () => {
  await put("first");
  const keys = [reader(edges, "state", "http"), reader(edges, "state", "session")];
  const clusters = [reader(edges, "clusters", "http"), reader(edges, "clusters", "session")];
  const alone = [reader(edges.slice(0, 1), "state", "http"), reader(edges.slice(0, 1), "clusters", "http")];
  const local = connect({ edges, token, localRouting: { services: ["late"], signal, onStatus: () => undefined } });
  const all = [...keys, ...clusters, ...alone];
  await until("all are current", PATIENCE_MS, async () => all.every(({ isCurrent }) => isCurrent));
  await Promise.all(Array.from({ length: 4 }, () => put("large", "x".repeat(700_000))));
  await put("config/before");
  await until("the write arrives", PATIENCE_MS, async () => alone[0]?.names.length === 1);
  const plain = (await servedAtFar("/api/watch?kinds=state&prefix=config/")).text();
  const index = (await servedAtFar("/v1/kv/config?recurse")).headers.get("x-consul-index");
  const blocked = ["", "&stale"].map((mode) => atFar(`/v1/kv/config?recurse&index=${index}${mode}`));

  await cutApart(planet, [FAR], [NEAR, OTHER]);
  await put("config/during");
  const body = { cluster_id: "late", endpoints: [{ url: "http://127.0.0.1:9" }], services: [{ name: "late" }] };
  expect((await write(planet, NEAR, "/api/clusters", { method: "POST", body })).status).toBe(201);

  const polling = { timeout: PATIENCE_MS };
  const current = { names: ["config/before", "config/during"], isCurrent: true };
  await expect.poll(() => keys, polling).toEqual([current, current]);
  await expect.poll(() => clusters.map(({ names }) => names[0]), polling).toEqual(["late", "late"]);
  const stuck = [["config/before"], []].map((names) => ({ names, isCurrent: false }));
  await expect.poll(() => alone, polling).toEqual(stuck);
  await expect.poll(async () => (await local.route({ service: "late" })).decision_id, polling).toMatch(/^local-/);
  expect(await plain).toMatch(/event: problem\ndata: .*no_quorum/);
  expect((await atFar("/api/watch?kinds=state&prefix=config/")).status).toBe(503);
  const [consistent, ...stale] = await Promise.all([...blocked, atFar("/v1/catalog/services")]);
  expect(consistent?.status).toBe(500);
  expect(stale.map(({ headers }) => headers.get("x-consul-knownleader"))).toEqual(["false", "false"]);
});
