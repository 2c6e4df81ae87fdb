/** The take-over of DNS records by an apply, and the routes under /api/dns-records. */
import { registerHooks } from "node:module";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import type { Applied } from "../../hub-core/apply/answers.ts";
import { failoverWarnings } from "../../infra/cli/commands/sites/changed-fields.ts";
import { type Edge, type Role, startEdge } from "./edge-in-process.ts";

// Only workerd has this module. A mock of Vitest would need the whole edge to be transformed.
const SOCKETS = { url: "data:text/javascript,export function connect() {}", shortCircuit: true };
registerHooks({ resolve: (name, context, next) => (name === "cloudflare:sockets" ? SOCKETS : next(name, context)) });

const host = "files.shop.test";
const present = [{ type: "A", value: "192.0.2.9" }];
const clusters = [{ id: "a", endpoints: [{ url: "https://a.shop.test" }] }];
const declaration = {
  dns: { provider: "webhook", url: "https://hook.example/hunter2", secret: "hunter2A".repeat(4) },
  sites: [{ hosts: [host], service: "files", delivery: "dns" }],
  services: [{ name: "files", check: { path: "/" }, clusters }],
};

let edge: Edge;
let respond: () => Response;
beforeEach(async () => {
  respond = () => Response.json({ records: present });
  vi.stubGlobal("fetch", async () => respond());
  edge = await startEdge(Date.now());
});
afterEach(() => void vi.unstubAllGlobals());

async function send(path: string, body?: object, role: Role = "admin"): Promise<unknown> {
  const response = await edge.send(`/api/${path}`, {
    role,
    ...(body && { method: "POST", body: JSON.stringify(body) }),
  });
  const text = await response.text();
  expect(text).not.toContain("hunter2");
  return JSON.parse(text);
}
const apply = (more = {}): Promise<unknown> => send("sites/apply", { declaration, ...more });

test("existing records need a confirmation once, and again when a rollback brings their host back", async () => {
  const take_over = [{ host, present, candidates: [{ type: "CNAME", value: "a.shop.test" }] }];
  expect(await apply({ dry_run: true })).toMatchObject({ version: 0, take_over });
  expect(await apply({ force: true })).toMatchObject({ code: "take_over_unconfirmed", take_over });
  expect(await apply()).toMatchObject({ detail: expect.stringContaining("https fails until") });
  expect(await apply({ take_over: true })).toMatchObject({ version: 1, take_over });
  expect(await apply()).not.toHaveProperty("take_over");
  await apply({ declaration: { sites: [], services: [] } });
  expect(await send("sites/rollback", {})).toMatchObject({ code: "take_over_unconfirmed" });
  expect(await send("sites/rollback", { take_over: true })).toMatchObject({ version: 3 });
});

test("a failing provider stops the first apply, and unknown records need a confirmation", async () => {
  respond = () => new Response(null, { status: 401 });
  expect(await apply({ take_over: true })).toMatchObject({ code: "dns_provider_failed" });
  expect(await apply({ force: true })).toMatchObject({ status: 409, take_over: [{ present: null }] });
});

test("a host without records needs no confirmation, and a viewer cannot pause it", async () => {
  respond = () => Response.json({ records: [] });
  expect(await apply()).toMatchObject({ version: 1 });
  expect(await send("dns-records/pause", {}, "viewer")).toMatchObject({ status: 403 });
  expect(await send("dns-records/pause", { host: "other.test" })).toMatchObject({ code: "dns_host_unknown" });
  await send("dns-records/pause", { host: "Files.Shop.Test" }, "operator");
  expect(await send("dns-records", undefined, "viewer")).toMatchObject({ hosts: [{ host, state: "paused" }] });
  expect(await send("dns-records/resume", {}, "operator")).toMatchObject({ hosts: [{ state: "unread" }] });
});

test.each([
  ["hook.example", "other.example", "take_over_unconfirmed"],
  ["a.shop.test", '$&"},{"url":"https://10.0.0.1', "take_over_unconfirmed"],
  ["a.shop.test", "b.shop.test", undefined],
  ["/hunter2", "/hunter3", undefined],
])("replacing %s with %s gives %s", async (from, to, code) => {
  await apply({ take_over: true });
  const answer = await apply({ declaration: JSON.parse(JSON.stringify(declaration).replace(from, to)), force: true });
  expect(answer).toMatchObject(code ? { code } : { version: 2 });
});

test("a backup pauses a host whose file was already applied to the new federation", async () => {
  await apply({ take_over: true });
  await send("dns-records/pause", {});
  const post = (path: string, body: string) => edge.send(path, { role: "admin", method: "POST", body });
  const taken = await (await post("/admin/backup", '{"groups":["global"]}')).text();
  edge = await startEdge(Date.now());
  await apply({ take_over: true });
  await post("/admin/restore", taken);
  expect(await send("dns-records")).toMatchObject({ hosts: [{ state: "paused" }] });
});

test("a restore takes records over only with a confirmation, which needs no provider", async () => {
  await apply({ take_over: true });
  const post = (path: string, body: string) => edge.send(path, { role: "admin", method: "POST", body });
  const taken = await (await post("/admin/backup", '{"groups":["global"]}')).text();
  expect((await post("/admin/restore?replace=everything", taken)).status).toBe(200);
  edge = await startEdge(Date.now());
  const refusal = { code: "take_over_unconfirmed", take_over: [{ host, present }] };
  for (const query of ["", "?check=only"])
    expect(await (await post(`/admin/restore${query}`, taken)).json()).toMatchObject(refusal);
  expect(await send("dns-records")).toEqual({ hosts: [] });
  respond = () => new Response(null, { status: 500 });
  await post("/admin/restore?take_over=true", taken);
  expect(await send("dns-records")).toMatchObject({ hosts: [{ host }] });
});

test("a host that a wildcard serves at Cloudflare needs a confirmation", async () => {
  const result = [{ id: "1", name: "*.shop.test", type: "A", content: "192.0.2.9", ttl: 1 }];
  respond = () => Response.json({ success: true, result });
  const answer = await apply({ declaration: { ...declaration, dns: { provider: "cloudflare", token: "hunter2" } } });
  expect(answer).toMatchObject({ code: "take_over_unconfirmed", take_over: [{ host, present }] });
});

test("the hubs refuse to keep more than 50 hosts", async () => {
  const sites = [{ ...declaration.sites[0], hosts: Array.from({ length: 51 }, (_, i) => `h${i}.shop.test`) }];
  expect(JSON.stringify(await apply({ declaration: { ...declaration, sites } }))).toContain("51 hosts whose DNS");
});

test("a rollback from delivery: dns advises a deployment", async () => {
  const warnings = (answer: unknown): string[] => (answer as Applied).changes.flatMap(failoverWarnings);
  await apply({ declaration: { ...declaration, sites: [{ hosts: [host], service: "files" }] } });
  expect(warnings(await apply({ take_over: true, force: true }))).toEqual([]);
  expect(warnings(await send("sites/rollback", { force: true }))).toEqual([expect.stringContaining("mpreg deploy")]);
});
