import { expect, test } from "vitest";
import { USER_AGENT as CLIENT_USER_AGENT } from "../client/user-agent.ts";
import manifest from "../package.json" with { type: "json" };
import { SOFTWARE_VERSION, USER_AGENT } from "./version.ts";

test("hubs say the version that package.json says", () => {
  expect(SOFTWARE_VERSION).toBe(manifest.version);
});

test("hubs, edges and clients identify themselves as mpreg/VERSION", () => {
  for (const userAgent of [USER_AGENT, CLIENT_USER_AGENT]) expect(userAgent).toBe(`mpreg/${manifest.version}`);
});
