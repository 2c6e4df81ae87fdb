import { expect, test } from "vitest";
import { CALLER_STATS } from "./service-stats.ts";

test("services of the same name in two namespaces have their own response times", () => {
  for (let i = 0; i < 32; i++) CALLER_STATS.of("slow", "search").times?.add(900);
  expect(["slow", "quick"].map((namespace) => CALLER_STATS.of(namespace, "search").times?.p95)).toEqual([900, null]);
});
