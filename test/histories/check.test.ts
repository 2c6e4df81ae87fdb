import { expect, test } from "vitest";
import { check, type Kind } from "./check.ts";
import type { Call, Clocks, Shown, View } from "./history.ts";
import { isHistory, type Separation } from "./workload.ts";

type Step = Partial<Call> & Pick<Call, "kind">;

const EXACT: Clocks = { skewMs: 0, agreedAt: [] };
const DRAIN = { kind: "drain" } as const;
const UNDRAIN = { kind: "undrain" } as const;
const REMOVE = { kind: "remove" } as const;
const WINDOW: Step = { kind: "window", window: 7 };
const TOLD: Step = { kind: "heartbeat", outcome: "refused", code: "id_taken" };

const register = (n: number): Step => ({ kind: "register", registration: n, address: `a${n}`, metadata: `m${n}` });
const by = (instance: number, step: Step): Step => ({ ...step, instance });
const lab = (step: Step): Step => ({ ...step, namespace: "lab" });
const unknown = (step: Step): Step => ({ ...step, outcome: "unknown" });

/** The steps are acknowledged, and begin at 0, 10, 20 and so on. */
function callsOf(steps: readonly Step[]): Call[] {
  const usual = { namespace: "shop", hub: "us", outcome: "acknowledged" } as const;
  return steps.map((step, index) => ({ ...usual, start: 10 * index, end: 10 * index + 1, ...step }));
}

function shown(n: number, rest: Partial<Shown> = {}): Shown {
  const usual = { namespace: "shop", draining: false, window: null, isInWindow: false };
  return { ...usual, address: `a${n}`, metadata: `m${n}`, ...rest };
}

const drained = (n: number): Shown => shown(n, { draining: true });
const inLab = (n: number): Shown => shown(n, { namespace: "lab" });

function viewOf(cluster: Shown | null): View {
  return { hub: "us", cluster, routed: cluster && !cluster.draining && !cluster.isInWindow ? [cluster.address] : [] };
}

function judge(steps: readonly Step[], cluster: Shown | null, clocks = EXACT): Kind[] {
  return check(callsOf(steps), [viewOf(cluster)], clocks);
}

// biome-ignore format: one case on each line
test.each<[title: string, steps: Step[], right: Shown | null, wrong: Shown | null, kinds: Kind[]]>([
  ["metadata stays", [register(1)], shown(1), shown(1, { metadata: null }), ["metadata erased"]],
  ["the later registration wins", [register(1), register(2)], shown(2), shown(1), ["old address back"]],
  ["a registered cluster stays", [register(1)], shown(1), null, ["lost cluster"]],
  ["a removed cluster stays away", [register(1), REMOVE], null, shown(1), ["back after removal"]],
  ["a registration keeps the drain", [register(1), DRAIN, register(2)], drained(2), shown(2), ["drain lost"]],
  ["a registration keeps the window", [register(1), WINDOW, register(2)], shown(2, { window: 7 }), shown(2), ["window lost"]],
  ["a window ends", [register(1), WINDOW, { kind: "end-window" }], shown(1), shown(1, { window: 7 }), ["ended window back"]],
  ["a refusal has no effect", [register(1), { ...DRAIN, outcome: "refused" }], shown(1), drained(1), ["refused change applied", "undrain lost"]],
  ["an operator's removal clears the drain", [register(1), DRAIN, REMOVE, register(2)], shown(2), drained(2), ["undrain lost"]],
  ["an instance's removal keeps the drain", [register(1), DRAIN, by(1, REMOVE), register(2)], drained(2), shown(2), ["drain lost"]],
  ["an absent cluster can be undrained", [register(1), DRAIN, by(1, REMOVE), UNDRAIN, register(2)], shown(2), drained(2), ["undrain lost"]],
  ["a replaced instance removes nothing", [register(1), register(2), by(1, REMOVE)], shown(2), null, ["lost cluster"]],
  ["a replaced instance drains nothing", [register(1), register(2), by(1, DRAIN)], shown(2), drained(2), ["undrain lost"]],
  ["a registration ends an instance's drain", [register(1), by(1, DRAIN), register(2)], shown(2), drained(2), ["undrain lost"]],
  ["an operator ends an instance's drain", [register(1), by(1, DRAIN), UNDRAIN], shown(1), drained(1), ["undrain lost"]],
  ["an instance cannot end an operator's drain", [register(1), DRAIN, by(1, UNDRAIN)], drained(1), shown(1), ["drain lost"]],
  ["a reconnection keeps an instance's drain", [register(1), by(1, DRAIN), by(1, register(1))], drained(1), shown(1), ["drain lost"]],
  ["a reconnection replaces nobody", [register(1), register(2), by(1, register(1))], shown(2), shown(1), ["old address back"]],
  ["a reconnection registers a removed cluster", [register(1), REMOVE, by(1, register(2))], shown(2), null, ["lost cluster"]],
  ["a drain stays in its namespace", [register(1), lab(DRAIN)], shown(1), drained(1), ["undrain lost", "changed by another namespace"]],
  ["a removal stays in its namespace", [lab(register(1)), register(2), lab(REMOVE)], shown(2), null, ["changed by another namespace", "lost cluster"]],
  ["the loser of an id gets id_taken", [register(1), lab(register(2)), TOLD], inLab(2), shown(1), ["loser not told"]],
])("%s", (_, steps, right, wrong, kinds) => {
  expect(judge(steps, right)).toEqual([]);
  expect(judge(steps, wrong)).toEqual(kinds);
});

