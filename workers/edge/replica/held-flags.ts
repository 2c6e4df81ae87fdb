/** The keys that clients read as flags, here or at the isolates whose copies this one has read. */
import { BoundedMap } from "../../../hub-core/base/bounded-map.ts";
import { STRONG } from "../../../hub-core/base/flags.ts";
import type { DurationMs, Millis } from "../../../hub-core/base/types.ts";
import { afterRead, displacedBy, greaterUse, MAX_FLAGS, REGULAR_READS, type Use } from "./flag-places.ts";
import type { SyncAnswer } from "./json-answer.ts";
import type { SyncNeeds } from "./reports.ts";
import { type SentFlag, Surroundings } from "./surroundings.ts";

/** The rest of a minute is for the client's own copy of a flag. */
export const MAX_FLAG_AGE_MS: DurationMs = 45_000;
const MAX_UNPLACED = 1_024;
/** The stored copy learns this often that a flag is still in use. */
const USE_NOTED_EVERY_MS: DurationMs = 1_800_000;

export interface FlagValue {
  /** Null if the key is absent. */
  readonly json: string | null;
  /** The start of the sync that last confirmed the value. */
  readonly heardAt: Millis;
}

export interface Flag extends Use {
  readonly key: string;
  /** The start of the last answered sync that named the key, even if its hub could not send the value. */
  readonly askedAt: Millis;
  /** True if that hub was local or starting, or lacked records that may have the key. */
  readonly isUnconfirmed?: boolean;
  readonly version: string | null;
  readonly value: FlagValue | null;
}

interface FlagsUpdate {
  readonly wanted: Pick<SyncNeeds, "flags" | "awaitedFlags">;
  /** A hub that `isBehind` an earlier one only fills in missing values. */
  apply(answer: SyncAnswer, isBehind: boolean): void;
}

export class HeldFlags {
  /** The flags that have a place, with and without a value. Every sync names them, and the copies hold them. */
  readonly #existing = new Map<string, Flag>();
  readonly #absent = new Map<string, Flag>();
  /** The latest other flags. They collect reads here until they win a place. */
  readonly #unplaced = new BoundedMap<string, Flag>(MAX_UNPLACED);
  /** The keys for which clients wait, if they are new to this isolate or have no place. */
  readonly #awaited = new Set<string>();
  readonly #usedHere = new Set<string>();
  readonly #surroundings = new Surroundings();

