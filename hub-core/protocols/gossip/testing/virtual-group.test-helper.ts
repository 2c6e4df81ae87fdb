/**
 * One group of hubs on virtual time: real `Gossip` and `TestMessages` over links with delay, loss, duplication and
 * reordering. Every message goes through the wire's codec.
 */

import {
  decodeMessage,
  encodeMessage,
  type NetworkConditions,
  SmallWorld,
} from "../../../../test/simulation/small-world.ts";
import type { GossipConfig } from "../../../base/config/hub-config.ts";
import { profileValues } from "../../../base/config/resolve-settings.ts";
import { LocalHealth } from "../../../base/load/local-health.ts";
import { contextAt } from "../../../base/machine/context.test-helper.ts";
import type { Notice, Outbox } from "../../../base/machine/outbox.ts";
import { Random } from "../../../base/random.ts";
import { Metrics } from "../../../base/telemetry/metrics.ts";
import { Beat } from "../../../base/time/beat.ts";
import type { DurationMs, HubId, HubIdentity, Json, Millis } from "../../../base/types.ts";
import { type Outlines, type Rumor, recordKeys } from "../../../base/wire/catalog.ts";
import { receiptMessages } from "../../../base/wire/gossip-messages.ts";
import type { Message } from "../../../base/wire/messages.ts";
import { Gossip } from "../gossip.ts";
import type { GossipMessage, ReceiptMessage } from "../messages.ts";
import { TEST_MESSAGE_TTL_MS, TestMessages } from "../test-messages.ts";
import { MemoryStore } from "./memory-store.ts";

export const testConfig: GossipConfig = {
  ...profileValues(null).gossip,
  compression: false,
  hopLimit: 16,
  antiEntropyIntervalMs: 10_000,
};

export interface Traffic {
  readonly at: Millis;
  readonly from: HubId;
  readonly to: HubId;
  readonly message: Message;
  readonly bytes: number;
}

export interface GroupOptions {
  readonly size: number;
  readonly seed?: number;
  readonly config?: Partial<GossipConfig>;
  readonly maxQueued?: number;
  /** Interval to which hubs align their periodic timers (see `Beat`). 0 disables the alignment. */
  readonly restMs?: DurationMs;
  readonly conditions?: Partial<NetworkConditions>;
  readonly onSent?: (traffic: Traffic) => void;
  readonly isSource?: (peer: HubId) => boolean;
  /** Makes the hubs the lean hubs of one region. */
  readonly isLargeRegion?: boolean;
}

export function hubName(index: number): HubId {
  return `hub-${String(index).padStart(2, "0")}`;
}

function identity(hubId: HubId, index: number): HubIdentity {
  const region = `region-${index % 5}`;
  return {
    hubId,
    tier: "local",
    region,
    coordinates: { latitude: 0, longitude: 0 },
    parent: null,
    address: `http://${hubId}`,
  };
}

export class VirtualHub implements Outbox {
  readonly self: HubIdentity;
  readonly store = new MemoryStore();
  readonly metrics = new Metrics();
  readonly health = new LocalHealth();
  readonly gossip: Gossip;
  readonly tests: TestMessages;
  readonly notices: Notice[] = [];
  readonly group: VirtualGroup;
  alive = true;
  #seq = 0;

  constructor(
    group: VirtualGroup,
    index: number,
    seed: number,
    config: GossipConfig,
    { maxQueued = 10_000, restMs = 0, isSource = () => true, isLargeRegion = false }: GroupOptions,
  ) {
    this.group = group;
    this.self = identity(hubName(index), isLargeRegion ? 0 : index);
    const random = new Random(seed + index);
    const { self, store, metrics } = this;
    const beat = new Beat(restMs);
    const outlines = isLargeRegion ? ({ isLean: true, isAbroad: (_) => false } as Outlines) : undefined;
    this.gossip = new Gossip({
      group: "group",
      self,
      outlines,
      config,
      beat,
      maxQueued,
      store,
      isSource,
      random,
      metrics,
    });
    this.tests = new TestMessages({ self, random, limit: 100, resendMs: config.intervalMs });
  }

  get id(): HubId {
    return this.self.hubId;
  }

  /** Makes the hub notice that a timer has just fired this late. */
  lag(ms: DurationMs): void {
    this.health.expect(this.group.now - ms, this.group.now - ms);
    this.health.notice(this.group.now);
  }

  /** Publishes a test record of `padding` bytes plus a few dozen bytes of overhead. */
  publish(
    key: string,
    options: { priority?: Rumor["priority"]; padding?: number; expiresAt?: Millis; skip?: number } = {},
  ): Rumor {
    this.#seq += 1 + (options.skip ?? 0);
    const rumor: Rumor = {
      origin: this.id,
      seq: this.#seq,
      key,
      priority: options.priority ?? "normal",
      expiresAt: options.expiresAt ?? null,
      body: {
        kind: "test",
        messageId: `${this.id}-${this.#seq}`,
        payload: "x".repeat(options.padding ?? 0),
        startedAt: this.group.now,
      },
    };
    this.#spread(rumor);
    return rumor;
  }

  startTest(payload: Json, expected: readonly HubId[]): string {
    const { messageId, record } = this.tests.start(payload, expected, this.group.now);
    this.#seq += 1;
    const expiresAt = this.group.now + TEST_MESSAGE_TTL_MS;
    this.#spread({
      origin: this.id,
      seq: this.#seq,
      key: recordKeys.test(messageId),
      priority: "normal",
      expiresAt,
      body: record,
    });
    return messageId;
  }

  #spread(rumor: Rumor): void {
    this.store.write(rumor);
    this.gossip.publish(rumor, 0, null, contextAt(this.group.now, this));
    this.group.settle(this);
  }

  send(to: HubId, message: Message): boolean {
    return this.group.transmit(this.id, to, message);
  }
  connected(to: HubId): boolean {
    return this.group.linked(this.id, to);
  }
  notify(notice: Notice): void {
    this.notices.push(notice);
    if (notice.kind === "rumor-applied" && notice.rumor.key.startsWith("test/"))
      this.tests.applied(notice.rumor, notice.from, notice.hops, contextAt(this.group.now, this));
  }
  dial(): boolean {
    return true;
  }
  persist(): void {}
  check(): void {}
  log(): void {}
}

