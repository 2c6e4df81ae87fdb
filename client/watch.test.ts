import { beforeEach, expect, onTestFinished, test, vi } from "vitest";
import type { Edges } from "./edges.ts";
import { type WatchOptions, watch } from "./watch.ts";

beforeEach(() => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  return () => vi.useRealTimers();
});

const block = (event: string, data: object, id?: number | string): string =>
  `${id === undefined ? "" : `id: ${id}\n`}event: ${event}\ndata: ${JSON.stringify(data)}\n\n`;
const put = (key: string, version: number, id?: number): string => block("state", { type: "put", key, version }, id);
const cluster = (cluster_id: string, state = "passing"): string =>
  block("clusters", { type: "put", cluster_id, state });
const CURRENT = block("status", { current: true });
const BEHIND = block("status", { current: false, reason: "behind" });
const CUT_OFF = block("status", { current: false, reason: "cut_off" });
const COMPACTED = { status: 410, code: "compacted", detail: "" };

function page(revision: number, versions: Record<string, number>, next_cursor: string | null = null): Response {
  const keys = Object.entries(versions).map(([key, version]) => ({ key, version }));
  return Response.json({ revision, keys, next_cursor });
}

/** Each edge gives its answers in order. A text is a stream that stays open. Returns what happened within `ms`. */
async function transcript(options: WatchOptions, answers: (string | Response)[][], ms = 8_000): Promise<string[]> {
  const lines: string[] = [];
  const origins = new Map<Response, number>();
  const send: Edges["send"] = async (path, init, { only = 0 } = {}) => {
    const since = /since=([^&]+)/.exec(decodeURIComponent(path))?.[1];
    if (since) lines.push(`edge ${only} since ${since}`);
    const answer = answers[only]?.shift() ?? "";
    const start = (stream: ReadableStreamDefaultController): void => {
      stream.enqueue(new TextEncoder().encode(String(answer)));
      init?.signal?.addEventListener("abort", () => stream.error(init.signal?.reason));
    };
    const response = typeof answer === "string" ? new Response(new ReadableStream({ start })) : answer;
    origins.set(response, only);
    return response;
  };
  const edges = { send, count: answers.length, edgeOf: (response: Response) => origins.get(response) };
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  const onCurrent = (is: boolean): void => void lines.push(is ? "current" : "not current");
  const read = async (): Promise<void> => {
    for await (const change of watch(edges, { ...options, onCurrent, signal: stop.signal }))
      lines.push(change.kind === "complete" ? "complete" : Object.values(change).slice(0, 2).join(" "));
  };
  read().catch((error: { code: string }) => lines.push(error.code));
  await vi.advanceTimersByTimeAsync(ms);
  return lines;
}

test("a watch outlasts the end of its token, a gateway's error page and a 429, but not a refused token", async () => {
  const expired = { status: 401, code: "unauthenticated", detail: "expired" };
  const answers = [
    BEHIND + put("a", 1, 1) + block("problem", expired),
    new Response("no route", { status: 404 }),
    Response.json({ code: "too_many_watchers", detail: "" }, { status: 429 }),
    new Response(BEHIND + put("b", 2, 2)),
    Response.json(expired, expired),
  ];
  const lines = await transcript({ kinds: ["state"] }, [answers]);
  expect(lines.filter((line) => !line.startsWith("edge"))).toEqual(["put a", "put b", "unauthenticated"]);
});

test("WATCH-5: a transaction whose stream breaks halfway is delivered once", async () => {
  const answers = [new Response(`${BEHIND}id: 4\n\n${put("a", 5)}`), BEHIND + put("a", 5) + put("b", 5, 5)];
  expect(await transcript({ kinds: ["state"] }, [answers])).toEqual(["edge 0 since 4", "put a", "put b"]);
});

