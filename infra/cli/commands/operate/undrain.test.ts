import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { Command } from "commander";
import { expect, onTestFinished, test } from "vitest";
import { undrainCommand } from "./drain.ts";

test("undrain brings back the hub of a node that lists no hubs, because it has left", async () => {
  const changes: string[] = [];
  const node = createServer(({ method, url = "" }, response) => {
    if (method !== "GET") changes.push(url);
    const read = url === "/health" ? { node_id: "hub-1", region: "east" } : { code: "hub_left" };
    response.writeHead(method === "GET" ? 503 : 200, { "content-type": "application/json" });
    response.end(JSON.stringify(method === "GET" ? read : { hub_id: "hub-1" }));
  }).listen(0, "127.0.0.1");
  onTestFinished(() => node.close().closeAllConnections());
  await once(node, "listening");
  const flags = ["--url", `http://127.0.0.1:${(node.address() as AddressInfo).port}`, "--token", "admin"];
  const undrain = (name: string) => undrainCommand(new Command()).parseAsync([name, ...flags], { from: "user" });
  await expect(undrain("hub-2")).rejects.toThrow("hub_left");
  await undrain("East");
  expect(changes).toEqual([expect.stringContaining("/hubs/hub-1/admin/")]);
});
