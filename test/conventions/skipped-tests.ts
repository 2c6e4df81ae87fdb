/** A test skips itself on a machine that lacks what it needs. In CI that would hide it for good, so there it fails the run. */
import { relative } from "node:path";
import type { Plugin } from "vitest/config";
import type { Reporter, TestCase, Vitest } from "vitest/node";

interface AllowedSkip {
  readonly file: string;
  readonly title: string;
  readonly reason: string;
}

const ALLOWED: readonly AllowedSkip[] = [
  {
    file: "infra/base/runtime/files.test.ts",
    title: "a directory that may not be written in is refused",
    reason: "Root may write everywhere. The test runs on GitHub, where `npm test` does not run as root.",
  },
];

/** Every vitest configuration has this plugin. It adds a reporter, and so leaves the choice of the others to vitest and the user. */
export function failOnSkippedTests(allowed: readonly AllowedSkip[] = ALLOWED): Plugin {
  return {
    name: "fail-on-skipped-tests",
    configureVitest({ vitest }) {
      const { reporters } = vitest.config;
      // The hook runs once for each project.
      if (process.env.CI && !reporters.some((reporter) => reporter instanceof SkipReporter))
        reporters.push(new SkipReporter(vitest, allowed));
    },
  };
}

class SkipReporter implements Reporter {
  readonly #vitest: Vitest;
  readonly #allowed: readonly AllowedSkip[];

  constructor(vitest: Vitest, allowed: readonly AllowedSkip[]) {
    this.#vitest = vitest;
    this.#allowed = allowed;
  }

  onTestRunEnd: NonNullable<Reporter["onTestRunEnd"]> = (modules) => {
    const filter = this.#vitest.getGlobalTestNamePattern();
    const skipped = modules
      // A hook that fails skips the tests behind it, and is reported already.
      .filter((module) => module.ok())
      .flatMap((module) => [...module.children.allTests("skipped")])
      .filter((test) => filter === undefined || filter.test(test.fullName))
      .filter((test) => !this.#allowed.some(({ file, title }) => file === this.#fileOf(test) && title === test.name));
    if (skipped.length === 0) return;
    process.exitCode = 1;
    for (const test of skipped) this.#vitest.logger.error(` FAIL  ${this.#fileOf(test)} > ${test.fullName}: skipped`);
    this.#vitest.logger.error(
      "No test may be skipped in CI. Provide what it needs, or list it with a reason in test/conventions/skipped-tests.ts.",
    );
  };

  #fileOf(test: TestCase): string {
    return relative(this.#vitest.config.root, test.module.moduleId);
  }
}
