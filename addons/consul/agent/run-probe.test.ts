import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { USER_AGENT } from "../../../client/user-agent.ts";
import { PLAIN_GET } from "../formats/index.ts";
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

test("an HTTP check accepts lines without a carriage return, and follows a redirect unless that is disabled", async () => {
  const server = createServer(({ url, socket }) => {
    socket.end(url === "/" ? "HTTP/1.0 302 Found\nLocation: /up\n\n" : "HTTP/1.0 200 OK\n\nok\n");
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  const probe = { ...PLAIN_GET, url, intervalMs: 10_000, timeoutMs: 10_000 };
  expect(await runProbe(probe)).toMatchObject({ status: "passing" });
  expect(await runProbe({ ...probe, ignoresRedirects: true })).toEqual({
    status: "critical",
    output: `HTTP GET ${url}: 302`,
  });
});
