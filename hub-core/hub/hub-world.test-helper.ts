/** Runs a few hubs with reliable links on virtual time, for unit tests. */

import { SmallWorld } from "../../test/simulation/small-world.ts";
import { Storage } from "../../test/simulation/storage.ts";
import { type Federation, hubConfigOf, parseFederationFile } from "../base/config/index.ts";
import type { HubId, HubIdentity, Millis, Tier } from "../base/types.ts";
import { FEATURES } from "../features.ts";
import type { Post, PostOutcome } from "../services/notifications/index.ts";
import type { OutsideCheck, OutsideResult } from "../sites/outside/check.ts";
import type { CheckOutcome, Effect, HubEvent, HubOptions, LinkId, StoredState } from "./contract.ts";
import { passOn } from "./deliver.ts";
import { StepContext } from "./effects.ts";
import { Hub } from "./hub.ts";
import type { Question } from "./requests/requests.ts";

const HOP_MS = 5;
export const EMPTY: StoredState = {
  identity: null,
  records: new Map(),
  peers: [],
  outcomes: new Map(),
  logs: new Map(),
};

export interface WorldHub {
  readonly id: HubId;
  readonly region: string;
  readonly tier: Tier;
  readonly parent: HubId | null;
  /** The hint of the hub's region, if this is the region's first hub. */
  readonly locationHint?: string;
}

/** The default topology for tests with several hubs. */
export const TWO_REGIONS: readonly WorldHub[] = [
  { id: "g", region: "east", tier: "global", parent: null },
  { id: "r-east", region: "east", tier: "regional", parent: "g" },
  { id: "l-east-1", region: "east", tier: "local", parent: "r-east" },
  { id: "l-east-2", region: "east", tier: "local", parent: "r-east" },
  { id: "r-west", region: "west", tier: "regional", parent: "g" },
  { id: "l-west-1", region: "west", tier: "local", parent: "r-west" },
];

export class HubWorld extends SmallWorld {
  readonly hubs = new Map<HubId, Hub>();
  /** Every step so far, with its hub, time, event and effects. */
  readonly trace: { readonly hub: HubId; readonly at: Millis; readonly event: HubEvent; readonly effects: Effect[] }[] =
    [];
  readonly replies = new Map<string, unknown>();
  /** Hubs that are partitioned from the rest. Not even link closures cross the partition. */
  island: ReadonlySet<HubId> = new Set();
  /** Cuts single pairs of hubs in the same way. */
  isCut: (a: HubId, b: HubId) => boolean = () => false;
  /** How far the clocks of single hubs are ahead of `now` in their steps. */
  readonly aheadMs: Record<HubId, number> = {};
  answerCheck: (clusterId: string, url: string) => CheckOutcome = () => ({
    kind: "answered",
    status: 200,
    latencyMs: HOP_MS,
  });
  /** Plays the receivers of notifications. */
  receive: (post: Post, from: HubId) => PostOutcome = () => ({ kind: "unreachable" });
  answerOutside: (check: OutsideCheck, from: HubId) => readonly OutsideResult[] = () => [];
  readonly #options: Partial<HubOptions>;
  readonly #federation: Federation;
  readonly #ends = new Map<LinkId, { readonly owner: HubId; readonly other: LinkId }>();
  /** Counts each hub's restarts. Events for an earlier process are dropped. */
  readonly #restarts = new Map<HubId, number>();
  #nextLink = 1;

