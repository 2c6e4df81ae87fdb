import { expect, test } from "vitest";
import { explore } from "../explore.ts";
import { type Ask, Histories, SCENARIOS, type Step } from "./hubs.ts";
import { findWrongHistory } from "./long-histories.ts";

test.each(Object.entries(SCENARIOS))(
  "REG-15: every history of four steps keeps the promise: %s",
  (_, asks) => {
    const { violation, depth, states } = explore(new Histories(asks, 3), { states: 100_000, depth: 4 });
    expect({ trace: violation?.trace, depth }).toEqual({ trace: undefined, depth: 4 });
    expect(states).toBeGreaterThan(500);
  },
  120_000,
);

test("REG-15: long histories of three namespaces keep the promise", () => {
  expect(findWrongHistory(1, 2_000)).toBeNull();
}, 120_000);

const A = 0;
const B = 1;
const C = 2;
const ask = (hub: number, namespace: string, kind: Ask["kind"], byInstance?: Ask["byInstance"]): Step => ({
  hub,
  ask: { namespace, kind, byInstance },
});
const send = (from: number, hub: number, origin?: number): Step => ({ from, hub, origin });

test.each([
  [
    "an instance's drain outlasts another namespace's record",
    [
      ...[ask(A, "shop", "register"), ask(B, "shop", "register"), ask(A, "shop", "drain", "last")],
      ...[ask(A, "shop", "remove", "first"), ask(A, "lab", "register")],
    ],
  ],
  [
    "two records that each carry the other's removal both end",
    [
      ...[ask(A, "shop", "register"), ask(B, "lab", "register"), send(B, A), ask(B, "lab", "remove"), send(A, B)],
      ...[ask(A, "shop", "remove", "first"), ask(A, "lab", "window"), ask(B, "shop", "drain")],
    ],
  ],
  [
    "a hub keeps a registration that a withdrawal hides",
    [
      ...[ask(A, "shop", "register"), ask(B, "shop", "register"), ask(B, "shop", "remove"), ask(B, "shop", "register")],
      ...[send(B, A), ask(C, "shop", "register"), send(A, C, A), ask(C, "lab", "register")],
    ],
  ],
  [
    "the drain of a rival holds at a hub that has not seen its record",
    [
      ...[ask(A, "shop", "register"), ask(B, "lab", "register"), send(B, A), send(A, C)],
      ...[ask(C, "shop", "remove", "first"), ask(C, "lab", "drain"), ask(B, "lab", "window")],
      ...[send(C, B, C), send(B, A, B), ask(A, "lab", "register", "last")],
    ],
  ],
  [
    "a waiting decision about a removed cluster does not end another namespace's",
    [
      ...[ask(A, "shop", "register"), ask(A, "shop", "remove"), ask(A, "lab", "register")],
      ...[ask(B, "lab", "register", "first"), ask(A, "lab", "remove"), ask(A, "lab", "register", "first")],
      ...[ask(B, "lab", "remove", "last"), send(B, A, B), ask(B, "shop", "register", "first")],
    ],
  ],
])("REG-16: %s", (_, steps) => {
  expect(new Histories([], 0).violations({ steps, key: "" })).toEqual([]);
});
