import { expect, test } from "vitest";
import type { CatalogView } from "../../base/machine/catalog-view.ts";
import { contextAt } from "../../base/machine/context.test-helper.ts";
import { Metrics } from "../../base/telemetry/metrics.ts";
import type { HubId } from "../../base/types.ts";
import { encode } from "../../base/wire/codec.ts";
import { type Message, type MessageOf, message as messageCodec } from "../../base/wire/messages.ts";
import { NEWEST_VERSION } from "../../base/wire/versions.ts";
import { Overlay } from "../membership/overlay.ts";
import { type LinkGraph, Relay } from "./relay.ts";

const VOTED: MessageOf<"raft-voted"> = {
  kind: "raft-voted",
  group: "global",
  lineage: 7,
  from: 1,
  to: 1,
  term: 3,
  pre: false,
  granted: true,
};

/**
 * Builds a network in which the `published` hubs' links are in the catalog. Directions in `swallowed` drop all
 * messages.
 */
function network(links: readonly (readonly [HubId, HubId])[], published: readonly HubId[] = [], expected?: LinkGraph) {
  const swallowed = new Set<string>();
  /** `a>b` means that a's request to b is unanswered. */
  const silent = new Set<string>();
  let now = 0;
  const peersOf = (id: HubId) => links.flatMap(([a, b]) => (a === id ? [b] : b === id ? [a] : []));
  const carried: string[] = [];
  const relays = new Map<HubId, Relay>();
  const received: { at: HubId; from: HubId; message: Message }[] = [];
  const senderOf = (self: HubId) => ({
    connected: (to: HubId) => peersOf(self).includes(to),
    silent: (to: HubId) => silent.has(`${self}>${to}`),
    send(to: HubId, message: Message): boolean {
      if (!peersOf(self).includes(to)) return false;
      carried.push(`${self}>${to}`);
      if (!swallowed.has(`${self}>${to}`)) queue.push({ from: self, to, message });
      return true;
    },
  });
  const queue: { from: HubId; to: HubId; message: Message }[] = [];
  const catalog = {
    hub: () => undefined,
    links: () => published.map((origin) => ({ origin, record: { links: peersOf(origin).map((peer) => ({ peer })) } })),
  } as unknown as CatalogView;
  const backbone = () => expected ?? new Map(links.flat().map((id) => [id, []]));
  for (const id of new Set(links.flat())) {
    relays.set(id, new Relay({ self: id, catalog, metrics: new Metrics(), neighbours: () => peersOf(id), backbone }));
  }
  const run = (): void => {
    for (let next = queue.shift(); next; next = queue.shift()) {
      const { from, to, message } = next;
      if (message.kind !== "group-relay") {
        relays.get(to)?.heard(from, now);
        received.push({ at: to, from, message });
      } else {
        const inner = relays.get(to)?.receive(from, message, contextAt(now, senderOf(to)));
        if (inner) received.push({ at: to, ...inner });
      }
    }
  };
  const send = (from: HubId, to: HubId, message: Message = VOTED): boolean => {
    now += 200;
    const sent = (relays.get(from) as Relay).send("global", to, message, contextAt(0, senderOf(from)));
    run();
    return sent;
  };
  const hand = (by: HubId, at: HubId, relayed: MessageOf<"group-relay">) => {
    queue.push({ from: by, to: at, message: relayed });
    run();
  };
  const later = (ms: number): void => {
    now += ms;
  };
  const ways = (from: HubId, to: HubId): string[] => {
    carried.length = 0;
    send(from, to);
    return [...carried];
  };
  const forget = (at: HubId, hubId: HubId): void => relays.get(at)?.forget(hubId);
  return { send, ways, hand, later, forget, carried, received, silent, swallowed };
}

test("RAFT-57: a message uses the direct link, or else a relay that is linked to the destination", () => {
  const { send, carried, received } = network(
    [
      ["a", "b"],
      ["a", "c"],
      ["a", "d"],
      ["d", "z"],
    ],
    ["b", "c", "d"],
  );
  expect(send("a", "b")).toBe(true);
  for (let i = 0; i < 3; i++) expect(send("a", "z")).toBe(true);
  expect(carried).toEqual(["a>b", "a>d", "d>z", "a>d", "d>z", "a>d", "d>z"]);
  expect(received.at(-1)).toEqual({ at: "z", from: "a", message: VOTED });
});

test("RAFT-57: without a known relay, neighbours are tried in turn, except the previous hop", () => {
  const { send, carried } = network([
    ["a", "b"],
    ["a", "c"],
    ["b", "x"],
    ["c", "y"],
  ]);
  for (let i = 0; i < 4; i++) send("a", "z");
  expect(carried.filter((hop) => hop.startsWith("a>")).sort()).toEqual(["a>b", "a>b", "a>c", "a>c"]);
  expect(carried.filter((hop) => hop.endsWith(">a"))).toEqual([]);
});

test("RAFT-57: a message is relayed at most six times", () => {
  const ids = [..."abcdefghi"];
  const chain = network(ids.slice(1).map((id, i) => [ids[i] as HubId, id] as const));
  expect(chain.ways("a", "nobody")).toHaveLength(6);
  for (const to of ["g", "h", "i"]) chain.send("a", to);
  expect(chain.received.map(({ at }) => at)).toEqual(["g", "h"]);
});

test("RAFT-57: sending fails if there is no path", () => {
  const { send, carried } = network([["a", "b"]]);
  expect([send("b", "a"), send("a", "z"), carried]).toEqual([true, true, ["b>a", "a>b"]]);
  expect(network([["x", "y"]]).carried).toEqual([]);
  const relay = new Relay({
    self: "a",
    catalog: { hub: () => undefined, links: () => [] } as unknown as CatalogView,
    metrics: new Metrics(),
    neighbours: () => [],
    backbone: () => new Map(),
  });
  expect(
    relay.send("global", "z", VOTED, { now: 0, connected: () => false, silent: () => false, send: () => true }),
  ).toBe(false);
});

