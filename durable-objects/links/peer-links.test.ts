import { decodeJwt } from "jose";
import { expect, onTestFinished, test, vi } from "vitest";
import { Metrics } from "../../hub-core/base/telemetry/metrics.ts";
import type { HubIdentity } from "../../hub-core/base/types.ts";
import type { HubEvent } from "../../hub-core/hub/contract.ts";
import { bearerToken } from "../../lib/http/bearer-token.ts";
import { AwakeTime } from "../awake-time.ts";
import { packBatch } from "./batch.ts";
import type { Dialler } from "./dial.ts";
import { PeerLinks } from "./peer-links.ts";
import { PEER_TOKEN_HEADER, PeerTokens } from "./peer-token.ts";
import { LINK_HEADER, SESSION_HEADER } from "./posted-link.ts";
import { ReplayGuard } from "./replay-guard.ts";

const PEER: HubIdentity = {
  hubId: "b",
  tier: "local",
  region: "r",
  coordinates: { latitude: 0, longitude: 0 },
  parent: "p",
  address: "https://b.example",
};

/** Never responds until the caller aborts. */
const hang: Dialler = (request) =>
  new Promise((_, reject) => request.signal.addEventListener("abort", () => reject(new Error("aborted"))));
const refuse: Dialler = () => Promise.resolve(new Response(null, { status: 502 }));

const tokensOf = (self: string) =>
  new PeerTokens({ federation: "f", keys: ["k".repeat(32)], self, region: "r", tier: "local" });

function linksThrough(ways: Dialler[], events: HubEvent[], posts = false): PeerLinks {
  return new PeerLinks({
    accept: () => {},
    tokens: tokensOf("a"),
    guard: new ReplayGuard(new Map()),
    remember: () => {},
    reach: () => ({ url: "https://b.example/peer/b", through: ways.shift() ?? hang }),
    reachNamed: () => null,
    posts,
    awake: new AwakeTime(
      Date.now,
      () => {},
      () => {},
    ),
    maxSockets: 40,
    maxFrameBytes: 65_536,
    metrics: new Metrics(),
    log: () => {},
    emit: (event) => events.push(event),
    receive: () => {},
  });
}

test("LINK-16: a new dial replaces a hanging one, which emits no event", async () => {
  const events: HubEvent[] = [];
  const links = linksThrough([hang, refuse], events);
  const first = links.dial(PEER, 60_000);
  await links.dial(PEER, 60_000);
  await first;
  expect(events).toEqual([{ kind: "dial-failed", peer: "b", reason: "unreachable" }]);
});

test("LINK-16: a superseded dial that still opens a POST link closes it at the peer", async () => {
  const events: HubEvent[] = [];
  const told: (string | null)[] = [];
  let accept = (): void => {};
  const accepted = new Promise<void>((resolve) => {
    accept = resolve;
  });
  const slow: Dialler = async ({ headers }) => {
    told.push(headers.get(LINK_HEADER));
    const body = packBatch({ number: told.length - 1, frames: [] });
    if (told.length > 1) return new Response(body);
    await accepted;
    const asked = decodeJwt(bearerToken(headers.get("authorization")) ?? "");
    const { token } = await tokensOf("b").issue("a", "answer", Date.now(), asked.jti);
    return new Response(body, { headers: { [PEER_TOKEN_HEADER]: token, [SESSION_HEADER]: "s" } });
  };
  const links = linksThrough([slow, refuse], events, true);
  const first = links.dial(PEER, 60_000);
  await expect.poll(() => told).toEqual(["open"]);
  await links.dial(PEER, 60_000);
  accept();
  await first;
  await expect.poll(() => told).toEqual(["open", "closed"]);
  expect(events).toEqual([{ kind: "dial-failed", peer: "b", reason: "unreachable" }]);
});

test("a dial that hangs for its whole time has timed out", async () => {
  const events: HubEvent[] = [];
  await linksThrough([hang], events).dial(PEER, 20);
  expect(events).toEqual([{ kind: "dial-failed", peer: "b", reason: "timeout" }]);
});

/** A peer that accepts every WebSocket, and answers the requests that open a POST link with `statuses`, and then accepts. */
function peerAfter(statuses: number[], asked: string[]): Dialler {
  const webSocket = Object.assign(new EventTarget(), { accept: () => {}, close: () => {} });
  return async ({ method, headers }) => {
    asked.push(method);
    const status = method === "POST" ? statuses.shift() : undefined;
    if (status) return new Response("Page not found", { status });
    const { jti } = decodeJwt(bearerToken(headers.get("authorization")) ?? "");
    const { token } = await tokensOf("b").issue("a", crypto.randomUUID(), Date.now(), jti);
    const init = { headers: { [PEER_TOKEN_HEADER]: token, [SESSION_HEADER]: "s" } };
    return Object.assign(new Response(packBatch({ number: 0, frames: [] }), init), method === "GET" && { webSocket });
  };
}

test("REST-9: a peer that refuses a POST link gets a WebSocket, until it accepts one", async () => {
  const events: HubEvent[] = [];
  const asked: string[] = [];
  const links = linksThrough([peerAfter([404, 426], asked)], events, true);
  await links.dial(PEER, 60_000);
  expect([asked, links.pinned]).toEqual([["POST", "GET"], true]);
  await expect.poll(() => events).toHaveLength(2);
  expect(events).toMatchObject([1, 2].map((link) => ({ kind: "link-opened", link, peer: "b", direction: "out" })));
  expect(asked).toEqual(["POST", "GET", "POST", "POST"]);
  links.close(1, 1000, "replaced");
  expect(links.pinned).toBe(false);
});

test.each([
  [true, 1],
  [false, 0],
])("REST-9: with posts: %s, a dialled WebSocket has %i timers, and none once it is closed", async (posts, timers) => {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());
  const links = linksThrough([peerAfter([405], [])], [], posts);
  await links.dial(PEER, 60_000);
  expect([links.pinned, vi.getTimerCount()]).toEqual([true, timers]);
  links.close(1, 1000, "unwanted");
  expect(vi.getTimerCount()).toBe(0);
});

test.each([
  ["accepts pacing gets batches", { [LINK_HEADER]: "paced" }, packBatch({ number: 0, frames: [Uint8Array.of(7)] })],
  ["runs 0.6.0 gets bare frames", {}, Uint8Array.of(7)],
])("LOAD-12: a peer that %s", async (_, answered, expected) => {
  const sent: Uint8Array[] = [];
  const events: HubEvent[] = [];
  const webSocket = Object.assign(new EventTarget(), { accept: () => {}, close: () => {}, send: sent.push.bind(sent) });
  const peer: Dialler = async ({ headers }) => {
    expect(headers.get(LINK_HEADER)).toBe("paced");
    const { jti } = decodeJwt(bearerToken(headers.get("authorization")) ?? "");
    const { token } = await tokensOf("b").issue("a", "answer", Date.now(), jti);
    return Object.assign(new Response(null, { headers: { [PEER_TOKEN_HEADER]: token, ...answered } }), { webSocket });
  };
  const links = linksThrough([peer], events);
  await links.dial(PEER, 60_000);
  links.send(1, Uint8Array.of(7));
  expect(sent).toEqual([expected]);
  webSocket.dispatchEvent(new Event("close"));
  expect([events.at(-1), links.pinned]).toEqual([{ kind: "link-closed", link: 1 }, false]);
});
