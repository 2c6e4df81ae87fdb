import { defineConfig } from "vitest/config";
import { failOnSkippedTests } from "../../conventions/skipped-tests.ts";
import { CACHED } from "../../loading.ts";

export default defineConfig({
  plugins: [failOnSkippedTests()],
  test: { include: ["test/**/*.hunt.ts"], env: CACHED, testTimeout: 300_000, maxConcurrency: 2 },
});
