import { expect, test } from "vitest";
import { CORE_KINDS, type RecordBody, recordBody } from "../../hub-core/base/wire/catalog.ts";
import { type Codec, decode, encode } from "../../hub-core/base/wire/codec.ts";
import { encodeFrames } from "../../hub-core/base/wire/frame.ts";
import { type Message, message, messageSince } from "../../hub-core/base/wire/messages.ts";
import { HELLO_VERSION, NEWEST_VERSION, OLDEST_VERSION } from "../../hub-core/base/wire/versions.ts";
import { Kinds } from "../../hub-core/catalog/registry/records/kinds.ts";
import { RECORD_KINDS } from "../../hub-core/features.ts";
import { MESSAGES, RECORDS } from "./wire-samples.ts";

const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString("hex");

/** Also checks that each version reads what it has written. */
function encodings<T>(codec: Codec<T>, value: T, firstVersion: number): Record<number, string> {
  const changes: Record<number, string> = {};
  for (let version = firstVersion; version <= NEWEST_VERSION; version++) {
    const bytes = encode(codec, value, version);
    const read = decode(codec, bytes, version, RECORD_KINDS) as T;
    expect(encode(codec, read, version)).toEqual(bytes);
    if (version === NEWEST_VERSION) expect(read).toEqual(value);
    if (hex(bytes) !== Object.values(changes).at(-1)) changes[version] = hex(bytes);
  }
  return changes;
}

/** Leaves out the encodings that only `hub-core/migrations` reads. */
function supported(bytes: Readonly<Record<number, string>>): Record<number, string> {
  return Object.fromEntries(
    Object.entries(bytes).map(([version, text]) => [Math.max(OLDEST_VERSION, Number(version)), text]),
  );
}

test.each(Object.entries(RECORDS))("WIRE-12: the record %s keeps its bytes", (kind, { sample, bytes }) => {
  const record = { kind, ...sample };
  const body = kind in CORE_KINDS ? (record as RecordBody) : new Kinds(RECORD_KINDS).carry(record).body;
  expect(encodings(recordBody, body, OLDEST_VERSION)).toEqual(supported(bytes));
});

test.each(Object.entries(MESSAGES))("WIRE-12: the message %s keeps its bytes", (kind, { sample, bytes }) => {
  const value = { kind, ...sample } as Message;
  expect(encodings(message, value, messageSince(value.kind))).toEqual(bytes);
});

test("WIRE-12: a frame keeps its header", () => {
  const { sample, bytes } = MESSAGES.hello;
  for (const version of [HELLO_VERSION, OLDEST_VERSION, NEWEST_VERSION]) {
    const { frames } = encodeFrames([{ kind: "hello", ...sample }], { version, maxBytes: 65_536, compression: false });
    expect(frames.map(hex)).toEqual([hex(Uint8Array.of(0x4d, version, 0)) + bytes[17]]);
  }
});

test("WIRE-12: a new kind needs a new protocol version, because released hubs would reject its frames", () => {
  const isReleased = ({ bytes }: { bytes: Record<number, string> }): boolean =>
    // Tag 9 is the withdrawal that older versions get in place of a record.
    Object.entries(bytes).some(([version, text]) => Number(version) <= 11 && !/^09(00)?$/.test(text));
  expect(Object.values(RECORDS).filter(isReleased)).toHaveLength(23);
  expect(Object.values(MESSAGES).filter(({ bytes }) => 17 in bytes)).toHaveLength(47);
});

test("WIRE-12: NEWEST_VERSION in versions.ts covers every message, so that links can send it", () => {
  const kinds = Object.keys(MESSAGES) as Message["kind"][];
  expect(kinds.filter((kind) => messageSince(kind) > NEWEST_VERSION)).toEqual([]);
});

test("WIRE-12: every kind that a hub is given has a sample", () => {
  expect(RECORD_KINDS.map(({ name }) => name).filter((name) => !(name in RECORDS))).toEqual([]);
});
