import { createServer, type RequestListener } from "node:http";
import { expect, onTestFinished, test } from "vitest";
import { listen } from "../runtime/listen.ts";
import { awaitSpread, edgeProbe, siteProbe } from "./spreading.ts";

async function serving(answer: RequestListener): Promise<string> {
  const server = createServer(answer);
  onTestFinished(() => server.close().closeAllConnections());
  return `http://127.0.0.1:${await listen(server, 0)}`;
}

test("each request has its own connection, so that one machine in twenty is found", async () => {
  const machines = new Map<unknown, number>();
  const url = await serving(({ socket }, response) => {
    if (!machines.has(socket)) machines.set(socket, machines.size + 1);
    response.writeHead((machines.get(socket) ?? 0) % 20 === 0 ? 404 : 200).end();
  });
  const stop = new AbortController();
  const spread = await awaitSpread([edgeProbe(url)], {
    withinMs: 60_000,
    signal: stop.signal,
    onPage: () => stop.abort(),
  });
  expect(spread.unsettled).toEqual([expect.stringContaining("status 404")]);
});

test.each([
  [404, "<title>Page not found</title>", true],
  [404, "error code: 1042", true],
  [500, "error code: 1104", true],
  [522, "", true],
  [503, "error code: 1102", false],
  [403, "a challenge", false],
  [503, '{"status":"unhealthy"}', false],
  [401, '{"code":"unauthenticated"}', false],
])("for the answer %i %j, it is %s that an edge's address may be spreading", async (status, text, isSpreading) => {
  const url = await serving((_, response) => response.writeHead(status).end(text));
  expect((await awaitSpread([edgeProbe(url)], { withinMs: 0 })).unsettled).toHaveLength(Number(isSpreading));
});

test.each([
  [508, {}, 0],
  [404, { "x-request-id": "1" }, 0],
  [404, {}, 1],
])("a site that answers %i with the headers %j leaves %i addresses unsettled", async (status, headers, count) => {
  const url = await serving((_, response) => response.writeHead(status, headers).end("<p>"));
  expect((await awaitSpread([siteProbe(url)], { withinMs: 0 })).unsettled).toHaveLength(count);
});

test("an address that accepts no connection is not waited for", async () => {
  let requests = 0;
  const url = await serving(({ socket }) => {
    requests += 1;
    socket.destroy();
  });
  expect([await awaitSpread([edgeProbe(url)], { withinMs: 60_000 }), requests]).toEqual([
    { settled: [], unsettled: [] },
    4,
  ]);
});
