import { expect, test, vi } from "vitest";
import { differenceOf } from "../../../../hub-core/apply/difference.ts";
import { findPlace } from "../../../../hub-core/base/config/places.ts";
import type { Declaration } from "../../../../hub-core/services/declaration/declaration.ts";
import { declarationIn } from "./apply.ts";
import { changeLines } from "./changes-text.ts";

vi.mock("../../../../hub-core/base/config/places.ts", { spy: true });

const PLACES = ["London", "Tokyo", "Nairobi", "Chicago"];

test("an apply of 2,000 clusters searches for each place once, and summarises the difference", async () => {
  const clusters = Array.from({ length: 2_000 }, (_, i) => ({
    id: `web-${i}`,
    place: PLACES[i % PLACES.length],
    endpoints: [`http://web-${i}.internal`],
  }));
  const services = Array.from({ length: 20 }, (_, i) => ({
    name: `app-${i}`,
    clusters: clusters.slice(100 * i, 100 * (i + 1)),
  }));
  const file = JSON.stringify({ sites: [], services });
  const declaration = (await declarationIn("sites.yaml", file)) as Declaration;
  expect(vi.mocked(findPlace).mock.calls.flat()).toEqual(PLACES);

  const changes = differenceOf({ ...declaration, services: [] }, declaration);
  expect(changes).toHaveLength(2_020);
  vi.mocked(findPlace).mockClear();
  const lines = changeLines(changes);
  expect(lines).toContain("    endpoints: http://web-{0–1999}.internal");
  expect(lines.length).toBeLessThan(100);
  expect(vi.mocked(findPlace).mock.calls.length).toBeLessThanOrEqual(PLACES.length);
});
