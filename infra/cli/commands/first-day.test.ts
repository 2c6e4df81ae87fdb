/** Mistakes that are accepted, or refused for another reason, unless the command recognises them. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { UnsecuredJWT } from "jose";
import { expect, onTestFinished, test, vi } from "vitest";
import { callOk } from "../../base/api.ts";
import { CommandError } from "../../base/errors.ts";
import { topologyToDeploy } from "../files-to-deploy.ts";
import { withAdvice } from "../problem-advice.ts";
import { programFor } from "../program.ts";
import { testEdge } from "./edge.test-helper.ts";
import { runGuarded } from "./guarded.test-helper.ts";

const edge = testEdge();
const REGISTER = "register --id a --namespace shop --place Nairobi --service";
const ONLY_COPY = {
  cluster_id: "a",
  namespace: "shop",
  state: "passing",
  coordinates: {},
  services: [{ name: "web", healthy: true }],
  endpoints: [{ url: "http://127.0.0.1:1" }],
};

const typed = (line: string) => runGuarded(edge, ...line.split(" "));

function catalogOf(...clusters: readonly object[]): void {
  edge.says = ({ method, url }) => {
    if (method === "POST") return [201, { cluster_id: "a", hub_id: "eu", catalog_version: 1 }];
    if (url === "/api/clusters/a") return clusters[0] ? [200, clusters[0]] : [404, {}];
    if (url.includes("replacing=")) return [200, { replacements: [{ filter: "", clusters: [] }] }];
    const isEmpty = url.includes("namespace=shpo");
    return [200, { clusters: isEmpty ? [] : clusters, next_cursor: null, services: [], hubs: [], keys: [] }];
  };
}

async function edgeAddress(): Promise<string> {
  await typed("clusters");
  return `http://${edge.asked[0]?.headers.host}`;
}

test.each([
  ["web", "/health", false],
  ["web", "/api/healthz/", false],
  ["web", "/prod", true],
  ["health-records", "/health", true],
])("register of %s at the path %s passes the guard: %s", async (service, path, passes) => {
  catalogOf();
  const { hasWritten, messages } = await typed(`${REGISTER} ${service} --endpoint http://127.0.0.1:1${path}`);
  expect([hasWritten, messages.includes("is a health page")]).toEqual([passes, !passes]);
});

test("register asks before visitors are sent to the edge itself", async () => {
  catalogOf();
  const address = (await edgeAddress()).replace("127.0.0.1", "localhost");
  const { hasWritten, messages } = await typed(`${REGISTER} web --endpoint ${address}/`);
  expect([hasWritten, messages]).toEqual([false, expect.stringContaining("is the address of MPREG")]);
});

test.each([
  [undefined, false],
  [30_000, true],
])("with a ttl of %s so far, register --ttl of the last copy passes the guard: %s", async (ttl_ms, passes) => {
  catalogOf({ ...ONLY_COPY, ttl_ms });
  const { hasWritten, messages } = await typed(`${REGISTER} web --endpoint http://127.0.0.1:1 --ttl 30s`);
  expect([hasWritten, messages.includes("without a heartbeat")]).toEqual([passes, !passes]);
});

test.each([
  [undefined, false, { warns: true, starts: true }],
  [undefined, true, { warns: true, starts: false }],
  [30_000, true, { warns: false, starts: true }],
])("for the last copy with the ttl %s, an agent with isTTY %s does this: %j", async (ttl_ms, isTTY, expected) => {
  const before = process.stdin.isTTY;
  onTestFinished(() => void Object.assign(process.stdin, { isTTY: before }));
  process.stdin.isTTY = isTTY;
  const folder = mkdtempSync(join(tmpdir(), "mpreg-agent-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const cluster = { id: "a", namespace: "shop", place: "Nairobi", endpoints: ["http://127.0.0.1:1"] };
  writeFileSync(join(folder, "c.json"), JSON.stringify({ cluster, services: [{ name: "web" }] }));
  catalogOf({ ...ONLY_COPY, ttl_ms });
  vi.spyOn(process, "on").mockReturnValue(process);
  // The invalid port ends the agent after its guard.
  const { messages } = await runGuarded(edge, "agent", "--config", join(folder, "c.json"), "--health-port", "x");
  const warns = messages.includes("leaves when this agent stops. Then shop/web: no healthy cluster");
  expect({ warns, starts: messages.includes("--health-port") }).toEqual(expected);
});

test("a supervisor starts an agent although its look-up fails", async () => {
  const folder = mkdtempSync(join(tmpdir(), "mpreg-agent-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const cluster = { id: "a", place: "Nairobi", endpoints: ["http://127.0.0.1:1"] };
  writeFileSync(join(folder, "c.json"), JSON.stringify({ cluster, services: [{ name: "web" }] }));
  edge.says = () => [503, {}];
  vi.spyOn(process, "on").mockReturnValue(process);
  const { messages } = await runGuarded(edge, "agent", "--config", join(folder, "c.json"), "--health-port", "x");
  expect(messages).toMatch(/^--health-port/);
});

test.each([
  ["state put shop/closed=true", "mpreg state put shop/closed true"],
  ["state list shop/* --scope global", "a prefix has no wildcards. Run mpreg state list shop/"],
  ["config set shop/flags/closed true", "mpreg state put"],
  ["clusters --namespace shpo", "shpo has no clusters. These have some: shop"],
  ["logs a", "mpreg clusters show a"],
  ["clusters maintenance a --for 1y", "Expected days"],
  [`console --token ${new UnsecuredJWT().setExpirationTime(1).encode()}x`, "this link has an expired token"],
])("mpreg %s is answered with %s", async (line, advice) => {
  catalogOf(ONLY_COPY);
  expect((await typed(line)).messages).toContain(advice);
});

test("a service that is typed with its namespace is taken apart", async () => {
  edge.says = () => [400, { code: "invalid_request", detail: "not a name" }];
  const { error } = await edge.run("route", "--service", "shop/web");
  const route = (await programFor(["route"])).commands.find((each) => each.name() === "route");
  const advised = route && withAdvice(error, route.setOptionValue("service", "shop/web"));
  expect(String(advised)).toContain("Write --service web --namespace shop");
  const services = (await programFor(["services"])).commands.find((each) => each.name() === "services");
  const show = services?.commands.find((each) => each.name() === "show");
  const unknown = new CommandError("no service", undefined, { code: "service_unknown" });
  expect(String(show && withAdvice(unknown, Object.assign(show, { args: ["shop/web"] })))).toContain("Write web");
});

test("the address of the user's Worker is not taken for an edge", async () => {
  edge.says = () => [404, { code: "service_unknown", detail: "no cluster offers web" }];
  expect((await typed("clusters")).messages).toContain("is your Worker or a site");
  expect((await typed("route --service web")).messages).toContain("no cluster offers web");
  edge.says = (_, response) => void response.writeHead(200, { "x-mpreg-cluster": "a" }).end("{}");
  expect((await typed("state put a 1")).messages).toContain("is your Worker or a site");
});

test("https at an edge that serves plain HTTP is named", async () => {
  catalogOf();
  const url = await edgeAddress();
  const asked = callOk({ url: url.replace("http", "https"), token: null }, ({ api }) => api.registry.status.$get());
  await expect(asked).rejects.toThrow(`does not speak TLS. If it serves plain HTTP, use ${url}`);
});

test.each([
  ["wrangler.jsonc", "is a file of wrangler"],
  ["eu-west", "mpreg regions remove ID"],
  ["checkout-1", "mpreg clusters remove"],
])("%s in place of a federation file is answered with %s", async (name, advice) => {
  await expect(topologyToDeploy(name)).rejects.toThrow(advice);
});

test("register --ttl --yes of the last copy says once that it needs heartbeats", async () => {
  catalogOf(ONLY_COPY);
  const { hasWritten, messages } = await typed(`${REGISTER} web --endpoint http://127.0.0.1:1 --ttl 30s --yes`);
  expect([hasWritten, messages.match(/without a heartbeat/g)?.length]).toEqual([true, 1]);
});
