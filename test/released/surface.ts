/**
 * The surface that users' programs and scripts may rely on, as sorted lines of text: one line for each thing that they can name. A line that
 * disappears is a broken promise; a new one is not.
 */
import type { Command } from "commander";

interface Schema {
  readonly $ref?: string;
  readonly type?: string | readonly string[];
  readonly enum?: readonly unknown[];
  readonly const?: unknown;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly required?: readonly string[];
  readonly items?: Schema;
  readonly additionalProperties?: Schema | boolean;
  readonly anyOf?: readonly Schema[];
  readonly oneOf?: readonly Schema[];
  readonly allOf?: readonly Schema[];
}

interface Content {
  readonly content?: Readonly<Record<string, { readonly schema?: Schema }>>;
}

interface Operation {
  readonly parameters?: readonly {
    readonly name: string;
    readonly in: string;
    readonly required?: boolean;
    readonly schema?: Schema;
  }[];
  readonly requestBody?: Content;
  readonly responses?: Readonly<Record<string, Content>>;
}

export interface ApiDocument {
  readonly paths?: Readonly<Record<string, object>> | undefined;
  readonly components?: { readonly schemas?: object } | undefined;
}

/** A caller is affected when an input can no longer be left out, and when an output can now be absent. */
type Direction = "input" | "output";

/** All refusals share one schema, which is listed once. */
const PROBLEM = "application/problem+json";
const COMBINED = ["anyOf", "oneOf", "allOf"] as const;

export function apiSurface(document: ApiDocument): string[] {
  const lines = new Set<string>();
  const named = document.components?.schemas as Readonly<Record<string, Schema>> | undefined;
  for (const [path, item] of Object.entries(document.paths ?? {})) {
    for (const [method, operation] of Object.entries(item as Readonly<Record<string, Operation>>)) {
      const call = `${method.toUpperCase()} ${path}`;
      lines.add(call);
      for (const parameter of operation.parameters ?? []) {
        const name = `${call} ${parameter.in} ${parameter.name}`;
        lines.add(name);
        if (!parameter.required) lines.add(`${name} (may be left out)`);
        fields(lines, name, parameter.schema, named, "input");
      }
      for (const [type, { schema }] of Object.entries(operation.requestBody?.content ?? {}))
        fields(lines, `${call} takes ${type}`, schema, named, "input");
      for (const [status, { content }] of Object.entries(operation.responses ?? {})) {
        lines.add(`${call} answers ${status}`);
        for (const [type, { schema }] of Object.entries(content ?? {}))
          fields(lines, type === PROBLEM ? "every problem" : `${call} answers ${status}`, schema, named, "output");
      }
    }
  }
  return [...lines].sort();
}

/** The keys of a file, from its JSON Schema. */
export function fileSurface(kind: string, schema: object): string[] {
  const lines = new Set<string>();
  const { $defs } = schema as { readonly $defs?: Readonly<Record<string, Schema>> };
  fields(lines, kind, schema as Schema, $defs, "input");
  return [...lines].sort();
}

/** The values and types that a module's source exports by name. */
export function moduleSurface(module: string, source: string): string[] {
  const listed = [...source.matchAll(/^export (?:type )?\{([^}]*)\}/gm)].flatMap(
    ([, names = ""]) => names.match(/\w+(?=\s*(,|$))/g) ?? [],
  );
  const declared = source.match(/(?<=^export (async )?(function|class|const|interface|type) )\w+/gm) ?? [];
  return [...listed, ...declared].map((name) => `${module} exports ${name}`);
}

/** All commands below this one, with their arguments and flags. */
export function commandSurface(command: Command, path: string): string[] {
  const lines = new Set([path]);
  for (const name of command.aliases()) lines.add(`${path} (also ${name})`);
  for (const argument of command.registeredArguments) {
    const many = argument.variadic ? " (any number)" : "";
    lines.add(`${path} argument ${argument.name()}${many}`);
    if (!argument.required) lines.add(`${path} argument ${argument.name()} (may be left out)`);
    for (const choice of argument.argChoices ?? []) lines.add(`${path} argument ${argument.name()} = ${choice}`);
  }
  for (const option of command.options) {
    for (const flag of [option.short, option.long]) {
      if (flag && (option.required || option.optional)) lines.add(`${path} ${flag} VALUE`);
      if (flag && !option.required) lines.add(`${path} ${flag}`);
    }
    if (!option.mandatory) lines.add(`${path} ${option.long} (may be left out)`);
    for (const choice of option.argChoices ?? []) lines.add(`${path} ${option.long} = ${choice}`);
  }
  for (const sub of command.commands) for (const line of commandSurface(sub, `${path} ${sub.name()}`)) lines.add(line);
  return [...lines].sort();
}

function fields(
  lines: Set<string>,
  at: string,
  schema: Schema | undefined,
  named: Readonly<Record<string, Schema>> | undefined,
  direction: Direction,
  within: readonly string[] = [],
): void {
  if (schema === undefined) return;
  const { $ref } = schema;
  if ($ref !== undefined) {
    // A schema that contains itself adds no field that was not listed yet.
    if (!within.includes($ref))
      fields(lines, at, named?.[$ref.split("/").at(-1) ?? ""], named, direction, [...within, $ref]);
    return;
  }
  for (const type of [schema.type ?? []].flat()) {
    lines.add(`${at}: ${type}`);
    // Where any number may be sent, a whole one may.
    if (direction === "input" && type === "number") lines.add(`${at}: integer`);
  }
  if (direction === "input") {
    for (const value of schema.enum ?? []) lines.add(`${at} = ${JSON.stringify(value)}`);
    if (schema.const !== undefined) lines.add(`${at} = ${JSON.stringify(schema.const)}`);
  }
  for (const [key, field] of Object.entries(schema.properties ?? {})) {
    const isRequired = schema.required?.includes(key) ?? false;
    if (direction === "input" && !isRequired) lines.add(`${at} .${key} (may be left out)`);
    if (direction === "output" && isRequired) lines.add(`${at} .${key} (always there)`);
    fields(lines, `${at} .${key}`, field, named, direction, within);
  }
  fields(lines, `${at} []`, schema.items, named, direction, within);
  if (typeof schema.additionalProperties === "object")
    fields(lines, `${at} .*`, schema.additionalProperties, named, direction, within);
  for (const combination of COMBINED)
    for (const one of schema[combination] ?? []) fields(lines, at, one, named, direction, within);
}
