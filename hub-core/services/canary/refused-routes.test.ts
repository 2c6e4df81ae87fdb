import { expect, test } from "vitest";
import { kindOfRequest } from "../traffic/kinds.ts";
import type { Sample } from "../traffic/samples.ts";
import { PATIENCE_MS } from "./cohorts.ts";
import { RefusedRoutes } from "./refused-routes.ts";

const ORDERS = kindOfRequest("GET", "/api/orders", "");
const SCRIPT = { kind: kindOfRequest("GET", "/assets/app.js", "") };

test.each<[string, Partial<Sample>, Partial<Sample>, number, boolean]>([
  ["to several visitors", {}, {}, 0, true],
  ["to several people with one sticky key", {}, { visitor: 0 }, 0, true],
  ["to one visitor", {}, { visitor: 0, client: 0 }, 0, false],
  ["at the old version too", { result: "refused" }, {}, 0, false],
  ["as a file of the old build", SCRIPT, SCRIPT, 0, false],
  ["long ago", {}, {}, PATIENCE_MS + 1, false],
])("CANARY-10: a route that is refused %s holds a step, or does not", (_, old, fresh, now, holds) => {
  const routes = new RefusedRoutes();
  for (let visitor = 0; visitor < 5; visitor++) {
    const request = { kind: ORDERS, visitor, client: visitor, at: 0 };
    routes.add("old", { ...request, result: "served", ...old } as Sample);
    routes.add("new", { ...request, result: "refused", ...fresh } as Sample);
  }
  expect(routes.hasAny(now)).toBe(holds);
});
