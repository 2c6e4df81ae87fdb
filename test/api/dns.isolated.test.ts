import { decode, encode } from "@dnsquery/dns-packet";
import { beforeAll, expect, test, vi } from "vitest";
import type { DnsEndpoint } from "../../addons/dns/formats/index.ts";
import { type Edge, signed, startEdge } from "./edge-in-process.ts";

const DUBLIN = { region: "eu-west", coordinates: { latitude: 53.35, longitude: -6.26 } };
const ASHBURN = { region: "us-east", coordinates: { latitude: 39.04, longitude: -77.49 } };
let edge: Edge;

async function register(id: string, place: object, urls: string[], service: object): Promise<void> {
  const body = JSON.stringify({
    cluster_id: id,
    ...place,
    endpoints: urls.map((url) => ({ url })),
    services: [service],
  });
  const response = await edge.send("/api/clusters", { method: "POST", role: "operator", body });
  expect(response.status, await response.text()).toBe(201);
}

const get = async (path: string): Promise<unknown> => (await edge.send(path)).json();

async function endpoints(name: string, from = "London"): Promise<string[]> {
  const body = (await get(`/api/dns?name=${name}&from=${from}`)) as { endpoints: DnsEndpoint[] };
  return body.endpoints.map(({ priority, weight, host, port }) => `${priority} ${weight} ${host}:${port}`);
}

beforeAll(async () => {
  edge = await startEdge();
  // The single hub would refuse clusters of a second region.
  vi.spyOn(edge.hub.registry.catalog, "regions").mockReturnValue(["us-east", "eu-west"]);
  await register("eu-1", DUBLIN, ["http://10.0.0.1"], { name: "Shop", weight: 3 });
  await register("eu-2", DUBLIN, ["tcp://10.0.0.2:90"], { name: "Shop", tags: ["GPU"] });
  await register("us", ASHBURN, ["https://us.example.com", "grpc://US.example.com:9000"], { name: "Shop" });
  await register("drained", DUBLIN, ["http://10.0.0.3"], { name: "Shop" });
  await edge.send("/api/clusters/drained/drain", { method: "POST", role: "operator" });
  await register("team", { ...DUBLIN, namespace: "Team" }, ["http://10.0.0.4"], { name: "Shop" });
  await register("dotted", DUBLIN, ["http://10.0.0.5"], { name: "old.shop" });
});

const EUROPE = ["1 7500 10.0.0.1:80", "1 2500 10.0.0.2:90"];
const AMERICA = ["1 5000 us.example.com:443", "1 5000 us.example.com:9000"];

test.each([
  ["shop.service.mpreg", [...EUROPE, "2 5000 us.example.com:443", "2 5000 us.example.com:9000"]],
  ["shop.nearest.mpreg", EUROPE],
  ["shop.service.consul&home=eu-west", EUROPE],
  ["shop.service.consul&home=us-east", AMERICA],
  ["shop.service.consul&home=ap-south", EUROPE],
  ["gpu.shop.service.consul", ["1 10000 10.0.0.2:90"]],
  ["shop.service.eu-west.mpreg", EUROPE],
  ["shop.nearest.us-east.mpreg", AMERICA],
  ["_grpc._tcp.shop.service.us-east.mpreg", ["1 10000 us.example.com:9000"]],
  ["shop.service.team.ns.mpreg", ["1 10000 10.0.0.4:80"]],
  ["old.shop.service.mpreg", ["1 10000 10.0.0.5:80"]],
  ["gpu.shop.service.us-east.mpreg", []],
  ["workshop.service.mpreg", []],
])("the endpoints of %s, seen from London", async (name, expected) => {
  expect(await endpoints(name)).toEqual(expected);
});

test("the ranking follows the client's position", async () => {
  expect(await endpoints("shop.nearest.mpreg", "Boston")).toEqual(AMERICA);
});

test("an answer has more clusters than a decision can name, also among its fallbacks", async () => {
  for (let index = 0; index < 55; index++)
    await register(`near-${index}`, DUBLIN, [`http://10.1.0.${index}`], { name: "big" });
  await register("far", ASHBURN, ["http://10.2.0.1"], { name: "big" });
  for (const from of ["London", "Boston"]) expect(await endpoints("big.service.mpreg", from)).toHaveLength(56);
  expect(await endpoints("big.service.us-east.mpreg")).toEqual(["1 10000 10.2.0.1:80"]);
});

