import * as fc from "fast-check";
import { expect, test } from "vitest";
import type { HubId } from "../../base/types.ts";
import type { MemberState } from "../../base/wire/catalog.ts";
import { type Configuration, MAX_VOTERS } from "../../base/wire/log.ts";
import { votersOf } from "./consensus.test-helper.ts";
import {
  awaitedHubs,
  foundingVoters,
  nextCheckAt,
  nextConfiguration,
  type RosterMember,
  type RosterView,
} from "./roster.ts";

const NOW = 100_000;

const member = (hubId: HubId, more: Partial<RosterMember> = {}): RosterMember => ({
  hubId,
  region: hubId,
  isParent: false,
  replica: 1,
  lineage: 7,
  state: "alive",
  stateSince: 0,
  draining: false,
  leaving: false,
  ...more,
});

const view = (members: readonly RosterMember[], more: Partial<RosterView> = {}): RosterView => ({
  self: "",
  members,
  caughtUp: () => true,
  threshold: 0,
  since: 0,
  now: NOW,
  ...more,
});

const membersOf = (ids: string) => [...ids].map((id) => member(id));
const told = (configuration: Configuration | null) =>
  configuration && {
    voters: configuration.voters.map(({ hubId, replica }) => `${hubId}${replica === 1 ? "" : replica}`).join(""),
    learners: configuration.learners.map(({ hubId, replica }) => `${hubId}${replica === 1 ? "" : replica}`).join(""),
    joint: configuration.outgoing !== null,
  };
const voters = (ids: string, learners = "") => votersOf([...ids], { learners: [...learners] });

/** Applies configuration changes, completing joint ones, until the configuration is stable. */
function follow(from: Configuration, at: RosterView) {
  let present = from;
  const changes: Configuration[] = [];
  for (let i = 0; i < 20; i++) {
    const next = nextConfiguration(present, at);
    if (!next) return { present, changes };
    changes.push(next);
    present = { ...next, outgoing: null };
  }
  throw new Error("it goes on for ever");
}

test("RAFT-41: new hubs join as learners and become voters once they have caught up", () => {
  const slow = view(membersOf("abc"), { caughtUp: () => false });
  expect(told(nextConfiguration(voters("a"), slow))).toEqual({ voters: "a", learners: "bc", joint: false });
  expect(nextConfiguration(voters("a", "bc"), slow)).toBeNull();
  const half = view(membersOf("abc"), { caughtUp: (id) => id === "b" });
  expect(told(nextConfiguration(voters("a", "bc"), half))).toEqual({ voters: "ab", learners: "c", joint: true });
});

test("RAFT-41: at most seven vote, one of each region before a second of any, the parent first", () => {
  const members = [..."abcdefghij"].map((id) => member(id, { region: id < "h" ? "one" : "two", isParent: id === "g" }));
  const { present } = follow(voters("a"), view(members));
  expect(told(present)).toMatchObject({ voters: "abcghij", learners: "def" });
});

test("RAFT-42: a failed voter is removed only after ten seconds, and only if it can be replaced", () => {
  const seven = voters("abcdefg", "h");
  const away = (since: number) => view([...membersOf("abdefgh"), member("c", { state: "failed", stateSince: since })]);
  expect(nextConfiguration(seven, away(NOW - 9_999))).toBeNull();
  expect(told(nextConfiguration(seven, away(NOW - 10_000)))).toEqual({ voters: "abdefgh", learners: "", joint: true });
  const alone = voters("abc");
  const gone = view([member("a"), member("b", { state: "failed" }), member("c", { state: "failed" })]);
  expect(nextConfiguration(alone, gone)).toBeNull();
});

test("RAFT-42: a voter that left or lost its storage is removed, and its new replica is a learner", () => {
  const left = view([...membersOf("ab"), member("c", { state: "left" })]);
  expect(told(nextConfiguration(voters("abc"), left))).toEqual({ voters: "ab", learners: "", joint: true });
  const lost = view([...membersOf("ab"), member("c", { replica: 2 })], { caughtUp: () => false });
  expect(told(nextConfiguration(voters("abc"), lost))).toEqual({ voters: "ab", learners: "c2", joint: true });
  expect(told(follow(voters("abc"), { ...lost, caughtUp: () => true }).present)).toMatchObject({ voters: "abc2" });
});

