/** How the global group of the profile economy replaces its leader while requests wait. All times are virtual. */
import { expect, test } from "vitest";
import type { DurationMs } from "../../hub-core/base/types.ts";
import type { ConsensusRequest } from "../../hub-core/protocols/consensus/index.ts";
import { Groups } from "./consensus/groups.ts";
import { realHubs } from "./hub-kind.ts";
import { inspect } from "./inspector.ts";
import { allInvariants } from "./invariants/index.ts";
import type { SimHub } from "./sim-hub.ts";
import { federation } from "./topology.ts";
import { World } from "./world.ts";

const READ: ConsensusRequest = {
  kind: "state-list",
  group: "global",
  prefix: "",
  limit: 1,
  consistency: "linearizable",
};
const WRITE: ConsensusRequest = { kind: "state-put", group: "global", key: "k", value: 1 };
const SEEDS = Array.from({ length: 6 }, (_, at) => Number(process.env.SEED ?? 1) * 6 + at + 1);

/** With three regions, the second hub is a learner. A round trip takes 100 ms. */
class Scene {
  readonly world: World;

  constructor(seed: number, regions = 3) {
    const topology = federation(regions + 1, "economy", regions);
    this.world = new World({ seed, topology, kind: realHubs, delay: () => 50 });
    inspect(this.world, allInvariants(new Groups(this.world)));
    for (const hub of this.world.hubs) {
      this.world.start(hub);
      hub.trouble();
    }
    this.world.run(60_000 + this.world.random("phase").below(9_000));
  }

  get led(): { readonly leader: SimHub; readonly term: number } {
    const claims = this.world.hubs.flatMap((leader) =>
      this.world
        .replicas(leader)
        .flatMap(({ group, role, term }) => (group === "global" && role === "leader" ? { leader, term } : [])),
    );
    return claims.reduce((a, b) => (b.term > a.term ? b : a));
  }

  follower(turn: number): SimHub {
    const followers = this.world.hubs.filter((hub) => hub !== this.led.leader);
    return followers[turn % followers.length] as SimHub;
  }

  /** Returns how long one request takes, or Infinity if it fails. */
  time(hub: SimHub, request: ConsensusRequest): DurationMs {
    const { clock } = this.world;
    const askedAt = clock.now;
    let tookMs = Infinity;
    this.world.ask(hub, request, ({ ok }) => {
      if (ok) tookMs = clock.now - askedAt;
    });
    while (tookMs === Infinity && clock.now < askedAt + 11_000) this.world.run(50);
    return tookMs;
  }

  serve(spanMs: DurationMs): void {
    for (let passed = 0; passed < spanMs; passed += 1_000) {
      for (const hub of this.world.hubs) this.world.ask(hub, hub.index % 2 ? READ : WRITE, () => undefined);
      this.world.run(1_000);
    }
  }
}

function isolate({ hubs, network }: World, hub: SimHub, action: "cut" | "heal" = "cut"): void {
  for (const other of hubs) {
    network.paths[action](hub, other);
    network.paths[action](other, hub);
  }
}

const LOSSES: readonly (readonly [string, DurationMs, (world: World, hub: SimHub) => void])[] = [
  ["freezes", 3_500, (world, hub) => world.freeze(hub, 60_000)],
  ["loses power", 3_500, (world, hub) => world.kill(hub, "silent")],
  ["is cut off", 3_500, isolate],
  ["crashes", 1_000, (world, hub) => world.kill(hub, "process")],
  ["restarts", 1_000, (world, hub) => world.evict(hub)],
];

for (const regions of [3, 5])
  for (const isBusy of [false, true])
    test.each(LOSSES)(
      `RAFT-86, RAFT-87: if the ${isBusy ? "busy" : "quiesced"} leader of ${regions} regions %s, a request takes under %i ms`,
      (_, limitMs, lose) => {
        for (const seed of SEEDS) {
          const scene = new Scene(seed, regions);
          const { world } = scene;
          const { leader } = scene.led;
          const asked = scene.follower(seed);
          if (isBusy) {
            // One follower misses the last entry, so it cannot win every vote.
            const behind = scene.follower(world.random("behind").below(regions));
            world.network.paths.cut(leader, behind);
            world.ask(leader, WRITE, () => undefined);
            world.run(80);
            world.network.paths.heal(leader, behind);
          }
          lose(world, leader);
          expect.soft(scene.time(asked, seed % 2 ? READ : WRITE), `seed ${seed}`).toBeLessThan(limitMs);
        }
      },
    );

test("RAFT-87: after all hubs restart together, a request starts the election", () => {
  for (const seed of SEEDS) {
    const scene = new Scene(seed);
    for (const hub of scene.world.hubs) scene.world.evict(hub);
    expect.soft(scene.time(scene.world.hubs[seed % 4] as SimHub, READ), `seed ${seed}`).toBeLessThan(1_500);
  }
});

test("RAFT-86: a follower that loses its network or pauses cannot depose the leader", () => {
  for (const seed of SEEDS) {
    const scene = new Scene(seed);
    const { world } = scene;
    const { term } = scene.led;
    const hub = scene.follower(seed);
    isolate(world, hub);
    world.ask(hub, WRITE, () => undefined);
    world.run(3_000);
    isolate(world, hub, "heal");
    world.run(20_000);
    for (const follower of world.hubs.slice(1)) {
      world.ask(follower, READ, () => undefined);
      world.freeze(follower, 5_000);
    }
    scene.serve(20_000);
    expect(scene.led.term, `seed ${seed}`).toBe(term);
  }
});

test("RAFT-86: a leader that handles every event 1.2 s late keeps its term", () => {
  for (const seed of SEEDS.slice(0, 2)) {
    const scene = new Scene(seed);
    const { leader, term } = scene.led;
    leader.slowMs = 1_200;
    scene.serve(60_000);
    expect(scene.led.term, `seed ${seed}`).toBe(term);
  }
});

test.each([3_000, 4_500, 6_000])("RAFT-88: elections end if the load stalls every leader for %i ms at a time", (ms) => {
  for (const seed of SEEDS.slice(0, 2)) {
    const scene = new Scene(seed);
    const deposedIn: number[] = [];
    for (let stall = 0; stall < 20; stall++) {
      const { leader, term } = scene.led;
      scene.world.freeze(leader, ms);
      scene.serve(ms);
      if (scene.led.term > term) deposedIn.push(stall);
      scene.serve(4_000);
    }
    expect(
      deposedIn.filter((stall) => stall >= 3),
      `seed ${seed}`,
    ).toEqual([]);
    scene.world.run(11 * 60_000);
    scene.world.freeze(scene.led.leader, 60_000);
    expect(scene.time(scene.follower(seed), WRITE), `seed ${seed}`).toBeLessThan(3_500);
  }
});

test.each([10_000, 25_000])("RAFT-88: repeated outages of %i ms do not slow the search", (ms) => {
  const scene = new Scene(SEEDS[0] as number);
  for (let outage = 0; outage < 6; outage++) {
    scene.world.freeze(scene.led.leader, ms);
    expect(scene.time(scene.follower(outage), WRITE), `outage ${outage}`).toBeLessThan(3_500);
    scene.world.run(45_000);
  }
});