test("GET and POST carry DNS messages as in RFC 8484", async () => {
  const query = Buffer.from(encode({ questions: [{ name: "gpu.shop.service.mpreg", type: "SRV" }] }));
  const headers = { "content-type": "application/dns-message" };
  for (const response of [
    await edge.send(`/dns-query?dns=${query.toString("base64url")}`),
    await edge.send("/dns-query", { method: "POST", headers, body: query.toString("ascii") }),
  ]) {
    expect(Object.fromEntries(response.headers)).toMatchObject({ ...headers, "cache-control": "private, max-age=2" });
    expect(decode(new Uint8Array(await response.arrayBuffer()))).toMatchObject({
      answers: [{ ttl: 2, data: { port: 90, target: "0a000002.addr.mpreg" } }],
      additionals: [{ name: "0a000002.addr.mpreg", data: "10.0.0.2" }],
    });
  }
});

test.each([
  ["gpu.shop.service.mpreg", { Status: 0, Answer: [{ type: 1, TTL: 2, data: "10.0.0.2" }] }],
  ["gpu.shop.service.mpreg&type=33", { Answer: [{ data: "1 10000 90 0a000002.addr.mpreg." }] }],
  [
    "old.shop.service.mpreg&type=txt",
    { Answer: [{ data: '"cluster=dotted" "region=eu-west" "url=http://10.0.0.5"' }] },
  ],
  ["shop.service.mpreg&from=Boston", { Answer: [{ type: 5, data: "us.example.com." }] }],
  ["nothing.service.mpreg", { Status: 3, Authority: [{ name: "mpreg.", type: 6 }] }],
  ["gpu.shop.service.mpreg&type=https", { Status: 0, Question: [{ type: 65 }] }],
  ["example.com", { Status: 5 }],
])("the JSON form answers name=%s", async (query, expected) => {
  expect(await get(`/dns-query?name=${query}`)).toMatchObject(expected);
});

test.each([
  ["", "query.name"],
  ["dns=***", "query.dns"],
  ["dns=AAAA", "query.dns"],
  ["name=a..mpreg", "query.name"],
  ["name=mpreg&type=SVR", "query.type"],
  ["name=mpreg&lat=1", "query.lat"],
])("/dns-query?%s is refused and names %s", async (query, path) => {
  expect(await get(`/dns-query?${query}`)).toMatchObject({ status: 400, errors: [{ path }] });
});

test("where routes are closed, DNS needs a token for the namespace", async () => {
  const closed = await startEdge(undefined, "{ authorization: { open: [] } }");
  const headers = { authorization: `Bearer ${await signed({ roles: ["viewer"], sub: "t", namespaces: ["team"] })}` };
  for (const path of ["/dns-query", "/api/dns"]) {
    expect((await closed.send(`${path}?name=shop.service.mpreg`)).status).toBe(401);
    expect((await closed.send(`${path}?name=shop.service.other.ns.mpreg&namespace=team`, { headers })).status).toBe(
      403,
    );
    expect((await closed.send(`${path}?name=shop.service.team.ns.mpreg`, { headers })).status).toBe(200);
  }
});

test("the services and spellings of other namespaces do not change what a name means", async () => {
  edge = await startEdge(undefined, "{ authorization: { open: [] } }");
  const offers = {
    team: [{ name: "Orders" }, { name: "api", tags: ["billing", "GPU"] }],
    other: [{ name: "orders" }, { name: "billing.api" }, { name: "api", tags: ["gpu"] }],
    Team: [{ name: "rare" }],
  };
  for (const [namespace, services] of Object.entries(offers))
    for (const service of services)
      await register(`${namespace}-${service.name}`, { namespace }, ["http://127.0.0.1"], service);
  const headers = { authorization: `Bearer ${await signed({ roles: ["viewer"], sub: "t", namespaces: ["team"] })}` };
  const expected = { orders: ["team-Orders"], "billing.api": ["team-api"], "gpu.api": ["team-api"], rare: [] };
  for (const [subject, ids] of Object.entries(expected))
    for (const rest of ["team.ns.mpreg", "mpreg&namespace=team"]) {
      const response = await edge.send(`/api/dns?name=${subject}.service.${rest}`, { headers });
      expect(await response.json(), subject).toMatchObject({ endpoints: ids.map((cluster_id) => ({ cluster_id })) });
    }
});