test("RAFT-42: a missing hub record or membership entry does not remove a voter", () => {
  const noRecords = view(membersOf("abc").map((one) => ({ ...one, replica: 0, lineage: null })));
  expect(nextConfiguration(voters("abc"), noRecords)).toBeNull();
  const alone = view(membersOf("a"), { since: NOW - 5_000 });
  expect(nextConfiguration(voters("abc"), alone)).toBeNull();
  const newLeader = view(membersOf("abhij"), { since: NOW - 5_000 });
  expect(nextConfiguration(voters("abcdefg", "hij"), newLeader)).toBeNull();
  const later = { ...newLeader, since: NOW - 10_000 };
  expect(told(nextConfiguration(voters("abcdefg", "hij"), later))).toMatchObject({ voters: "abcdhij" });
});

test("RAFT-41: a draining voter stays, and a draining learner is not promoted", () => {
  const drains = view([...membersOf("ab"), member("c", { draining: true }), member("d", { draining: true })]);
  expect(nextConfiguration(voters("abc", "d"), drains)).toBeNull();
});

test("RAFT-63: hubs that drain lose their votes where the others could not commit without them, and get them back", () => {
  const drained = (ids: string) => [..."abcd"].map((id) => member(id, { draining: ids.includes(id) }));
  const change = follow(voters("abcd"), view(drained("ab"), { self: "c" }));
  expect(told(change.present)).toMatchObject({ voters: "cd", learners: "ab" });
  expect(told(follow(change.present, view(drained(""), { self: "c" })).present)).toMatchObject({ voters: "abcd" });
  // A leader hands over first.
  expect(nextConfiguration(voters("abcd"), view(drained("ab"), { self: "a" }))).toBeNull();
  // One disk is not enough, nor is a group that could not commit either.
  expect(nextConfiguration(voters("abcd"), view(drained("abc"), { self: "d" }))).toBeNull();
  const lame = drained("ab").map((one) =>
    one.hubId === "d" ? { ...one, state: "failed" as const, stateSince: NOW } : one,
  );
  expect(nextConfiguration(voters("abcd"), view(lame, { self: "c" }))).toBeNull();
});

test("RAFT-41: a region that had no vote gets one from a region that has two", () => {
  const members = [..."abcdefg"].map((id) => member(id, { region: "one" })).concat(member("h", { region: "two" }));
  expect(told(nextConfiguration(voters("abcdefg", "h"), view(members)))).toMatchObject({ voters: "abcdefh" });
});

test("RAFT-43: a changed threshold is applied without a joint configuration", () => {
  const next = nextConfiguration(voters("abc"), view(membersOf("abc"), { threshold: 700_000 }));
  expect([next?.threshold, next?.outgoing]).toEqual([700_000, null]);
});

const ids = [..."abcdefghijkl"];
const anyMember = fc.record({
  region: fc.constantFrom("one", "two", "three", "four"),
  replica: fc.constantFrom(0, 1, 1, 1, 2),
  state: fc.constantFrom<MemberState>("alive", "alive", "alive", "suspect", "failed", "left"),
  stateSince: fc.constantFrom(0, NOW - 5_000),
  draining: fc.constantFrom(false, false, true),
  known: fc.constantFrom(true, true, true, false),
});
const anyRoster = fc.array(anyMember, { minLength: ids.length, maxLength: ids.length });
const anyPresent = fc.tuple(fc.subarray(ids, { minLength: 1, maxLength: 7 }), fc.subarray(ids));

