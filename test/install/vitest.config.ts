import { defineConfig } from "vitest/config";

export default defineConfig({
  test: {
    include: ["test/install/*.install.ts"],
    globalSetup: "test/install/setup.ts",
    fileParallelism: false,
    expect: { poll: { timeout: 120_000, interval: 250 } },
    testTimeout: 600_000,
    hookTimeout: 600_000,
  },
});
