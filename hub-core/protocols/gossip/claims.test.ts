import { expect, test } from "vitest";
import { contextAt } from "../../base/machine/context.test-helper.ts";
import type { Rumor } from "../../base/wire/catalog.ts";
import { type Traffic, VirtualGroup } from "./testing/virtual-group.test-helper.ts";

const rumorOf = (seq: number): Rumor => ({
  origin: "far-away",
  seq,
  key: `test/${seq}`,
  priority: "normal",
  expiresAt: null,
  body: { kind: "test", messageId: String(seq), payload: null, startedAt: 0 },
});

/** Hub 0 takes all of `seqs` from its other group in one step, then passes them on here in the order `published`. */
function relayed(
  seqs: readonly number[],
  published: readonly number[],
): { group: VirtualGroup; gaps: Map<number, number> } {
  const gaps = new Map<number, number>();
  const onSent = ({ message }: Traffic): void => {
    if (message.kind !== "gossip-push") return;
    for (const { rumor, gap } of message.rumors) gaps.set(rumor.seq, gap);
  };
  const group = new VirtualGroup({ size: 2, onSent });
  group.link(0, 1);
  group.run(500);
  const relay = group.hub(0);
  for (const batch of [
    { seqs: [1], published: [1] },
    { seqs, published },
  ]) {
    for (const seq of batch.seqs) relay.store.write(rumorOf(seq));
    for (const seq of batch.published) relay.gossip.publish(rumorOf(seq), 1, null, contextAt(group.now, relay));
    group.settle(relay);
    group.run(200);
  }
  return { group, gaps };
}

test("GOSSIP-24: a rumor names no predecessor while an earlier rumor of its batch is unpublished", () => {
  const { group, gaps } = relayed([2, 5, 9], [9, 2, 5]);
  expect(gaps.get(9)).toBe(0);
  for (const seq of [2, 5, 9]) expect(group.hub(1).store.get("far-away", seq)).toBeDefined();
});

test("GOSSIP-24: each rumor of a batch published in order names its predecessor", () => {
  const { group, gaps } = relayed([2, 5, 9], [2, 5, 9]);
  expect([2, 5, 9].map((seq) => gaps.get(seq))).toEqual([1, 3, 4]);
  expect(group.hub(1).store.vector().get("far-away")).toBe(group.hub(0).store.vector().get("far-away"));
});
