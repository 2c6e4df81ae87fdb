import { expect, test } from "vitest";
import { cluster, declaration, service } from "../../apply/sites.test-helper.ts";
import { declarationContradictions } from "../../services/declaration/contradictions.ts";
import { urlsOf } from "../../services/declaration/observed.ts";
import { targetsOf } from "./targets.ts";

test("INC-16: the names and addresses of examples are not checked", () => {
  const hosts = ["a.example", "www.example.com", "a.test", "a.localhost", "192.0.2.1", "*.a.internal", "a.internal"];
  expect(urlsOf({ hosts })).toEqual(["https://a.internal", "http://a.internal"]);
  expect(urlsOf({ hosts, outside_check: false })).toEqual([]);
  const own = cluster("b", "east", { endpoints: [{ url: "https://b.internal/app" }] });
  const file = declaration([service("web", [cluster("a", "east"), own], { host_header: "site" })]);
  expect([...targetsOf([file]).values()]).toMatchObject([
    { url: "https://b.internal", certificateOf: "web.default.test" },
  ]);
});

test("INC-16: a namespace with many sites leaves room for the others", () => {
  const sites = Array.from({ length: 500 }, (_, i) => ({ hosts: [`s${i}.internal`], service: "web", paths: [] }));
  const targets = targetsOf([
    { ...declaration([]), sites: sites.slice(1) },
    { ...declaration([], "team"), sites: sites.slice(0, 1) },
  ]);
  expect([targets.size, targets.has("https://s0.internal")]).toEqual([256, true]);
});

test.each([
  ["https://A.Shop.example:8443/", 0],
  ["https://other.example", 1],
  ["https://a.shop.example/health", 1],
])("outside_check: %s has %i errors", (outside_check, errors) => {
  const sites = [{ hosts: ["*.shop.example"], service: "web", paths: [], outside_check }];
  expect(declarationContradictions({ ...declaration([service("web", [])]), sites })).toHaveLength(errors);
});