  constructor(hubs: readonly WorldHub[], options: Partial<HubOptions> = {}) {
    super(1_000_000, { delay: () => HOP_MS, lost: (from, to) => this.#isCut(from, to) });
    this.#options = options;
    this.#federation = federationOf(hubs);
    for (const { id } of hubs) this.boot(id, EMPTY);
  }

  boot(id: HubId, stored: StoredState, seed = 7, more: Partial<HubOptions> = {}): Hub {
    const config = hubConfigOf(this.#federation, id, () => "http://hub.test");
    if (!config) throw new Error(`no hub ${id}`);
    const hub = new Hub(
      {
        features: FEATURES,
        relays: [],
        config,
        stored,
        seed: seed + this.hubs.size,
        softwareVersion: "test",
        ...this.#options,
        ...more,
      },
      this.now,
    );
    this.hubs.set(id, hub);
    this.#schedule(0, id, { kind: "start" });
    return hub;
  }

  /** Starts a hub that is in no other hub's configuration, with one existing hub as its seed. */
  join({ id, region, tier, parent }: WorldHub, acquaintance: HubId): void {
    const template = this.hubs.get(acquaintance) as Hub;
    const hub = { ...template.self, hubId: id, region, tier, parent };
    const config = { ...template.config, hub, seeds: [template.self] };
    this.hubs.set(
      id,
      new Hub({ features: FEATURES, relays: [], config, stored: EMPTY, seed: 99, softwareVersion: "test" }, this.now),
    );
    this.#schedule(0, id, { kind: "start" });
  }

  introduce(hub: HubId, other: HubIdentity): void {
    this.#schedule(0, hub, { kind: "introduce", hubs: [other] });
  }

  ask(hub: HubId, id: string, { caller, ...request }: Question): void {
    this.#schedule(0, hub, { kind: "requests", asked: [{ id, request, ...(caller && { caller }) }] });
  }

  tell(hub: HubId, event: HubEvent): void {
    this.#schedule(0, hub, event);
  }

  /** Calls a state machine as another one would during a step. The call may only publish records. */
  act(id: HubId, call: (hub: Hub, ctx: StepContext) => void): void {
    const hub = this.hubs.get(id) as Hub;
    const ctx = new StepContext(hub.links, hub.metrics, this.now);
    call(hub, ctx);
    for (const notice of ctx.notices) if (notice.kind === "rumor-applied") passOn(hub, notice, ctx);
    const event = { kind: "requests", asked: [] } as const;
    this.trace.push({ hub: id, at: this.now, event, effects: ctx.finish() });
    this.#step(id, event);
  }

  /** Simulates a crash. The hub's sockets close, and dials to it are refused. */
  kill(id: HubId): void {
    this.hubs.delete(id);
    for (const [link, { owner, other }] of this.#ends) {
      if (owner !== id) continue;
      const end = this.#ends.get(other);
      if (end) this.#schedule(HOP_MS, end.owner, { kind: "link-closed", link: other });
      this.#ends.delete(link);
      this.#ends.delete(other);
    }
  }

  /** Kills a hub and starts it from its storage. */
  restart(id: HubId, more: Partial<HubOptions> = {}): void {
    this.kill(id);
    this.#restarts.set(id, (this.#restarts.get(id) ?? 0) + 1);
    this.boot(id, storedAfter(this.trace.flatMap(({ hub, effects }) => (hub === id ? effects : []))), undefined, more);
  }

  /** Sets the clock of every hub. Timers and messages keep their delays. A step back restarts the hubs (HUB-6). */
  stepClock(byMs: number): void {
    this.clock.shift(byMs);
    if (byMs < 0) for (const id of [...this.hubs.keys()]) this.restart(id);
  }

  #step(id: HubId, event: HubEvent): void {
    const effects = this.hubs.get(id)?.step(event, this.now + (this.aheadMs[id] ?? 0)) ?? [];
    this.trace.push({ hub: id, at: this.now, event, effects });
    for (const effect of effects) this.#carryOut(id, effect);
  }

  #carryOut(id: HubId, effect: Effect): void {
    switch (effect.kind) {
      case "send":
        return this.#toOtherEnd(effect.link, (link) => ({ kind: "frame", link, bytes: effect.bytes }));
      case "close-link":
        return this.#toOtherEnd(effect.link, (link) => ({ kind: "link-closed", link }));
      case "open-link":
        return this.#open(id, effect.peer);
      case "set-timer":
        return this.#schedule(effect.at - this.now - (this.aheadMs[id] ?? 0), id, {
          kind: "timer",
          timer: effect.timer,
          token: effect.token,
        });
      case "reply":
        this.replies.set(effect.id, effect.reply);
        return;
      case "check":
        return this.#schedule(HOP_MS, id, {
          kind: "checked",
          clusterId: effect.check.clusterId,
          token: effect.check.token,
          outcome: this.answerCheck(effect.check.clusterId, effect.check.url),
        });
      case "check-outside":
        return this.#schedule(HOP_MS, id, {
          kind: "checked-outside",
          url: effect.check.url,
          results: this.answerOutside(effect.check, id),
        });
      case "post":
        return this.#schedule(HOP_MS, id, {
          kind: "posted",
          id: effect.post.id,
          outcome: this.receive(effect.post, id),
        });
      case "persist":
      case "log":
        return;
    }
  }

  #open(dialler: HubId, peer: HubIdentity): void {
    if (this.#isCut(dialler, peer.hubId)) return;
    if (!this.hubs.has(peer.hubId)) {
      return this.#schedule(HOP_MS, dialler, { kind: "dial-failed", peer: peer.hubId, reason: "refused" });
    }
    const ours = this.#nextLink++;
    const theirs = this.#nextLink++;
    this.#ends.set(ours, { owner: dialler, other: theirs }).set(theirs, { owner: peer.hubId, other: ours });
    this.#schedule(HOP_MS, peer.hubId, { kind: "link-opened", link: theirs, peer: dialler, direction: "in" });
    this.#schedule(HOP_MS, dialler, { kind: "link-opened", link: ours, peer: peer.hubId, direction: "out" });
  }

  #toOtherEnd(link: LinkId, event: (link: LinkId) => HubEvent): void {
    const other = this.#ends.get(link)?.other;
    const end = other === undefined ? undefined : this.#ends.get(other);
    const owner = this.#ends.get(link)?.owner;
    if (!end || other === undefined || owner === undefined) return;
    this.network.send(owner, end.owner, 0, this.#delivery(end.owner, event(other)));
  }

  #isCut(a: HubId, b: HubId): boolean {
    return this.island.has(a) !== this.island.has(b) || this.isCut(a, b) || this.isCut(b, a);
  }

  #schedule(afterMs: number, hub: HubId, event: HubEvent): void {
    this.clock.after(afterMs, this.#delivery(hub, event));
  }

  #delivery(hub: HubId, event: HubEvent): () => void {
    const restarts = this.#restarts.get(hub);
    return () => {
      if (this.#restarts.get(hub) === restarts) this.#step(hub, event);
    };
  }
}

