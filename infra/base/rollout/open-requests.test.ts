import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { answered } from "./open-requests.ts";

const ACCESS = { url: "http://edge", token: () => "" };
const PATIENCE = { withinMs: 30_000 };

type Answer = () => Response | Promise<Response>;

const unheard: Answer = () => Promise.reject(new Error("nobody answers"));
const silent: Answer = () => new Response("no hub answers", { status: 503 });
const idle: Answer = () => Response.json({ edge: { requests: 1, oldest_at: new Date().toISOString() } });
const busy: Answer = () => Response.json({ edge: { requests: 3, oldest_at: new Date(0).toISOString() } });

beforeEach(() => void vi.useFakeTimers({ now: 1_000_000, toFake: ["Date"] }));
afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllGlobals();
});

/** Serves `answers` in order and then repeats the last one. */
async function asked(...answers: readonly Answer[]) {
  let calls = 0;
  vi.stubGlobal("fetch", async () => answers[Math.min(calls++, answers.length - 1)]?.());
  return { isAnswered: await answered(ACCESS, "h0", PATIENCE), calls };
}

test("an edge that misses a call is asked again, and its clients are waited for", async () => {
  expect(await asked(unheard, busy, silent, unheard, busy, idle)).toEqual({ isAnswered: true, calls: 6 });
});

test("an edge that never responds does not delay the stop", async () => {
  expect(await asked(unheard)).toEqual({ isAnswered: true, calls: 3 });
});

test("open requests count as cut off if the edge stops responding", async () => {
  expect(await asked(busy, unheard)).toEqual({ isAnswered: false, calls: 4 });
});
