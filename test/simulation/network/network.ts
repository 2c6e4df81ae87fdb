/**
 * Simulated links: ordered streams with latency, over paths with loss, duplication, delay and partitions. A close
 * reaches the peer only if the path is open, and writing to a dead process causes a reset. Hibernating hubs use links
 * without sockets, on which a failure shows only at the next send.
 */
import type { Random } from "../../../hub-core/base/random.ts";
import type { DurationMs, HubId, Millis } from "../../../hub-core/base/types.ts";
import type { HubEvent, LinkId } from "../../../hub-core/hub/contract.ts";
import type { VirtualClock } from "../clock/virtual-clock.ts";
import type { SimHub } from "../sim-hub.ts";
import { connect, type End } from "./connection.ts";
import type { Paths } from "./paths.ts";
import { Transit, TransitCounts, type TransitRules } from "./transit.ts";

/** After so long a request that nobody answers has ended a link without a socket. */
const POST_TIMEOUT_MS = 10_000;
/** WebSocket framing of a masked binary message below 64 KiB, on top of the frame itself. */
const SOCKET_OVERHEAD_BYTES = 6;

export class NetworkCounts extends TransitCounts {
  framesReordered = 0;
  dials = 0;
  opened = 0;
}

export class Network {
  readonly paths: Paths;
  readonly counts = new NetworkCounts();
  readonly #transit: Transit<End>;
  readonly #clock: VirtualClock;
  readonly #random: Random;
  readonly #hubById: ReadonlyMap<HubId, SimHub>;
  readonly #deliver: (hub: SimHub, run: number, event: HubEvent) => void;
  /** The last dial from one hub to another, by its number: it is the only one under way, as in the product. */
  readonly #dialling = new Map<string, number>();
  #links = 0;

  constructor(options: {
    readonly clock: VirtualClock;
    readonly random: Random;
    readonly paths: Paths;
    readonly hubs: readonly SimHub[];
    readonly deliver: (hub: SimHub, run: number, event: HubEvent) => void;
  }) {
    this.#clock = options.clock;
    this.#random = options.random;
    this.paths = options.paths;
    this.#hubById = new Map(options.hubs.map((hub) => [hub.id, hub]));
    this.#deliver = options.deliver;
    const rules: TransitRules<End> = {
      lost: (end) => this.#isCut(end) || this.#random.float() < this.paths.frames.loss,
      arrivesAt: (end) => this.#arrivalFrom(end),
      duplicated: () => this.#random.float() < this.paths.frames.duplication,
    };
    this.#transit = new Transit(this.#clock, rules, this.counts);
  }

