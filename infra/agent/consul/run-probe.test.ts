import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { USER_AGENT } from "../../../client/user-agent.ts";
import { runProbe } from "./run-probe.ts";

test("an HTTP check sends our User-Agent, unless its definition has one", async () => {
  const received: unknown[] = [];
  const server = createServer(({ headers }, response) => {
    received.push(headers["user-agent"]);
    response.end();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  const probe = { url, method: "GET", body: "", verifiesTls: true, intervalMs: 10_000, timeoutMs: 10_000 };
  await runProbe({ ...probe, headers: [] });
  await runProbe({ ...probe, headers: [["User-Agent", "mine"]] });
  expect(received).toEqual([USER_AGENT, "mine"]);
});
