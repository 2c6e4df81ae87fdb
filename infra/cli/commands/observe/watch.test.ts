import type { ServerResponse } from "node:http";
import { expect, test } from "vitest";
import { testEdge } from "../edge.test-helper.ts";

const edge = testEdge();
const hub = (hub_id: string, state: string) => ["hubs", { type: "put", hub_id, state }] as const;
const cluster = (cluster_id: string, state: string, reason = "") =>
  ["clusters", { type: "put", cluster_id, hub_id: "h", state, reason }] as const;
const complete = ["complete", {}] as const;
const compacted = ["problem", { status: 410, code: "compacted", detail: "too old" }] as const;
const forbidden = ["problem", { status: 403, code: "forbidden", detail: "no" }] as const;

/** One stream after the other, each ended by what it says last. */
function tells(...streams: (readonly (readonly [string, object])[])[]): void {
  edge.says = (_, response: ServerResponse) => {
    const events = streams[edge.asked.length - 1] ?? [forbidden];
    response.writeHead(200, { "content-type": "text/event-stream" });
    response.end(
      events
        .map(
          ([event, data]) =>
            `${event === "complete" ? "id: 1@h\n" : ""}event: ${event}\ndata: ${JSON.stringify(data)}\n\n`,
        )
        .join(""),
    );
    return undefined;
  };
}

const lines = (out: string): string[] =>
  out
    .trim()
    .split("\n")
    .map((line) => line.replace(/^\d\d:\d\d:\d\d +/, ""));

test("each change prints the old state, the new state and the reason, but the snapshot is not printed", async () => {
  tells([
    hub("regional-eu", "alive"),
    cluster("c1", "passing"),
    complete,
    hub("regional-eu", "suspect"),
    cluster("c1", "critical", "check: HTTP 500"),
    cluster("c2", "passing"),
    ["clusters", { type: "put", cluster_id: "c2", hub_id: "other", state: "passing", reason: "" }],
    ["clusters", { type: "delete", cluster_id: "c1" }],
    forbidden,
  ]);
  const { out, error } = await edge.run("watch");
  expect(lines(out)).toEqual([
    "hub      regional-eu  alive → suspect",
    "cluster  c1  passing → critical  (check: HTTP 500)",
    "cluster  c2  new: passing",
    "cluster  c2  passing, now owned by other",
    "cluster  c1  gone",
  ]);
  expect(error?.message).toContain("403 forbidden");
  expect(edge.asked[0]?.url).toBe("/api/watch?kinds=hubs%2Cclusters&since=0&status=1");
});

test("after compaction, the difference from the known state is printed", async () => {
  tells(
    [cluster("stays", "passing"), cluster("goes", "passing"), cluster("turns", "passing"), complete, compacted],
    [cluster("stays", "passing"), cluster("turns", "critical"), cluster("comes", "passing"), complete, forbidden],
  );
  const { out } = await edge.run("watch", "--only", "clusters", "--json");
  expect(lines(out).map((line) => JSON.parse(line))).toEqual([
    { kind: "clusters", ...cluster("turns", "critical")[1] },
    { kind: "clusters", ...cluster("comes", "passing")[1] },
    { kind: "clusters", type: "delete", cluster_id: "goes" },
  ]);
});

test("--all prints the initial snapshot", async () => {
  tells([cluster("c1", "passing"), complete, forbidden]);
  expect(lines((await edge.run("watch", "--all")).out)).toEqual(["cluster  c1  new: passing"]);
});

test("--service asks only for the clusters of that service", async () => {
  tells([forbidden]);
  await edge.run("watch", "--service", "web");
  expect(edge.asked[0]?.url).toBe("/api/watch?kinds=clusters&service=web&since=0&status=1");
  expect((await edge.run("watch", "--service", "web", "--only", "hubs")).error?.message).toContain("leave out --only");
});
