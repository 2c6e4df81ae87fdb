import { expect, test } from "vitest";
import { contextAt } from "../../../base/machine/context.test-helper.ts";
import { rumor } from "../../../base/wire/catalog.ts";
import { DecodeError, decode, encode, text, uint } from "../../../base/wire/codec.ts";
import { type RecordKind, recordKind } from "../../../base/wire/record-kind.ts";
import { NEWEST_VERSION } from "../../../base/wire/versions.ts";
import { World } from "../federation.test-helper.ts";
import { planet } from "../planet.test-helper.ts";
import { contentOf, Kinds } from "./kinds.ts";

const noteRecord = recordKind({
  name: "note",
  tag: 200,
  since: NEWEST_VERSION,
  key: { prefix: "note/", slots: 2 },
  lifetime: "lasting",
  expiry: "never",
  isCompacted: false,
  isStored: true,
  quota: "catalog",
  reach: { abroad: (note) => ({ ...note, words: "" }) },
  priority: "normal",
  recovery: "republish",
  isVoidIfLost: false,
  fields: { slot: uint, words: text(16) },
});
const NOTE = { kind: "note", slot: 1, words: "hello" };

test("WIRE-13: hubs relay and store a record that none of them reads, as far as its kind declares", () => {
  const world = new World({ hubs: planet(2, 1), records: [noteRecord] });
  const noteAt = (hub: string) => {
    const held = world.registry(hub).storeFor(null).newest("r1-l1", "note/1");
    return held && contentOf(held.body);
  };
  world.run(5_000);
  const node = world.node("r1-l1");
  node.registry.publishRecord(NOTE, contextAt(world.now, world.outbox(node)));
  world.run(5_000);
  expect(["r1", "g", "r2", "r2-l1"].map(noteAt)).toEqual([NOTE, NOTE, NOTE, { ...NOTE, words: "" }]);
  world.kill("r1-l1");
  world.start("r1-l1");
  expect(noteAt("r1-l1")).toEqual(NOTE);
});

test("WIRE-13: a record fits only the key of its slot, and a lasting one is never withdrawn", () => {
  const kinds = new Kinds([noteRecord]);
  const fits = (key: string, slot: number) =>
    kinds.fits(key, { kind: "carried", of: noteRecord, record: { ...NOTE, ...{ slot } } });
  expect(fits("note/1", 1)).toBe(true);
  expect(fits("note/0", 1)).toBe(false);
  expect(fits("note/2", 2)).toBe(false);
  expect(kinds.fits("note/1", { kind: "withdrawn", incarnation: 0 })).toBe(false);
  expect(kinds.fits("later/1", { kind: "withdrawn", incarnation: 0 })).toBe(true);
});

test("WIRE-9: the cache gives no record to a reader that lacks its kind", () => {
  const sent = { origin: "a", seq: 1, ...new Kinds([noteRecord]).carry(NOTE) };
  const bytes = encode(rumor, sent, NEWEST_VERSION);
  expect(decode(rumor, bytes, NEWEST_VERSION, [noteRecord])).toBe(sent);
  expect(decode(rumor, bytes, NEWEST_VERSION)).toBeInstanceOf(DecodeError);
});

test.each<Partial<RecordKind>>([
  { tag: 2 },
  { tag: 256 },
  { name: "links" },
  { key: "summary" },
  { key: "a/b" },
  { since: NEWEST_VERSION + 1 },
  { recovery: "withdraw" },
])("a hub does not start with a kind that declares %j", (mistake) => {
  expect(() => new Kinds([{ ...noteRecord, ...mistake }])).toThrow(mistake.name ?? "note");
});
