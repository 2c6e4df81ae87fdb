/**
 * Clusters that an operator registers once, with a health check and no agent. Nothing registers them again, so a loss
 * shows. A cluster is switched off only during a drain or a maintenance window, and a partition hides it from other regions.
 */
import type { Check } from "../../../hub-core/base/machine/outbox.ts";
import type { Random } from "../../../hub-core/base/random.ts";
import type { DurationMs } from "../../../hub-core/base/types.ts";
import type { Request } from "../../../hub-core/hub/requests/requests.ts";
import type { Receipt } from "../lost-disks.ts";
import type { SimHub } from "../sim-hub.ts";
import type { World } from "../world.ts";
import { type Answer, converse } from "./conversation.ts";

const ACT_MS: DurationMs = 2_000;
const MOST_REGISTERED = 12;
const FOR_YEARS_MS: DurationMs = 10 * 365 * 86_400_000;

interface Registration {
  readonly clusterId: string;
  readonly near: SimHub;
  /** "unknown" while a request is in flight, and for good if it got no reply. */
  state: "registered" | "switched off" | "removed" | "unknown";
  /** The decisions on which `state` depends. */
  receipts: readonly Receipt[];
}

export class Registrations {
  readonly #world: World;
  readonly #random: Random;
  readonly #all = new Map<string, Registration>();
  #isResting = false;

  constructor(world: World) {
    this.#world = world;
    this.#random = world.random("registrations");
    const others = world.answerCheck;
    world.answerCheck = (hub, check) => this.#answer(hub, check) ?? others(hub, check);
    this.#actLater();
  }

  rest(): void {
    this.#isResting = true;
  }

  /** Describes a cluster that is lost or back, or returns null. */
  complaint(): string | null {
    for (const hub of this.#world.hubs.filter((each) => !this.#world.inspect(each)?.isLean)) {
      for (const { clusterId, state, receipts } of this.#all.values()) {
        if (receipts.some(({ mayBeLost }) => mayBeLost)) continue;
        const isHere = this.#world.inspect(hub)?.catalog.cluster(clusterId) !== undefined;
        if (state !== "unknown" && isHere === (state === "removed"))
          return `${clusterId} was ${state}, and is ${isHere ? "back" : "missing"} at ${hub.id}`;
      }
    }
    return null;
  }

  #actLater(): void {
    this.#world.clock.after(this.#random.jitter(ACT_MS, 0.5), () => {
      if (this.#isResting) return;
      const hub = this.#random.pick(this.#world.hubs.filter(({ alive }) => alive));
      if (hub) this.#act(hub);
      this.#actLater();
    });
  }

  #act(hub: SimHub): void {
    const registered = [...this.#all.values()].filter(({ state }) => state === "registered");
    const one = registered[this.#random.below(MOST_REGISTERED)];
    if (!one) return this.#register(hub);
    const { clusterId } = one;
    const now = this.#world.hubNow(hub);
    const window = { startsAt: Math.max(0, now - FOR_YEARS_MS), endsAt: now + FOR_YEARS_MS, isAbsolute: now % 2 === 0 };
    const choice = this.#random.below(6);
    if (choice === 0) this.#ask(hub, one, { kind: "cluster-drain", clusterId }, "switched off");
    else if (choice === 1) this.#ask(hub, one, { kind: "cluster-maintenance", clusterId, ...window }, "switched off");
    else this.#ask(hub, one, { kind: "cluster-remove", clusterId }, "removed");
  }

  #register(near: SimHub): void {
    const clusterId = `manual-${this.#all.size + 1}`;
    const url = `https://${clusterId}.example`;
    const { region, coordinates } = near.identity;
    const about = { endpoints: [{ url }], services: [{ name: "manual" }], healthCheck: { url, intervalMs: 10_000 } };
    const one: Registration = { clusterId, near, state: "unknown", receipts: [] };
    this.#all.set(clusterId, one);
    this.#ask(
      near,
      one,
      { kind: "cluster-register", cluster: { clusterId, region, coordinates, ...about } },
      "registered",
    );
  }

  #ask(hub: SimHub, one: Registration, request: Request, then: Registration["state"]): void {
    const before = one.state;
    one.state = "unknown";
    const ended = ({ hub: by, reply }: Answer): void => {
      if (reply) one.state = reply.ok ? then : before;
      if (!reply?.ok || !by) return;
      this.#world.marks.reach(`workload:manual-${request.kind}`);
      const register = then !== "switched off" ? "claim" : request.kind === "cluster-drain" ? "drain" : "window";
      const receipt = this.#world.lostDisks.track(by, one.clusterId, register);
      one.receipts = register === "claim" ? [receipt] : [...one.receipts, receipt];
    };
    const sent = (redirects: number): Request => ({ ...request, ...{ assigned: redirects > 0, redirects } });
    converse(this.#world, hub, sent, ended);
  }

  #answer(hub: SimHub, { clusterId }: Check): ReturnType<World["answerCheck"]> | undefined {
    const one = this.#all.get(clusterId);
    if (!one) return undefined;
    const isHidden = hub.identity.region !== one.near.identity.region && this.#world.network.paths.isCut(hub, one.near);
    const isUp = one.state !== "switched off" && !isHidden;
    return { after: 5, outcome: isUp ? { kind: "answered", status: 200, latencyMs: 5 } : { kind: "refused" } };
  }
}
