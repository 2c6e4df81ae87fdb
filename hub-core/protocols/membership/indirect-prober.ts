/** Performs indirect probes for other members: pings or dials the target, and replies with an ack or a nack. */
import type { Context, Outbox } from "../../base/machine/outbox.ts";
import type { DurationMs, HubId, Millis } from "../../base/types.ts";
import { piggyback, type Shared } from "./shared.ts";

export const MAX_INDIRECT_PROBES = 64;
const UNLINKED_TIMEOUT_MS: DurationMs = 450;

interface IndirectProbe {
  readonly origin: HubId;
  readonly seq: number;
  readonly target: HubId;
  readonly until: Millis;
}

export class IndirectProber {
  readonly #shared: Shared;
  #probes: IndirectProbe[] = [];

  constructor(shared: Shared) {
    this.#shared = shared;
  }

  nextDeadline(): Millis {
    return this.#probes.reduce((next, probe) => Math.min(next, probe.until), Number.POSITIVE_INFINITY);
  }

  requested(origin: HubId, seq: number, target: HubId, ctx: Context): void {
    const { links, roster, options } = this.#shared;
    if (!roster.get(target) || this.#probes.length >= MAX_INDIRECT_PROBES) {
      ctx.send(origin, { kind: "relayed", seq, heard: false });
      return;
    }
    const link = links.get(target);
    const linked = link !== undefined && ctx.connected(target);
    // No sequence number is needed, because any frame from the target counts as an ack.
    if (linked) ctx.send(target, { kind: "ping", seq: 0, ...piggyback(this.#shared, target, ctx.now) });
    else ctx.dial(target);
    const timeoutMs = linked ? link.quality.timeoutMs(options.config.probeTimeoutMs) : UNLINKED_TIMEOUT_MS;
    this.#probes.push({ origin, seq, target, until: ctx.now + timeoutMs });
  }

  heard(target: HubId, out: Outbox): void {
    this.#report(target, true, out);
  }

  unreachable(target: HubId, out: Outbox): void {
    this.#report(target, false, out);
  }

  tick(ctx: Context): void {
    const late = this.#probes.filter((probe) => probe.until <= ctx.now);
    if (late.length === 0) return;
    this.#probes = this.#probes.filter((probe) => probe.until > ctx.now);
    for (const { origin, seq } of late) ctx.send(origin, { kind: "relayed", seq, heard: false });
  }

  stop(): void {
    this.#probes = [];
  }

  #report(target: HubId, heard: boolean, out: Outbox): void {
    if (!this.#probes.some((probe) => probe.target === target)) return;
    for (const { origin, seq, target: asked } of this.#probes) {
      if (asked === target) out.send(origin, { kind: "relayed", seq, heard });
    }
    this.#probes = this.#probes.filter((probe) => probe.target !== target);
  }
}
