/** Users' values come back as they were typed: in strong and eventual keys, proposals and metadata, and from a backup. */
import * as fc from "fast-check";
import { beforeAll, expect, test } from "vitest";
import { type Edge, startEdge } from "./edge-in-process.ts";

let edge: Edge;
beforeAll(async () => {
  edge = await startEdge();
});

const LONG = "1234567890123456789";
const NUMBERS = [
  LONG,
  "-0",
  "1.0",
  "2.10",
  "1e2",
  "1E+2",
  "0.1000000000000000055",
  "1e-400",
  "9".repeat(40),
  "0.0000001",
];

async function asked(path: string, method = "GET", body?: string): Promise<string> {
  const response = await edge.send(path, { method, role: "admin", ...(body !== undefined && { body }) });
  const text = await response.text();
  expect(response.status, text).toBeLessThan(300);
  return text;
}

/** Compact JSON, with object names in the order that eventual keys use. */
const { document } = fc.letrec<{ document: string }>((tie) => ({
  document: fc.oneof(
    { depthSize: "small", withCrossShrink: true },
    fc.oneof(
      fc.constantFrom(...NUMBERS, "null", "true", '"\\ud800"', '"2.10"'),
      fc.tuple(fc.bigInt(), fc.nat(99)).map(([whole, part]) => `${whole}.${part}`),
      fc.string({ unit: "grapheme" }).map((each) => JSON.stringify(each)),
    ),
    fc.array(tie("document"), { maxLength: 4 }).map((items) => `[${items.join(",")}]`),
    fc
      .dictionary(
        fc.string().filter((name) => !/^\d+$/.test(name)),
        tie("document"),
        { maxKeys: 4 },
      )
      .map((members) => {
        const sorted = Object.entries(members).sort(([a], [b]) => (a < b ? -1 : 1));
        return `{${sorted.map(([name, value]) => `${JSON.stringify(name)}:${value}`).join(",")}}`;
      }),
  ),
}));

test("any JSON comes back from a strong key and from an eventual one with the same characters", async () => {
  await fc.assert(
    fc.property(document, async (text) => {
      expect(await asked("/api/state/strong", "PUT", text)).toContain(`"value":${text}`);
      expect(await asked("/api/state/strong")).toContain(`"value":${text}`);
      const eventual = "/api/state/eventual?consistency=eventual";
      expect(await asked(eventual, "PUT", `{"type":"lww","op":"set","value":${text}}`)).toContain(`"value":${text}`);
      expect(await asked(eventual)).toContain(`"value":${text}`);
    }),
    { seed: 13, numRuns: 60 },
  );
});

test("sets and maps keep the digits, and equal numbers are one element", async () => {
  const set = "/api/state/set?consistency=eventual";
  const write = (op: string, value: string) => asked(set, "PUT", `{"type":"set","op":"${op}","value":${value}}`);
  await write("add", LONG);
  await write("add", "2.10");
  expect(await write("add", "2.1")).toContain(`"value":[${LONG},2.10]`);
  expect(await write("remove", "210e-2")).toContain(`"value":[${LONG}]`);
  const map = '{"type":"map","op":"put","field":"id","value":{"n":[1.0]}}';
  expect(await asked("/api/state/map?consistency=eventual", "PUT", map)).toContain('"value":{"id":{"n":[1.0]}}');
  const counter = '{"type":"counter","op":"increment","by":5.0}';
  expect(await asked("/api/state/count?consistency=eventual", "PUT", counter)).toContain('"value":5,');
});

test("a repeated write is the same write only with the same digits", async () => {
  const put = (value: string) =>
    edge.send("/api/state/once", {
      method: "PUT",
      role: "operator",
      body: value,
      headers: { "idempotency-key": "one" },
    });
  expect((await put(LONG)).status).toBe(201);
  expect((await put(LONG)).status).toBe(201);
  expect((await put("1234567890123456788")).status).toBe(422);
});

test("proposals and the metadata of clusters keep the digits", async () => {
  const proposed = await asked("/api/consensus/proposals", "POST", `{"kind":"write","key":"p","value":[${LONG}]}`);
  expect(proposed).toContain(`"value":[${LONG}]`);
  expect(await asked("/api/consensus/proposals")).toContain(`"value":[${LONG}]`);
  expect(await asked("/api/state/p")).toContain(`"value":[${LONG}]`);
  const metadata = `{"account":${LONG},"price":2.10,"routing":{"cost_ms":5.0}}`;
  await asked(
    "/api/clusters",
    "POST",
    `{"cluster_id":"c","coordinates":{"latitude":39.0,"longitude":-77.50},"endpoints":[{"url":"http://127.0.0.1:1","weight":1.0}],"services":[{"name":"s"}],"metadata":${metadata}}`,
  );
  expect(await asked("/api/clusters/c")).toContain(`"metadata":${metadata}`);
  expect(await asked("/api/route?service=s&lat=39&lon=-77&explain=1")).toMatch(/"cost(_ms)?":5\b/);
  const drained = await edge.send("/api/clusters/c/drain", { method: "POST", role: "operator" });
  expect(await drained.text()).toContain(`"metadata":${metadata}`);
});

test("a runtime setting is accepted in any number notation", async () => {
  const proposal = '{"kind":"ballot","key":"mpreg/config","value":{"gossip":{"interval":2.0}}}';
  const { proposal_id: id } = JSON.parse(await asked("/api/consensus/proposals", "POST", proposal));
  for (let i = 0; i < 20 && !(await asked(`/api/consensus/proposals/${id}`)).includes('"committed"'); i++);
  expect(await asked(`/api/consensus/proposals/${id}`)).toContain('"value":{"gossip":{"interval":2}}');
  expect(JSON.parse(await asked("/admin/config"))).toMatchObject({ agreed: { gossip: { interval: 2 } } });
});

test("metadata that is too long only with all its digits is refused", async () => {
  const cluster = {
    cluster_id: "long",
    endpoints: [{ url: "http://127.0.0.1:1" }],
    services: [{ name: "s" }],
    metadata: 0,
  };
  const body = JSON.stringify(cluster).replace('"metadata":0', `"metadata":{"n":1.${"0".repeat(20_000)}}`);
  const response = await edge.send("/api/clusters", { method: "POST", role: "operator", body });
  expect([response.status, await response.json()]).toMatchObject([400, { errors: [{ path: "metadata" }] }]);
});

test("a backup has the digits, and a restore brings them back", async () => {
  await asked("/api/state/kept", "PUT", `{"id":${LONG},"rate":2.50}`);
  const backup = await asked("/admin/backup", "POST", '{"groups":["global"]}');
  expect(backup).toContain(`{"key":"kept","value":{"id":${LONG},"rate":2.50}}`);
  await asked("/api/state/kept", "PUT", "0");
  await asked("/admin/restore?replace=everything", "POST", backup);
  expect(await asked("/api/state/kept")).toContain(`"value":{"id":${LONG},"rate":2.50}`);
});
