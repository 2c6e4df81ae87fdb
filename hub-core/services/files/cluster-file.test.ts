import { expect, test } from "vitest";
import { fileKind } from "../../base/config/file-kind.ts";
import { parseClusterFile } from "./cluster-file.ts";
import { FILE_KINDS, jsonSchemaOf } from "./json-schema.ts";

const FILE = `cluster:
  id: nairobi-1
  place: Nairobi
  endpoints: [http://127.0.0.1:3000]
services:
  - { name: checkout, version: 2.1.0, capacity: 200, health: http://127.0.0.1:3000/health }
edges: [https://us-east.example.com]
token: \${MPREG_TOKEN}
`;
const ENV = { MPREG_TOKEN: "a.b.c" };

const errors = (text: string, env = ENV) => {
  const parsed = parseClusterFile(text, env);
  return parsed.ok ? [] : parsed.errors.map(({ line, message, nearest }) => ({ line, message, nearest }));
};

test("CONFIG-29: a cluster file yields a registration, with a TTL if hubs do not check it", () => {
  expect(fileKind(FILE)).toBe("cluster");
  const parsed = parseClusterFile(FILE, ENV);
  expect(parsed).toMatchObject({
    ok: true,
    value: {
      registration: {
        cluster_id: "nairobi-1",
        coordinates: { latitude: -1.28 },
        endpoints: [{ url: "http://127.0.0.1:3000" }],
        services: [{ name: "checkout", version: "2.1.0", capacity: 200 }],
        ttl_ms: 15_000,
      },
      services: [{ check: { url: "http://127.0.0.1:3000/health" }, load: "http://127.0.0.1:3000/health" }],
      token: "a.b.c",
    },
  });
  const checked = parseClusterFile(FILE.replace("  place:", "  check: http://127.0.0.1:3000/\n  place:"), ENV);
  expect(checked).toMatchObject({
    value: { ttlMs: null, registration: { health_check: { url: "http://127.0.0.1:3000/" } } },
  });
});

test("CONFIG-29: mistakes are named with their line, and never with the token", () => {
  expect(errors(FILE.replace("Nairobi", "Nairobbi"))).toMatchObject([{ line: 3, nearest: "Nairobi" }]);
  expect(errors(FILE.replace("capacity", "capasity"))).toMatchObject([{ line: 6, nearest: "capacity" }]);
  expect(errors(`${FILE}token_file: /run/token\n`)).toMatchObject([{ line: 9 }]);
  expect(errors(FILE.replace("edges", "token_file: x\nnode: { id: a }\nedges")).length).toBeGreaterThan(0);
  expect(errors("cluster_id: a\nendpoints: []")).toMatchObject([{ message: expect.stringContaining("POST /api") }]);
  expect(JSON.stringify(parseClusterFile(FILE.replace(/token: .*/, "token: [hush]"), ENV))).not.toContain("hush");
});

test("CONFIG-30: every kind of file has a JSON Schema that forbids unknown keys", () => {
  for (const kind of FILE_KINDS) {
    expect(jsonSchemaOf(kind)).toMatchObject({
      type: "object",
      properties: { [kind]: {} },
      additionalProperties: false,
    });
  }
});