  /** The flags that have a place. */
  get all(): Flag[] {
    return [...this.#existing.values(), ...this.#absent.values()];
  }

  /** The keys that exist, have a place, and were read at this isolate. */
  get inUse(): string[] {
    return [...this.#usedHere].filter((key) => this.#existing.has(key));
  }

  /** Once their places are taken, absent keys come and go, which is not worth a write. */
  get essence(): string[] {
    const essenceOf = ({ key, version, value, usedAt, reads = 0 }: Flag): string | [] => {
      if (version === null) return [];
      if (reads >= REGULAR_READS) return `${key} ${version} ${Math.floor(usedAt / USE_NOTED_EVERY_MS)}`;
      return value?.json || this.#absent.size < MAX_FLAGS ? `${key} ${version}` : [];
    };
    return this.all.flatMap(essenceOf).sort();
  }

  get(key: string): Flag | undefined {
    return this.#existing.get(key) ?? this.#absent.get(key) ?? this.#unplaced.get(key);
  }

  hasPlace(key: string): boolean {
    return this.#existing.has(key) || this.#absent.has(key);
  }

  /** Counts a client's read. */
  noteRead(key: string, now: Millis): void {
    const flag = this.get(key) ?? { ...unasked(key), usedAt: now, reads: 0 };
    // A copy may have brought the key, but not the others of its folder.
    if (!this.#usedHere.has(key)) this.#await(key);
    this.#usedHere.add(key);
    this.#place({ ...flag, ...afterRead(flag, now) });
  }

  /** Makes the next sync name the key. Returns true instead if one between `since` and `now` has answered for it. */
  need(key: string, since: Millis, now: Millis): boolean {
    const flag = this.get(key) ?? { ...unasked(key), usedAt: now };
    const isRecent = flag.askedAt >= since && (flag.askedAt <= now || this.hasPlace(key));
    const near = isRecent ? null : this.#surroundings.lookUp(key, since, now);
    if (!isRecent) this.#place(near ? answered(flag, near.sent, near.askedAt) : flag);
    if (isRecent || near) this.#awaited.delete(key);
    else if (!this.hasPlace(key) || flag.version === null) this.#await(key);
    return isRecent || near !== null;
  }

  /** Whether a sync since `at` has named every flag that this isolate's clients read. */
  areAskedSince(at: Millis): boolean {
    return [...this.#usedHere, ...this.#awaited].every((key) => (this.get(key)?.askedAt ?? at) >= at);
  }

  beginUpdate(askedAt: Millis): FlagsUpdate {
    const awaitedFlags = [...this.#awaited];
    const before = [...this.all, ...awaitedFlags.flatMap((key) => this.#unplaced.get(key) ?? [])];
    return {
      wanted: {
        ...(before.length > 0 && { flags: before.map(({ key, version }) => [key, version]) }),
        ...(awaitedFlags.length > 0 && { awaitedFlags }),
      },
      apply: ({ flags: changed, surroundings }, isBehind) => {
        const sent = new Map(changed?.map((flag) => [flag.key, flag]));
        for (const flag of before) {
          const held = this.get(flag.key) ?? flag;
          // A copy has brought a later value during the call. A time in the future is from before a step of the clock.
          if (askedAt < held.askedAt && held.askedAt <= Date.now()) continue;
          const next = changed ? answered(flag, sent.get(flag.key), askedAt) : { ...held, isUnconfirmed: true };
          const goesBack = isBehind && held.value !== null && held.version !== next.version;
          this.#place({ ...(goesBack ? held : next), askedAt, ...greaterUse(held, flag) });
        }
        for (const key of awaitedFlags) this.#awaited.delete(key);
        if (surroundings && !isBehind) this.#surroundings.add(surroundings, askedAt);
      },
    };
  }

  /**
   * Takes the flags of a copy. Unless it `isLater`, it changes no value. The strong keys that it has heard at a higher
   * revision are `ahead`, and win although they were heard earlier. Its flags get their places first, so that all
   * isolates come to the same ones, and stop writing.
   */
  take(flags: readonly Flag[], isLater: boolean, ahead: readonly string[] = []): void {
    const now = Date.now();
    const merged = flags.map((flag): Flag => {
      const held = this.get(flag.key) ?? flag;
      const wins = (isLater && supersedes(flag, held, now)) || (differsInLog(flag, held) && ahead.includes(flag.key));
      const isNewer = flag.version !== null && (held.version === null || wins);
      return { ...(isNewer ? flag : held), ...greaterUse(held, flag) };
    });
    const keys = new Set(flags.map(({ key }) => key));
    const others = this.all.filter(({ key }) => !keys.has(key));
    this.#existing.clear();
    this.#absent.clear();
    for (const flag of [...merged, ...others]) this.#place(flag);
  }

  /** Keeps the keys, so that the next sync asks for them. */
  forgetValues(): void {
    const { all } = this;
    this.#unplaced.clear();
    this.#surroundings.clear();
    for (const flag of all) this.#place(withoutValue(flag));
  }

  #await(key: string): void {
    if (this.#awaited.size < MAX_FLAGS) this.#awaited.add(key);
  }

  #place(flag: Flag): void {
    const { key } = flag;
    const [places, others] = flag.value?.json ? [this.#existing, this.#absent] : [this.#absent, this.#existing];
    others.delete(key);
    if (places.size >= MAX_FLAGS && !places.has(key)) {
      const displaced = displacedBy(flag, [...places.values()]);
      const loser = displaced ?? flag;
      places.delete(loser.key);
      this.#usedHere.delete(loser.key);
      this.#unplaced.renew(loser.key, loser);
      if (!displaced) return;
    }
    this.#unplaced.delete(key);
    places.set(key, flag);
  }
}

export function withoutValue({ key, usedAt, reads }: Flag): Flag {
  return { ...unasked(key), usedAt, reads };
}

function unasked(key: string): Omit<Flag, keyof Use> {
  return { key, askedAt: 0, version: null, value: null };
}

/** A hub sends only what has changed, or what it cannot confirm. */
function answered(flag: Flag, sent: SentFlag | undefined, askedAt: Millis): Flag {
  if (sent?.version === flag.version && sent.json === undefined && sent.isUnconfirmed)
    return { ...flag, askedAt, isUnconfirmed: true };
  const { version, json } = sent ?? { ...flag, json: flag.value?.json };
  const value = json === undefined ? null : { json, heardAt: askedAt };
  return { ...flag, askedAt, isUnconfirmed: sent?.isUnconfirmed ?? false, version, value };
}

/** A sync that has only named a key does not make its value newer. */
function supersedes(flag: Flag, held: Flag, now: Millis): boolean {
  const at = ({ value, askedAt }: Flag): Millis =>
    flag.version === held.version ? askedAt : (value?.heardAt ?? askedAt);
  return at(flag) >= at(held) || at(held) > now;
}

/** The log orders only strong keys. */
function differsInLog(flag: Flag, held: Flag): boolean {
  return flag.version !== held.version && [flag, held].some(({ version }) => version?.endsWith(STRONG));
}
