import { decode, encode, type Packet } from "@dnsquery/dns-packet";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { Random } from "../../../hub-core/base/random.ts";
import {
  type DnsEndpoint,
  failure,
  parseName,
  type Query,
  RCODE,
  readQuery,
  serviceRecords,
  writeResponse,
} from "./index.ts";

const QUESTION = { name: "Shop.service.mpreg", type: "SRV" } as const;
const queryBytes = (more: Packet = {}): Uint8Array => encode({ id: 7, questions: [QUESTION], ...more });
const edns = (udpPayloadSize: number): Packet => ({
  additionals: [{ name: ".", type: "OPT", udpPayloadSize } as never],
});

function endpoint(host: string, more: Partial<DnsEndpoint> = {}): DnsEndpoint {
  return {
    cluster_id: "a",
    region: "r",
    version: null,
    url: "tcp://a:1",
    host,
    port: 1,
    priority: 1,
    weight: 1,
    ...more,
  };
}

const random = new Random(1);
const recordsOf = (type: string, endpoints: DnsEndpoint[]) =>
  serviceRecords({ ...QUESTION, type }, { zone: "mpreg", endpoints, hosts: null, ttl: 2 }, () => random.float());

test.each([
  ["SHOP.Service.MPREG.", { subject: "shop", region: null, namespace: null, isNearestOnly: false }],
  ["v1.2.shop.service.eu-west.consul", { subject: "v1.2.shop", region: "eu-west", zone: "consul" }],
  ["shop.nearest.team.ns.eu.dc.mpreg", { namespace: "team", region: "eu", isNearestOnly: true }],
  ["_shop._tcp.consul", { subject: "shop", region: null }],
  ["_shop._tcp.service.consul", { subject: "shop", region: null }],
  ["_shop._gpu.service.eu.consul", { subject: "gpu.shop", region: "eu" }],
  ["_grpc._tcp.shop.service.mpreg", { subject: "shop", scheme: "grpc" }],
  ["gpu.service.service.mpreg", { subject: "gpu.service", region: null }],
  ["c000020a.addr.mpreg", { address: "192.0.2.10" }],
  ["service.eu.mpreg", { kind: "parent" }],
  ["_tcp.service.mpreg", { kind: "parent" }],
  ["shop.servise.mpreg", { kind: "unknown" }],
  ["shop.service.mpreg.example.com", { kind: "foreign" }],
])("%s is parsed", (name, expected) => {
  expect(parseName(name)).toMatchObject(expected);
});

test("an endpoint comes first in proportion to its weight, and a fallback never does", () => {
  const endpoints = [
    endpoint("10.0.0.9", { priority: 2, weight: 999 }),
    endpoint("10.0.0.1"),
    endpoint("10.0.0.3", { weight: 3 }),
  ];
  const firsts = Array.from({ length: 2_000 }, () => recordsOf("A", endpoints).answers[0]?.data);
  expect(firsts).not.toContain("10.0.0.9");
  expect(firsts.filter((address) => address === "10.0.0.3").length / firsts.length).toBeCloseTo(0.75, 1);
});

test("an address appears once, and a missing address family is no NXDOMAIN", () => {
  const endpoints = [endpoint("10.0.0.1"), endpoint("10.0.0.1", { port: 2 })];
  expect(recordsOf("A", endpoints).answers).toHaveLength(1);
  expect(recordsOf("SRV", endpoints).answers).toHaveLength(2);
  expect(recordsOf("AAAA", endpoints)).toMatchObject({ rcode: RCODE.ok, answers: [], authorities: [{ type: "SOA" }] });
});

test("a URL that is too long for a TXT string is left out", () => {
  const [record] = recordsOf("TXT", [endpoint("a.test", { url: `http://a.test/${"ü".repeat(130)}` })]).answers;
  expect(record?.data).toEqual(["cluster=a", "region=r"]);
});

test("a UDP response fits the client's size, and has the TC flag exactly if answers are missing", async () => {
  await fc.assert(
    fc.property(fc.integer({ min: 1, max: 64 }), fc.option(fc.integer({ min: 1, max: 2_000 })), (count, size) => {
      const query = readQuery(queryBytes(size === null ? {} : edns(size))) as Query;
      const endpoints = Array.from({ length: count }, (_, index) => endpoint(`10.0.0.${index}`));
      const bytes = writeResponse(query, recordsOf("SRV", endpoints), query.udpBytes);
      const { answers = [], additionals = [], ...header } = decode(bytes);
      expect(bytes.length).toBeLessThanOrEqual(Math.max(512, size ?? 0));
      expect(header).toMatchObject({ id: 7, questions: [QUESTION], flag_tc: answers.length < count });
      expect(additionals.some(({ type }) => type === "OPT")).toBe(size !== null);
    }),
  );
});

test.each([
  [140, 8_192],
  [600, 65_535],
])("%i targets and their addresses fit into the %i bytes that a client offers", (count, size) => {
  const query = readQuery(queryBytes(edns(size))) as Query;
  const endpoints = Array.from({ length: count }, (_, index) => endpoint(`10.0.${index >> 8}.${index & 255}`));
  const resolution = recordsOf("SRV", endpoints);
  expect(decode(writeResponse(query, resolution, query.udpBytes))).toMatchObject({
    flag_tc: false,
    answers: resolution.answers,
    additionals: [...resolution.additionals, { type: "OPT" }],
  });
});

test.each([
  ["no question", queryBytes({ questions: [] }), RCODE.formErr],
  ["two questions", queryBytes({ questions: [QUESTION, QUESTION] }), RCODE.formErr],
  ["a missing end", queryBytes().slice(0, -3), RCODE.formErr],
  ["the opcode UPDATE", queryBytes({ flags: 5 << 11 }), RCODE.notImp],
  ["the type AXFR", queryBytes({ questions: [{ name: "mpreg", type: "AXFR" }] }), RCODE.refused],
])("a query with %s gets an error", (_, bytes, error) => {
  expect(readQuery(bytes)).toMatchObject({ id: 7, error });
});

test("a query of any other type is looked up", () => {
  const bytes = queryBytes();
  for (let type = 1; type <= 250; type++) expect(readQuery(bytes.with(-3, type))?.error, `type ${type}`).toBeNull();
});

test("a response gets no response", () => {
  expect(readQuery(queryBytes({ type: "response" }))).toBeNull();
});

test("a damaged query is ignored or gets a well-formed response", async () => {
  const intact = queryBytes(edns(1_232));
  const damage = fc.array(fc.tuple(fc.nat(intact.length - 1), fc.nat(255)), { maxLength: 4 });
  await fc.assert(
    fc.property(damage, fc.nat(2 * intact.length), (changes, length) => {
      const query = readQuery(changes.reduce((bytes, [at, byte]) => bytes.with(at, byte), intact).slice(0, length));
      if (query) expect(decode(writeResponse(query, failure(query.error ?? RCODE.ok), 512)).id).toBe(query.id);
    }),
    { numRuns: 3_000, seed: 1 },
  );
});
