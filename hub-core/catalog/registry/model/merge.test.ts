import * as fc from "fast-check";
import { expect, test } from "vitest";
import {
  decisionsIn,
  EMPTY,
  type Entry,
  entryOf,
  holderOf,
  isSame,
  merge,
  type Registers,
  stampAfter,
} from "./merge.ts";
import { overwriteWindows, windowsOf, writeWindows } from "./windows.ts";

/** Small ranges make ties likely. */
const stamp = fc.nat(3);
const plain = <T extends Record<string, fc.Arbitrary<unknown>>>(fields: T) =>
  fc.record(fields, { noNullPrototype: true });
const period = plain({ startsAt: stamp, endsAt: stamp });
const plan = fc.record({
  hub: fc.constantFrom(..."abcdef"),
  at: stamp,
  windows: fc.array(fc.record({ startsAt: stamp, endsAt: stamp, isAbsolute: fc.boolean() }), { maxLength: 2 }),
});
/** The result of consecutive writes at any hubs. */
const planned = fc
  .array(plan, { maxLength: 6 })
  .map((writes) =>
    writes.reduce((known, { hub, at, windows }) => writeWindows(known, windows, hub, known.at + at + 1), EMPTY.window),
  );
const registers = plain({
  claim: fc.option(
    plain({
      registration: stamp,
      kind: fc.constantFrom("owned", "expired", "removed", "replaced"),
      declaredIn: fc.nat(1),
      incarnation: fc.nat(2),
      keptUntil: fc.nat(1),
      hub: fc.constantFrom("a", "b"),
    }),
  ),
  drain: plain({ at: stamp, isOn: fc.boolean() }),
  instanceDrain: plain({ registration: stamp, at: stamp, isOn: fc.boolean() }),
  window: fc.oneof(plain({ at: stamp, period: fc.option(period) }), planned),
  receipts: fc.subarray(
    Array.from({ length: 24 }, (_, i) => ({ request: 24 - i, at: 12 - (i >> 1), isCreation: false })),
    { minLength: 1, maxLength: 16 },
  ),
  heldSince: stamp,
  hasLost: fc.boolean(),
}) as unknown as fc.Arbitrary<Registers>;
const entry: fc.Arbitrary<Entry> = fc
  .array(fc.tuple(fc.constantFrom("shop", "lab", "mail"), registers), { maxLength: 3 })
  .map((all) => new Map(all));
const RUNS = { numRuns: 2_000 };

test("REG-15: the merge is commutative, and so is the choice of the namespace", async () => {
  await fc.assert(
    fc.property(entry, entry, (a, b) => {
      expect(merge(a, b)).toEqual(merge(b, a));
      expect(holderOf(merge(a, b))).toBe(holderOf(merge(b, a)));
    }),
    RUNS,
  );
});

test("REG-15: the merge is associative", async () => {
  await fc.assert(
    fc.property(entry, entry, entry, (a, b, c) => {
      expect(merge(merge(a, b), c)).toEqual(merge(a, merge(b, c)));
    }),
    RUNS,
  );
});

test("REG-15: the merge is idempotent", async () => {
  await fc.assert(
    fc.property(entry, entry, (a, b) => {
      expect(merge(a, a)).toEqual(a);
      expect(merge(merge(a, b), b)).toEqual(merge(a, b));
    }),
    RUNS,
  );
});

test("REG-15: a new stamp wins its register and changes no other, however far the clock is behind", async () => {
  await fc.assert(
    fc.property(entry, fc.boolean(), (known, isOn) => {
      const before = known.get("shop") ?? EMPTY;
      const drain = { at: stampAfter(known, 0), isOn };
      const after = merge(known, new Map([["shop", { ...EMPTY, drain }]]));
      expect(after).toEqual(new Map([...known, ["shop", { ...before, drain }]]));
    }),
  );
});

test("REG-16: a record carries the other namespaces' removals, and ends none of their registrations", async () => {
  await fc.assert(
    fc.property(entry, (known) => {
      const carried = entryOf("shop", decisionsIn(known, "shop"));
      for (const [namespace, { claim }] of known) {
        if (namespace === "shop" || !claim) continue;
        expect(carried.get(namespace)?.claim?.registration).toBe(claim.kind === "owned" ? 0 : claim.registration);
      }
    }),
  );
});

test.each([false, true])(
  "REG-161: old and new hubs choose the same of two replacements with equal stamps (old writer: %s)",
  (isOld) => {
    const replace = (endsAt: number) => overwriteWindows(EMPTY.window, { startsAt: 10, endsAt, isAbsolute: false }, 5);
    const entry = (window: Registers["window"]): Entry => new Map([["n", { ...EMPTY, window }]]);
    const loser = entry(replace(20));
    const winner = entry(isOld ? { at: 5, period: replace(30).period } : replace(30));
    const merged = decisionsIn(merge(loser, winner), "n");
    expect(merged.window.period).toEqual({ startsAt: 10, endsAt: 30 });
    expect(windowsOf(merged.window)).toMatchObject([{ endsAt: 30, isAbsolute: isOld }]);
    expect(isSame(decisionsIn(loser, "n"), merged)).toBe(false);
  },
);
