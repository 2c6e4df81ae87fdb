import { expect, expectTypeOf, test } from "vitest";
import { z } from "zod";
import { group, groupIfWritten, requiredSetting, type SettingKey, sectionSchemas, setting } from "./declare-setting.ts";
import { seconds } from "./units.ts";

const meaning = "A sample.";
const sample = group({
  waitMs: setting("a.wait", { schema: seconds(0, 9), default: 2, profiles: { economy: 0 }, meaning }),
  mode: setting("a.mode", { schema: z.enum(["x", "y"]), default: "x", meaning }),
  length: setting("b.text", { schema: z.string(), default: null, convert: (text) => text.length, meaning }),
  peer: groupIfWritten("a.peer", { id: requiredSetting("a.peer.id", { schema: z.int(), meaning }) }),
});

const flag = (name: string): readonly SettingKey[] =>
  setting(name, { schema: z.boolean(), default: null, meaning }).keys;

test("a written value overrides the profile's default, which overrides the usual one", () => {
  expect(sample.resolve({ written: {}, profile: "responsive" }).waitMs).toBe(2_000);
  expect(sample.resolve({ written: {}, profile: "economy" }).waitMs).toBe(0);
  expect(sample.resolve({ written: { a: { wait: 0.25 } }, profile: "economy" }).waitMs).toBe(250);
});

test("a field is null only if its default is null, or if the file lacks its mapping", () => {
  const empty = sample.resolve({ written: { a: {} }, profile: null });
  expect(empty).toEqual({ waitMs: 2_000, mode: "x", length: null, peer: null });
  expect(sample.resolve({ written: { a: { peer: { id: 7 } }, b: { text: "" } }, profile: null })).toMatchObject({
    length: 0,
    peer: { id: 7 },
  });
  expectTypeOf(empty).toEqualTypeOf<{
    readonly waitMs: number;
    readonly mode: "x" | "y";
    readonly length: number | null;
    readonly peer: { readonly id: number } | null;
  }>();
});

test("the schema refuses an unknown key, and a mapping without its required key", () => {
  const schema = z.strictObject(sectionSchemas(sample.keys));
  const files = [{}, { a: { peer: { id: 1 } } }, { a: { peer: {} } }, { a: { text: "" } }];
  expect(files.map((file) => schema.safeParse(file).success)).toEqual([true, true, false, false]);
});

test("a key that is declared twice is named in an error", () => {
  expect(() => sectionSchemas([flag("a.b"), flag("a.b")].flat())).toThrow("a.b is declared once");
  expect(() => sectionSchemas([flag("a.b"), flag("a.b.c")].flat())).toThrow("a.b is declared once");
});
