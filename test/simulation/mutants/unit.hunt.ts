import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { createVitest } from "vitest/node";
import { infect } from "./mutant.ts";
import { UNIT_MUTANTS } from "./unit-mutants.ts";

const root = join(import.meta.dirname, "../../..");

test.each(UNIT_MUTANTS.map((mutant) => [mutant.name, mutant] as const))(
  "a unit test catches a hub that %s",
  async (_, mutant) => {
    const file = join(root, mutant.file);
    const infected = infect(mutant, readFileSync(file, "utf8"));
    const vitest = await createVitest(
      {
        root,
        config: false,
        watch: false,
        include: [mutant.tests],
        testNamePattern: `${mutant.rule}:`,
        setupFiles: ["test/seeded.test-helper.ts"],
        // A timeout must not count as a catch.
        testTimeout: 0,
        // The cache knows only the file on disk, and would return another mutant.
        fsModuleCache: false,
        reporters: [{}],
      },
      { plugins: [{ name: "mutant", load: (id) => (id === file ? infected : null) }] },
    );
    onTestFinished(() => vitest.close());
    const { testModules } = await vitest.start();
    expect(testModules.flatMap(({ children }) => [...children.allTests("failed")]).length).toBeGreaterThan(0);
  },
);
