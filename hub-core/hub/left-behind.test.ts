import { beforeEach, expect, test } from "vitest";
import { HubWorld, storedAfter, TWO_REGIONS } from "./hub-world.test-helper.ts";
import { lossesOf, type Place, type StoredHub, type StoredSelf, storedSelf } from "./left-behind.ts";
import type { Question } from "./requests/requests.ts";

let world: HubWorld;

function ask(at: string, question: object): void {
  world.ask(at, "asked", question as Question);
  world.run(3_000);
  expect(world.replies.get("asked")).toMatchObject({ ok: true });
}

beforeEach(() => {
  world = new HubWorld(TWO_REGIONS);
  world.run(5_000);
  const cluster = { clusterId: "web-1", endpoints: [{ url: "https://web.example" }], services: [{ name: "web" }] };
  ask("l-west-1", { kind: "cluster-register", assigned: true, cluster });
  ask("l-west-1", { kind: "state-eventual-put", key: "flag", op: { type: "lww", op: "set", value: 1 } });
});

/** The losses by hub, if the federation stopped now and these hubs got another place or none. */
function lossesAfter(changes: Readonly<Record<string, Place | null>>) {
  const hubs = TWO_REGIONS.map(({ id }): StoredHub => {
    const effects = world.trace.flatMap((entry) => (entry.hub === id ? entry.effects : []));
    const { identity, logs, records } = storedAfter(effects);
    const self = storedSelf(records.get("hub") as Uint8Array) as StoredSelf;
    const next = id in changes ? (changes[id] ?? null) : self;
    return {
      self,
      next,
      replica: identity?.replica ?? 0,
      records,
      logs,
    };
  });
  return Object.fromEntries([...lossesOf(hubs)].map(([{ self }, loss]) => [self.hubId, loss]));
}

const putInWest = () => ask("r-west", { kind: "state-put", group: "west", key: "k", value: 1, expect: null });
const WITHOUT_WEST = { "r-west": null, "l-west-1": null };

test("CONFIG-40: a missing hub leaves its clusters, eventual keys and votes behind, unless it was shut down", () => {
  putInWest();
  expect(lossesAfter({})).toEqual({});
  expect(lossesAfter({ "l-west-1": null })).toEqual({
    "l-west-1": { clusters: 1, eventualKeys: 1, votes: [{ group: "west", keys: 1 }] },
  });
  ask("l-west-1", { kind: "shutdown" });
  expect(lossesAfter({ "l-west-1": null })).toEqual({});
});

test("CONFIG-40: another hub's spare of a drained cluster does not count as that cluster", () => {
  ask("l-west-1", { kind: "cluster-drain", clusterId: "web-1", draining: true });
  const { records } = storedAfter(world.trace.flatMap(({ hub, effects }) => (hub === "r-west" ? effects : [])));
  expect([...records.keys()]).toContain("spare/1");
  expect(lossesAfter({ "l-west-1": null })).toMatchObject({ "l-west-1": { clusters: 1 } });
});

test("CONFIG-40: a hub that changes its tier keeps its records, and leaves its vote in the other group behind", () => {
  const swapped = {
    "r-west": { tier: "local", region: "west" },
    "l-west-1": { tier: "regional", region: "west" },
  } as const;
  expect(lossesAfter(swapped)).toEqual({
    "r-west": { clusters: 0, eventualKeys: 0, votes: [{ group: "global", keys: 0 }] },
  });
});

test("CONFIG-40: a region that was removed by ballot leaves nothing behind", () => {
  putInWest();
  const value = { state: "removed", force: true };
  ask("g", { kind: "proposal-create", proposalKind: "ballot", key: "mpreg/regions/west", value });
  expect(lossesAfter(WITHOUT_WEST)).toEqual({});
});

test.each([
  [0, {}],
  [1, { "r-west": { clusters: 0, eventualKeys: 0, votes: [{ group: "west", keys: 1 }] } }],
])("CONFIG-40: the last hub of a region that was shut down is reported only if it has keys (%i)", (keys, losses) => {
  if (keys > 0) putInWest();
  for (const id of ["l-west-1", "r-west"]) ask(id, { kind: "shutdown" });
  expect(lossesAfter(WITHOUT_WEST)).toEqual(losses);
});
