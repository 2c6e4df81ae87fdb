/** Reads the keys of the configuration files from their schemas. */
import { z } from "zod";
import { bareSchema, offeredKeys } from "../../hub-core/base/config/schema-walk.ts";

export interface Key {
  /** For example `gossip.fanout` or `hubs[].id`. */
  readonly name: string;
  readonly schema: z.core.$ZodType;
  readonly meaning: string | undefined;
  /** True if the enclosing object must have the key. */
  readonly required: boolean;
}

/** Objects that the reference describes as one value. */
const OPAQUE = /\b(?:coordinates|jwks)$/;

export function keysOf(shape: z.core.$ZodShape, prefix = ""): Key[] {
  return offeredKeys(shape).flatMap(([key, declared]) => {
    const name = prefix + key;
    const schema = bareSchema(declared);
    if (schema instanceof z.ZodObject && !OPAQUE.test(name)) return keysOf(schema.shape, `${name}.`);
    if (schema instanceof z.ZodArray && schema.element instanceof z.ZodObject) {
      return keysOf(schema.element.shape, `${name}[].`);
    }
    const meaning = z.globalRegistry.get(declared)?.description;
    return [{ name, schema, meaning, required: !z.safeParse(declared, undefined).success }];
  });
}