/** Returns the stored state that results from these effects. */
export function storedAfter(effects: readonly Effect[]): StoredState {
  const storage = new Storage();
  storage.commit(effects.flatMap((effect) => (effect.kind === "persist" ? [effect.write] : [])));
  return storage.load();
}

function federationOf(hubs: readonly WorldHub[]): Federation {
  const regions = [...new Set(hubs.map(({ region }) => region))];
  // A node may be a global hub alone in its region, which a federation file does not allow.
  const lone = hubs.filter(({ region }) => hubs.every((hub) => hub.region !== region || hub.tier === "global"));
  const absent = lone.map(({ id, region }) => ({ id: "absent", region, tier: "regional", parent: id }));
  const text = JSON.stringify({
    federation: { name: "test" },
    profile: "responsive",
    regions: regions.map((id, i) => ({
      id,
      coordinates: { latitude: 10 * i, longitude: 10 * i },
      location_hint: hubs.find(({ region }) => region === id)?.locationHint,
    })),
    hubs: [...hubs, ...absent].map(({ id, region, tier, parent }) => ({
      id,
      region,
      hub_tier: tier,
      ...(parent ? { parent_hub: parent } : {}),
    })),
  });
  const parsed = parseFederationFile(text, {});
  if (!parsed.ok) throw new Error(parsed.errors.map(({ message }) => message).join("; "));
  return { ...parsed.value, hubs: parsed.value.hubs.filter(({ id }) => id !== "absent") };
}
