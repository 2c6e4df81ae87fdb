import { expect, test } from "vitest";
import { callerStats } from "./service-stats.ts";

test("services of the same name in two namespaces have their own response times", () => {
  for (let i = 0; i < 32; i++) callerStats.of("slow", "search", 0).times?.add(900);
  expect(["slow", "quick"].map((namespace) => callerStats.of(namespace, "search", 0).times?.p95)).toEqual([900, null]);
});
