/** Records the acknowledged writes to eventual keys, and checks every hub against them at the end. */
import { isNode } from "../../../hub-core/base/config/hub-config.ts";
import type { Json } from "../../../hub-core/base/types.ts";
import type { EventualValue } from "../../../hub-core/protocols/state/index.ts";
import type { SimHub } from "../sim-hub.ts";

/** The hub and storage epoch that acknowledged a write. The write may be lost together with that storage. */
export interface Place {
  readonly hub: SimHub;
  epoch: number;
  /** The processes that had the write when all live hubs last agreed on its key. */
  copies: readonly { readonly hub: SimHub; readonly run: number }[];
}

interface Counted {
  readonly by: number;
  /** Null while the outcome is unknown. */
  answered: Place | null;
  attempts: number;
}

interface Element {
  /** Null while nobody knows whether it was added. */
  added: Place | null;
  /** How often somebody asked for its removal, and perhaps got it. */
  removals: number;
  /** Where a removal that saw it was done. */
  removed: Place | null;
  /**
   * Set if the element was re-added concurrently with a removal: where that happened, and the number of removals until
   * then.
   */
  contest: { readonly place: Place; readonly removals: number } | null;
  contested: boolean;
}

interface Register {
  /** Revisions of the writes that were answered, by value. */
  readonly answered: Map<string, { readonly place: Place; readonly revision: number }>;
  readonly asked: Set<string>;
}

export function placeOf(hub: SimHub): Place {
  return { hub, epoch: hub.storage.epoch, copies: [] };
}

/** Only nodes store each other's writes (REG-104). Any other hub's copy ends with its process. */
function binds(place: Place | null): boolean {
  if (place === null) return false;
  if (place.hub.storage.epoch === place.epoch) return true;
  return place.copies.some(({ hub, run }) => isNode(hub.config) || (hub.alive && hub.run === run));
}

export class StateLedger {
  readonly #counters = new Map<string, Counted[]>();
  readonly #sets = new Map<string, Map<string, Element>>();
  readonly #registers = new Map<string, Register>();
  /** Removals of a whole set that may still be done. */
  readonly #pending = new Map<string, number>();

  counting(key: string, by: number): Counted {
    const counted: Counted = { by, answered: null, attempts: 1 };
    this.#counters.getOrInsert(key, []).push(counted);
    return counted;
  }

  element(key: string, value: string): Element {
    const set = this.#sets.getOrInsertComputed(key, () => new Map<string, Element>());
    const removals = this.#pending.get(key) ?? 0;
    return set.getOrInsertComputed(value, () => ({
      added: null,
      removals,
      removed: null,
      contest: null,
      contested: false,
    }));
  }

  /**
   * Marks a deletion of the set as in progress until the returned function is called. It may remove concurrent
   * additions.
   */
  removing(key: string): () => void {
    for (const element of this.#sets.get(key)?.values() ?? []) element.removals += 1;
    this.#pending.set(key, (this.#pending.get(key) ?? 0) + 1);
    return () => this.#pending.set(key, (this.#pending.get(key) ?? 1) - 1);
  }

  register(key: string): Register {
    return this.#registers.getOrInsertComputed(key, () => ({ answered: new Map(), asked: new Set() }));
  }

  get keys(): readonly string[] {
    return [...this.#counters.keys(), ...this.#sets.keys(), ...this.#registers.keys()];
  }

  /** All hubs read the key alike: what was promised until now is with all of them. */
  isEverywhere(key: string, hubs: readonly SimHub[]): void {
    const copies = hubs.map((hub) => ({ hub, run: hub.run }));
    for (const place of this.#placesOf(key)) {
      if (!place || !binds(place)) continue;
      // A hub that is down was not queried, and may hold writes that no other hub has received.
      if (place.hub.alive) Object.assign(place, { copies, epoch: place.hub.storage.epoch });
      else if (place.copies.some(({ hub, run }) => hub.alive && hub.run === run)) place.copies = copies;
    }
  }

  #placesOf(key: string): (Place | null)[] {
    return [
      ...(this.#counters.get(key) ?? []).map(({ answered }) => answered),
      ...[...(this.#sets.get(key)?.values() ?? [])].flatMap(({ added, removed, contest }) => [
        added,
        removed,
        contest?.place ?? null,
      ]),
      ...[...(this.#registers.get(key)?.answered.values() ?? [])].map(({ place }) => place),
    ];
  }

  /** Describes an acknowledged write that the hub's keys do not reflect, or returns null. */
  complaint(read: (key: string) => EventualValue | undefined): string | null {
    for (const [key, counted] of this.#counters) {
      const wrong = miscounted(key, counted, read(key)?.value ?? 0);
      if (wrong) return wrong;
    }
    for (const [key, set] of this.#sets) {
      const here = new Set(read(key)?.value as readonly Json[] | undefined);
      for (const [value, element] of set) {
        const wrong = misplaced(element, here.has(value));
        if (wrong) return `${value} of ${key} ${wrong}`;
      }
    }
    for (const [key, register] of this.#registers) {
      const wrong = misread(key, register, read(key)?.value);
      if (wrong) return wrong;
    }
    return null;
  }
}

/** Every answered increment once; one that nobody answered at most as often as it was asked for. */
function miscounted(key: string, counted: readonly Counted[], value: Json): string | null {
  let least = 0;
  let most = 0;
  for (const { by, answered, attempts } of counted) {
    const once = binds(answered);
    least += once ? by : Math.min(0, by * attempts);
    most += once ? by : Math.max(0, by * attempts);
  }
  return typeof value === "number" && value >= least && value <= most
    ? null
    : `${key} is ${JSON.stringify(value)}, and should be from ${least} to ${most}`;
}

function misplaced(element: Element, isHere: boolean): string | null {
  if (isHere) {
    const gone = binds(element.removed) && !element.contested;
    return gone ? "was removed by who saw it, and is there" : null;
  }
  const { added, removals, contest } = element;
  if (contest && binds(contest.place) && contest.removals === removals)
    return "was added while another removed it, and is not there";
  const stays = binds(added) && removals === 0;
  return stays ? "was added and never removed, and is not there" : null;
}

/** The last of the answered writes, or one that nobody answered. */
function misread(key: string, { answered, asked }: Register, value: Json | undefined): string | null {
  const bound = [...answered.values()].filter(({ place }) => binds(place));
  const latest = Math.max(0, ...bound.map(({ revision }) => revision));
  if (value === undefined) return latest === 0 ? null : `${key} was written, and is not there`;
  if (typeof value !== "string" || !asked.has(value)) return `${key} is ${JSON.stringify(value)}, which nobody wrote`;
  const revision = answered.get(value)?.revision;
  return revision !== undefined && revision < latest ? `${key} is ${value}, and a later write was answered` : null;
}
