import { afterEach, beforeEach, expect, test, vi } from "vitest";
import type { SiteHosts } from "../../../hub-core/sites/site-hosts.ts";
import type { HubClient } from "../replica/index.ts";
import { SiteSelector } from "./site-selector.ts";

/** The hub's answer, or null if it hangs. */
let hub: Pick<SiteHosts, "hosts" | "synced"> | null;
const ask = vi.fn(() => (hub ? Promise.resolve({ reply: { ok: true, value: hub } }) : new Promise(() => undefined)));
const client = { hubs: { ask }, keep: () => undefined } as unknown as HubClient;

beforeEach(() => {
  vi.useFakeTimers();
  ask.mockClear();
  hub = { hosts: {}, synced: true };
});
afterEach(() => vi.useRealTimers());

test("a request to an address costs no call to the hub", () => {
  const selector = new SiteSelector({});
  for (const host of ["127.0.0.1:8080", "localhost", "[::1]:80"]) expect(selector.isSite(host, client)).toBe(false);
  expect(ask).not.toHaveBeenCalled();
});

test("steady API traffic under a name waits once, and makes five calls a second", async () => {
  const selector = new SiteSelector({});
  await selector.isSite("api.example", client);
  for (let ms = 10; ms < 1_000; ms += 10) {
    await vi.advanceTimersByTimeAsync(10);
    expect(selector.isSite("api.example", client)).toBe(false);
  }
  expect(ask).toHaveBeenCalledTimes(5);
});

test("after a pause, the first request sees that its name has become a site's", async () => {
  const selector = new SiteSelector({});
  expect(await selector.isSite("www.shop.example", client)).toBe(false);
  hub = { hosts: { default: ["*.shop.example"] }, synced: true };
  vi.advanceTimersByTime(500);
  expect(await selector.isSite("WWW.shop.example.:8080", client)).toBe(true);
});

test.each([
  ["hangs", null, true],
  ["has not caught up", { hosts: { default: [] }, synced: false }, true],
  ["has lost its disk", { hosts: { other: [] }, synced: true }, true],
  ["knows that it was removed", { hosts: { default: [] }, synced: true }, false],
])("whether a host from before the start stays a site's, if the hub %s", async (_, answer, isSite) => {
  hub = answer;
  const selector = new SiteSelector({ default: ["shop.example"] });
  expect(selector.isSite("shop.example", client)).toBe(true);
  await vi.advanceTimersByTimeAsync(1);
  expect(selector.isSite("shop.example", client)).toBe(isSite);
});
