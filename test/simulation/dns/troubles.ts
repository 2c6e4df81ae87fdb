/** Troubles the servers and the provider of a `Zone` at random. Afterwards, the records must be right again. */
import type { Random } from "../../../hub-core/base/random.ts";
import { emptyDeclaration } from "../../../hub-core/services/declaration/declaration.ts";
import { Commands, perform, type Script } from "../operator/commands.ts";
import type { World } from "../world.ts";
import { COPIES, clusterAt, entranceOf, FILES, FOREIGN, STANDBY, WWW, Zone } from "./zone.ts";

const EPISODES = ["death", "all-dead", "blind-region", "drain", "edit", "late-write", "rate-limit"] as const;

export class DnsTroubles {
  readonly #world: World;
  readonly #zone: Zone;
  readonly #commands: Commands;
  readonly #random: Random;
  #isResting = false;
  #task: string | null = "take the records over";

  constructor(world: World) {
    this.#world = world;
    this.#zone = new Zone(world);
    this.#commands = new Commands(world, new Set());
    this.#random = world.random("dns");
    perform(this.#open());
  }

  begin(): void {
    perform(this.#work());
  }

  rest(): void {
    this.#isResting = true;
  }

  /** Returns null once the records are taken over, and again once the sites are removed. */
  complaint(): string | null {
    return this.#task && `cannot ${this.#task}: ${JSON.stringify([...this.#zone.records])}`;
  }

  *#open(): Script {
    yield* this.#insist(() => this.#commands.apply({ kind: "apply", declaration: this.#zone.file }, true));
    yield* this.#untilRight();
    this.#task = null;
  }

  *#work(): Script {
    const zone = this.#zone;
    this.#task = "correct the records";
    while (!this.#isResting) {
      const episode = this.#random.pick(EPISODES) ?? "death";
      this.#world.note("dns", episode);
      yield* this.#play(episode);
      zone.dead.clear();
      zone.blindSpots.clear();
      [zone.refusal, zone.writeMs] = [() => null, 200];
      yield* this.#pause();
    }
    // A drain whose answer was lost may have arrived after its undrain.
    yield* this.#commands.wait(30_000);
    for (const each of COPIES)
      yield* this.#insist(() => this.#commands.ask({ kind: "cluster-undrain", clusterId: clusterAt(each) }));
    yield* this.#untilRight();
    this.#task = "remove the sites and leave their records";
    yield* this.#insist(() => this.#commands.apply({ kind: "apply", declaration: emptyDeclaration("default") }, true));
    yield* this.#pause();
    yield* this.#untilRight();
    this.#task = null;
  }

  *#play(episode: (typeof EPISODES)[number]): Script {
    const zone = this.#zone;
    const all = [...COPIES, STANDBY, ...zone.nodes.map(entranceOf)];
    const address = this.#random.pick(all) as string;
    if (episode === "drain") return yield* this.#drain();
    if (episode === "edit") zone.records.set(this.#random.pick([FILES, WWW]) as string, [FOREIGN]);
    else if (episode === "blind-region")
      zone.blindSpots.set(this.#random.pick(zone.nodes)?.identity.region as string, address);
    else for (const each of episode === "all-dead" ? all : [address]) zone.dead.add(each);
    if (episode === "late-write") zone.writeMs = 20_000;
    if (episode === "rate-limit") zone.refusal = () => ({ kind: "failed", detail: "HTTP 429", retryAfterMs: 10_000 });
    yield* this.#pause();
  }

  *#drain(): Script {
    const clusterId = clusterAt(COPIES[0]);
    this.#zone.drainedUntil.set(COPIES[0], Number.POSITIVE_INFINITY);
    yield* this.#commands.ask({ kind: "cluster-drain", clusterId });
    yield* this.#pause();
    yield* this.#commands.ask({ kind: "cluster-undrain", clusterId });
  }

  #pause(): Script {
    const checkMs = this.#world.hubs[0]?.config.registry.healthCheckIntervalMs ?? 0;
    return this.#commands.wait(checkMs + 20_000 * this.#random.float());
  }

  *#untilRight(): Script {
    const { records, nodes } = this.#zone;
    const right = [COPIES, nodes.map(entranceOf).sort()].join(" ");
    while ([...records.values()].join(" ") !== right) yield* this.#commands.wait(1_000);
  }

  *#insist(attempt: () => Script<unknown>): Script {
    while (!(yield* attempt())) yield* this.#commands.wait(1_000);
  }
}