test("RAFT-43: any configuration becomes stable after a few changes", async () => {
  await fc.assert(
    fc.property(anyRoster, anyPresent, fc.constantFrom(0, NOW), (roster, [voting, learning], since) => {
      const members = roster.flatMap(({ known, ...one }, i) =>
        known ? [member(ids[i] as string, { ...one, isParent: i === 3 })] : [],
      );
      const learners = learning.filter((id) => !voting.includes(id));
      const at = view(members, { since });
      const { present, changes } = follow(votersOf(voting, { learners }), at);
      expect(changes.length).toBeLessThanOrEqual(3);
      expect(nextCheckAt(present, at, 250)).toBeGreaterThan(NOW);
      for (const { voters: next, learners: rest, outgoing } of changes) {
        expect(next.length).toBeGreaterThan(0);
        expect(next.length).toBeLessThanOrEqual(MAX_VOTERS);
        expect(new Set([...next, ...rest].map(({ hubId }) => hubId)).size).toBe(next.length + rest.length);
        // A removed voter must have left, be draining, have a new replica id, be down or unknown, or be outranked.
        if (outgoing === null) continue;
        const lost = outgoing.filter(
          (one) => !next.some(({ hubId, replica }) => hubId === one.hubId && replica === one.replica),
        );
        const excused = lost.filter(({ hubId }) => {
          const known = members.find((one) => one.hubId === hubId);
          return known && (known.state === "left" || known.draining || (known.replica !== 0 && known.replica !== 1));
        });
        if (next.length >= outgoing.length - excused.length) continue;
        // Otherwise the group shrinks only so that it survives the loss of a region.
        const regions = next.map(({ hubId }) => members.find((one) => one.hubId === hubId)?.region ?? hubId);
        for (const region of regions)
          expect(2 * regions.filter((other) => other !== region).length).toBeGreaterThan(next.length);
      }
    }),
    { numRuns: 500 },
  );
});

test("RAFT-41: with all hubs up, no region has two voters while another has none", async () => {
  const regions = fc.array(fc.constantFrom("one", "two", "three", "four"), { minLength: 12, maxLength: 12 });
  await fc.assert(
    fc.property(regions, anyPresent, (each, [voting]) => {
      const members = each.map((region, i) => member(ids[i] as string, { region }));
      const { present } = follow(votersOf(voting), view(members));
      const votes = new Map<string, number>();
      for (const { hubId } of present.voters) {
        const { region } = members.find((one) => one.hubId === hubId) as RosterMember;
        votes.set(region, (votes.get(region) ?? 0) + 1);
      }
      const without = each.some((region) => !votes.has(region));
      if (without) expect(Math.max(...votes.values())).toBe(1);
      expect(present.voters.length).toBeGreaterThanOrEqual(new Set(each).size < 3 ? 7 : 3);
    }),
  );
});

test("RAFT-43: a recheck is scheduled only for a learner's catch-up or a failed voter's replacement", () => {
  expect(nextCheckAt(voters("abc"), view(membersOf("abc")), 250)).toBe(Number.POSITIVE_INFINITY);
  expect(nextCheckAt(voters("ab", "c"), view(membersOf("abc"), { caughtUp: () => false }), 250)).toBe(NOW + 250);
  const away = view([...membersOf("ab"), member("c", { state: "failed", stateSince: NOW - 4_000 })]);
  expect(nextCheckAt(voters("abc"), away, 250)).toBe(NOW + 6_000);
  const full = view([...membersOf("abcdefgh"), member("i", { state: "failed" })]);
  expect(nextCheckAt(voters("abcdefg", "h"), full, 250)).toBe(Number.POSITIVE_INFINITY);
});

const lineagesOf = (lineages: Record<HubId, number | null>) =>
  Object.entries(lineages).map(([id, lineage]) => member(id, { lineage }));

test.each([
  ["all report that they have no log", { b: 0, c: 0 }, ""],
  ["a quorum has none, and one is silent", { b: 0 }, "c"],
  ["all are silent", {}, "bc"],
  ["their records are missing", { b: null, c: null }, "bc"],
  ["one has a log", { b: 0, c: 9 }, "c"],
  ["one that nobody expected has a log", { b: 0, c: 0, z: 9 }, "z"],
  ["one that nobody expected has none either", { b: 0, c: 0, d: 0 }, ""],
] as const)("RAFT-36: whom a founder waits for: %s", (_, lineages, awaited) => {
  expect(awaitedHubs("a", [..."abc"], lineagesOf(lineages)).join("")).toBe(awaited);
});