test("a request with an unknown outcome takes effect never, or at any time after it was sent", () => {
  const steps = [register(1), unknown(DRAIN), UNDRAIN];
  expect([judge(steps, shown(1)), judge(steps, drained(1))]).toEqual([[], []]);
  expect(judge([register(1), DRAIN, unknown(register(2))], shown(2))).toEqual(["drain lost"]);
});

test("requests have either order if they overlap or the clocks differ, unless all hubs knew the first", () => {
  const steps = [register(1), register(2)];
  expect(judge([{ ...register(1), end: 15 }, register(2)], shown(1))).toEqual([]);
  expect(judge(steps, shown(1), { skewMs: 20, agreedAt: [] })).toEqual([]);
  expect(judge(steps, shown(1), { skewMs: 20, agreedAt: [5] })).toEqual(["old address back"]);
  const instant = steps.map((step) => ({ ...step, start: 5, end: 5 }));
  expect(judge(instant, shown(1), { skewMs: 0, agreedAt: [5] })).toEqual([]);
  expect(judge([register(1), by(1, REMOVE)], shown(1), { skewMs: 20, agreedAt: [] })).toEqual(["back after removal"]);
});

test("a drain after an operator's removal may be lost only if its hub showed the removed registration", () => {
  const steps = (address: string): Step[] => [register(1), REMOVE, register(2), { ...DRAIN, shown: address }];
  expect([judge(steps("a1"), shown(2)), judge(steps("a1"), drained(2))]).toEqual([[], []]);
  expect(judge(steps("a2"), shown(2))).toEqual(["drain lost"]);
});

test("a cluster that all hubs knew is not displaced, even if its namespace gets id_taken", () => {
  const kinds = judge([register(1), lab(register(2)), TOLD], inLab(2), { skewMs: 0, agreedAt: [5] });
  expect(kinds).toEqual(["changed by another namespace", "lost cluster"]);
});

test("a reconnection keeps its number unless the cluster was removed", () => {
  expect(judge([register(1), by(1, register(2))], shown(2))).toEqual(["identity changed"]);
});

test("all hubs must give the same answer, but a local hub may omit metadata", () => {
  const calls = callsOf([register(1), unknown(DRAIN)]);
  expect(check(calls, [shown(1), drained(1)].map(viewOf), EXACT)).toEqual(["hubs disagree"]);
  expect(check(calls, [shown(1), shown(1, { metadata: undefined })].map(viewOf), EXACT)).toEqual([]);
});

test.each<[Shown | null, string[]]>([
  [shown(1), []],
  [shown(1), ["a0"]],
  [drained(1), ["a1"]],
  [shown(1, { window: 7, isInWindow: true }), ["a1"]],
  [null, ["a1"]],
])("the routes must follow the cluster: %j, %j", (cluster, routed) => {
  const calls = callsOf([register(1), unknown(DRAIN), unknown(WINDOW), unknown(REMOVE)]);
  expect(check(calls, [{ hub: "us", cluster, routed }], EXACT)).toEqual(["route does not follow"]);
});

test("a history has five acknowledged requests, of which two went to different sides of a fault", () => {
  const calls = callsOf([{ ...register(1), hub: "eu" }, DRAIN, UNDRAIN, DRAIN, UNDRAIN]);
  const fault: Separation = { kind: "partition", away: ["eu"], start: 0, end: 15 };
  expect(isHistory(calls, [fault])).toBe(true);
  expect(isHistory(calls.slice(0, 4), [fault])).toBe(false);
  expect(isHistory(calls, [{ ...fault, start: 5 }])).toBe(false);
  expect(isHistory(calls, [{ ...fault, start: 5, kind: "kill" }])).toBe(true);
});

test("a lost disk excuses only the requests that it may have taken", () => {
  const steps = [register(1), DRAIN, { ...WINDOW, mayBeLost: true }];
  expect(judge(steps, drained(1))).toEqual([]);
  expect(judge(steps, shown(1, { window: 7 }))).toEqual(["drain lost"]);
  expect(judge(steps, null)).toEqual(["lost cluster"]);
});

test("a cluster in a window may be routed to only without a drain, and if its whole service is out", () => {
  const judgeRoute = (draining: boolean, isServiceOut: boolean): Kind[] => {
    const cluster = shown(1, { window: 7, isInWindow: true, draining });
    const calls = callsOf([register(1), WINDOW, draining ? DRAIN : UNDRAIN]);
    return check(calls, [{ hub: "us", cluster, routed: ["a1"], isServiceOut }], EXACT);
  };
  expect(judgeRoute(false, true)).toEqual([]);
  expect(judgeRoute(false, false)).toEqual(["route does not follow"]);
  expect(judgeRoute(true, true)).toEqual(["route does not follow"]);
});

test("an edge may deny a cluster that it has just registered only after a removal", () => {
  const at = (edge: string, step: Step): Step => ({ ...step, edge });
  const denied: Step = { ...DRAIN, outcome: "refused", code: "cluster_unknown" };
  expect(judge([at("us", register(1)), at("us", denied)], shown(1))).toEqual(["new cluster denied"]);
  expect(judge([at("us", register(1)), at("eu", denied)], shown(1))).toEqual([]);
  expect(judge([at("us", register(1)), unknown(REMOVE), at("us", denied)], null)).toEqual([]);
});
