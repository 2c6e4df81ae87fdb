/** A sole voter whose machine has booted, beside hubs that know more or less than its disk. */
import { expect, test } from "vitest";
import { answerOf } from "../../apply/sites.test-helper.ts";
import { Servers, THREE_SERVERS } from "../../hub/servers.test-helper.ts";

function withSoleVoter(seeds?: readonly string[]): Servers {
  return new Servers(THREE_SERVERS, seeds).start("a", "b", "c").shutDown("c", "b");
}

/** Only `c` has the key `later`. Returns with all hubs stopped, and a function that boots the earlier copy of `a`. */
function withLaterLog(seeds?: readonly string[]): [Servers, () => Servers] {
  const servers = withSoleVoter(seeds);
  const bootCopy = servers.snapshot("a");
  expect(servers.start("c").put("c", "later")).toBe(201);
  return [servers.stop("a", "c"), bootCopy];
}

const SEEDS = ["a", "b", "c"];
const votersAt = ({ world }: Servers, id: string): string[] | undefined =>
  world.hubs
    .get(id)
    ?.agreement.of("global")
    ?.raft.state.configuration.voters.map(({ hubId }) => hubId);

test("FENCE-5: a copy serves nothing, through no hub, if a hub with later writes runs", () => {
  const [servers, bootCopy] = withLaterLog(SEEDS);
  bootCopy().start("b", "c");
  for (const id of "ab")
    for (const request of [
      { kind: "state-put", group: "global", key: "k", value: 1 },
      { kind: "state-get", group: "global", key: "later", consistency: "linearizable" },
    ] as const)
      expect(servers.api.ask(id, request)).toMatchObject({ ok: false });
  expect(servers.health("b")).toContain("cannot write");
  expect(votersAt(servers, "b")).toEqual(["a"]);
  expect(servers.health("a")).toContain("contradict each other");
});

test("FENCE-5: the first hub to accept a copy's log does not end the time in which others can dial it", () => {
  const [servers, bootCopy] = withLaterLog();
  const { world } = bootCopy().boot("b");
  const { self } = world.hubs.get("a") ?? expect.unreachable();
  world.introduce("b", self);
  world.run(3_000);
  expect(world.hubs.get("b")?.agreement.of("global")?.led).toMatchObject({ leader: "a" });
  expect(world.hubs.get("a")?.agreement.of("global")?.rollbackGuard.isHolding).toBe(true);
  expect(servers.start("c").put("a", "k")).toBe(503);
});

test.each(["abc", "acb", "bac", "bca", "cab", "cba"])(
  "FENCE-5: a group needs no operator after its machines boot in the order %s",
  (order) => {
    const servers = withSoleVoter(SEEDS);
    for (const id of order) servers.reboot(id).start(id);
    expect([...order].map((id) => servers.put(id, id))).toEqual([201, 201, 201]);
    expect(votersAt(servers, "a")).toEqual(SEEDS);
  },
);

test.each([0, 1, 2, 9])("RAFT-83: a copy that has gained a voter is contradicted after %i writes", (writes) => {
  const servers = withSoleVoter(SEEDS);
  const bootCopy = servers.snapshot("a");
  // After a restart, the original leads the same term as its copy will.
  servers.stop("a").start("a", "c").put("c", "later");
  servers.stop("a", "c");
  bootCopy().start("b");
  for (let n = 0; n < writes; n++) expect(servers.put("b", `k${n}`)).toBe(201);
  expect(servers.start("c").health("c")).toContain("contradict each other");
  expect([servers.get("c", "later"), servers.put("b", "k")]).toEqual([503, 201]);
});

test("FENCE-5: a waiting hub shuts down without handing over its vote", () => {
  const { world, api } = withSoleVoter(SEEDS).stop("a").reboot("a").boot("a", "b").meet(1_000);
  const shutDown = (): unknown => answerOf(api.ask("a", { kind: "shutdown", withinMs: 30_000 }));
  shutDown();
  world.run(5_000);
  expect(shutDown()).toMatchObject({ state: "left", last_voter_of: ["global"] });
});
