import { expect, test } from "vitest";
import { SharedValues } from "./shared-values.ts";

interface Text {
  readonly text: string;
}

const poolOf = (maxValues: number, maxBytes: number) =>
  new SharedValues<Text>({ maxValues, maxBytes, sizeOf: ({ text }) => text.length });
const is =
  (text: string) =>
  (held: Text): boolean =>
    held.text === text;

test("an equal value is found, and another one with the same hash is not", () => {
  const pool = poolOf(10, 1_000);
  const first = pool.keep(7, { text: "a" });
  expect(pool.find(7, is("a"))).toBe(first);
  expect(pool.find(7, is("b"))).toBeUndefined();
  pool.keep(7, { text: "b" });
  expect(pool.find(7, is("a"))).toBeUndefined();
  expect(pool).toMatchObject({ size: 1, bytes: 1 });
});

test("the oldest values are dropped at either limit", () => {
  const pool = poolOf(3, 10);
  for (const text of ["a", "b", "c", "d"]) pool.keep(text.charCodeAt(0), { text });
  expect(pool).toMatchObject({ size: 3, bytes: 3 });
  expect(pool.find("a".charCodeAt(0), is("a"))).toBeUndefined();
  pool.keep(1, { text: "x".repeat(9) });
  expect(pool).toMatchObject({ size: 2, bytes: 10 });
  pool.keep(2, { text: "y".repeat(11) });
  expect(pool).toMatchObject({ size: 0, bytes: 0 });
});

test("a hash of 32 bits finds its value", () => {
  const pool = poolOf(3, 10);
  const value = pool.keep(0xffff_ffff, { text: "a" });
  expect(pool.find(0xffff_ffff, is("a"))).toBe(value);
});
