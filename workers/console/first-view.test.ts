import { expect, test } from "vitest";
import { firstView } from "./first-view.ts";

const WEB = { name: "web" };
const SHOP = { sites: [{}], services: [WEB] };

test("a federation without sites opens on the map", () => {
  expect(firstView({ sites: [], services: [] }, null)).toBe("map");
  expect(firstView({ sites: [], services: [WEB] }, [WEB])).toBe("map");
});

test("a federation with a site opens on its sites, unless a cluster offers an undeclared service", () => {
  expect(firstView(SHOP, [])).toBe("sites");
  expect(firstView(SHOP, [WEB])).toBe("sites");
  expect(firstView(SHOP, [WEB, { name: "search" }])).toBe("map");
});

test("no view opens while a list is loading that could change the choice", () => {
  expect([firstView(null, [WEB]), firstView(SHOP, null)]).toEqual([null, null]);
});