  dial(from: SimHub, to: HubId, timeoutMs: DurationMs): void {
    this.counts.dials += 1;
    const run = from.run;
    const number = this.counts.dials;
    const pair = `${from.id} ${to}`;
    this.#dialling.set(pair, number);
    const isCurrent = (): boolean => this.#dialling.get(pair) === number;
    const fail = (delay: DurationMs, reason: "refused" | "timeout" | "unreachable"): void =>
      this.#clock.after(delay, () => {
        if (isCurrent()) this.#deliver(from, run, { kind: "dial-failed", peer: to, reason });
      });
    const target = this.#hubById.get(to);
    if (!target) return fail(1, "unreachable");
    const there = this.#delay(from, target);
    const back = this.#delay(target, from);
    if (this.#cutBothWays(from, target) || there + back > timeoutMs) return fail(timeoutMs, "timeout");
    const deadline = this.#clock.now + timeoutMs;
    this.#clock.after(there, () => {
      if (!target.alive) {
        if (target.death?.kind === "silent") fail(Math.max(0, deadline - this.#clock.now), "timeout");
        else fail(back, "refused");
        return;
      }
      const acceptAt = Math.max(this.#clock.now, target.frozenUntil);
      if (acceptAt + back > deadline || this.#cutBothWays(from, target)) {
        fail(Math.max(0, deadline - this.#clock.now), "timeout");
        return;
      }
      // The other end cannot know whether the dialler has given up meanwhile.
      this.#clock.at(acceptAt, () => this.#accept(from, run, target, back, isCurrent));
    });
  }

  send(from: SimHub, link: LinkId, bytes: Uint8Array): void {
    const end = from.ends.get(link);
    if (!end?.open) return;
    if (end.posted && this.#isCut(end)) this.#clock.after(POST_TIMEOUT_MS, () => this.#hangUp(end));
    this.#transit.send(end, end.peer, bytes.length + SOCKET_OVERHEAD_BYTES, () => this.#arrive(end, bytes));
  }

  /** Closes one end. The other end learns of it after the frames in flight, if the path is open. */
  close(hub: SimHub, link: LinkId): void {
    const end = hub.ends.get(link);
    if (!end) return;
    this.#drop(end);
    this.#tellPeer(end);
  }

  /** Drops a dead process's sockets. They send a FIN if `told` is true, and otherwise go silent. */
  abandon(hub: SimHub, told: boolean): void {
    for (const end of [...hub.ends.values()]) {
      this.#drop(end);
      if (told && !end.posted) this.#tellPeer(end);
    }
  }

  /** Sockets that the runtime held while the object was evicted pass to its next run, under new numbers. */
  adopt(hub: SimHub): End[] {
    for (const end of [...hub.ends.values()]) if (end.posted) this.#drop(end);
    const held = [...hub.ends.values()].filter((end) => end.open && end.direction === "in");
    for (const end of held) {
      hub.ends.delete(end.link);
      end.link = this.#nextLink();
      end.run = hub.run;
      hub.ends.set(end.link, end);
    }
    return held;
  }

  /** Resets every socket that runs along this path: what a long stall does to TCP in the end. */
  reset(a: SimHub, b: SimHub): void {
    for (const end of [...a.ends.values()]) {
      if (end.peer.hub !== b) continue;
      this.#hangUp(end);
      if (end.peer.open) this.#hangUp(end.peer);
    }
  }

  #accept(from: SimHub, run: number, target: SimHub, back: DurationMs, isCurrent: () => boolean): void {
    const refused = (): void => this.#deliver(from, run, { kind: "dial-failed", peer: target.id, reason: "refused" });
    if (!target.alive) {
      this.#clock.after(back, () => {
        if (isCurrent()) refused();
      });
      return;
    }
    const now = this.#clock.now;
    const links = [this.#nextLink(), this.#nextLink()] as const;
    const [out, into] = connect({ dialler: from, acceptor: target, links, acceptedAt: now, openedAt: now + back });
    out.run = run;
    target.ends.set(into.link, into);
    this.counts.opened += 1;
    this.#clock.after(back, () => {
      if (!into.open || !isCurrent() || from.run !== run || !from.alive) {
        this.#tellPeer(out);
        if (isCurrent() && from.run === run) refused();
        return;
      }
      out.open = true;
      from.ends.set(out.link, out);
      this.#deliver(from, run, { kind: "link-opened", link: out.link, peer: target.id, direction: "out" });
    });
    this.#deliver(target, target.run, { kind: "link-opened", link: into.link, peer: from.id, direction: "in" });
  }

  #arrivalFrom(end: End): Millis {
    const faults = this.paths.frames;
    const flight = this.#delay(end.hub, end.peer.hub);
    let at = Math.max(this.#clock.now + flight, end.peer.opensAt);
    if (this.#random.float() < faults.reordering) {
      this.counts.framesReordered += 1;
      at += this.#random.float() * faults.reorderMs;
    } else {
      at = Math.max(at, end.lastArrival);
      end.lastArrival = at;
    }
    return at;
  }

  #arrive(end: End, bytes: Uint8Array): void {
    const { peer } = end;
    if (this.#isCut(end)) {
      this.counts.framesLost += 1;
      return;
    }
    if (peer.open) {
      this.#deliver(peer.hub, peer.run, { kind: "frame", link: peer.link, bytes });
      return;
    }
    const silent = !peer.hub.alive && peer.hub.death?.kind === "silent";
    if (!silent && end.open && !this.#isCut(peer)) {
      this.#clock.after(this.#delay(peer.hub, end.hub), () => this.#hangUp(end));
    }
  }

  #tellPeer(end: End): void {
    if (this.#isCut(end)) return;
    const at = Math.max(this.#clock.now + this.#delay(end.hub, end.peer.hub), end.lastArrival);
    this.#clock.at(at, () => this.#hangUp(end.peer));
  }

  /** Reports a closed socket to its hub, once. */
  #hangUp(end: End): void {
    if (!end.open) return;
    this.#drop(end);
    this.#deliver(end.hub, end.run, { kind: "link-closed", link: end.link });
  }

  #drop(end: End): void {
    end.open = false;
    end.hub.ends.delete(end.link);
  }

  /** Whether what this end sends is lost. */
  #isCut({ hub, peer, mute }: End): boolean {
    return mute || this.paths.isCut(hub, peer.hub);
  }

  #cutBothWays(a: SimHub, b: SimHub): boolean {
    return this.paths.isCut(a, b) || this.paths.isCut(b, a);
  }

  /** The path's delay, and an exponential tail of a tenth of it. */
  #delay(from: SimHub, to: SimHub): DurationMs {
    const base = this.paths.oneWayMs(from, to);
    return base * (1 - 0.1 * Math.log(1 - this.#random.float()));
  }

  #nextLink(): LinkId {
    this.#links += 1;
    return this.#links;
  }
}
