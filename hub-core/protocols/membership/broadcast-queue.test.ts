import { expect, test } from "vitest";
import { contextAt } from "../../base/machine/context.test-helper.ts";
import type { Outbox } from "../../base/machine/outbox.ts";
import type { HubIdentity } from "../../base/types.ts";
import { MAX_UPDATES, type MemberUpdate } from "../../base/wire/membership-messages.ts";
import type { Message } from "../../base/wire/messages.ts";
import { BroadcastQueue, COALESCE_MS, MAX_QUEUED, REPEATED_FOR_MS } from "./broadcast-queue.ts";

function recorder(): Outbox & { readonly sent: { to: string; message: Message }[] } {
  const sent: { to: string; message: Message }[] = [];
  return {
    sent,
    send: (to, message) => sent.push({ to, message }) > 0,
    connected: () => true,
    dial: () => true,
    persist: () => undefined,
    check: () => undefined,
    notify: () => undefined,
    log: () => undefined,
  };
}

function hub(hubId: string): HubIdentity {
  const coordinates = { latitude: 0, longitude: 0 };
  return { hubId, tier: "local", region: "us-east", coordinates, parent: "p", address: `https://${hubId}.example` };
}

const alive = (hubId: string, incarnation = 1): MemberUpdate => ({
  kind: "alive",
  hub: hub(hubId),
  incarnation,
  instance: 1,
  joining: false,
  coordinate: null,
  standsIn: null,
});
const failed = (hubId: string): MemberUpdate => ({ kind: "failed", hubId, incarnation: 1 });
const suspect = (hubId: string, from: string): MemberUpdate => ({
  kind: "suspect",
  hubId,
  incarnation: 1,
  from,
  evidence: "silence",
  silentMs: 0,
});

test("SWIM-8: an update is pushed immediately to every peer except its sender", () => {
  const broadcasts = new BroadcastQueue("me", 4);
  const out = recorder();
  broadcasts.announce(failed("x"), 0, "b", 0);
  broadcasts.flush(["a", "b", "c"], contextAt(0, out));
  expect(out.sent.map(({ to }) => to)).toEqual(["a", "c"]);
});

test("SWIM-8: updates in quick succession share a frame", () => {
  const broadcasts = new BroadcastQueue("me", 4);
  const out = recorder();
  broadcasts.announce(failed("x"), 0, null, 0);
  broadcasts.flush(["a"], contextAt(0, out));
  for (const id of ["y", "z"]) broadcasts.announce(failed(id), 0, null, 1);
  broadcasts.flush(["a"], contextAt(1, out));
  expect(out.sent).toHaveLength(1);
  expect(broadcasts.nextDeadline()).toBe(COALESCE_MS);
  broadcasts.flush(["a"], contextAt(COALESCE_MS, out));
  expect(out.sent).toHaveLength(2);
});

test("SWIM-8: an item is sent at most λ·log₁₀(n+1) times", () => {
  const broadcasts = new BroadcastQueue("me", 4);
  broadcasts.announce(failed("x"), 0, null, 0);
  broadcasts.flush([], contextAt(0, recorder()));
  let sent = 1;
  for (let i = 0; i < 100; i++) sent += broadcasts.piggyback(99, 1).length;
  expect(sent).toBe(8);
  expect(broadcasts.size).toBe(0);
});

test("SWIM-8: an expired update is no longer piggybacked", () => {
  const broadcasts = new BroadcastQueue("me", 4);
  broadcasts.announce(failed("x"), 0, null, 0);
  broadcasts.flush([], contextAt(0, recorder()));
  expect(broadcasts.piggyback(99, REPEATED_FOR_MS + 1)).toEqual([]);
});

test("SWIM-8: the newest state of a member replaces what was queued about it", () => {
  const broadcasts = new BroadcastQueue("me", 4);
  broadcasts.announce(suspect("x", "a"), 0, null, 0);
  broadcasts.announce(suspect("x", "b"), 0, null, 0);
  expect(broadcasts.size).toBe(2);
  broadcasts.announce(alive("x", 2), 0, null, 0);
  expect(broadcasts.size).toBe(1);
});

test("SWIM-8: the queue is bounded, and the least urgent makes room", () => {
  const broadcasts = new BroadcastQueue("me", 4);
  broadcasts.announce(failed("dead"), 0, null, 0);
  for (let i = 0; i < MAX_QUEUED + 50; i++) broadcasts.announce(alive(`hub-${i}`), 0, null, 0);
  expect(broadcasts.size).toBe(MAX_QUEUED);
  expect(broadcasts.dropped).toBe(51);
  const out = recorder();
  broadcasts.flush(["a"], contextAt(0, out));
  const updates = out.sent.flatMap(({ message }) => (message.kind === "news" ? message.updates : []));
  expect(updates[0]).toEqual(failed("dead"));
  for (const { message } of out.sent)
    if (message.kind === "news") expect(message.updates.length).toBeLessThanOrEqual(MAX_UPDATES);
});

test("SWIM-8: a suspicion carries the suspect's silence at send time, not at queue time", () => {
  const broadcasts = new BroadcastQueue("me", 4);
  const out = recorder();
  broadcasts.announce(suspect("x", "a"), 100, null, 400);
  broadcasts.flush(["b"], contextAt(700, out));
  const [first] = out.sent;
  if (first?.message.kind !== "news") throw new Error("no news was sent");
  expect(first.message.updates[0]).toMatchObject({ silentMs: 600 });
});
