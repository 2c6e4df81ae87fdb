/**
 * Lets cross-checks run on a file with invalid or missing values. These holes are filled with several different
 * placeholders. An error that occurs with all of them does not depend on the holes and can be reported.
 */
import { z } from "zod";
import { type Path, schemaAt } from "./schema-walk.ts";

/** Number of placeholder variants, which covers every value of the largest enum that a cross-check reads. */
export const FILLINGS = 4;
/** Prefix of placeholder strings, long enough for every minimum length in the schemas. */
const UNKNOWN = "unknown-value-no-";

export function isUnknown(text: string): boolean {
  return text.includes(UNKNOWN);
}

/** Returns a copy of `value` with all `holes` replaced by placeholder variant number `filling`. */
export function filledIn(root: z.core.$ZodType, value: unknown, holes: readonly Path[], filling: number): unknown {
  return holes.reduce<unknown>((whole, hole, i) => {
    const schema = schemaAt(root, hole);
    const leftOut = schema === undefined || (filling === 0 && isOptional(root, hole));
    return replaced(whole, hole, leftOut ? undefined : placeholder(schema, filling, String(i)));
  }, value);
}

function isOptional(root: z.core.$ZodType, path: Path): boolean {
  const parent = schemaAt(root, path.slice(0, -1));
  if (!(parent instanceof z.ZodObject)) return false;
  return (parent.shape as Record<string, z.core.$ZodType>)[String(path.at(-1))] instanceof z.ZodOptional;
}

/** Makes up a value that satisfies `schema`. `name` keeps the placeholders of different fields distinct. */
function placeholder(schema: z.core.$ZodType, filling: number, name: string): unknown {
  if (schema instanceof z.ZodNumber) {
    const { minValue: least, maxValue: most } = schema;
    const fitting = [least, most, (Number(least) + Number(most)) / 2].filter((n) => z.safeParse(schema, n).success);
    return fitting[filling % fitting.length];
  }
  if (schema instanceof z.ZodEnum) return schema.options[filling % schema.options.length];
  if (schema instanceof z.ZodBoolean) return filling % 2 === 0;
  if (schema instanceof z.ZodURL) return `https://${UNKNOWN}${name}.example`;
  if (schema instanceof z.ZodString) return `${UNKNOWN}${name}`;
  if (schema instanceof z.ZodUnion) return schema.options.map((each) => placeholder(each, filling, name)).find(Boolean);
  if (schema instanceof z.ZodArray) return [placeholder(schema.element, filling, `${name}.0`)];
  if (schema instanceof z.ZodTuple)
    return schema.def.items.map((item, i) => placeholder(item, filling, `${name}.${i}`));
  if (!(schema instanceof z.ZodObject)) return undefined;
  const required = Object.entries(schema.shape as Record<string, z.core.$ZodType>).filter(
    ([, of]) => !(of instanceof z.ZodOptional),
  );
  return Object.fromEntries(required.map(([key, of]) => [key, placeholder(of, filling, `${name}.${key}`)]));
}

/**
 * Returns a copy with `leaf` at `path`, or without that key if `leaf` is undefined. Missing parents are not created.
 */
function replaced(value: unknown, path: Path, leaf: unknown): unknown {
  const [step, ...rest] = path;
  if (step === undefined) return leaf;
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map((held, i) => (i === step ? replaced(held, rest, leaf) : held));
  const { [step]: held, ...others } = value as Record<string, unknown>;
  const inner = replaced(held, rest, leaf);
  return inner === undefined ? others : { ...others, [step]: inner };
}
