/**
 * Serialises a replica canonically, so that replicas with the same behaviour have the same text. Hubs can be renamed.
 */

/**
 * Both the minimum election timeout and the heartbeat interval. It is so short that log time, in whole milliseconds,
 * never advances.
 */
export const EPOCH_MS = 2 ** -10;

/** New names by index: hub `i` becomes hub `renaming[i]`. */
export type Renaming = readonly number[];
export const HUBS = ["A", "B", "C", "D"] as const;

/** Fields that do not affect behaviour, are serialised elsewhere, or derive from other fields. */
const OMITTED = new Set([
  "_s",
  "_keeper",
  "_sender",
  "timing",
  "random",
  "group",
  "_bytes",
  "_configurations",
  "_activeAt",
  "_proposedToAllAt",
  "isSpare",
]);
/** Lists of hubs whose order decides nothing where hubs are renamed. */
const SETS = new Set(["voters", "outgoing", "learners", "proposers"]);
/** Deadlines for which it only matters whether they are set, because their owner has no other deadline. */
const WHETHER = new Set(["_electionAt"]);
/** Other timestamps are serialised relative to now. No rule distinguishes ages above two epochs. */
const WHEN = /At$|^until$/;

export class Canonical {
  readonly #now: number;
  readonly #renaming: Renaming;

  constructor(now: number, renaming: Renaming) {
    this.#now = now;
    this.#renaming = renaming;
  }

  name(text: string): string {
    const [first = "", ...rest] = text.split(" ");
    const at = HUBS.indexOf(first as (typeof HUBS)[number]);
    return at < 0 ? text : [HUBS[this.#renaming[at] ?? at], ...rest].join(" ");
  }

  text(value: unknown, field = ""): string {
    switch (typeof value) {
      case "string":
        return this.name(value);
      case "number":
        return this.#number(value, field);
      case "boolean":
        return value ? "t" : "f";
      case "object":
        return value === null ? "-" : this.#object(value, field);
      case "undefined":
        return "?";
      default:
        throw new Error(`${field} cannot be compared`);
    }
  }

  #number(value: number, field: string): string {
    if (WHETHER.has(field)) return value === Number.POSITIVE_INFINITY ? "never" : "once";
    if (WHEN.test(field)) return String(Math.max(-2, (value - this.#now) / EPOCH_MS));
    return String(value);
  }

  #object(value: object, field: string): string {
    if (Array.isArray(value)) {
      const each = value.map((one) => this.text(one));
      return `[${(SETS.has(field) ? each.sort() : each).join()}]`;
    }
    if (value instanceof Set) return `<${[...value].map((one) => this.text(one)).sort()}>`;
    if (value instanceof Map)
      return `<${[...value].map(([key, one]) => `${this.text(key)}:${this.text(one)}`).sort()}>`;
    if (value instanceof Uint8Array) throw new Error(`${field} holds bytes: what they mean is not said`);
    // An entry's bytes derive from its content.
    if (Object.hasOwn(value, "entry") && Object.hasOwn(value, "bytes"))
      return this.text((value as { entry: unknown }).entry);
    let all = "{";
    for (const [key, one] of Object.entries(value)) if (!OMITTED.has(key)) all += `${key}:${this.text(one, key)},`;
    return `${all}}`;
  }
}

/** Assigns a number to each distinct text. */
export class Texts {
  readonly #numbers = new Map<string, number>();

  number(text: string): number {
    const known = this.#numbers.get(text);
    if (known !== undefined) return known;
    const number = this.#numbers.size;
    this.#numbers.set(text, number);
    return number;
  }
}