test("RAFT-57: a relayed payload must be a consensus message of the same group", () => {
  const { hand, received } = network([["a", "b"]]);
  const relayed = (
    message: Message | null,
    more: Partial<MessageOf<"group-relay">> = {},
  ): MessageOf<"group-relay"> => ({
    kind: "group-relay",
    group: "global",
    from: "z",
    to: "b",
    hops: 1,
    message: message
      ? Uint8Array.of(255, NEWEST_VERSION, ...encode(messageCodec, message, NEWEST_VERSION))
      : new Uint8Array([250, 1, 2]),
    ...more,
  });
  hand("a", "b", relayed(null));
  hand("a", "b", relayed(relayed(VOTED)));
  hand("a", "b", relayed({ ...VOTED, group: "another" }));
  hand("a", "b", relayed(VOTED, { from: "b" }));
  expect(received).toEqual([]);
  hand("a", "b", relayed(VOTED));
  expect(received).toHaveLength(1);
});

test("RAFT-57: a consensus message that 0.6.0 has relayed, without its version, arrives", () => {
  const { hand, received } = network([["a", "b"]]);
  const message = encode(messageCodec, VOTED, 2);
  hand("a", "b", { kind: "group-relay", group: "global", from: "z", to: "b", hops: 1, message });
  expect(received).toEqual([{ at: "b", from: "z", message: VOTED }]);
});

const TRIANGLE: readonly (readonly [HubId, HubId])[] = [
  ["a", "b"],
  ["a", "c"],
  ["b", "c"],
];

test("RAFT-61: a silent link is bypassed if a relay is available", () => {
  const { ways, silent } = network(TRIANGLE, ["a", "b", "c"]);
  silent.add("a>b");
  expect(ways("a", "b")).toEqual(["a>c", "c>b"]);
  expect(ways("a", "c")).toEqual(["a>c"]);
  silent.delete("a>b");
  expect(ways("a", "b")).toEqual(["a>b"]);
});

test("RAFT-61: silent links are not used for relays, and the direct link is used if all are silent", () => {
  const { ways, silent } = network([...TRIANGLE, ["a", "d"], ["b", "d"]], ["b", "c", "d"]);
  silent.add("a>b").add("a>c");
  for (let i = 0; i < 3; i++) expect(ways("a", "b")).toEqual(["a>d", "d>b"]);
  silent.add("a>d");
  expect(ways("a", "b")).toEqual(["a>b"]);
});

test("RAFT-61: a relay also bypasses a silent link, unless there is no alternative", () => {
  const square = [
    ["a", "b"],
    ["b", "z"],
    ["b", "c"],
    ["c", "z"],
  ] as const;
  const { ways, silent } = network(square, ["b", "c"]);
  silent.add("b>z");
  expect(ways("a", "z")).toEqual(["a>b", "b>c", "c>z"]);
  silent.add("b>c");
  expect(ways("a", "z")).toEqual(["a>b", "b>z"]);
});

test("RAFT-61: a linked peer that uses a relay is answered on both paths until it uses the link again", () => {
  const { ways, send, silent, swallowed } = network(TRIANGLE, ["a", "b", "c"]);
  // Drop messages from b to a, but not from a to b.
  swallowed.add("b>a");
  silent.add("a>b");
  send("a", "b");
  expect(ways("b", "a").sort()).toEqual(["b>a", "b>c", "c>a"]);
  swallowed.delete("b>a");
  silent.delete("a>b");
  // a has not received anything from b on the link yet.
  expect(ways("a", "b").sort()).toEqual(["a>b", "a>c", "c>b"]);
  expect(ways("b", "a")).toEqual(["b>a"]);
  expect(ways("a", "b")).toEqual(["a>b"]);
});

test("RAFT-61: a relayed copy just after a direct message does not mark the link as broken", () => {
  const { ways, send, later, silent } = network(TRIANGLE, ["a", "b", "c"]);
  silent.add("a>b");
  send("a", "b");
  silent.delete("a>b");
  // b sends both directly and by relay, and the direct copy arrives first.
  expect(ways("b", "a").sort()).toEqual(["b>a", "b>c", "c>a"]);
  expect(ways("a", "b")).toEqual(["a>b"]);
  later(60_000);
  expect([ways("b", "a"), ways("a", "b")]).toEqual([["b>a"], ["a>b"]]);
});

test("RAFT-61: a replacement link resets the relay state", () => {
  const { ways, send, silent, forget } = network(TRIANGLE, ["a", "b", "c"]);
  silent.add("a>b");
  send("a", "b");
  forget("b", "a");
  expect(ways("b", "a")).toEqual(["b>a"]);
});

test.each([11, 21])("RAFT-57: among %i hubs with four links each, every message arrives", (count) => {
  const ids = Array.from({ length: count }, (_, i) => `hub-${i}`);
  const overlay = new Overlay(4);
  const coordinates = { latitude: 0, longitude: 0 };
  for (const hubId of ids) overlay.put({ hubId, tier: "local", region: "r", coordinates, parent: "p", address: "" });
  const links = ids.flatMap((a) => overlay.neighboursOf(a).flatMap((b) => (a < b ? [[a, b] as const] : [])));
  for (const published of [[], ids.slice(count / 2), ids]) {
    const { send, received } = network(links, published, overlay.backbone());
    for (const from of ids) for (const to of ids) if (from !== to) send(from, to);
    expect(received).toHaveLength(count * (count - 1));
  }
});