test("WATCH-4: a watch leaves an edge that is cut off for one that is current, past a silent one", async () => {
  const edges = [[CURRENT + put("a", 1, 1) + CUT_OFF], [], [CUT_OFF], [CURRENT, BEHIND + put("b", 2, 2) + CURRENT]];
  expect((await transcript({ kinds: ["state"] }, edges)).join(", ")).toBe(
    "current, put a, not current, edge 3 since 1, put b, current",
  );
});

test("WATCH-4: a watch leaves an edge that is silent for 12 s", async () => {
  const lines = await transcript({ kinds: ["state"] }, [[CURRENT + put("a", 1, 1)], [CURRENT]], 13_500);
  expect(lines.join(", ")).toBe("current, put a, not current, edge 1 since 1, current");
});

test("WATCH-5: a watch of clusters continues in another region with the differences", async () => {
  const here = BEHIND + cluster("stays") + cluster("goes") + cluster("turns") + block("complete", {}, "7@a") + CUT_OFF;
  const there = BEHIND + cluster("stays") + cluster("turns", "critical") + cluster("comes");
  const edges = [
    [here],
    [CURRENT, Response.json(COMPACTED, COMPACTED), there + block("complete", {}, "3@b") + CURRENT],
  ];
  expect((await transcript({ kinds: ["clusters"] }, edges)).join(", ")).toBe(
    "edge 0 since 0, edge 1 since 7@a, edge 1 since 0, put turns, put comes, delete goes, current",
  );
});

test("WATCH-5: with `snapshot`, a reader that fell behind gets the differences from one consistent state", async () => {
  const lost = `${BEHIND}id: 3\n\n${block("problem", { ...COMPACTED, revision: 90 })}`;
  const betweenPages = `${BEHIND}id: 90\n\n${block("state", { type: "delete", key: "brief" }, 91)}${put("turns", 92, 92)}`;
  const again = [page(90, { brief: 80, stays: 1 }, "stays"), page(92, { turns: 92 }), betweenPages + CURRENT];
  const answers = [page(3, { goes: 2, stays: 1, turns: 3 }), lost, ...again];
  expect((await transcript({ kinds: ["state"], snapshot: true }, [answers])).join(", ")).toBe(
    "edge 0 since 3, put stays, put goes, put turns, complete, edge 0 since 90, put turns, delete goes, complete, current",
  );
  expect(await transcript({ kinds: ["state"] }, [[lost]])).toEqual(["compacted"]);
});

test("WATCH-2: a saved position is given up only if no edge has its changes", async () => {
  const gone = (): Response => Response.json({ ...COMPACTED, revision: 9 }, COMPACTED);
  const watched = { kinds: ["state"], since: "4" } as const;
  expect(await transcript(watched, [[gone()], [BEHIND + put("a", 5, 5)]])).toContain("put a");
  expect(await transcript(watched, [[gone(), gone()], [gone()]])).toContain("compacted");
});

test("a watch takes a region's id as its scope, like the methods for keys", async () => {
  const scopes: (string | null)[] = [];
  const send: Edges["send"] = async (path) => {
    scopes.push(new URL(path, "http://edge").searchParams.get("scope"));
    return path.startsWith("/api/state") ? page(1, { a: 1 }) : new Response(CURRENT + put("b", 2, 2));
  };
  for await (const _ of watch({ send }, { kinds: ["state"], scope: "eu-west", snapshot: true })) break;
  expect(scopes).toEqual(["region:eu-west", "region:eu-west"]);
});

test("ROUTE-95: a watch deletes what a partial snapshot omits only once the edge is current", async () => {
  const whole = BEHIND + cluster("a") + cluster("b") + block("complete", {}, "1@h") + block("problem", COMPACTED);
  const partial = CUT_OFF + block("complete", { synced: false }, "2@h");
  const answers = [whole, new Response(partial), BEHIND + cluster("a") + CURRENT];
  const lines = await transcript({ kinds: ["clusters"], snapshot: true }, [answers]);
  expect(lines.slice(-5)).toEqual(["edge 0 since 0", "complete", "edge 0 since 2@h", "delete b", "current"]);
});
