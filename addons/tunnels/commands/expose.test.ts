import { expect, test } from "vitest";
import { testEdge } from "../../../infra/cli/commands/edge.test-helper.ts";
import { clusterFileOf } from "./expose.ts";

const edge = testEdge();

test.each([
  ["3000", "http://localhost:3000"],
  [":3000", "http://localhost:3000"],
  ["10.0.0.5:8080", "http://10.0.0.5:8080"],
  ["https://nas.lan", "https://nas.lan"],
])("%s is the only address of the tunnel", (typed, url) => {
  const { tunnel, registration } = clusterFileOf(typed, { service: "web" });
  expect([tunnel, registration.endpoints]).toEqual([[url], [{ url: "tunnel://endpoint-1" }]]);
});

test.each([
  ["70000", {}, /the port/],
  ["tcp://localhost:5432", {}, /not with http/],
  ["3000", { service: "my web", id: "a" }, /^--service: /],
  ["3000", { place: "Nowhere 9" }, /^--place: .*Nowhere 9/],
  ["localhost:3000/app", {}, /^the address: .*a host and a port/],
  ["3000", { id: `\${HOME}` }, /^--id: /],
])("%s with %j is refused by the name of the flag", (typed, flags, message) => {
  expect(() => clusterFileOf(typed, { service: "web", ...flags })).toThrow(message);
});

test("--host with an agent's token says how to declare the site", async () => {
  edge.says = () => [403, { code: "forbidden", detail: "this needs the role viewer; the token has agent" }];
  const { error } = await edge.run("expose", "3000", "--service", "web", "--host", "web.localhost");
  expect(error?.message).toContain("leave out --host");
});
