/** How a key that files and the API share is declared, and what hubs derive from that. */
import { z } from "zod";
import { bareSchema, fieldIn } from "../schema-walk.ts";

/** How the file writes a value, where that differs from the API. */
export interface FileForm {
  /** Receives the schema that the file would have without this form. */
  schema?(usual: z.ZodType): z.ZodType;
  read?(written: unknown): unknown;
  write?(stored: unknown): unknown;
}

interface Options {
  /** Edges get the whole value. It applies to the keys of the top level, and of the entries of its lists. */
  readonly edges?: true;
  /** Describes a default that is not stored, unlike one that the schema fills in. */
  readonly otherwise?: string;
  readonly file?: FileForm;
  /** Where a secret goes. Without this, every other key of its mapping counts as its address, except for durations. */
  readonly sentTo?: "its own URL" | "the service's clusters" | "the checked URLs";
  /** The API does not have the key. */
  readonly fileOnly?: true;
  /** The value identifies its entry in a list, whatever the list's order. */
  readonly identifies?: "in its list" | "in the file";
}

export interface Key<S extends z.ZodType = z.ZodType> extends Options {
  readonly schema: S;
  readonly meaning: string;
  readonly isSecret: boolean;
}

export type Keys = Readonly<Record<string, Key>>;
export type Values = Readonly<Record<string, unknown>>;

/** A key that viewers may read, apart from the secret keys below it. */
export function plain<S extends z.ZodType, const O extends Options = Options>(
  schema: S,
  meaning: string,
  options?: O,
): Key<S> & NoInfer<O> {
  return { ...(options as O), schema, meaning, isSecret: fieldIn(bareSchema(schema))?.kind === "secret" };
}

/** A secret text, or secret texts by name. The schema must accept `KEPT_SECRET`. */
export function secret<
  S extends z.ZodType<string | Record<string, string> | undefined>,
  const O extends Options = Options,
>(schema: S, meaning: string, options?: O): Key<S> & NoInfer<O> {
  const key = plain(schema, meaning, options);
  if (!key.isSecret) throw new Error(`Declare the text of this key with asSecret(): ${meaning}`);
  return key;
}

type NamesWith<K, Option> = { [N in keyof K]: K[N] extends Option ? N : never }[keyof K];
type Shape<K extends Keys> = { [N in Exclude<keyof K, NamesWith<K, { fileOnly: true }>>]: K[N]["schema"] };
type Frozen<T> = T extends object ? { readonly [N in keyof T]: Frozen<T[N]> } : T;
export type Stored<K extends Keys> = Frozen<z.output<z.ZodObject<Shape<K>, z.core.$strict>>>;
export type AtEdges<K extends Keys> = Stored<Pick<K, NamesWith<K, { edges: true }>>>;

const MAPPINGS = new WeakMap<z.core.$ZodType, { readonly keys: Keys; readonly file: FileForm }>();

/** Returns the API's schema for these keys. Their order is that of the stored form. */
export function mapping<K extends Keys>(keys: K, file: FileForm = {}): z.ZodObject<Shape<K>, z.core.$strict> {
  const shape = Object.entries(keys).flatMap(([name, key]) => (key.fileOnly ? [] : [[name, described(key)]]));
  const schema = z.strictObject(Object.fromEntries(shape) as Shape<K>);
  MAPPINGS.set(schema, { keys, file });
  return schema;
}

export function described(key: Key, schema = key.schema): z.ZodType {
  return schema.describe(withoutLinks(key.meaning));
}

/** Editors and the OpenAPI document cannot follow the links of a description. */
export function withoutLinks(description: string): string {
  return description.replace(/\[([^\]]+)\]\([^)]+\)/g, "$1");
}

/** Finds the mapping that a schema describes, alone or as the entries of a list. */
export function mappingIn(schema: z.core.$ZodType): ReturnType<typeof MAPPINGS.get> {
  const bare = bareSchema(schema);
  if (bare instanceof z.ZodArray) return mappingIn(bare.element);
  const found = MAPPINGS.get(bare);
  if (found || !(bare instanceof z.ZodObject)) return found;
  throw new Error(`Declare ${Object.keys(bare.shape).join(", ")} with mapping(), which asks whether each is secret.`);
}

export function defaultOf(key: Key | undefined): unknown {
  return key?.schema instanceof z.ZodDefault ? key.schema.def.defaultValue : undefined;
}

export function atEdges<K extends Keys>(keys: K, stored: Stored<K>): AtEdges<K> {
  return Object.fromEntries(Object.entries(stored).filter(([name]) => keys[name]?.edges)) as AtEdges<K>;
}

/** Converts one value, or each entry of a list. */
export function eachOf(value: unknown, convert: (entry: Values, index?: number) => unknown): unknown {
  return Array.isArray(value) ? value.map(convert) : convert(value as Values);
}
