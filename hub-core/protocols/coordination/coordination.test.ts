import { beforeEach, expect, test } from "vitest";
import { contextAt } from "../../base/machine/context.test-helper.ts";
import type { Notice, Outbox } from "../../base/machine/outbox.ts";
import type { HubIdentity } from "../../base/types.ts";
import { Coordination, LAPSE_MS } from "./coordination.ts";

const SELF: HubIdentity = {
  hubId: "l-1",
  tier: "local",
  region: "east",
  coordinates: { latitude: 0, longitude: 0 },
  parent: "r",
  address: "http://hub.test",
};

let notices: Notice[];
let logged: string[];
let coordination: Coordination;

const out: Outbox = {
  send: () => false,
  connected: () => false,
  dial: () => false,
  persist: () => {},
  check: () => {},
  notify: (notice) => notices.push(notice),
  log: (_, event) => logged.push(event),
};

beforeEach(() => {
  notices = [];
  logged = [];
  coordination = new Coordination(SELF);
});

test("COORD-4: an older term or a repeated result changes nothing", () => {
  coordination.led("east", { leader: "l-1", term: 4 }, contextAt(100, out));
  coordination.led("east", { leader: "l-2", term: 3 }, contextAt(200, out));
  coordination.led("east", { leader: "l-1", term: 4 }, contextAt(300, out));
  expect(coordination.standing("east")).toEqual({
    group: "east",
    parent: "r",
    leader: "l-1",
    term: 4,
    since: 100,
    leaderlessSince: null,
  });
  expect(notices).toEqual([{ kind: "coordinator-changed", group: "east" }]);
});

test("COORD-4: a second leader in the same term is ignored and logged", () => {
  coordination.led("east", { leader: "l-2", term: 4 }, contextAt(100, out));
  coordination.led("east", { leader: "l-1", term: 4 }, contextAt(200, out));
  expect(coordination.standing("east")?.leader).toBe("l-2");
  expect(coordination.held(200)).toEqual([]);
  expect(logged).toContain("two_leaders_in_a_term");
});

test("COORD-4: a re-elected coordinator keeps its start time unless its role had expired", () => {
  coordination.led("east", { leader: "l-1", term: 4 }, contextAt(100, out));
  coordination.led("east", null, contextAt(200, out));
  coordination.led("east", { leader: "l-1", term: 6 }, contextAt(300, out));
  expect(coordination.standing("east")).toMatchObject({ term: 6, since: 100, leaderlessSince: null });
  coordination.led("east", null, contextAt(400, out));
  coordination.led("east", { leader: "l-1", term: 7 }, contextAt(400 + LAPSE_MS, out));
  expect(coordination.standing("east")?.since).toBe(400 + LAPSE_MS);
});

test("COORD-6: the coordinator role expires only after the group has been leaderless for LAPSE_MS", () => {
  coordination.led("east", { leader: "l-1", term: 4 }, contextAt(100, out));
  expect(coordination.lapsesAt(100)).toBe(Number.POSITIVE_INFINITY);
  coordination.led("east", null, contextAt(200, out));
  expect(coordination.lapsesAt(200)).toBe(200 + LAPSE_MS);
  expect(coordination.held(200 + LAPSE_MS - 1)).toHaveLength(1);
  expect(coordination.held(200 + LAPSE_MS)).toEqual([]);
  expect(coordination.lapsesAt(200 + LAPSE_MS)).toBe(Number.POSITIVE_INFINITY);
});

test("COORD-1: election results of other groups are ignored", () => {
  coordination.led("global", { leader: "l-1", term: 4 }, contextAt(100, out));
  expect(coordination.standing("global")).toBeUndefined();
  expect(notices).toEqual([]);
});
