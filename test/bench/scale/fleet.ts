/** Simulated clusters. Every second one is checked, and the others send heartbeats with a drifting load. */
import type { Reply } from "../../../hub-core/base/problem.ts";
import type { Random } from "../../../hub-core/base/random.ts";
import type { ClusterId } from "../../../hub-core/base/types.ts";
import { redirectedTo } from "../../../hub-core/catalog/registry/requests/redirect.ts";
import type { Request } from "../../../hub-core/hub/requests/requests.ts";
import type { SimHub, World } from "../../simulation/index.ts";
import { clusterOf, HEARTBEAT_MS } from "./population.ts";

const LOAD_DRIFT = 0.02;
const MAX_REDIRECTS = 3;

export class Fleet {
  /** A cluster runs while its hub does. */
  readonly homes = new Map<ClusterId, SimHub>();
  readonly #world: World;
  readonly #random: Random;
  #started = 0;

  constructor(world: World) {
    this.#world = world;
    this.#random = world.random("fleet");
    world.answerCheck = (_, { clusterId }) => ({
      after: 5,
      outcome: this.homes.get(clusterId)?.alive ? { kind: "answered", status: 200, latencyMs: 5 } : { kind: "refused" },
    });
  }

  start(home: SimHub): ClusterId {
    const number = this.#started++;
    const { healthCheck: { url = "" } = {}, ...plain } = clusterOf(number, home.identity.coordinates);
    const { clusterId } = plain;
    const isChecked = number % 2 === 0;
    // Both kinds of record have the same size.
    const health = isChecked
      ? { healthCheck: { url, intervalMs: 2 * HEARTBEAT_MS } }
      : { ttlMs: 3 * HEARTBEAT_MS, metadata: { ...(plain.metadata as object), url } };
    this.homes.set(clusterId, home);
    this.#world.ask(home, { kind: "cluster-register", assigned: true, cluster: { ...plain, ...health } }, mustSucceed);
    if (!isChecked) this.#beat(clusterId, 0.2 + 0.3 * this.#random.float(), HEARTBEAT_MS * this.#random.float());
    return clusterId;
  }

  /** Replaces a cluster by a new one, and returns its id. */
  redeploy(clusterId: ClusterId): ClusterId {
    const home = this.homes.get(clusterId) as SimHub;
    this.homes.delete(clusterId);
    this.#world.ask(home, { kind: "cluster-remove", clusterId }, mustSucceed);
    return this.start(home);
  }

  #beat(clusterId: ClusterId, load: number, afterMs: number): void {
    this.#world.clock.after(afterMs, () => {
      const home = this.homes.get(clusterId);
      if (!home) return;
      this.#send(home, { kind: "cluster-heartbeat", clusterId, load }, MAX_REDIRECTS);
      this.#beat(clusterId, Math.abs(load + LOAD_DRIFT * (2 * this.#random.float() - 1)), HEARTBEAT_MS);
    });
  }

  #send(hub: SimHub | undefined, request: Request, redirectsLeft: number): void {
    if (!hub?.alive) return;
    this.#world.ask(hub, request, (reply) => {
      const owner = redirectedTo(reply);
      if (owner !== null && redirectsLeft > 0) this.#send(this.#world.hub(owner), request, redirectsLeft - 1);
    });
  }
}

function mustSucceed(reply: Reply): void {
  if (!reply.ok) throw new Error(reply.problem.detail);
}
