import { createServer, type Server } from "node:http";
import { afterEach, expect, test } from "vitest";
import { listen } from "../base/runtime/listen.ts";
import { awaitGroups, groupsOf } from "./groups.ts";
import { loadTopology } from "./topology.ts";

const servers: Server[] = [];
afterEach(() => {
  for (const server of servers.splice(0)) server.close();
});

/** An edge that answers each question with the next of `answers`, and then goes on with the last. */
async function edge(...answers: readonly [status: number, body: unknown][]): Promise<{ url: string; asked: string[] }> {
  const asked: string[] = [];
  const server = createServer((request, response) => {
    const [status, body] = answers[Math.min(asked.length, answers.length - 1)] ?? [500, {}];
    asked.push(`${request.method} ${request.url}`);
    response.writeHead(status, { "content-type": "application/json" }).end(JSON.stringify(body));
  });
  servers.push(server);
  return { url: `http://127.0.0.1:${await listen(server, 0)}`, asked };
}

const WRITES = [412, { code: "version_mismatch" }] as [number, unknown];
const votes = (have: number, need: number): [number, unknown] => [503, { code: "no_quorum", quorum: { have, need } }];
const patience = (withinMs: number, lines: string[] = []) => ({
  withinMs,
  token: () => Promise.resolve("token"),
  progress: (line: string) => void lines.push(line),
  signal: new AbortController().signal,
});

test("a group is waited for until its leader answers", async () => {
  const { url, asked } = await edge(votes(2, 2), WRITES);
  const lines: string[] = [];
  const group = { id: "eu", scope: "region:eu", edges: [url] };
  expect(await awaitGroups([group], patience(10_000, lines))).toEqual(new Map());
  expect(asked).toHaveLength(2);
  expect(asked[0]).toMatch(/^PUT .*\?scope=region%3Aeu$/);
  expect(lines).toEqual(["1/1 groups accept writes"]);
});

test("after the wait, each group that does not accept writes is returned with the reason", async () => {
  const eu = await edge(votes(1, 2));
  const us = await edge(votes(2, 2));
  const sa = await edge(WRITES);
  const groups = Object.entries({ eu, us, sa }).map(([id, { url }]) => ({ id, scope: `region:${id}`, edges: [url] }));
  const lines: string[] = [];
  expect([...(await awaitGroups(groups, patience(0, lines)))]).toEqual([
    ["eu", "1 of 2 votes"],
    ["us", "no leader"],
  ]);
  expect(lines).toEqual(["1/3 groups accept writes, waiting for eu, us"]);
});

test("a group that has lost its databases is counted, but not waited for", async () => {
  const { url, asked } = await edge(WRITES);
  const groups = ["eu", "us"].map((id) => ({ id, scope: `region:${id}`, edges: [url] }));
  const lost = new Map([["eu", "readable hub databases: none"]]);
  const lines: string[] = [];
  expect(await awaitGroups(groups, { ...patience(10_000, lines), lost })).toEqual(lost);
  expect(asked).toHaveLength(1);
  expect(lines).toEqual(["1/2 groups accept writes, databases lost in eu"]);
});

test("a group that refuses writes for another reason is named with that reason", async () => {
  const { url } = await edge([507, { code: "disk_full", detail: "the disk is full" }]);
  const group = { id: "eu", scope: "region:eu", edges: [url] };
  expect([...(await awaitGroups([group], patience(0)))]).toEqual([["eu", "the disk is full"]]);
});

test("a region that is cut off does not keep the global group from being up", async () => {
  const cutOff = await edge(votes(1, 3));
  const well = await edge(WRITES);
  const global = { id: "global", scope: "global", edges: [cutOff.url, well.url] };
  expect(await awaitGroups([global], patience(10_000))).toEqual(new Map());
});

test("the groups of a federation are the global one and one for each region", async () => {
  const planet = await loadTopology(`${import.meta.dirname}/../topologies/planet.yaml`);
  const groups = groupsOf(planet, (id) => `edge of ${id}`);
  expect(groups).toHaveLength(1 + planet.regions.length);
  expect(groups[0]).toEqual({ id: "global", scope: "global", edges: planet.regions.map(({ id }) => `edge of ${id}`) });
  expect(groups).toContainEqual({ id: "eu-west", scope: "region:eu-west", edges: ["edge of eu-west"] });
});
