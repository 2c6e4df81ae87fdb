import { beforeEach, describe, expect, test } from "vitest";
import { profileValues } from "../../base/config/resolve-settings.ts";
import { contextAt } from "../../base/machine/context.test-helper.ts";
import { Random } from "../../base/random.ts";
import { Metrics } from "../../base/telemetry/metrics.ts";
import type { HubId, HubIdentity } from "../../base/types.ts";
import { encodeFrames } from "../../base/wire/frame.ts";
import type { Message, MessageOf } from "../../base/wire/messages.ts";
import { NEWEST_VERSION, OLDEST_VERSION } from "../../base/wire/versions.ts";
import type { LinkId } from "../../hub/contract.ts";
import { newLink } from "./link.ts";
import { asked, isSilent, ReplyTimeout, silenceAfter } from "./link-silence.ts";
import type { LinkEvent, LinkOutbox, LinksOptions } from "./link-types.ts";
import { Links } from "./links.ts";

const options: LinksOptions = {
  records: [],
  self: identity("a"),
  incarnation: () => 1,
  instance: 99,
  versions: { oldest: OLDEST_VERSION, newest: NEWEST_VERSION },
  dialTimeoutMs: 5_000,
  pauseToleranceMs: 3_000,
  network: profileValues(null).network,
  frames: { maxBytes: 65_536, compression: false },
  random: new Random(1),
  metrics: new Metrics(),
  countBytes: () => {},
  rttMs: () => 80,
  related: () => true,
  mayStandIn: () => false,
  standsIn: () => null,
  find: identity,
};
const out: LinkOutbox = { openLink: () => {}, closeLink: () => {}, sendFrame: () => {}, log: () => {} };
const ping: MessageOf<"ping"> = { kind: "ping", seq: 1, coordinate: null, updates: [] };
const ack: MessageOf<"ack"> = { kind: "ack", seq: 1, coordinate: null, updates: [] };

function identity(hubId: HubId): HubIdentity {
  return { hubId, tier: "local", region: "r", coordinates: { latitude: 0, longitude: 0 }, parent: "p", address: "" };
}

function hear(links: Links, id: LinkId, message: Message, now: number): void {
  const { frames } = encodeFrames([message], { version: 1, maxBytes: 65_536, compression: false });
  for (const bytes of frames) links.received(id, bytes, [], contextAt(now, out));
}

function greet(links: Links, id: LinkId, peer: HubId, now: number): void {
  links.opened({ link: id, peer, direction: "out" }, contextAt(now, out));
  const hub = identity(peer);
  hear(
    links,
    id,
    { kind: "hello", oldestVersion: 1, newestVersion: NEWEST_VERSION, hub, incarnation: 1, instance: 1 },
    now,
  );
}

let link = newLink(1, "b", "out", 0, options);

beforeEach(() => {
  link = newLink(1, "b", "out", 0, options);
});

describe("LINK-19: a link with an overdue reply is silent", () => {
  test("after two round trips and a margin, counted from the first question", () => {
    asked(link, ping, 1_000);
    asked(link, ping, 1_300);
    expect(silenceAfter(80)).toBe(410);
    expect(isSilent(link, 80, 1_410)).toBe(false);
    expect(isSilent(link, 80, 1_411)).toBe(true);
  });

  test("slower links get more time, and unmeasured links get the intercontinental default", () => {
    asked(link, ping, 0);
    expect([isSilent(link, 280, 800), isSilent(link, undefined, 800), isSilent(link, undefined, 900)]).toEqual([
      false,
      false,
      true,
    ]);
  });

  test("messages that expect no reply never mark a link as silent", () => {
    const unanswered: Message[] = [ack, { kind: "goodbye", reason: "unwanted" }];
    for (const message of unanswered) asked(link, message, 0);
    expect(isSilent(link, 80, 1_000_000)).toBe(false);
    expect(isSilent(undefined, 80, 1_000_000)).toBe(false);
  });

  test("any frame ends the silence, and a replacement link does not inherit it", () => {
    const links = new Links(options);
    greet(links, 1, "b", 0);
    links.queue("b", ping, 0);
    expect([links.silent("b", 400), links.silent("b", 500), links.silent("nobody", 500)]).toEqual([false, true, false]);
    hear(links, 1, ack, 2_000);
    expect(links.silent("b", 9_000)).toBe(false);
    links.queue("b", ping, 9_000);
    expect(links.silent("b", 11_000)).toBe(true);
    greet(links, 2, "b", 11_000);
    expect(links.silent("b", 12_000)).toBe(false);
  });
});

describe("LINK-22: a link is closed when a request on it stays unanswered for longer than a peer may pause", () => {
  const PATIENCE_MS = options.pauseToleranceMs + silenceAfter(80);
  const closed: [id: LinkId, at: number][] = [];
  const dialled: HubId[] = [];
  let now = 0;
  const outbox: LinkOutbox = {
    ...out,
    closeLink: (id) => closed.push([id, now]),
    openLink: ({ hubId }) => dialled.push(hubId),
  };

  beforeEach(() => {
    closed.length = 0;
    dialled.length = 0;
    now = 0;
  });

  function runUntil(links: Links, end: number, lateMs = 0): LinkEvent[] {
    const news: LinkEvent[] = [];
    while (links.nextDeadline() + lateMs <= end) {
      now = Math.max(now, links.nextDeadline() + lateMs);
      links.tick(news, contextAt(now, outbox));
    }
    now = end;
    return news;
  }

  function linkedWith(peer: HubId): Links {
    const links = new Links(options);
    links.want([peer], 0);
    greet(links, 1, peer, 0);
    return links;
  }

  test("its peer is told, and dialled again at once", () => {
    const links = linkedWith("b");
    links.queue("b", ping, 1_000);
    links.queue("b", ping, 2_000);
    const news = runUntil(links, 10_000);
    expect(closed).toEqual([[1, 1_000 + PATIENCE_MS]]);
    expect(news).toEqual([{ kind: "down", peer: "b", expected: false }]);
    expect(dialled).toEqual(["b"]);
  });

  test("an answer in time leaves it open, and an idle link stays open", () => {
    const links = linkedWith("b");
    runUntil(links, 100_000);
    links.queue("b", ping, now);
    runUntil(links, now + PATIENCE_MS - 1);
    hear(links, 1, ack, now);
    runUntil(links, now + 100_000);
    expect(closed).toEqual([]);
  });

  test("a hub that was late itself asks again, twice in a row at most", () => {
    const links = linkedWith("b");
    links.queue("b", ping, 0);
    runUntil(links, 60_000, 2_000);
    expect(closed).toEqual([[1, 3 * (PATIENCE_MS + 2_000)]]);
  });

  test("the next link to the same peer gets twice the time, up to half a minute more, until ten minutes have passed", () => {
    const patience = new ReplyTimeout(3_000);
    const waits = [0, 1, 2, 3, 4, 5].map((at) => {
      const wait = patience.with("b", 80, at);
      patience.closed("b", at);
      return wait - silenceAfter(80);
    });
    expect(waits).toEqual([3_000, 6_000, 12_000, 24_000, 33_000, 33_000]);
    expect(patience.with("c", 80, 6)).toBe(PATIENCE_MS);
    expect(patience.with("b", 80, 600_005)).toBe(PATIENCE_MS);
  });
});
