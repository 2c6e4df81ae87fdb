/** An operator who starts, stops and clears canaries at any hub, and edges that report the versions' requests. */

import type { Random } from "../../../hub-core/base/random.ts";
import type { DurationMs } from "../../../hub-core/base/types.ts";
import { armsOf } from "../../../hub-core/catalog/routing/index.ts";
import type { Request } from "../../../hub-core/hub/requests/requests.ts";
import { noFigures } from "../../../hub-core/services/traffic/figures.ts";
import type { TrafficRow } from "../../../hub-core/services/traffic/rows.ts";
import type { SimHub } from "../sim-hub.ts";
import type { World } from "../world.ts";
import { converse } from "./conversation.ts";

/** The new version of `broken` fails every request, and that of `quiet` never gets enough. */
const ROLLOUTS = { good: 40, broken: 40, quiet: 1e9 } as const;
type Service = keyof typeof ROLLOUTS;

const SERVICES = Object.keys(ROLLOUTS) as Service[];
const ACT_MS: DurationMs = 500;
const REQUESTS_IN_BATCH = 10;

export class Rollouts {
  readonly #world: World;
  readonly #random: Random;
  #acts = 0;
  #isResting = false;

  constructor(world: World) {
    this.#world = world;
    this.#random = world.random("rollouts");
    this.#actLater();
  }

  rest(): void {
    this.#isResting = true;
  }

  /** Describes two hubs that route differently, or returns null. */
  complaint(): string | null {
    const [first, ...others] = this.#world.hubs.map((hub) => {
      const splits = this.#world.inspect(hub)?.splits() ?? {};
      return `${hub.id} has ${JSON.stringify(SERVICES.map((service) => armsOf(splits, "default", service)))}`;
    });
    const splitsIn = (text = ""): string => text.slice(text.indexOf(" "));
    const differing = others.find((other) => splitsIn(other) !== splitsIn(first));
    return differing ? `${first}, and ${differing}` : null;
  }

  #actLater(): void {
    this.#world.clock.after(this.#random.jitter(ACT_MS, 0.5), () => {
      if (this.#isResting) return;
      const hub = this.#random.pick(this.#world.hubs.filter(({ alive }) => alive));
      if (hub) this.#act(hub, `act-${++this.#acts}`);
      this.#actLater();
    });
  }

  #act(hub: SimHub, id: string): void {
    for (const version of ["1", "2"]) this.#register(hub, version);
    const rows = SERVICES.flatMap((service) => ["1", "2"].map((version) => this.#rowOf(hub, service, version)));
    const traffic = { sender: id, number: 1, rows };
    this.#ask(hub, {
      kind: "edge-sync",
      counts: { counters: [], histograms: [] },
      decisions: [],
      mirror: null,
      revokedDigest: null,
      traffic,
    });

    const service = this.#random.pick(SERVICES) as Service;
    const named = { namespace: "default", service };
    const plan = { version: "2", steps: [10, 50, 100], everyMs: 2_000, minRequests: ROLLOUTS[service], slowMs: null };
    const choice = this.#random.below(20);
    if (choice < 4) this.#ask(hub, { kind: "canary-start", id, ...named, ...plan });
    else if (choice < 7) this.#ask(hub, { kind: "canary-stop", id, ...named });
    else if (choice < 8) this.#ask(hub, { kind: "canary-clear", ...named });
  }

  #register(hub: SimHub, version: string): void {
    const clusterId = `rollout-${version}`;
    if (this.#world.inspect(hub)?.catalog.cluster(clusterId)) return;
    const { region, coordinates } = hub.identity;
    const services = SERVICES.map((name) => ({ name, version }));
    const cluster = { clusterId, region, coordinates, endpoints: [{ url: `https://${clusterId}.example` }], services };
    const sent = (redirects: number): Request => ({
      kind: "cluster-register",
      cluster,
      assigned: redirects > 0,
      redirects,
    });
    converse(this.#world, hub, sent, () => undefined);
  }

  #rowOf(hub: SimHub, service: Service, version: string): TrafficRow {
    const failed = service === "broken" && version === "2" ? REQUESTS_IN_BATCH : 0;
    const series = { namespace: "default", service, site: "", cluster: `rollout-${version}` };
    const statuses = [0, REQUESTS_IN_BATCH - failed, 0, 0, failed];
    return { ...noFigures(), ...series, at: this.#world.hubNow(hub), statuses, latency: { 5: REQUESTS_IN_BATCH } };
  }

  #ask(hub: SimHub, request: Request): void {
    this.#world.ask(hub, request, (reply) => {
      if (reply.ok && request.kind !== "edge-sync") this.#world.marks.reach(`workload:${request.kind}`);
    });
  }
}
