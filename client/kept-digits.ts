/** Lets `state.update` write each number that its function has passed through with the digits that were stored. */
import { randomUuid } from "../lib/http/random-ids.ts";
import { readJson, writeJson } from "./numbers.ts";

type Holder = Record<string, unknown>;

/** The digits with which one value was stored. Undefined stands for the text that JavaScript prints. */
type Spellings = Set<string | undefined>;

interface Occurrences {
  readonly all: Spellings;
  /** A field is a path without the indexes of arrays, whose elements may move. */
  readonly byField: Map<string, Spellings>;
  isRounded: boolean;
}

/**
 * `entry` was parsed from `text`, and must not have been changed yet. The result prints the new value. It throws if
 * several stored numbers were rounded to the same one, and it cannot tell which of them the new value has.
 */
export function printerFor(entry: { readonly value: unknown } | undefined, text: string): (value: unknown) => string {
  const mark = randomUuid();
  const digitsIn = (twin: unknown): string | undefined =>
    typeof twin === "string" && twin.startsWith(mark) ? twin.slice(mark.length) : undefined;
  const byValue = new Map<unknown, Occurrences>();
  /** For each object and array, its former members, and a twin that has marked digits in place of numbers. */
  const stored = new Map<Holder, { before: Holder; twin: Holder }>();
  const collect = (value: unknown, twin: unknown, field: string): void => {
    if (twin !== null && typeof twin === "object") {
      const holder = value as Holder;
      stored.set(holder, { before: { ...holder }, twin: twin as Holder });
      for (const [name, inner] of Object.entries(twin)) collect(holder[name], inner, fieldOf(field, holder, name));
      return;
    }
    const digits = digitsIn(twin);
    const seen: Occurrences = byValue.get(value) ?? { all: new Set(), byField: new Map(), isRounded: false };
    seen.all.add(digits);
    seen.byField.set(field, (seen.byField.get(field) ?? new Set()).add(digits));
    seen.isRounded ||= isRounded(value, digits);
    byValue.set(value, seen);
  };
  if (entry) collect(entry.value, (readJson(text, (digits) => mark + digits) as Holder).value, "");

  const digitsOf = (holder: Holder, name: string, field: string): string | undefined => {
    const value = holder[name];
    const own = stored.get(holder);
    if (own && Object.is(own.before[name], value)) return digitsIn(own.twin[name]);
    const seen = byValue.get(value);
    // In another field, an equal string or an ordinary number is more likely new than moved.
    const spellings =
      seen?.byField.get(field) ?? (seen?.isRounded || typeof value === "object" ? seen?.all : undefined);
    if (spellings?.size === 1) return [...spellings][0];
    if (spellings && (seen?.isRounded || typeof value === "string"))
      throw new RangeError(
        `state.update has written nothing, because several stored values are read as ${value}: set exactNumber to a function that tells them apart`,
      );
    return undefined;
  };

  return (changed) => {
    // An index says nothing in an array whose elements have moved.
    for (const [holder, { before }] of stored)
      if (Array.isArray(holder) && Object.keys(before).some((i) => (holder as Holder)[i] !== before[i]))
        stored.delete(holder);
    const fields = new Map<unknown, string>();
    return writeJson(changed, (holder, name, value) => {
      const parent = fields.get(holder);
      const field = parent === undefined ? "" : fieldOf(parent, holder, name);
      if (typeof value === "object") fields.set(value, field);
      return digitsOf(holder, name, field);
    });
  };
}

function fieldOf(parent: string, holder: Holder, name: string): string {
  return `${parent}/${Array.isArray(holder) ? "" : name}`;
}

/** False if only the spelling differs, as with 1.0 and 1. */
function isRounded(value: unknown, digits: string | undefined): boolean {
  const significant = (text: string): string => text.replace(/e.*|[.-]/gi, "").replace(/^0+|0+$/g, "");
  return typeof value === "number" && digits !== undefined && significant(digits) !== significant(String(value));
}
