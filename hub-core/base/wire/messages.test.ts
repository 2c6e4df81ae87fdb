import { expect, test } from "vitest";
import { consensusMessages, relayMessages, traceMessages } from "./consensus-messages.ts";
import { gossipMessages, receiptMessages } from "./gossip-messages.ts";
import { linkMessages, partMessages, standInMessages } from "./link-messages.ts";
import { membershipMessages } from "./membership-messages.ts";
import { BY_VERSION, type Message, messageSince } from "./messages.ts";
import { registryMessages } from "./registry-messages.ts";
import { NEWEST_VERSION } from "./versions.ts";

const since = (kind: string): number => messageSince(kind as Message["kind"]);

test("WIRE-12: the set of version 1 messages is unchanged", () => {
  const first = { ...linkMessages, ...membershipMessages, ...gossipMessages, ...receiptMessages, ...registryMessages };
  const tags = Object.entries(first).map(([kind, { tag }]) => [tag, kind]);
  expect(Object.fromEntries(tags)).toEqual({
    ...{ 1: "hello", 2: "goodbye" },
    ...{ 10: "ping", 11: "ack", 12: "ping-request", 13: "relayed", 14: "news", 15: "view-digest", 16: "view" },
    ...{ 17: "join-refused", 30: "gossip-push", 31: "gossip-have", 32: "gossip-graft", 33: "gossip-prune" },
    ...{ 34: "gossip-ack", 35: "gossip-sent", 36: "gossip-digest", 37: "gossip-vector", 38: "gossip-vector-next" },
    ...{ 39: "gossip-advance", 40: "gossip-want", 41: "gossip-range", 45: "test-receipts", 46: "test-receipts-ack" },
    ...{ 50: "assign", 51: "assigned" },
  });
  for (const kind of Object.keys(first)) expect([kind, since(kind)]).toEqual([kind, 1]);
});

test("WIRE-12: part, stand-in, consensus and relay messages require version 2", () => {
  for (const kind of Object.keys({ ...partMessages, ...standInMessages, ...consensusMessages, ...relayMessages })) {
    expect([kind, since(kind)]).toEqual([kind, 2]);
  }
});

test("WIRE-12: traces came with version 3", () => {
  for (const kind of Object.keys(traceMessages)) expect([kind, since(kind)]).toEqual([kind, 3]);
});

test("WIRE-12: a new message kind needs a new protocol version", () => {
  // Add an entry for a new version. Never raise a count, because released hubs would reject the new message.
  const counts = Object.entries(BY_VERSION).map(([version, kinds]) => [version, Object.keys(kinds).length]);
  expect({ 4: 0, 5: 0, ...Object.fromEntries(counts) }).toEqual({ 1: 26, 2: 15, 3: 1, 4: 0, 5: 0, 6: 1, 8: 2 });
});

test("WIRE-12: NEWEST_VERSION in versions.ts covers every message, so that links can send it", () => {
  expect(Math.max(...Object.keys(BY_VERSION).map(Number))).toBeLessThanOrEqual(NEWEST_VERSION);
});
