import { createServer, type IncomingMessage } from "node:http";
import { beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { readRegistration } from "../../../../hub-core/services/files/registration-file.ts";
import { listen } from "../../../base/runtime/listen.ts";
import { testEdge } from "../edge.test-helper.ts";
import { withFlags } from "./register.ts";

const edge = testEdge();
const BARE = "register --id checkout-dublin --service checkout --endpoint https://dublin.shop.example".split(" ");
let remarks = "";

beforeEach(() => {
  remarks = "";
  edge.says = ({ method, url }) => {
    if (method === "POST") return [201, { cluster_id: "checkout-dublin", hub_id: "eu-west-1", catalog_version: 1 }];
    return url.includes("/traffic/use") ? [200, { views: [{ readiness: { fault: null, age_ms: 0 } }] }] : [404, {}];
  };
  vi.spyOn(process.stderr, "write").mockImplementation((text) => {
    remarks += String(text);
    return true;
  });
});

const posted = () => edge.asked.filter(({ method }) => method === "POST");

function inFile(keys: string): unknown {
  const text = `{ id: checkout-dublin, endpoints: [https://dublin.shop.example], services: [name: checkout], ${keys} }`;
  const read = readRegistration(text, {});
  return read.ok ? JSON.parse(JSON.stringify(read.value)) : read.errors;
}

test.each(["/health", "https://status.shop.example/up?deep=1", "{ path: /up, interval: 10s, status: 204 }"])(
  "--namespace, --place and --check %s register what the same keys of a file register",
  async (check) => {
    await edge.run(...BARE, "--namespace", "shop", "--place", "Dublin", "--check", check);
    expect(posted()[0]?.body).toEqual(inFile(`namespace: shop, place: Dublin, check: ${check}`));
  },
);

test("--check leaves the interval to the federation, unless --health-interval gives one", async () => {
  await edge.run(...BARE, "--check", "/health");
  await edge.run(...BARE, "--check", "/health", "--health-interval", "2s");
  const url = "https://dublin.shop.example/health";
  expect(posted().map(({ body }) => (body as { health_check: unknown }).health_check)).toEqual([
    { url },
    { url, interval_ms: 2_000 },
  ]);
});

test("--place and --check replace a file's position and the address of its check", () => {
  const file = {
    coordinates: {},
    endpoints: [{ url: "http://c" }],
    health_check: { url: "http://c/a", status: [204] },
  };
  expect(withFlags(file, { endpoint: [], service: [], place: "1.5,2.5", check: "/b" })).toMatchObject({
    coordinates: { latitude: 1.5, longitude: 2.5 },
    health_check: { url: "http://c/b", status: [204] },
  });
});

test("an ambiguous place is explained, and a full name is not", async () => {
  await edge.run(...BARE, "--check", "/", "--place", "Portland, ME");
  expect(remarks).toBe("");
  await edge.run(...BARE, "--check", "/", "--place", "portland");
  expect(remarks).toMatch(/^the place was read as Portland, OR, US\. .* write .Portland, ME, US./);
});

test.each([
  [["--place", "Dublin", "--lat", "1", "--lon", "2"], "--place and --lat both say where"],
  [["--place", "Dublni"], "--place Dublni is not known (did you mean Dublin?)"],
  [["--check", "/a", "--health-url", "/b"], "--check and --health-url both say what to check"],
  [["--check", "{ path: /a, interval: 1s }", "--health-interval", "2s"], "both give the interval"],
  [["--check", "health"], '--check: the check is "health", expected a path'],
  [["--check", ""], "--check: the check is empty, expected a path"],
  [["--namespace", "my shop"], "--namespace my shop is not valid"],
])("%j is refused before anything is sent", async (flags, message) => {
  expect((await edge.run(...BARE, ...flags)).error?.message).toContain(message);
  expect(edge.asked).toEqual([]);
});

test("a path cannot be checked at a cluster without an HTTP endpoint", async () => {
  const { error } = await edge.run(..."register --id db --service db --endpoint tcp://db:5432 --check /up".split(" "));
  expect(error?.message).toContain("the cluster has no HTTP endpoint");
});

test("only a cluster with neither a check nor a ttl gets a warning", async () => {
  for (const flag of ["--check=/up", "--health-url=/up"]) await edge.run(...BARE, flag, "--place", "Nairobi");
  expect(remarks).toBe("");
  await edge.run(...BARE, "--ttl=30s", "--place", "Nairobi");
  expect(remarks).toMatch(/^note: checkout-dublin loses its clients after 30s without a heartbeat.*\n$/);
  const { out } = await edge.run(...BARE, "--json");
  expect(remarks).toContain("checkout-dublin has neither a check nor a ttl, so nobody will notice its failure");
  expect(JSON.parse(out)).toMatchObject({ cluster_id: "checkout-dublin" });
});

test.each([
  ["endpoints: [http://old.example], check: /health", "https://new.example/health"],
  ["endpoints: [http://old.example], check: http://status.example/up", "http://status.example/up"],
  ["ttl_ms: 5000, check: /health", "https://new.example/health"],
])("with --endpoint, a file with %s is checked at %s", (keys, url) => {
  const read = readRegistration(`{ id: a, services: [{ name: s, healthy: false }], ${keys} }`, {});
  const flags = { endpoint: ["https://new.example"], service: [], healthInterval: "2s" };
  const body = withFlags(read.ok ? read.value : read.errors, flags);
  expect(body).toMatchObject({ health_check: { url, interval_ms: 2_000 } });
  expect(body).not.toHaveProperty("check");
});

const isFile = ({ url = "" }: IncomingMessage): boolean => url.endsWith(".pdf");

test.each<[string, (request: IncomingMessage, isRepeated: boolean) => object, RegExp]>([
  ["no cache", () => ({}), /^$/],
  ["a cache that passes everything on", () => ({ "cf-cache-status": "DYNAMIC", age: "0" }), /^$/],
  [
    "a zone that caches files",
    (request, isRepeated) => ({ "cf-cache-status": !isFile(request) ? "DYNAMIC" : isRepeated ? "HIT" : "MISS" }),
    /^warning: a cache has answered http:.*\/shop\/mpreg-probe\.pdf, .*Bypass cache.*\n$/s,
  ],
  [
    "a cached health page",
    ({ url }) => (url === "/up" ? { age: "30" } : {}),
    /^warning: a cache has answered .*\/up, /,
  ],
])("the warning about a copy behind %s", async (_, headersOf, expected) => {
  const seen = new Set<unknown>();
  const server = createServer((request, answer) => {
    answer.writeHead(isFile(request) ? 404 : 200, { ...headersOf(request, seen.has(request.url)) }).end();
    seen.add(request.url);
  });
  onTestFinished(() => server.close().closeAllConnections());
  const endpoint = `http://127.0.0.1:${await listen(server, 0)}/shop`;
  await edge.run(...`register --id a --service s --place Nairobi --check /up --endpoint ${endpoint}`.split(" "));
  expect(remarks).toMatch(expected);
  expect(seen.size).toBe(2);
});
