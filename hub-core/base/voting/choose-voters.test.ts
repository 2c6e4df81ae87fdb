import * as fc from "fast-check";
import { expect, test } from "vitest";
import { chooseVoters, type Electable, inVotingOrder } from "./choose-voters.ts";

const child = (hubId: string, region: string): Electable => ({ hubId, region, isParent: false });
const parent = (hubId: string, region: string): Electable => ({ hubId, region, isParent: true });

const idsOf = (members: readonly Electable[]) => members.map(({ hubId }) => hubId);
const first = (members: readonly Electable[], count = 7) => idsOf(inVotingOrder(members)).slice(0, count);

const REGIONS = ["af", "ap", "eu", "sa", "us-east", "us-west", "z"];

test("CONFIG-23: with eight hubs in seven regions, the second hub of the parent's region is the learner", () => {
  for (const shared of ["a-us-east", "zz-us-east"]) {
    const members = REGIONS.map((region) => child(region === "us-east" ? shared : `r-${region}`, region));
    const voters = idsOf(chooseVoters([...members, parent("global", "us-east")], 600_000));
    expect(voters).toHaveLength(7);
    expect(voters[0]).toBe("global");
    expect(voters).not.toContain(shared);
  }
});

test("CONFIG-23: within one region, voters are chosen by id after the parent", () => {
  const members = ["d", "b", "c", "a"].map((id) => child(id, "r"));
  expect(first([...members, parent("z", "r")], 3)).toEqual(["z", "a", "b"]);
});

test("CONFIG-23: a second hub of a region waits until each region has one, a third until each has two", () => {
  const members = [child("a1", "a"), child("a2", "a"), child("a3", "a"), child("b1", "b"), child("b2", "b")];
  expect(first([...members, child("c1", "c")], 5)).toEqual(["a1", "b1", "c1", "a2", "b2"]);
});

test("CONFIG-23: failure domains take turns, and so do the regions within a domain", () => {
  const guest = { ...child("b1", "b"), failureDomain: "a" };
  const members = [parent("a1", "a"), child("a2", "a"), guest, child("c1", "c"), child("d1", "d")];
  expect(first(members)).toEqual(["a1", "c1", "d1", "b1", "a2"]);
});

const anyMembers = fc.uniqueArray(
  fc.record({ hubId: fc.string({ maxLength: 3 }), region: fc.constantFrom("a", "b", "c"), isParent: fc.boolean() }),
  { selector: ({ hubId }) => hubId, maxLength: 20 },
);

test("CONFIG-23: the choice of voters ignores the input order and is balanced across regions", async () => {
  await fc.assert(
    fc.property(anyMembers, fc.nat(7), (members, max) => {
      const children = members.map((member) => ({ ...member, isParent: false }));
      for (const all of [members, children]) {
        const voters = first(all, max);
        expect(first([...all].reverse(), max)).toEqual(voters);
        expect(voters).toHaveLength(Math.min(max, all.length));
      }
      const chosen = new Set(first(children, max));
      const left = new Set(children.filter(({ hubId }) => !chosen.has(hubId)).map(({ region }) => region));
      const of = (region: string) => children.filter((c) => c.region === region && chosen.has(c.hubId)).length;
      for (const region of left) expect(Math.max(...["a", "b", "c"].map(of)) - of(region)).toBeLessThanOrEqual(1);
    }),
  );
});

/** The global group of a federation file: one regional hub per region, and the global hub in the first. */
const globalGroup = (regions: string) => [parent("G", "a"), ...[...regions].map((region) => child(region, region))];

test.each([
  ["a", 0.6, "Ga"],
  ["ab", 0.6, "Gba"],
  ["abc", 0.6, "Gbc"],
  ["abcd", 0.6, "Gbcda"],
  ["abcde", 0.6, "Gbcde"],
  ["abcdef", 0.6, "Gbcdef"],
  ["abc", 0.5, "Gbc"],
  ["abcdef", 0.5, "Gbcdefa"],
  ["abc", 0.75, "Gbca"],
  ["abcd", 0.75, "Gbcd"],
  ["abcd", 1, "Gbcda"],
])("CONFIG-23: regions %s with the threshold %d have the voters %s", (regions, threshold, voters) => {
  expect(idsOf(chooseVoters(globalGroup(regions), threshold * 1_000_000)).join("")).toBe(voters);
});

test("CONFIG-23: three regions survive the loss of any one, however many hubs they have and wherever those run", async () => {
  const further = fc.array(fc.constantFrom("a", "b", "c"), { maxLength: 3 });
  const domains = fc.constantFrom<Record<string, string>>({}, { a: "b" }, { b: "a" }, { b: "c" }, { a: "c", b: "c" });
  await fc.assert(
    fc.property(further, domains, (more, domainOf) => {
      const members = [...globalGroup("abc"), ...more.map((region, i) => child(`${region}${i}`, region))];
      const placed = members.map((member) => ({ ...member, failureDomain: domainOf[member.region] }));
      const voters = chooseVoters(placed, 600_000);
      for (const lost of "abc")
        expect(voters.filter(({ region }) => region !== lost).length).toBeGreaterThanOrEqual(0.6 * voters.length);
    }),
  );
});
