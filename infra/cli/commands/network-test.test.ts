import { expect, test } from "vitest";
import { testEdge } from "./edge.test-helper.ts";

const edge = testEdge();

test("an edge elsewhere is named as for other commands, and its health asked with the token", async () => {
  edge.says = () => [200, { status: "healthy" }];
  const { out } = await edge.run("network-test", "--json");
  expect(JSON.parse(out)).toMatchObject({
    steps: [{ step: "name" }, { step: "tcp" }, {}, { detail: expect.stringContaining("healthy") }, {}],
  });
  const health = edge.asked.find(({ url }) => url === "/health");
  expect(health?.headers.authorization).toBe("Bearer t");
});

test("another kind of server is reported as not a hub, and the WebSocket step is skipped", async () => {
  edge.says = (_, response) => void response.writeHead(404).end("only /metrics");
  const { out } = await edge.run("network-test", "--json");
  expect(JSON.parse(out).steps.slice(3)).toMatchObject([
    { verdict: "failed", detail: expect.stringContaining("not a hub's port") },
    { verdict: "skipped" },
  ]);
});
