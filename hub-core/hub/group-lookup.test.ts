import { expect, test } from "vitest";
import type { CatalogView, Coordinator } from "../base/machine/catalog-view.ts";
import type { HubId, HubIdentity, Tier } from "../base/types.ts";
import type { Leadership, MemberState } from "../base/wire/catalog.ts";
import { Directory } from "./directory.ts";
import type { Group } from "./group.ts";
import { GroupLookup } from "./group-lookup.ts";

function identity(hubId: HubId, tier: Tier, parent: HubId | null): HubIdentity {
  return { hubId, tier, region: "east", coordinates: { latitude: 0, longitude: 0 }, parent, address: "" };
}

const claim = (term: number): Leadership => ({ group: "east", parent: "r-east", above: "g", term, since: 0 });

interface Seen {
  readonly hub: HubIdentity;
  readonly state?: MemberState;
  readonly standsIn?: Leadership;
}

/** Creates the global hub's lookup, with these members and this coordinator for r-east. */
function lookupAtG(members: readonly Seen[], told: Pick<Coordinator, "hubId" | "term"> | null = null): GroupLookup {
  const rows = members.map(({ hub, state = "alive", standsIn = null }) => ({ identity: hub, state, standsIn }));
  const membership = {
    member: (id: HubId) => rows.find((row) => row.identity.hubId === id),
    members: () => rows,
  } as unknown as Group["membership"];
  const group = { id: "global", role: "down", parent: "g", membership } as unknown as Group;
  const catalog = { hub: () => undefined, coordinatorOf: () => told } as unknown as CatalogView;
  const groupLookup = new GroupLookup({
    directory: new Directory("g", []),
    catalog: () => catalog,
    isRemoved: () => false,
  });
  groupLookup.groups = [group];
  return groupLookup;
}

const R_EAST = identity("r-east", "regional", "g");
const L1 = identity("l-1", "local", "r-east");
const L2 = identity("l-2", "local", "r-east");

test("COORD-1: a hub's group follows from its parent or from its acting coordinator claim", () => {
  const groupLookup = lookupAtG([{ hub: R_EAST, state: "failed" }]);
  expect(groupLookup.groupFor(R_EAST)?.id).toBe("global");
  expect(groupLookup.groupFor(L1)).toBeUndefined();
  expect(groupLookup.groupFor(L1, claim(2))?.id).toBe("global");
  expect(groupLookup.mayStandIn(L1)).toBe(true);
  expect(groupLookup.mayStandIn(identity("x", "local", "l-1"))).toBe(true);
});

test("COORD-1: a claim for another parent or for the wrong group is rejected", () => {
  const groupLookup = lookupAtG([{ hub: R_EAST, state: "failed" }]);
  expect(groupLookup.groupFor(identity("l-9", "local", "r-west"), claim(2))).toBeUndefined();
  expect(groupLookup.groupFor(L1, { ...claim(2), above: "another" })).toBeUndefined();
});

test.each([
  ["a member here with a higher term", [{ hub: L2, standsIn: claim(3) }], null],
  ["one that the catalog tells of", [], { hubId: "l-2", term: 3 }],
  ["the parent, elected again", [{ hub: R_EAST }], { hubId: "r-east", term: 3 }],
] as const)("COORD-4: an acting coordinator is rejected after %s", (_, members, told) => {
  expect(lookupAtG(members, told).groupFor(L1, claim(2))).toBeUndefined();
});

test.each([
  ["one with a lower term", [{ hub: L2, standsIn: claim(1) }], null],
  ["one with a higher term that is gone", [{ hub: L2, standsIn: claim(3), state: "failed" }], null],
  ["what the catalog knew of itself", [], { hubId: "l-1", term: 3 }],
  ["the parent by its configuration alone", [{ hub: R_EAST }], { hubId: "r-east", term: 0 }],
] as const)("COORD-4: an acting coordinator is accepted before %s", (_, members, told) => {
  expect(lookupAtG(members, told).groupFor(L1, claim(2))?.id).toBe("global");
});
