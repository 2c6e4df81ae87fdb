/**
 * Instances with new ids replace each other while one region is away. The judge knows only the answers: what was removed
 * must be gone, and what was registered or drained must be so at every hub.
 */
import { MAX_PAGE } from "../../hub-core/base/page-size.ts";
import type { Reply } from "../../hub-core/base/problem.ts";
import type { Random } from "../../hub-core/base/random.ts";
import type { ClusterId, DurationMs } from "../../hub-core/base/types.ts";
import type { Request } from "../../hub-core/hub/requests/requests.ts";
import type { ClusterPage } from "../histories/workload.ts";
import { Violation } from "./failure.ts";
import { Theatre } from "./faults/fault.ts";
import { type FaultPlan, unleash } from "./faults/plan.ts";
import { strike } from "./histories.ts";
import { Liveness } from "./liveness/liveness.ts";
import { CLEAN } from "./network/paths.ts";
import type { SimHub } from "./sim-hub.ts";
import type { World } from "./world.ts";

/** An instance is `unsure` from a request until its answer. A refusal may come from a hub that has applied it. */
interface Instance {
  readonly hub: SimHub;
  state: "registered" | "drained" | "unsure";
}

export const BURST_EVERY_MS: DurationMs = 2_000;
const IDS_PER_BURST = 80;
const LIVE_IDS = 300;
const SLOTS = 1_000;
/** The largest difference between two clocks. */
const SKEW_MS: DurationMs = 1_000;

export class Turnover {
  removed = 0;
  readonly #world: World;
  readonly #boundMs: DurationMs;
  readonly #random: Random;
  /** Every id that may exist. */
  readonly #instances = new Map<ClusterId, Instance>();
  #ids = 0;

  /** Call before the hubs start. `boundMs` is the time that hubs may need to agree after a fault. */
  constructor(world: World, boundMs: DurationMs) {
    this.#boundMs = boundMs;
    this.#world = world;
    this.#random = world.random("turnover");
    for (const hub of world.hubs) {
      hub.skewMs = this.#random.below(SKEW_MS);
      hub.config = { ...hub.config, limits: { ...hub.config.limits, maxClusters: SLOTS } };
    }
  }

  /** Other faults strike only in the middle third, because a failing hub makes the tombstones wait again. */
  run(plan: FaultPlan, spanMs: DurationMs): void {
    const world = this.#world;
    const random = this.#random;
    this.deploy(10 * BURST_EVERY_MS);
    const region = random.pick(world.hubs)?.identity.region;
    const away = world.hubs.filter(({ identity }) => identity.region === region);
    const end = strike(world, random.below(3) === 0 ? "kill" : "partition", away, spanMs, random.below(2) === 0);
    this.deploy(spanMs / 3);
    const theatre = new Theatre(world, world.random("faults"), () => false);
    unleash(theatre, plan, spanMs / 3);
    this.deploy(spanMs / 3);
    theatre.healAll();
    world.network.paths.frames = CLEAN;
    this.deploy(spanMs / 3);
    end();
    const liveness = new Liveness(world, "healing");
    this.judge();
    liveness.finish();
  }

  /** Registers, drains and removes instances at all running hubs. */
  deploy(spanMs: DurationMs): void {
    const world = this.#world;
    const random = this.#random;
    for (let passed = 0; passed < spanMs; passed += BURST_EVERY_MS) {
      const running = world.hubs.filter(({ alive }) => alive);
      const live = [...this.#instances].filter(([, { state }]) => state !== "unsure");
      // The first half of the instances lives long, so that ids from before a fault are removed throughout.
      const lasting = live.splice(0, LIVE_IDS / 2);
      const chosen = [...random.sample(lasting, 2), ...random.sample(live, Math.max(0, live.length - LIVE_IDS / 2))];
      for (const [clusterId, instance] of chosen) {
        const hub = instance.hub.alive && random.below(4) > 0 ? instance.hub : random.pick(running);
        const kind = random.below(10) === 0 ? "cluster-drain" : "cluster-remove";
        if (hub) this.#send(hub, clusterId, instance, { kind, clusterId, withoutOwner: true });
      }
      for (let count = 0; count < IDS_PER_BURST; count++) {
        const hub = random.pick(running);
        const clusterId = `job-${++this.#ids}`;
        if (!hub) break;
        const cluster = {
          clusterId,
          endpoints: [{ url: `https://${clusterId}.example` }],
          services: [{ name: "job" }],
        };
        this.#send(hub, clusterId, { hub, state: "unsure" }, { kind: "cluster-register", cluster, assigned: true });
      }
      world.run(BURST_EVERY_MS);
    }
  }

  #send(hub: SimHub, id: ClusterId, instance: Instance, request: Request): void {
    const before = instance.state;
    instance.state = "unsure";
    this.#instances.set(id, instance);
    this.#world.ask(hub, request, (reply: Reply) => {
      // A draining hub that is cut off has nowhere to put a cluster.
      const isDraining = !reply.ok && (reply.problem.extra?.limits as { draining?: number } | undefined)?.draining;
      if (!reply.ok && reply.problem.status === 507 && !isDraining)
        throw new Violation("deployments-go-on", reply.problem.detail);
      if (!reply.ok) instance.state = reply.problem.status < 500 ? before : "unsure";
      else if (request.kind === "cluster-remove") this.removed += Number(this.#instances.delete(id));
      else instance.state = request.kind === "cluster-drain" ? "drained" : "registered";
    });
  }

  /** Throws unless all full hubs give the right answers within the bound. */
  judge(): void {
    const world = this.#world;
    const deadline = world.clock.now + this.#boundMs;
    for (let rightTimes = 0; rightTimes < 2;) {
      world.run(20_000);
      const [mistake] = world.hubs.flatMap((hub) => (world.inspect(hub)?.isLean ? [] : this.#mistakesAt(hub)));
      if (mistake && world.clock.now > deadline) throw new Violation("decisions-hold", mistake);
      rightTimes = mistake ? 0 : rightTimes + 1;
    }
  }

  #mistakesAt(hub: SimHub): string[] {
    const shown = new Map<ClusterId, string>();
    const list = (cursor?: string): void =>
      this.#world.ask(hub, { kind: "cluster-list", cursor, limit: MAX_PAGE }, (reply) => {
        const page = reply.ok ? (reply.value as ClusterPage) : null;
        for (const { cluster_id, state } of page?.clusters ?? [])
          shown.set(cluster_id, state === "draining" ? "drained" : "registered");
        if (page?.next_cursor) list(page.next_cursor);
      });
    list();
    this.#world.run(100);
    return [...new Set([...shown.keys(), ...this.#instances.keys()])].flatMap((id) => {
      const is = shown.get(id) ?? "removed";
      const should = this.#instances.get(id)?.state ?? "removed";
      return is === should || should === "unsure" ? [] : `${id} was ${should}, and is ${is} at ${hub.id}`;
    });
  }
}
