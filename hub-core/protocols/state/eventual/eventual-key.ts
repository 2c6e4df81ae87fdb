/** One eventual key on this hub: the contribution that each hub has published, and their merged state. */
import type { HubId, Millis } from "../../../base/types.ts";
import type { Contribution } from "../../../base/wire/state-records.ts";
import { generationOf, prunedAt } from "../types/generations.ts";
import { covers, EMPTY, isDead, join, type KeyState } from "../types/key-state.ts";
import { fingerprint, fromContribution } from "./contribution.ts";

/** One hub's published contribution to a key. */
export interface Source {
  readonly origin: HubId;
  readonly recordKey: string;
  /** Replica id of the hub that originally wrote the contribution. */
  readonly replica: string;
  readonly contribution: Contribution;
  /** Replica id of the origin when it last published this contribution. */
  readonly saidIn: string;
  /** When this hub received the contribution. */
  readonly since: Millis;
}

/** True if the origin republished the contribution for another hub, or for its own lost storage. */
export function isOnBehalf({ replica, saidIn }: Source): boolean {
  return replica !== saidIn;
}

export class EventualKey {
  readonly key: string;
  readonly #sources = new Map<string, Source>();
  #state = EMPTY;
  #isDead = true;
  #deadSince: Millis = 0;
  #changedAt: Millis = 0;
  #fingerprint: number | null = null;

  constructor(key: string) {
    this.key = key;
  }

  /**
   * The merge of all contributions received since this hub started. Retiring a contribution does not undo its merge.
   */
  get state(): KeyState {
    return this.#state;
  }

  /** True if the key has no value, because it was deleted or emptied. */
  get isDead(): boolean {
    return this.#isDead;
  }

  get deadSince(): Millis {
    return this.#deadSince;
  }

  get fingerprint(): number {
    this.#fingerprint ??= fingerprint(this.key, this.#state);
    return this.#fingerprint;
  }

  get sources(): Iterable<Source> {
    return this.#sources.values();
  }

  /** True if the key has neither a value nor contributions, so it can be dropped. */
  get isForgotten(): boolean {
    return this.#sources.size === 0 && this.#isDead;
  }

  /** When a contribution to this key was last received or retired. */
  get changedAt(): Millis {
    return this.#changedAt;
  }

  source(origin: HubId, recordKey: string): Source | undefined {
    return this.#sources.get(`${origin}|${recordKey}`);
  }

  /**
   * Merges a contribution, and reports whether it lacks data from the one that it replaces. That happens when a hub
   * lost its storage and recovered an old version from a peer.
   */
  receive(source: Source): { readonly regressed: boolean } {
    const before = this.source(source.origin, source.recordKey);
    this.#sources.set(`${source.origin}|${source.recordKey}`, source);
    this.#changedAt = source.since;
    let state = join(this.#state, fromContribution(source.contribution));
    // The removal of a tally from a rollback may have arrived first, and was then taken for that of a pruned tally.
    const hasRolledBack = [...state.tallies].some(
      ([key, { actor }]) =>
        !this.#state.tallies.has(key) && generationOf(actor) === null && prunedAt(state.context, actor) > 0,
    );
    if (hasRolledBack) for (const { contribution } of this.sources) state = join(state, fromContribution(contribution));
    this.#become(state, source.since);
    return { regressed: before !== undefined && !covers(joinSources([source]), joinSources([before])) };
  }

  /** Merges a state that no contribution has yet. */
  merge(state: KeyState, now: Millis): void {
    this.#become(join(this.#state, state), now);
  }

  removeSource(origin: HubId, recordKey: string, now: Millis): void {
    this.#sources.delete(`${origin}|${recordKey}`);
    this.#changedAt = now;
  }

  /** Rebuilds the state from the current contributions, discarding what this hub remembers beyond them. */
  reset(now: Millis): void {
    this.#become(joinSources(this.#sources.values()), now);
  }

  #become(state: KeyState, now: Millis): void {
    this.#state = state;
    this.#fingerprint = null;
    const dead = isDead(state);
    if (dead && !this.#isDead) this.#deadSince = now;
    this.#isDead = dead;
  }
}

/** Merges the contributions into one state. */
export function joinSources(sources: Iterable<Source>): KeyState {
  let state = EMPTY;
  for (const { contribution } of sources) state = join(state, fromContribution(contribution));
  return state;
}