test.each(["failed", "left"] as const)("RAFT-36: the record of a hub that has %s proves nothing", (state) => {
  expect(awaitedHubs("a", ["b"], [member("b", { lineage: 0, state })])).toEqual(["b"]);
});

test.each([
  ["a", "a"],
  ["abcd", "abcd"],
  ["abcdefghi", "abcdefg"],
])("RAFT-58: the group %s starts with the voters %s", (hubs, first) => {
  const members = [...hubs].map((id) => member(id, { lineage: 0, isParent: id === "a" }));
  expect(foundingVoters({ hubId: "a", replica: 1 }, members, 500_000).map(({ hubId }) => hubId)).toEqual([...first]);
});

/** The global hub `g` shares its region with `a`. The hubs in `down` failed long ago. */
const threeRegions = (down = "", unknown = "") =>
  view(
    [..."gabc"]
      .filter((id) => !unknown.includes(id))
      .map((id) =>
        member(id, {
          region: id === "g" ? "a" : id,
          isParent: id === "g",
          state: down.includes(id) ? "failed" : "alive",
        }),
      ),
    { threshold: 600_000 },
  );
const settled = (from: Configuration, at: RosterView) => told(follow(from, at).present)?.voters;

test("RAFT-41: three regions that have four voters go on with one in each region", () => {
  expect(told(follow(voters("abcg"), threeRegions()).present)).toMatchObject({ voters: "bcg", learners: "a" });
  expect(settled(voters("abcg"), threeRegions("b"))).toBe("bcg");
  expect(settled(voters("abcg"), threeRegions("g"))).toBe("abc");
});

test("RAFT-42: in three regions, only a hub of the same region replaces a failed voter", () => {
  for (const missing of [threeRegions, (id: string) => threeRegions("", id)]) {
    expect(settled(voters("bcg", "a"), missing("g"))).toBe("abc");
    expect(settled(voters("bcg", "a"), missing("b"))).toBe("bcg");
  }
  expect(settled(voters("bcg", "a"), { ...threeRegions("", "g"), since: NOW })).toBe("bcg");
  expect(settled(voters("abc"), threeRegions())).toBe("bcg");
});

test("RAFT-41: a group keeps voters that it needs for a commit, even if fewer would be spread better", () => {
  const home = [..."abc"].map((id) => member(id, { region: "one" }));
  const down = [..."de"].map((id) => member(id, { state: "failed", stateSince: NOW }));
  expect(nextConfiguration(voters("abcde"), view([...home, ...down]))).toBeNull();
});

test("RAFT-75: a voter that shuts down is removed, down to one, but only if the rest can commit", () => {
  const leaving = (id: HubId) => member(id, { draining: true, leaving: true });
  for (const self of "ab") expect(settled(voters("ab"), view([member("a"), leaving("b")], { self }))).toBe("a");
  expect(settled(voters("abc"), view([member("a"), leaving("b"), leaving("c")]))).toBe("a");
  expect(settled(voters("a", "b"), view([leaving("a"), member("b")], { self: "a" }))).toBe("b");
  expect(settled(voters("ab"), view([leaving("a"), leaving("b")]))).toBe("ab");
  expect(settled(voters("abc"), view([member("a"), leaving("b"), member("c", { state: "failed" })]))).toBe("abc");
  expect(settled(voters("abc"), view([...membersOf("ab"), { ...leaving("c"), state: "failed" }]))).toBe("abc");
});

test("RAFT-43: a voter that has left keeps its seat if the others have no quorum, so that its return restores one", () => {
  const a = member("a");
  const left = member("b", { state: "left" });
  const failed = member("c", { state: "failed" });
  expect(nextConfiguration(voters("abc"), view([a, left, failed]))).toBeNull();
  expect(nextConfiguration(voters("abc"), view([a, left]))).toBeNull();
  expect(settled(voters("abc"), view([a, left, member("c")]))).toBe("ac");
});
