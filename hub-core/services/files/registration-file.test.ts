// biome-ignore-all lint/suspicious/noTemplateCurlyInString: that is the notation of variables in files.
import { expect, test } from "vitest";
import { findPlace } from "../../base/config/places.ts";
import { registrationsOf } from "../declaration/registrations.ts";
import { parseClusterFile } from "./cluster-file.ts";
import { agentKeysIn, readRegistration } from "./registration-file.ts";
import { parseSitesFile } from "./sites-file.ts";

test("a registration has the types of the API, and its metadata stays as it is written", () => {
  const text = `cluster_id: “c-1”
endpoints: [{ url: "http://127.0.0.1:18900 ", weight: "5" }]
services:
  - { name: orders, version: 2.10, capacity: 1_000 }
region:
metadata: { owner: São Paulo, cost: 1.5, none: null, note: " as is " }
`;
  expect(readRegistration(text, {})).toEqual({
    ok: true,
    value: {
      cluster_id: "c-1",
      endpoints: [{ url: "http://127.0.0.1:18900", weight: 5 }],
      services: [{ name: "orders", version: "2.10", capacity: 1_000 }],
      metadata: { owner: "São Paulo", cost: 1.5, none: null, note: " as is " },
    },
  });
});

test("numbers in metadata keep what was typed, and what only looks like a number is text", () => {
  const read = readRegistration(
    `metadata:
  account: 1234567890123456789
  price: 2.10
  share: .5
  commit: 4e91234
  postcode: 01067
  telephone: +4930123456
  color: 0x00ff00
  2.10: stable
`,
    {},
  );
  expect(read.ok && JSON.stringify(read.value)).toBe(
    '{"metadata":{"account":1234567890123456789,"price":2.10,"share":0.5,"commit":"4e91234","postcode":"01067",' +
      '"telephone":"+4930123456","color":"0x00ff00","2.10":"stable"}}',
  );
});

test("a variable that is not set is an error with its place", () => {
  const read = readRegistration("metadata:\n  team: ${TEAM}\n", {});
  expect(!read.ok && read.errors.map(({ line, message }) => [line, message])).toEqual([
    [2, expect.stringContaining("needs the environment variable TEAM")],
  ]);
});

const CLUSTER = `{ id: web-1, place: Nairobi, endpoints: ["https://a.example"], version: 2.10, priority: 1,
  check: { path: /health, host: Shop.Example, status: 204, interval: 2s } }`;

test("CONFIG-54: one description gives the same registration in every file", () => {
  const agentFile = `cluster: ${CLUSTER}\nservices: [{ name: web }]`;
  const agent = parseClusterFile(agentFile, {});
  const sites = parseSitesFile(`{ services: [{ name: web, clusters: [${CLUSTER}] }] }`, {}, () => expect.unreachable());
  const registration = {
    cluster_id: "web-1",
    coordinates: findPlace("Nairobi")?.coordinates,
    endpoints: [{ url: "https://a.example" }],
    services: [{ name: "web", version: "2.10" }],
    health_check: { url: "https://a.example/health", host: "shop.example", status: [204], interval_ms: 2_000 },
    metadata: { routing: { priority: 1 } },
  };
  expect(agent.ok && agent.value.registration).toEqual(registration);
  expect(readRegistration(agentFile, {})).toEqual({ ok: true, value: registration });
  expect(readRegistration(CLUSTER.replace("{", "{ services: [name: web],"), {})).toEqual({
    ok: true,
    value: registration,
  });
  expect(sites.ok && registrationsOf(sites.value.declaration)).toEqual([
    { ...registration, deregister_after_ms: 0, namespace: "default" },
  ]);
});

test("CONFIG-54: a cluster file gets no default TTL from register, which sends no heartbeats", () => {
  const read = readRegistration("cluster: { id: a, endpoints: [http://a.example] }\nservices: [name: web]", {});
  expect(read).toMatchObject({ ok: true, value: { ttl_ms: undefined } });
});

test.each([
  "cluster_id: a\ncoordinates: { latitude: 1, longitude: 2, odd: 3 }",
  "cluster_id: a\nhealth_check: { odd: 1 }",
  "id: a\nendpoints: [{ url: http://a.example, odd: 1 }]",
  "cluster:\n  { id: a, endpoints: [http://a.example], coordinates: { latitude: 1, longitude: 2, odd: 3 } }",
])("CONFIG-54: an unknown key is an error with its line in %j", (text) => {
  expect(readRegistration(text, {})).toMatchObject({ errors: [{ line: 2, value: "odd" }] });
});

test.each([
  "coordinates: { latitude: -23,55, longitude: -46,63 }",
  "metadata: { price: 1,50 }",
  "services: [{ weight: 1,000 }]",
])("a comma that splits a number is named: %s", (line) => {
  const errors = [{ line: 2, message: expect.stringContaining("decimal point") }];
  expect(readRegistration(`cluster_id: a\n${line}`, {})).toMatchObject({ ok: false, errors });
});

test("numbers next to each other in a list or a mapping are accepted", () => {
  const text = "cluster_id: a\nmetadata: { a: [1,2], b: 1,2: 3 }";
  expect(readRegistration(text, {})).toMatchObject({ value: { metadata: { a: [1, 2], b: 1, 2: 3 } } });
});

test("the keys that a registration leaves to an agent are found", () => {
  expect(agentKeysIn("cluster: { id: a }\nservices: [{ name: a, health: /up }]\nedges: []")).toEqual([
    "health",
    "edges",
  ]);
});