export class VirtualGroup extends SmallWorld {
  readonly hubs: readonly VirtualHub[];
  readonly #delay: NetworkConditions["delay"];
  readonly #onSent: (traffic: Traffic) => void;
  readonly #links = new Set<string>();
  readonly #timers = new Map<HubId, Millis>();

  constructor(options: GroupOptions) {
    const { size, seed = 1, config = {}, conditions = {}, onSent = () => {} } = options;
    const { delay = () => 1 } = conditions;
    super(1_000_000, { ...conditions, delay });
    this.#delay = delay;
    this.#onSent = onSent;
    const merged = { ...testConfig, ...config };
    this.hubs = Array.from({ length: size }, (_, i) => new VirtualHub(this, i, seed * 1_000, merged, options));
  }

  hub(index: number): VirtualHub {
    const hub = this.hubs[index];
    if (!hub) throw new Error(`no hub ${index}`);
    return hub;
  }

  byId(id: HubId): VirtualHub {
    return this.hub(Number(id.slice(4)));
  }

  linked(a: HubId, b: HubId): boolean {
    return this.#links.has(`${a} ${b}`);
  }

  link(a: number, b: number): void {
    const x = this.hub(a);
    const y = this.hub(b);
    if (a === b || this.linked(x.id, y.id)) return;
    this.#links.add(`${x.id} ${y.id}`).add(`${y.id} ${x.id}`);
    for (const [one, other] of [
      [x, y],
      [y, x],
    ] as const) {
      const rttMs = this.#delay(one.id, other.id) + this.#delay(other.id, one.id);
      one.gossip.peerUp({ hubId: other.id, region: other.self.region, rttMs }, contextAt(this.now, one));
      one.tests.peerUp(other.id);
      this.settle(one);
    }
  }

  /** Only `a` sees the link go down, because `b` gets its replacement first. */
  replace(a: number, b: number): void {
    const one = this.hub(a);
    const { hubId, region } = this.hub(b).self;
    one.gossip.peerDown(hubId, contextAt(this.now, one));
    one.gossip.peerUp({ hubId, region, rttMs: null }, contextAt(this.now, one));
    this.settle(one);
  }

  cut(a: number, b: number): void {
    const x = this.hub(a);
    const y = this.hub(b);
    if (!this.linked(x.id, y.id)) return;
    this.#links.delete(`${x.id} ${y.id}`);
    this.#links.delete(`${y.id} ${x.id}`);
    for (const [one, other] of [
      [x, y],
      [y, x],
    ] as const) {
      if (!one.alive) continue;
      one.gossip.peerDown(other.id, contextAt(this.now, one));
      one.tests.peerDown(other.id, this.now);
      this.settle(one);
    }
  }

  kill(index: number): void {
    this.hub(index).alive = false;
    for (let other = 0; other < this.hubs.length; other++) this.cut(index, other);
  }

  linksOf(index: number): number[] {
    return this.hubs.flatMap(({ id }, other) => (this.linked(this.hub(index).id, id) ? [other] : []));
  }

  /** Links the members as a ring with random chords. Like the real overlay, it is connected and has a small degree. */
  weave(members: readonly number[], degree: number, random: Random): void {
    members.forEach((member, at) => {
      const next = members[(at + 1) % members.length];
      if (next !== undefined) this.link(member, next);
    });
    for (let tries = 0; tries < members.length * degree * 4; tries++) {
      const a = random.pick(members);
      const b = random.pick(members);
      if (a === undefined || b === undefined) continue;
      if (this.linksOf(a).length < degree && this.linksOf(b).length < degree) this.link(a, b);
    }
  }

  transmit(from: HubId, to: HubId, message: Message): boolean {
    if (!this.linked(from, to)) return false;
    const bytes = encodeMessage(message);
    this.#onSent({ at: this.now, from, to, message, bytes: bytes.length });
    this.network.send(from, to, bytes.length, () => this.#deliver(from, to, bytes));
    return true;
  }

  #deliver(from: HubId, to: HubId, bytes: Uint8Array): void {
    const hub = this.byId(to);
    if (!hub.alive || !this.linked(from, to)) return;
    const message = decodeMessage(bytes);
    if (message.kind in receiptMessages) hub.tests.receive(from, message as ReceiptMessage, contextAt(this.now, hub));
    else hub.gossip.receive(from, message as GossipMessage, contextAt(this.now, hub));
    this.settle(hub);
  }

  /** Runs the hub's due timers immediately, and schedules the next one. */
  settle(hub: VirtualHub): void {
    for (const machine of [hub.gossip, hub.tests])
      if (machine.nextDeadline() <= this.now) machine.tick(contextAt(this.now, hub));
    const next = Math.min(hub.gossip.nextDeadline(), hub.tests.nextDeadline());
    if (next === Number.POSITIVE_INFINITY || this.#timers.get(hub.id) === next) return;
    this.#timers.set(hub.id, next);
    this.clock.at(next, () => {
      if (!hub.alive || this.#timers.get(hub.id) !== next) return;
      this.#timers.delete(hub.id);
      hub.gossip.nextTurn(contextAt(this.now, hub));
      this.settle(hub);
    });
  }
}
