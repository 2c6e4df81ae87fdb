/** Servers with one hub and one region each, whose records are in a `Zone`. */

import { answerOf } from "../../../hub-core/apply/sites.test-helper.ts";
import type { Reply } from "../../../hub-core/base/problem.ts";
import type { DurationMs } from "../../../hub-core/base/types.ts";
import type { AnswerTo, Request, RequestOf } from "../../../hub-core/hub/index.ts";
import type { Declaration } from "../../../hub-core/services/declaration/declaration.ts";
import { realHubs } from "../hub-kind.ts";
import { configsOf, type Profile } from "../hub-settings.ts";
import { asNodes, introduceSeeds } from "../nodes.ts";
import { Commands, perform, type Script } from "../operator/commands.ts";
import type { SimHub } from "../sim-hub.ts";
import { awaitQuiet } from "../simulation.ts";
import { federation } from "../topology.ts";
import { World } from "../world.ts";
import { COPIES, entranceOf, FILES, WWW, Zone } from "./zone.ts";

/** The timers that `mpreg init --delivery dns` writes. */
const AS_INIT = { membership: { probe_interval: 34 }, gossip: { anti_entropy_interval: 300 } };

export class Scene {
  readonly world: World;
  readonly zone: Zone;
  readonly hubs: readonly [SimHub, SimHub, ...SimHub[]];
  readonly #commands: Commands;

  constructor(servers: number, profile: Profile = "responsive", serving = servers) {
    const identities = federation(servers + 1, profile, servers).hubs.flatMap(({ hub }, i) => (i === 1 ? [] : hub));
    const topology = asNodes({
      name: "servers",
      hubs: configsOf(identities, profile, profile === "economy" ? AS_INIT : {}),
    });
    this.world = new World({ seed: 1, topology, kind: realHubs });
    this.hubs = this.world.hubs as Scene["hubs"];
    this.#commands = new Commands(this.world, new Set());
    introduceSeeds(this.world);
    for (const hub of this.hubs) this.world.start(hub);
    this.zone = new Zone(this.world, serving);
    this.world.run(profile === "economy" ? 60_000 : 8_000);
  }

  /** Applies the zone's file, and waits until the hubs have taken the records over. */
  open(): this {
    this.apply(this.zone.file);
    this.until(FILES, COPIES);
    this.until(WWW, this.hubs.map(entranceOf));
    this.world.run(6_000);
    this.zone.changes.length = 0;
    return this;
  }

  apply(declaration: Declaration): void {
    const commands = this.#commands;
    let isApplied = false;
    perform(
      (function* (): Script {
        isApplied = yield* commands.apply({ kind: "apply", declaration }, true);
      })(),
    );
    awaitQuiet(this.world, "applied", 30_000, () => (isApplied ? null : "the apply has failed"));
  }

  ask<K extends Request["kind"]>(request: RequestOf<K>, hub = this.hubs[0]): AnswerTo<K> {
    let answer: Reply | undefined;
    this.world.ask(hub, request, (reply) => {
      answer = reply;
    });
    awaitQuiet(this.world, "answered", 10_000, () => (answer ? null : request.kind));
    return answerOf(answer) as AnswerTo<K>;
  }

  /** Returns the virtual time until the provider has these records. */
  until(host: string, values: readonly string[]): DurationMs {
    const present = (): string => String(this.zone.records.get(host));
    return awaitQuiet(this.world, "published", 300_000, () => (present() === values.join() ? null : present()));
  }

  separate(hub: SimHub, how: "cut" | "heal" = "cut"): void {
    for (const other of this.hubs.filter((each) => each !== hub)) {
      this.world.network.paths[how](hub, other);
      this.world.network.paths[how](other, hub);
    }
  }
}
