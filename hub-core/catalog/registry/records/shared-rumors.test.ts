import { expect, test } from "vitest";
import { parseExactly } from "../../../base/json/exact-json.ts";
import type { Json } from "../../../base/types.ts";
import { type Rumor, recordKeys, rumor as rumorCodec } from "../../../base/wire/catalog.ts";
import { decode, encode } from "../../../base/wire/codec.ts";
import { NEWEST_VERSION } from "../../../base/wire/versions.ts";
import { clusterRecord } from "./records.test-helper.ts";
import { sharedCluster, sharedRumor } from "./shared-rumors.ts";

function rumor(metadata: Json, seq = 1): Rumor {
  const body = clusterRecord({ metadata });
  return { origin: "h", seq, key: recordKeys.cluster("c"), priority: "normal", expiresAt: null, body };
}

const metadataText = ({ body }: Rumor): string => JSON.stringify(body.kind === "cluster" && body.metadata);

test("hubs that read the same record one after the other hold one copy of it", () => {
  const bytes = encode(rumorCodec, rumor({ a: [1, { b: null }] }), NEWEST_VERSION);
  const read = () => structuredClone(decode(rumorCodec, bytes, NEWEST_VERSION)) as Rumor;
  const first = read();
  const second = read();
  expect(first).not.toBe(second);
  expect(sharedRumor(second)).toBe(sharedRumor(first));
});

test.each([
  ["a newer one", rumor({ a: 1 }), rumor({ a: 1 }, 2)],
  ["another value", rumor({ a: 1 }), rumor({ a: 2 })],
  ["another order of names", rumor({ a: 1, b: 2 }), rumor({ b: 2, a: 1 })],
  ["more digits than JavaScript keeps", rumor(parseExactly("[2.10]")), rumor(parseExactly("[2.1]"))],
  ["a list for an object", rumor(["x"]), rumor({ 0: "x" })],
])("a record that differs is never replaced by the one that is shared: %s", (_, one, other) => {
  for (const each of [one, other, one]) {
    const held = sharedRumor(each);
    expect(held).toEqual(each);
    expect(metadataText(held)).toBe(metadataText(each));
  }
});

test("a hub that catches up after another one shares the 47,000 cluster and audit records of the largest federation", () => {
  const read = (): Rumor[] =>
    Array.from({ length: 47_000 }, (_, seq) => ({
      ...{ origin: "far", seq, key: recordKeys.cluster(`c${seq}`), priority: "normal", expiresAt: null },
      body: { kind: "withdrawn", incarnation: 0 },
    }));
  const first = read().map(sharedRumor);
  const copies = read().filter((each, i) => sharedRumor(each) !== first[i]);
  // Only records with the same hash displace each other.
  expect(copies.length).toBeLessThan(10);
});

test("a compaction frees the records that no hub has released", () => {
  sharedRumor({ ...rumor({ a: 1 }), origin: "evicted" });
  expect(sharedCluster("evicted", "c")).toBeDefined();
  const body = { kind: "compaction", from: 0, upTo: 5, at: 0 } as const;
  sharedRumor({ ...rumor(null), origin: "evicted", key: "compaction", seq: 9, body });
  expect(sharedCluster("evicted", "c")).toBeUndefined();
});
