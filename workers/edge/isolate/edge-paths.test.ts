import { expect, test } from "vitest";
import type { Deployment } from "../../../durable-objects/deployment/index.ts";
import { EdgePaths } from "./edge-paths.ts";

const dublin = { id: "eu", coordinates: { latitude: 53.35, longitude: -6.26 } } as Deployment["region"];

test("on Cloudflare, a call without a data centre is never attributed to the region's coordinates", () => {
  const paths = new EdgePaths(dublin, true);
  expect(paths.locate(undefined)).toBeNull();
  expect(paths.locate("SIN")?.longitude).toBeGreaterThan(100);
  expect(paths.locate(undefined)?.longitude).toBeGreaterThan(100);
  expect(new EdgePaths(dublin, false).locate(undefined)).toEqual(dublin.coordinates);
});
