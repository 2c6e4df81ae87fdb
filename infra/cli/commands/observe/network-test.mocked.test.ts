import { expect, test, vi } from "vitest";
import { programFor } from "../../program.ts";
import { testEdge } from "../edge.test-helper.ts";

vi.mock("../../../../addons/servers/node/node-access.ts", () => ({
  localNode: async () => ({ url: "http://127.0.0.1:1", isRunning: true }),
  nodeToken: async () => "t",
}));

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

test("on a node, a missing --target is named, and no planet is suggested", async () => {
  const args = ["network-test", "--state-dir", "no-planet"];
  await expect((await programFor(args)).parseAsync(args, { from: "user" })).rejects.toThrow("--target HOST:PORT");
});
