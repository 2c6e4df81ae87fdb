/** The functions with which `sections.ts` declares settings, and that derive a file's schema from the declarations. */
import { z } from "zod";
import { invariant } from "../types.ts";
import type { Profile } from "./profiles.ts";
import { inMs, unitOf } from "./units.ts";

/** A file whose values its schema has accepted. */
export interface SettingsSource {
  readonly written: object;
  readonly profile: Profile | null;
}

interface Options<Schema extends z.ZodType, Value> {
  /** The allowed values, without `.optional()`. A value in `seconds()` is resolved to milliseconds. */
  readonly schema: Schema;
  /** The description in docs/reference/CONFIGURATION.md and in editors. */
  readonly meaning: string;
  /** Makes the resolved value from the written value or the default. It is not called for a default of null. */
  readonly convert?: (value: Accepted<Schema>, source: SettingsSource) => Value;
}

interface OptionalOptions<Schema extends z.ZodType, Value, Default, Hot> extends Options<Schema, Value> {
  /** The value of a file that lacks the key, in the unit of the file. With null, the resolved value is null. */
  readonly default: Default;
  /** The defaults of the profiles that have another one. */
  readonly profiles?: { readonly [Name in Profile]?: Accepted<Schema> };
  /** The key can change while hubs run, and hubs report it. */
  readonly hot?: Hot;
  /** Hubs report the value in `GET /admin/config` and in their status, although it is not hot. */
  readonly reported?: true;
}

type Accepted<Schema extends z.ZodType> = ReadonlyList<z.output<Schema>>;
type ReadonlyList<T> = T extends (infer Entry)[] ? readonly Readonly<Entry>[] : T;

/** One key of the file. */
export interface SettingKey<
  Name extends string = string,
  Schema extends z.ZodType = z.ZodType,
  Hot extends boolean = boolean,
> {
  /** The path in the file, such as `proxy.retry_budget`. */
  readonly name: Name;
  /** The path in the resolved settings, such as `["proxy", "retryPart"]`. */
  readonly field: readonly string[];
  readonly schema: Schema;
  readonly meaning: string;
  readonly isHot: Hot;
  readonly isReported: boolean;
  /** Returns the default in the unit of the file, or null. */
  defaultWith(profile: Profile | null): unknown;
  resolve(source: SettingsSource): unknown;
}

/** A resolved value, and the keys of the file that are declared with it. */
export interface DeclaredSetting<Value = unknown, Key = SettingKey> {
  readonly keys: readonly Key[];
  resolve(source: SettingsSource): Value;
}

/** Declares a key that a file may leave out. */
export function setting<
  Name extends string,
  Schema extends z.ZodType,
  const Default extends Accepted<Schema> | null,
  Value = Accepted<Schema>,
  Hot extends boolean = false,
>(
  name: Name,
  options: OptionalOptions<Schema, Value, Default, Hot>,
): NoInfer<DeclaredSetting<Value | Extract<Default, null>, SettingKey<Name, z.ZodOptional<Schema>, Hot>>> {
  const { schema, meaning, convert, profiles, hot = false as Hot, reported = false } = options;
  const defaultWith = (profile: Profile | null): unknown => (profile && profiles?.[profile]) ?? options.default;
  const resolve = (source: SettingsSource): Value => {
    const given = writtenValue(source, name) ?? defaultWith(source.profile);
    const value = typeof given === "number" && unitOf(schema) === "seconds" ? inMs(given) : given;
    return (convert && value !== null ? convert(value as Accepted<Schema>, source) : value) as Value;
  };
  const key = { name, field: [], meaning, isHot: hot, isReported: hot || reported, defaultWith, resolve };
  return { keys: [{ ...key, schema: schema.optional() }], resolve };
}

/** Declares a key that its `groupIfWritten` must have. */
export function requiredSetting<Name extends string, Schema extends z.ZodType, Value = Accepted<Schema>>(
  name: Name,
  options: Options<Schema, Value>,
): NoInfer<DeclaredSetting<Value, SettingKey<Name, Schema, false>>> {
  const { keys, resolve } = setting(name, { ...options, default: null });
  return { keys: keys.map((key) => ({ ...key, schema: options.schema })), resolve: resolve as () => Value };
}

/** Declares a resolved value that has no key of its own. */
export function computed<Value>(resolve: (source: SettingsSource) => Value): DeclaredSetting<Value, never> {
  return { keys: [], resolve };
}

type Fields = Readonly<Record<string, DeclaredSetting>>;
type KeysIn<F extends Fields> = F[keyof F]["keys"][number];
/** `& {}` makes editors show the fields instead of this type's name. */
type ValuesOf<F extends Fields> = { readonly [Field in keyof F]: ReturnType<F[Field]["resolve"]> } & {};

/** Declares a resolved object. Its fields have the order of `fields`. */
export function group<F extends Fields>(fields: F): NoInfer<DeclaredSetting<ValuesOf<F>, KeysIn<F>>> {
  const entries = Object.entries(fields);
  return {
    keys: entries.flatMap(([field, { keys }]) => keys.map((key) => ({ ...key, field: [field, ...key.field] }))),
    resolve: (source) =>
      Object.fromEntries(entries.map(([field, each]) => [field, each.resolve(source)])) as ValuesOf<F>,
  };
}

/** Declares a resolved object that is null unless the file has the mapping `name`. */
export function groupIfWritten<F extends Fields>(
  name: string,
  fields: F,
): NoInfer<DeclaredSetting<ValuesOf<F> | null, KeysIn<F>>> {
  const { keys, resolve } = group(fields);
  return { keys, resolve: (source) => (isWritten(source, name) ? resolve(source) : null) };
}

export function isWritten(source: SettingsSource, name: string): boolean {
  return writtenValue(source, name) !== undefined;
}

export function writtenValue({ written }: SettingsSource, name: string): unknown {
  return name.split(".").reduce<unknown>((above, step) => (above as Record<string, unknown>)?.[step], written);
}

interface NamedSchema<Name extends string = string, Schema extends z.ZodType = z.ZodType> {
  readonly name: Name;
  readonly schema: Schema;
}

type FirstStep<Name extends string> = Name extends `${infer Step}.${string}` ? Step : Name;
type Below<Key, Step extends string> =
  Key extends NamedSchema<`${Step}.${infer Rest}`, infer Schema> ? NamedSchema<Rest, Schema> : never;
type Shape<Key extends NamedSchema> = {
  [Step in FirstStep<Key["name"]>]: Step extends Key["name"]
    ? Extract<Key, { name: Step }>["schema"]
    : z.ZodOptional<z.ZodObject<Shape<Below<Key, Step>>, z.core.$strict>>;
};

/** Returns the schemas of the sections that have these keys. Each dot in a name makes an optional mapping. */
export function sectionSchemas<Key extends SettingKey>(keys: readonly Key[]): Shape<Key> {
  return shapeOf(keys, "") as Shape<Key>;
}

function shapeOf(keys: readonly NamedSchema[], prefix: string): Record<string, z.ZodType> {
  const steps = new Set(keys.map(({ name }) => name.slice(prefix.length).replace(/\..*/, "")));
  const shape = [...steps].map((step) => {
    const path = prefix + step;
    const members = keys.filter(({ name }) => name === path || name.startsWith(`${path}.`));
    const own = members.find(({ name }) => name === path);
    invariant(own === undefined || members.length === 1, `${path} is declared once`);
    return [step, own?.schema ?? z.strictObject(shapeOf(members, `${path}.`)).optional()];
  });
  return Object.fromEntries(shape);
}
