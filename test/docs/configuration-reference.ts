/** The generated tables of docs/reference/CONFIGURATION.md. */
import { z } from "zod";
import { federationFileSchema } from "../../hub-core/base/config/federation-file.ts";
import { nodeFileSchema } from "../../hub-core/base/config/node-file.ts";
import { PROFILES } from "../../hub-core/base/config/profiles.ts";
import { bareSchema, knownKeys } from "../../hub-core/base/config/schema-walk.ts";
import { sections } from "../../hub-core/base/config/section-schemas.ts";
import { SECTION_KEYS } from "../../hub-core/base/config/sections.ts";
import { type Unit, unitOf } from "../../hub-core/base/config/units.ts";
import { clusterFileSchema } from "../../hub-core/services/files/cluster-file.ts";
import { FILE_DEFAULTS } from "./configuration-defaults.ts";
import { type Key, keysOf } from "./configuration-keys.ts";
import { table, withGenerated } from "./markdown.ts";

export const SHARED_KEYS = keysOf(sections);
const isOwn = ({ name }: Key): boolean => !SHARED_KEYS.some((shared) => shared.name === name);

export const FILE_KEYS: Readonly<Record<string, readonly Key[]>> = {
  "Federation file": keysOf(federationFileSchema.shape).filter(isOwn),
  "Node file": keysOf(nodeFileSchema.shape).filter(isOwn),
  "Cluster file": keysOf(clusterFileSchema.shape),
};

/** The largest unit comes first. */
const SYMBOLS: Readonly<Record<Unit, Readonly<Record<string, number>>>> = {
  seconds: { d: 86_400, h: 3_600, m: 60, s: 1 },
  milliseconds: { ms: 1 },
  bytes: { GiB: 2 ** 30, MiB: 2 ** 20, KiB: 2 ** 10, B: 1 },
};

export function withConfiguration(page: string): string {
  return withGenerated(page, [
    "In the tables below, `[]` marks a list. A required key must be present whenever its section or list entry is.",
    ...Object.entries(FILE_KEYS).flatMap(([title, keys]) => [`## ${title}`, tableOf(keys)]),
    "## Shared settings",
    "You can change the settings marked **live** without a restart, using [`mpreg config set`](../operation/UPDATES.md#change-a-setting).",
    ...Object.keys(sections).flatMap((section) => {
      const keys = SHARED_KEYS.filter(({ name }) => name.startsWith(`${section}.`));
      return [`### ${section}`, tableOf(keys)];
    }),
  ]);
}

function tableOf(keys: readonly Key[]): string {
  return table(["key", "values", "meaning", "default"], keys.map(row));
}

function row(key: Key): string[] {
  const { name, schema, required, meaning } = key;
  if (meaning === undefined) throw new Error(`Describe the key ${name} with describe() at the end of its schema.`);
  const live = SECTION_KEYS.some((declared) => declared.name === name && declared.isHot);
  return [
    `\`${name}\`${required ? " (required)" : ""}${live ? " **live**" : ""}`,
    valuesOf(schema),
    meaning,
    defaults(key),
  ];
}

export function valuesOf(declared: z.core.$ZodType): string {
  const schema = bareSchema(declared);
  const show = (value: unknown): string => formatted(value, schema);
  if (schema instanceof z.ZodNumber) return `${show(schema.minValue)} to ${show(schema.maxValue)}`;
  if (schema instanceof z.ZodEnum) return show(schema.options);
  if (schema instanceof z.ZodLiteral) return show([...schema.values]);
  if (schema instanceof z.ZodBoolean) return show([true, false]);
  if (knownKeys(schema, []).includes("body_contains")) return "path, URL or map";
  if (schema instanceof z.ZodUnion) return schema.options.map(valuesOf).join(" or ");
  if (schema instanceof z.ZodArray || schema instanceof z.ZodTuple) return "list";
  if (schema instanceof z.ZodObject) return `\`{ ${Object.keys(schema.shape).join(", ")} }\``;
  if (schema instanceof z.ZodRecord) return "map";
  return schema instanceof z.ZodURL ? "URL" : "text";
}

function defaults(key: Key): string {
  const declared = SECTION_KEYS.find(({ name }) => name === key.name);
  if (declared === undefined) return formatted(FILE_DEFAULTS[key.name], key.schema);
  const usual = formatted(declared.defaultWith(null), key.schema);
  const exceptions = PROFILES.flatMap((profile) => {
    const value = formatted(declared.defaultWith(profile), key.schema);
    return value === usual ? [] : [`${value} with \`${profile}\``];
  });
  return exceptions.length === 0 ? usual : `${exceptions.join(", ")}, otherwise ${usual}`;
}

function formatted(value: unknown, schema: z.core.$ZodType): string {
  if (value === null || value === undefined || schema instanceof z.ZodRecord) return "";
  if (Array.isArray(value)) return value.map((each) => formatted(each, schema)).join(", ");
  if (typeof value !== "number") return `\`${value}\``;
  const unit = unitOf(schema);
  const fits = ([, size]: [string, number]): boolean => size === 1 || (value > 0 && value % size === 0);
  const [symbol, size] = Object.entries(unit === null ? {} : SYMBOLS[unit]).find(fits) ?? ["", 1];
  return `${value / size}${symbol}`;
}
