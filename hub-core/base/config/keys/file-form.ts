/** Derives the file's schema from declared keys, and converts between what a file says and what is stored. */
import { z } from "zod";
import { bareSchema } from "../schema-walk.ts";
import { bytes, inMs, seconds, withUnit } from "../units.ts";
import { defaultOf, described, eachOf, type Key, type Keys, mappingIn, type Stored, type Values } from "./key.ts";

/** The end of a key's name in the API gives its unit, and its name in the file. */
export function inFile(name: string): { readonly name: string; readonly unit?: "milliseconds" | "bytes" } {
  if (name.endsWith("_ms")) return { name: name.replace(/_ms$/, ""), unit: "milliseconds" };
  return name.endsWith("_bytes") ? { name: name.replace(/_bytes$/, "_size"), unit: "bytes" } : { name };
}

export function fileSchemaOf(keys: Keys): z.ZodObject {
  const shape = Object.entries(keys).map(([name, key]) => {
    const usual = usualSchema(name, key);
    const schema = key.file?.schema?.(usual) ?? usual;
    const isOptional = key.schema instanceof z.ZodOptional || key.schema instanceof z.ZodDefault;
    return [inFile(name).name, described(key, isOptional ? schema.optional() : schema)];
  });
  return z.strictObject(Object.fromEntries(shape));
}

function usualSchema(name: string, key: Key): z.ZodType {
  const schema = bareSchema(key.schema) as z.ZodType;
  const below = mappingIn(key.schema);
  const { unit } = inFile(name);
  if (unit && schema instanceof z.ZodNumber) {
    const least = Number(schema.minValue);
    const most = Number(schema.maxValue);
    return unit === "bytes" ? bytes(least, most) : seconds(least / 1_000, most / 1_000);
  }
  if (!below) return schema;
  const usual = fileSchemaOf(below.keys);
  const element = below.file.schema?.(usual) ?? usual;
  return schema instanceof z.ZodArray ? schema.clone({ ...schema.def, element }) : element;
}

/** `written` has passed the file's schema. */
export function fromFile<K extends Keys>(keys: K, written: unknown): Stored<K> {
  return readerOf(keys)(written) as Stored<K>;
}

/** Examines the keys' schemas once for all entries of a list, which can have thousands. */
function readerOf(keys: Keys): (written: unknown) => Values {
  const fields = Object.entries(keys).map(([stored, key]) => {
    const below = mappingIn(key.schema);
    const read = below && readerOf(below.keys);
    const readEntry = read && ((entry: Values): Values => read(below.file.read?.(entry) ?? entry));
    return { stored, key, readEntry, hasDefault: defaultOf(key) !== undefined, ...inFile(stored) };
  });
  return (written) => {
    const values: Record<string, unknown> = {};
    for (const { stored, key, readEntry, hasDefault, name, unit } of fields) {
      const given = (written as Values)[name];
      let value = key.file?.read ? key.file.read(given) : given;
      // The schema returns a new default each time, so that no two entries share a list.
      if (value === undefined) value = hasDefault ? defaultOf(key) : undefined;
      else if (readEntry) value = eachOf(value, readEntry);
      else if (unit === "milliseconds") value = inMs(Number(value));
      if (value !== undefined && !key.fileOnly) values[stored] = value;
    }
    return values;
  };
}

/** Leaves out defaults. A key of a newer build stays, so that applying the file does not silently remove it. */
export function toFile(keys: Keys, values: Values): Values {
  const entries = Object.entries(values).flatMap(([stored, value]) => {
    const key = keys[stored];
    const { name, unit } = inFile(stored);
    if (value === undefined || JSON.stringify(value) === JSON.stringify(defaultOf(key))) return [];
    const below = key && mappingIn(key.schema);
    const written = below ? eachOf(value, (entry) => below.file.write?.(entry) ?? toFile(below.keys, entry)) : value;
    return [[name, unit && typeof value === "number" ? withUnit(value, unit) : (key?.file?.write?.(value) ?? written)]];
  });
  return Object.fromEntries(entries);
}
