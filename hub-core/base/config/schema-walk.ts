/** Looks up subschemas and known keys in a zod schema by path. */
import { z } from "zod";
import { type TextField, textFieldOf } from "../input/text-fields.ts";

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

const RETIRED = new WeakSet<z.core.$ZodType>();

/** Marks a key that released files may still have, but that no message and no reference offers. */
export function retired<Schema extends z.core.$ZodType>(schema: Schema): Schema {
  RETIRED.add(schema);
  return schema;
}

export function offeredKeys(shape: z.core.$ZodShape): [string, z.core.$ZodType][] {
  return Object.entries(shape).filter(([, schema]) => !RETIRED.has(bareSchema(schema)));
}

export function knownKeys(root: z.core.$ZodType, path: Path): readonly string[] {
  const schema = schemaAt(root, path);
  const options = schema instanceof z.ZodUnion ? schema.options : [schema];
  return options.flatMap((each) => (each instanceof z.ZodObject ? offeredKeys(each.shape).map(([key]) => key) : []));
}

export function keySchemaOf(schema: z.core.$ZodType | undefined): z.core.$ZodType | undefined {
  return schema instanceof z.ZodRecord ? schema.keyType : undefined;
}

/** The declaration of a text, or of the texts in a list or a table, which one variable may hold together. */
export function fieldIn(schema: z.core.$ZodType | undefined): TextField | undefined {
  if (schema instanceof z.ZodUnion) return schema.options.map((each) => fieldIn(bareSchema(each))).find(Boolean);
  if (schema instanceof z.ZodArray || schema instanceof z.ZodRecord) return fieldIn(schemaBelow(schema, 0));
  return textFieldOf(schema);
}

/** True if the schema allows no value at `path`. It allows any within metadata, for example. */
export function isMisplaced(root: z.core.$ZodType, path: Path): boolean {
  let schema: z.core.$ZodType | undefined = bareSchema(root);
  for (const step of path) {
    if (schema instanceof z.ZodUnknown) return false;
    if (schema instanceof z.ZodObject && !(schema.def.catchall instanceof z.ZodNever)) return false;
    schema = schemaBelow(schema, step);
  }
  return schema === undefined;
}
