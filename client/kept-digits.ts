/** Lets `state.update` write each number that its function has passed through with the digits that were stored. */
import { randomUuid } from "../lib/http/random-ids.ts";
import { readJson } from "./numbers.ts";

type Holder = Record<string, unknown>;

/** A number or a string of the stored value. */
interface Leaf {
  readonly holder: Holder;
  readonly name: string;
  /** Its path without the indexes of arrays, whose elements may move. */
  readonly field: string;
  /** Undefined if JavaScript prints it as it was stored. */
  readonly digits: string | undefined;
}

/**
 * `entry` was parsed from `text`, and must not have been changed yet. The result prints the new value. It throws if
 * several stored numbers were rounded to the same one, and it cannot tell which of them the new value has.
 */
export function printerFor(entry: { readonly value: unknown } | undefined, text: string): (value: unknown) => string {
  const mark = randomUuid();
  const byValue = new Map<unknown, Leaf[]>();
  const arrays = new Map<unknown, readonly unknown[]>();
  const collect = (holder: Holder, marked: Holder, name: string, parent: string): void => {
    const [value, twin, field] = [holder[name], marked[name], fieldOf(parent, holder, name)];
    if (twin !== null && typeof twin === "object") {
      if (Array.isArray(value)) arrays.set(value, [...value]);
      for (const inner of Object.keys(twin)) collect(value as Holder, twin as Holder, inner, field);
    } else {
      const digits = String(twin).startsWith(mark) ? String(twin).slice(mark.length) : undefined;
      if (!byValue.has(value)) byValue.set(value, []);
      byValue.get(value)?.push({ holder, name, field, digits });
    }
  };
  if (entry) collect(entry, readJson(text, (digits) => mark + digits) as Holder, "value", "");
  for (const [value, leaves] of byValue) if (!leaves.some(({ digits }) => digits)) byValue.delete(value);

  const digitsOf = (holder: Holder, name: string, field: string): string | undefined => {
    const value = holder[name];
    const equal = byValue.get(value) ?? [];
    const own = !arrays.has(holder) && equal.find((leaf) => leaf.holder === holder && leaf.name === name);
    if (own) return own.digits;
    const inField = equal.filter((leaf) => leaf.field === field);
    // In another field, an equal string or an ordinary number is more likely new than moved.
    const mayHaveMoved = typeof value === "object" || equal.some(({ digits }) => isRounded(value, digits));
    const candidates = inField.length === 0 && mayHaveMoved ? equal : inField;
    const texts = [...new Set(candidates.map(({ digits }) => digits))];
    if (texts.length > 1 && texts.some((digits) => typeof value === "string" || isRounded(value, digits)))
      throw new RangeError(
        `state.update has written nothing, because several stored values are read as ${value}: set exactNumber to a function that tells them apart`,
      );
    return (texts.length === 1 ? texts[0] : undefined) ?? (typeof value === "bigint" ? String(value) : undefined);
  };

  return (changed) => {
    // Only the arrays whose elements have moved remain.
    for (const [array, before] of arrays)
      if (before.every((each, i) => (array as unknown[])[i] === each)) arrays.delete(array);
    const fields = new Map<unknown, string>();
    const printed = JSON.stringify(changed, function (this: Holder, name, value: unknown) {
      const parent = fields.get(this);
      const field = parent === undefined ? "/value" : fieldOf(parent, this, name);
      if (typeof value === "object") fields.set(value, field);
      const digits = digitsOf(this, name, field);
      return digits === undefined ? value : mark + digits;
    });
    return printed.replace(new RegExp(`"${mark}([^"]+)"`, "g"), "$1");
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
