/**
 * Rolls disks back to snapshots, and restores one backup again and again. Raft's invariants do not survive that, so
 * this checks only what a database outside the federation would see.
 */

import { cluster, declaration, service } from "../../hub-core/apply/sites.test-helper.ts";
import type { Random } from "../../hub-core/base/random.ts";
import type { DurationMs } from "../../hub-core/base/types.ts";
import { GLOBAL_GROUP } from "../../hub-core/base/wire/log.ts";
import { revisionAfterRestore } from "../../hub-core/protocols/consensus/index.ts";
import { Violation } from "./failure.ts";
import { type Backup, Commands, perform, type Script } from "./operator/commands.ts";
import { NAMESPACE } from "./operator/sites-file.ts";
import type { SimHub } from "./sim-hub.ts";
import type { World } from "./world.ts";

const DB = { namespace: NAMESPACE, service: "db" } as const;
const CLUSTERS = ["db-1", "db-2"];
const SETTLE_MS: DurationMs = 10_000;
/** Long enough for every hub to confirm and drop a tombstone. */
const COLLECTED_MS: DurationMs = 50_000;
const ATTEMPTS = 60;

export class Snapshots {
  readonly #world: World;
  readonly #random: Random;
  readonly #commands: Commands;
  readonly #highest = new Map<string, number>();
  #keys = 0;
  #isOver = false;

  constructor(world: World) {
    this.#world = world;
    this.#random = world.random("snapshots");
    this.#commands = new Commands(world, new Set());
    world.answerCheck = () => ({ after: 10, outcome: { kind: "answered", status: 200, latencyMs: 10 } });
  }

  run(spanMs: DurationMs): void {
    perform(this.#script(spanMs));
    while (!this.#isOver) this.#world.run(1_000);
  }

  *#script(spanMs: DurationMs): Script {
    const world = this.#world;
    const commands = this.#commands;
    yield* this.#restart(world.hubs);
    const clusters = CLUSTERS.map((id) => cluster(id, world.hubs[0]?.identity.region ?? ""));
    const file = declaration([
      service(DB.service, clusters, { failover: "single_active", check: { path: "/health" } }),
    ]);
    yield* this.#insist("an apply", () => commands.apply({ kind: "apply", declaration: file }, true));
    yield* this.#work();
    const backup = yield* this.#insist("a backup", () => commands.backUp());
    const revision = this.#highest.get("token") ?? 0;
    while (world.elapsed < spanMs) {
      yield* this.#random.below(3) === 0 ? this.#restore(backup, revision) : this.#rollBack();
      yield* this.#work();
    }
    yield* this.#stopAndReboot();
    yield* this.#rollBackSoleVoter();
    this.#isOver = true;
  }

  /** All nodes get a signal, and only a quorum of the global group's voters returns at first. */
  *#stopAndReboot(): Script {
    const { hubs } = this.#world;
    const commands = this.#commands;
    const random = this.#random;
    const members = hubs.filter(({ identity }) => identity.tier !== "local");
    const status = yield* this.#insist("a status", () => commands.ask({ kind: "consensus-status" }, members[0]));
    const { voters = [], required_votes: needed = 0 } = status.groups[GLOBAL_GROUP] ?? {};
    for (const hub of random.sample(hubs, hubs.length)) {
      const signal = () => commands.ask({ kind: "shutdown", withinMs: SETTLE_MS, keepsVote: true }, hub);
      yield* this.#insist("a stop", signal, ({ state }) => state === "left");
      this.#world.kill(hub, "process");
    }
    // A learner may have replaced a stopped voter.
    const returning = members.length > voters.length ? members : random.sample(members, needed);
    yield* this.#restart(returning, () => undefined);
    for (const hub of returning) yield* this.#lock(hub);
    yield* this.#restart(hubs.filter((hub) => !hub.alive));
    yield* this.#work();
  }

