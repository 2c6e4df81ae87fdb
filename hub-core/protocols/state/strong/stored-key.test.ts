import { expect, test } from "vitest";
import { Reader, Writer } from "../../../base/wire/bytes.ts";
import { KeySpace } from "./key-space.ts";
import { Leases } from "./leases.ts";
import { readContents, writeContents } from "./stored-form.ts";

function spaceOf(keys: number, value: string): KeySpace {
  const space = new KeySpace(new Leases());
  for (let i = 0; i < keys; i++) space.put(`key-${i}`, value, null);
  return space;
}

function copies(spaces: readonly KeySpace[]): number {
  return new Set(spaces.flatMap((space) => [...space.sorted].map((key) => space.get(key)))).size;
}

test("replicas in one process hold one copy of each key, whether they applied the log or read a snapshot", () => {
  const spaces = [spaceOf(500, "1"), spaceOf(500, "1")];
  for (let i = 0; i < 3; i++) {
    const writer = new Writer(2);
    writeContents(writer, spaces[0] as KeySpace, new Leases());
    spaces.push(readContents(new Reader(writer.finish(), 2)).space);
  }
  expect(copies(spaces)).toBe(500);
  expect(copies([...spaces, spaceOf(500, "2")])).toBe(1_000);
});
