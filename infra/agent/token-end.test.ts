import { UnsecuredJWT } from "jose";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { isSuperseded, tokenWarnings } from "./token-end.ts";

const NOW = Date.UTC(2026, 0, 1);
const DAY = 86_400_000;
const issued = (days: number): string =>
  new UnsecuredJWT({ iat: Date.now() / 1_000, exp: (Date.now() + days * DAY) / 1_000 }).encode();

beforeEach(() => void vi.useFakeTimers({ now: NOW }));
afterEach(() => void vi.useRealTimers());

/** Returns a function that lists what the agent logs in five minutes of a day. */
function watching(token: () => string, isFixed: boolean, cluster: string | null = "web-home") {
  const lines: string[] = [];
  const log = (event: string, line: string): void => void lines.push(`${event} ${line}`);
  const context = { edges: [], coordinates: null, namespace: null, log, stop: new AbortController().signal };
  void tokenWarnings({ ...context, token: async () => token() }, { isFixed, cluster }).run();
  return async (day: number): Promise<string[]> => {
    vi.setSystemTime(NOW + day * DAY);
    await vi.advanceTimersByTimeAsync(300_000);
    return lines.splice(0);
  };
}

test("a running agent warns once a day in its token's last week, until the token is renewed", async () => {
  let token = issued(30);
  const on = watching(() => token, false);
  expect(await on(22)).toEqual([]);
  expect(await on(23)).toEqual([expect.stringMatching(/^token_ends .*2026-01-31.*--role agent --cluster web-home/)]);
  expect(await on(23.5)).toEqual([]);
  expect(await on(24)).toHaveLength(1);
  token = issued(30);
  expect(await on(25)).toEqual([expect.stringMatching(/^token_renewed/)]);
});

test("a short-lived token causes a warning only if nothing can renew it", async () => {
  const token = issued(1);
  expect(await watching(() => token, true, null)(0)).toEqual([
    expect.stringMatching(/read the catalog.*token_file.*--role viewer/),
  ]);
  expect(await watching(() => token, false)(0.99)).toEqual([]);
  expect(await watching(() => "no token at all", true)(0)).toEqual([]);
});

test("a socket changes to a renewed token before its hub would report the old one", async () => {
  const old = issued(30);
  expect(await isSuperseded(old, async () => issued(31))).toBe(false);
  vi.setSystemTime(NOW + 23 * DAY - 60_000);
  expect(await isSuperseded(old, async () => issued(30))).toBe(true);
  for (const unusable of [old, "half writt", issued(-1)])
    expect(await isSuperseded(old, async () => unusable)).toBe(false);
});
