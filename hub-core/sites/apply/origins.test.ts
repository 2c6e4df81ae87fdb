import { expect, test } from "vitest";
import { originsAfter } from "../../base/network/site-hosts.ts";
import { clusterView, MemoryCatalog } from "../../catalog/routing/testing/memory-catalog.ts";
import type { DeclaredService } from "../declaration/declaration.ts";
import { originsOf } from "./origins.ts";

test("only plain HTTP servers without a name get a site's Host, whether they are declared or registered", () => {
  const declared = ["http://10.0.0.1:80/app", "http://LOCALHOST:3000", "https://10.0.0.2", "http://10.0.0.3.example"];
  const service = { name: "api", clusters: [{ id: "declared", endpoints: declared.map((url) => ({ url })) }] };
  const declaration = { namespace: "default", sites: [], pages: {}, services: [service as unknown as DeclaredService] };
  const catalog = new MemoryCatalog();
  for (const [namespace, url] of Object.entries({ default: "http://[fd00::1]:81", other: "http://10.0.0.4" }))
    catalog.putCluster(clusterView(namespace, { record: { namespace, endpoints: [{ url, weight: 1 }] } }));
  expect(originsOf([declaration], catalog)).toEqual([
    "http://10.0.0.1",
    "http://[fd00::1]:81",
    "http://localhost:3000",
  ]);
});

test("a server that leaves or returns does not replace the site processes, but a new one does", () => {
  const known = ["http://10.0.0.1", "http://10.0.0.2"];
  expect(originsAfter(known, ["http://10.0.0.2"])).toBe(known);
  expect(originsAfter(known, ["http://10.0.0.3"])).toEqual(["http://10.0.0.3", ...known]);
});
