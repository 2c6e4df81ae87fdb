import { expect, test } from "vitest";
import { testEdge } from "../edge.test-helper.ts";

const edge = testEdge();

test.each([
  [{}, "All hubs and edges enforce this now"],
  [{ may_route_until: "2027-01-01T00:00:16.000Z" }, "flags may still work until 2027-01-01T00:00:16.000Z"],
])("token revoke explains the answer %j", async (more, text) => {
  edge.says = () => [201, { subject: "ada", ...more }];
  expect((await edge.run("token", "revoke", "--subject", "ada")).out).toContain(text);
});
