/** Reads the keys of the configuration files from their schemas, and the defaults from the code that applies them. */
import { z } from "zod";
import { resolveSettings } from "../../hub-core/base/config/resolve-settings.ts";
import { bareSchema } from "../../hub-core/base/config/schema-walk.ts";
import type { Sections } from "../../hub-core/base/config/sections.ts";
import type { Profile } from "../../hub-core/base/config/settings.ts";
import { unitOf } from "../../hub-core/base/config/units.ts";

export interface Key {
  /** For example `gossip.fanout` or `hubs[].id`. */
  readonly name: string;
  readonly schema: z.core.$ZodType;
  /** True if the enclosing object must have the key. */
  readonly required: boolean;
}

/** Objects that the reference describes as one value. */
const OPAQUE = /\b(?:coordinates|jwks)$/;

export function keysOf(shape: z.core.$ZodShape, prefix = ""): Key[] {
  return Object.entries(shape).flatMap(([key, declared]) => {
    const name = prefix + key;
    const schema = bareSchema(declared);
    if (schema instanceof z.ZodObject && !OPAQUE.test(name)) return keysOf(schema.shape, `${name}.`);
    if (schema instanceof z.ZodArray && schema.element instanceof z.ZodObject) {
      return keysOf(schema.element.shape, `${name}[].`);
    }
    return [{ name, schema, required: !z.safeParse(declared, undefined).success }];
  });
}

/**
 * The default of a shared setting, in the unit of the file. Null if it has none, and undefined if `resolveSettings`
 * ignores the key. Resolved settings have other names, so this sets the key and looks for the value that changes.
 */
export function defaultOf({ name, schema }: Key, profile: Profile | null): unknown {
  const marker = Number.MAX_SAFE_INTEGER;
  const changed = name
    .split(".")
    .reduceRight<unknown>((value, key) => ({ [key]: value }), schema instanceof z.ZodArray ? [marker] : marker);
  const found = replacedValue(resolveSettings({}, profile), resolveSettings(changed as Sections, profile));
  return typeof found === "number" && unitOf(schema) === "seconds" ? found / 1_000 : found;
}

/** `defaultOf` works only for keys that can be set alone, without required siblings. */
export function standsAlone({ name, schema }: Key, keys: readonly Key[]): boolean {
  const parent = (path: string): string => path.replace(/\w+$/, "");
  return !(schema instanceof z.ZodRecord) && !keys.some((key) => key.required && name.startsWith(parent(key.name)));
}

function replacedValue(before: unknown, after: unknown): unknown {
  if (JSON.stringify(before) === JSON.stringify(after)) return undefined;
  if (typeof before !== "object" || before === null || Array.isArray(before)) return before ?? null;
  return Object.entries(after as object)
    .map(([key, value]) => replacedValue(Reflect.get(before, key), value))
    .find((value) => value !== undefined);
}
