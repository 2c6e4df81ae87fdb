/** Looks up subschemas and known keys in a zod schema by path. */
import { z } from "zod";

export type Path = readonly (string | number)[];

/** Unwraps optional, nullable and default schemas, and returns the input side of a pipe. */
export function bareSchema(schema: z.core.$ZodType): z.core.$ZodType {
  let inner = schema;
  for (;;) {
    if (inner instanceof z.ZodPipe) inner = inner.in;
    else if (inner instanceof z.ZodOptional || inner instanceof z.ZodNullable || inner instanceof z.ZodDefault)
      inner = inner.unwrap();
    else return inner;
  }
}

/** Returns the schema of one key or element, or undefined if there is none. */
export function schemaBelow(schema: z.core.$ZodType | undefined, step: string | number): z.core.$ZodType | undefined {
  let below: z.core.$ZodType | undefined;
  if (schema instanceof z.ZodObject) {
    const shape = schema.shape as Record<string, z.core.$ZodType>;
    below = Object.hasOwn(shape, String(step)) ? shape[String(step)] : undefined;
  } else if (schema instanceof z.ZodArray) below = schema.element;
  else if (schema instanceof z.ZodTuple) below = schema.def.items[Number(step)];
  else if (schema instanceof z.ZodRecord) below = schema.valueType;
  else if (schema instanceof z.ZodUnion) below = schema.options.map((each) => schemaBelow(each, step)).find(Boolean);
  return below && bareSchema(below);
}

/** Returns the unwrapped schema at `path`, or undefined for an unknown path. */
export function schemaAt(root: z.core.$ZodType, path: Path): z.core.$ZodType | undefined {
  return path.reduce<z.core.$ZodType | undefined>(schemaBelow, bareSchema(root));
}

export function knownKeys(root: z.core.$ZodType, path: Path): readonly string[] {
  const schema = schemaAt(root, path);
  const options = schema instanceof z.ZodUnion ? schema.options : [schema];
  return options.flatMap((each) => (each instanceof z.ZodObject ? Object.keys(each.shape) : []));
}
