import { cloudflareTest } from "@cloudflare/vitest-plugin";
import { miniflareFederation } from "mpreg/testing";
import { defineConfig } from "vitest/config";

export default defineConfig({
  plugins: [
    cloudflareTest(async () => ({
      wrangler: { configPath: "./wrangler.jsonc" },
      miniflare: (await miniflareFederation()).vitest,
      // Otherwise the runtime reports each killed hub as an uncaught exception.
      verbose: false,
    })),
  ],
  test: { hookTimeout: 120_000, testTimeout: 120_000, expect: { poll: { timeout: 60_000 } } },
});
