import { expect, test } from "vitest";
import { type RecordBody, recordBody } from "./catalog.ts";
import { bool, type Decoded, DecodeError, decode, encode, text } from "./codec.ts";
import { extension } from "./extension.ts";
import { NEWEST_VERSION as VERSION } from "./versions.ts";

const older = extension({ flag: bool }, { flag: false, unknown: "" });
const newer = extension({ flag: bool, provider: text(8) }, { flag: false, provider: "", unknown: "" });

test.each([
  [false, ""],
  [true, ""],
  [false, "gcp"],
  [true, "ü"],
])("WIRE-14: a build passes on a field that it does not know (%s, %j)", (flag, provider) => {
  const sent = encode(newer, { flag, provider, unknown: "" }, VERSION);
  const held = decode(older, sent, VERSION) as Decoded<typeof older>;
  expect(encode(older, held, VERSION)).toEqual(sent);
  expect(decode(newer, encode(older, { ...held, flag: !flag }, VERSION), VERSION)).toMatchObject({
    flag: !flag,
    provider,
  });
});

test("WIRE-14: any record keeps its extension", () => {
  const sent = Uint8Array.of(0, 2, 7, 255, 9, 5);
  const body = decode(recordBody, sent, VERSION) as RecordBody;
  expect(body).toMatchObject({ kind: "withdrawn", incarnation: 5 });
  expect(encode(recordBody, body, VERSION)).toEqual(sent);
  for (let length = 0; length < sent.length; length++)
    expect(decode(recordBody, sent.subarray(0, length), VERSION)).toBeInstanceOf(DecodeError);
});
