import { defineConfig } from "vitest/config";

export default defineConfig({
  test: {
    include: ["test/console/*.browser.ts"],
    fileParallelism: false,
    testTimeout: 240_000,
    hookTimeout: 150_000,
  },
});