  /** The snapshot is taken while the other nodes are shut down. It starts beside the later log, and then alone. */
  *#rollBackSoleVoter(): Script {
    const world = this.#world;
    const commands = this.#commands;
    const victim = this.#random.pick(world.hubs.filter(({ identity }) => identity.tier !== "local")) as SimHub;
    const others = world.hubs.filter((hub) => hub !== victim);
    for (const hub of others) {
      yield* commands.ask({ kind: "shutdown", withinMs: SETTLE_MS }, hub);
      yield* commands.wait(SETTLE_MS);
    }
    const goBack = victim.storage.snapshot();
    yield* this.#restart(others);
    yield* this.#work();
    for (const hub of world.hubs) world.kill(hub, "process");
    const latest = new Map(world.hubs.map((hub) => [hub, hub.storage.snapshot()]));
    yield* this.#restart(others);
    if (others.some(({ identity }) => identity.tier !== "local")) {
      yield* this.#restart([victim], goBack, 0);
      if (yield* commands.ask({ kind: "state-put", group: GLOBAL_GROUP, key: "beside", value: 1 }, victim))
        throw new Violation("copy-serves-nothing", `an earlier copy of ${victim.id} has accepted a write`);
    }
    for (const hub of others) world.kill(hub, "process");
    yield* this.#restart([victim], goBack);
    yield* this.#lock(victim);
    yield* this.#restart(world.hubs, (hub) => latest.get(hub)?.());
    yield* this.#work();
  }

  *#restore(backup: Backup, saved: number): Script {
    const world = this.#world;
    const commands = this.#commands;
    yield* this.#restart(world.hubs, (hub) => hub.storage.lose());
    const revision = revisionAfterRestore(saved, world.clock.now);
    yield* this.#insist("a restore", () => commands.ask({ kind: "state-advance", group: GLOBAL_GROUP, revision }));
    yield* this.#insist("a restore", () => commands.restore(backup));
    world.marks.reach("snapshots:restore");
  }

  *#rollBack(): Script {
    const { hubs, marks } = this.#world;
    const commands = this.#commands;
    const random = this.#random;
    const victim = random.pick(hubs) as SimHub;
    const victims = random.below(3) === 0 ? hubs : [victim];
    const key = `gone/${++this.#keys}`;
    const op =
      random.below(2) === 0
        ? ({ type: "counter", op: "increment" } as const)
        : ({ type: "lww", op: "set", value: 1 } as const);
    yield* this.#insist("an eventual write", () => commands.ask({ kind: "state-eventual-put", key, op }, victim));
    const copies = new Map(victims.map((hub) => [hub, hub.storage.snapshot()]));
    if (random.below(2) === 0) yield* this.#restart(victims);
    yield* this.#insist("a deletion", () => commands.ask({ kind: "state-eventual-delete", key }));
    yield* this.#work();
    if (random.below(3) > 0) yield* commands.wait(COLLECTED_MS);
    yield* this.#restart(random.below(2) === 0 ? hubs : victims, (hub) => copies.get(hub)?.());
    marks.reach(victims.length < hubs.length ? "snapshots:one-disk" : "snapshots:all-disks");
    // If all disks went back, nothing knows of the deletion.
    for (const hub of victims.length < hubs.length ? hubs : [])
      if (yield* commands.ask({ kind: "state-eventual-get", key }, hub))
        throw new Violation("deleted-stays-deleted", `${hub.id} has ${key} again, from the disk of ${victim.id}`);
  }

  /** Takes a lock through every member of the global group, and changes the active cluster. */
  *#work(): Script {
    const commands = this.#commands;
    for (const hub of this.#world.hubs) if (hub.identity.tier !== "local") yield* this.#lock(hub);
    yield* commands.wait(SETTLE_MS);
    for (const to of CLUSTERS) {
      const promotion = { kind: "active-promote", ...DB, clusterId: to, force: true, skipPromotion: true } as const;
      const promote = () => commands.ask({ ...promotion, idempotencyKey: `promote ${++this.#keys}` });
      let active = yield* this.#insist("a promotion", promote);
      if (active.change === null) continue;
      active = yield* this.#insist("the end of a promotion", promote, ({ change }) => change === null);
      return this.#mustRise("epoch", active.epoch);
    }
  }

  *#lock(hub: SimHub): Script {
    const lock = () =>
      this.#commands.ask({ kind: "state-put", group: GLOBAL_GROUP, key: `locks/${++this.#keys}`, value: 1 }, hub);
    this.#mustRise("token", (yield* this.#insist(`a lock at ${hub.id}`, lock)).fencing_token);
  }

  #mustRise(what: "token" | "epoch", issued: number): void {
    const highest = this.#highest.get(what) ?? 0;
    if (!(issued > highest)) throw new Violation(`${what}-rises`, `the ${what} ${issued} was issued after ${highest}`);
    this.#highest.set(what, issued);
    this.#world.marks.reach(`snapshots:${what}`);
  }

  *#restart(hubs: readonly SimHub[], changeDisk?: (hub: SimHub) => void, settleMs = SETTLE_MS): Script {
    for (const hub of hubs) if (hub.alive) this.#world.kill(hub, "process");
    yield* this.#commands.wait(1_000 + this.#random.below(5_000));
    for (const hub of hubs) {
      changeDisk?.(hub);
      if (changeDisk) hub.config = { ...hub.config, diskSince: this.#world.clock.now };
      this.#world.start(hub);
    }
    yield* this.#commands.wait(settleMs);
  }

  *#insist<T>(what: string, attempt: () => Script<T | undefined>, isGood = (_: T): boolean => true): Script<T> {
    for (let attempts = 0; attempts < ATTEMPTS; attempts++) {
      const result = yield* attempt();
      if (result && isGood(result)) return result;
      yield* this.#commands.wait(1_000);
    }
    throw new Violation("groups-serve", `${what} has failed ${ATTEMPTS} times`);
  }
}
