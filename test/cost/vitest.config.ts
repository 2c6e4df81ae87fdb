import { join } from "node:path";
import { defineConfig } from "vitest/config";
import { failOnSkippedTests } from "../conventions/skipped-tests.ts";

export default defineConfig({
  root: join(import.meta.dirname, "../.."),
  plugins: [failOnSkippedTests()],
  test: { include: ["test/cost/*.cost.ts"], fileParallelism: false, env: { MPREG_PLATFORM_LIMITS: "strict" } },
});
