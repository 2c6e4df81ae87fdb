import { expect, test } from "vitest";
import { declarationSchema } from "./declaration-schema.ts";
import { serviceHostsOf, visitorOf } from "./service-hosts.ts";

test.each([
  [["a.localhost", "*.a.test", "a.test"], undefined, "http://10.0.0.5/up", "a.test"],
  [["a.test"], undefined, "https://copy.test/up", null],
  [["a.test"], "site", "https://copy.test/up", "a.test"],
  [["a.test"], "site", "https://copy.test:9000/up", undefined],
  [["*.a.test"], undefined, "http://10.0.0.5/up", null],
  [["*.a.test"], "site", "http://10.0.0.5/up", "www.a.test"],
])("with the hosts %s and host_header %s, a check of %s sends %s", (hosts, host_header, url, sent) => {
  const declared = declarationSchema.parse({
    sites: [{ hosts, service: "web" }],
    services: [{ name: "web", host_header }],
  });
  const cluster = {
    services: [{ name: "web" }],
    endpoints: [{ url: "http://10.0.0.5" }, { url: "https://copy.test" }],
  };
  expect(visitorOf(url, undefined, cluster, serviceHostsOf(declared))?.host).toBe(sent);
});
