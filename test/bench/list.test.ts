import { readdirSync } from "node:fs";
import { expect, test } from "vitest";
import { BENCHMARKS, splitArguments } from "./list.ts";

const HELPERS = ["list.ts", "main.ts", "process-use.ts", "table.ts"];

test("the list has exactly the programs of this folder", () => {
  const programs = readdirSync(import.meta.dirname).filter(
    (file) => /^[\w-]+\.ts$/.test(file) && !HELPERS.includes(file),
  );
  expect(Object.keys(BENCHMARKS).sort()).toEqual(programs.map((file) => file.replace(".ts", "")).sort());
});

test.each([
  ["--quick edge mirror", ["edge", "mirror"], ["--quick"]],
  ["soak --minutes 10", ["soak"], ["--minutes", "10"]],
  ["--minutes=10 soak --json soak-regions", ["soak", "soak-regions"], ["--minutes=10", "--json"]],
])("%s is split into names and options", (line, names, options) => {
  expect(splitArguments(line.split(" "))).toEqual({ names, options });
});
