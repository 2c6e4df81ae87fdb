import { readFileSync } from "node:fs";
import { join } from "node:path";
import { transform } from "esbuild";
import { expect, test } from "vitest";
import { infect } from "./mutant.ts";
import { MUTANTS } from "./mutants.ts";
import { UNIT_MUTANTS } from "./unit-mutants.ts";

const ROOT = join(import.meta.dirname, "../../..");

test("there are at least eighty mutants, and each still changes its line and compiles", async () => {
  expect(MUTANTS.length).toBeGreaterThanOrEqual(80);
  for (const mutant of [...MUTANTS, ...UNIT_MUTANTS]) {
    const source = readFileSync(join(ROOT, mutant.file), "utf8");
    const infected = infect(mutant, source);
    expect(infected).not.toBe(source);
    await transform(infected, { loader: "ts", sourcefile: mutant.name });
  }
});
