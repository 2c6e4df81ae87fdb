import { createServer } from "node:http";
import { expect, onTestFinished, test } from "vitest";
import { listen } from "../../base/runtime/listen.ts";
import { controlsOf, ORDER_PATH } from "./controls.ts";

/** A region whose group accepts writes at once. Its hub has all records from the third question about its health. */
async function slowRegion(isCut: boolean | "no orders"): Promise<{ ready(): Promise<void>; healthAnswers: object[] }> {
  const stages = [{ synced: false }, { synced: true, missing_hubs: ["top"] }];
  const healthAnswers: object[] = [];
  const server = createServer(({ url }, response) => {
    if (url === ORDER_PATH && isCut === "no orders") return void response.writeHead(404).end();
    if (url === ORDER_PATH) return void response.end(JSON.stringify({ isCut }));
    if (url !== "/hubs/one/health") return void response.writeHead(412).end('{"code":"version_mismatch"}');
    const stage = stages.shift() ?? { synced: true };
    healthAnswers.push(stage);
    response.end(JSON.stringify({ node_id: "one", status: "healthy", ...stage }));
  });
  onTestFinished(() => void server.close());
  const url = `http://127.0.0.1:${await listen(server, 0)}`;
  const groups = [{ id: "eu", scope: "region:eu", edges: [url] }];
  const { ready } = controlsOf({ regions: { eu: url }, hubs: { eu: ["one"] }, groups, readyWithinMs: 0, token: "t" });
  return { ready, healthAnswers };
}

test("ready waits until the hubs have each other's records", async () => {
  const { ready, healthAnswers } = await slowRegion(false);
  await ready();
  expect(healthAnswers.at(-1)).toEqual({ synced: true });
});

test("ready also waits for a region whose main module a test has replaced", async () => {
  const { ready, healthAnswers } = await slowRegion("no orders");
  await ready();
  expect(healthAnswers.at(-1)).toEqual({ synced: true });
});

test("ready does not wait for records while a region is cut off", async () => {
  const { ready, healthAnswers } = await slowRegion(true);
  await ready();
  expect(healthAnswers).toEqual([]);
});
