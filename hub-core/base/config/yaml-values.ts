/** Extracts the values of a YAML document, substitutes variables and converts each scalar to its schema's type. */
import { isMap, isPair, isScalar, isSeq, type Pair, type Scalar } from "yaml";
import { z } from "zod";
import { parseExactly } from "../json/exact-json.ts";
import { dotted, isRedacted, MAX_ERRORS, shown } from "./config-error.ts";
import { fromText } from "./from-text.ts";
import { bareSchema, fieldIn, isMisplaced, keySchemaOf, type Path, schemaBelow } from "./schema-walk.ts";
import { type Environment, expanded, namedVariables, undeclaredField } from "./variables.ts";
import { EXACT_TAG, EXTENSION_KEY, keyText, offsetOf, type YamlStructure } from "./yaml-structure.ts";

/** A value that cannot be used, with the reason. */
export interface Hole {
  readonly path: Path;
  readonly offset: number;
  readonly value: string;
  readonly expected: string;
  /** Error text that follows the key's name. */
  readonly reason: string;
}

export interface Values {
  readonly value: unknown;
  readonly holes: readonly Hole[];
  /** Source text of each substituted value, by path. For secrets it holds only the variable names. */
  readonly substituted: ReadonlyMap<string, string>;
  /** Secrets that earlier releases parsed differently, with their former values, by path. */
  readonly earlier: ReadonlyMap<string, string>;
  /** The first value that has `EXACT_TAG`. */
  readonly firstExact: Path | null;
}

/** Converts a parsed YAML document to plain values. If `env` is null, variables are not substituted. */
export function valuesOf(
  root: unknown,
  structure: YamlStructure,
  env: Environment | null,
  schema: z.core.$ZodType,
): Values {
  const walk = new Walk(structure, env, schema);
  const value = walk.value(root, bareSchema(schema), []);
  return {
    value,
    holes: walk.holes,
    substituted: walk.substituted,
    earlier: walk.earlier,
    firstExact: walk.firstExact,
  };
}

/** Maximum nesting depth after aliases are expanded. */
const MAX_DEPTH = 64;

const PLAIN_KEY = /^[a-z][\w-]*$/i;
/** A text in place of a mapping with a secret may be that secret. */
const MAYBE_SECRET = { variables: "lenient" } as const;

class Walk {
  readonly holes: Hole[] = [];
  readonly substituted = new Map<string, string>();
  readonly earlier = new Map<string, string>();
  firstExact: Path | null = null;
  readonly #structure: YamlStructure;
  readonly #env: Environment | null;
  readonly #root: z.core.$ZodType;

  constructor(structure: YamlStructure, env: Environment | null, root: z.core.$ZodType) {
    this.#structure = structure;
    this.#env = env;
    this.#root = root;
  }

  value(written: unknown, schema: z.core.$ZodType | undefined, path: Path): unknown {
    const node = this.#structure.resolved(written);
    // The work for a value grows with its path too, because substitutions and errors are kept by path.
    const length = dotted(path).length + (isScalar(node) ? (node.source?.length ?? 0) : 0);
    if (!this.#structure.count(written, 1, length)) return undefined;
    if (path.length > MAX_DEPTH) return this.#structure.refuse(written, `nested more than ${MAX_DEPTH} levels deep`);
    if (isScalar(node)) return this.#scalar(node, schema, path);
    if (isPair(node)) return { [keyText(node)]: this.value(node.value, undefined, [...path, keyText(node)]) };
    if (isSeq(node)) return node.items.map((item, i) => this.value(item, schemaBelow(schema, i), [...path, i]));
    if (!isMap(node)) return null;
    const entries: [string, unknown][] = [];
    const split = node.items.find((pair, i) => isRestOfNumber(pair, node.items[i - 1]));
    if (split) return this.#structure.refuse(split.key, SPLIT_NUMBER);
    for (const [key, pair] of this.#structure.entries(node)) {
      if (path.length === 0 && schema instanceof z.ZodObject && EXTENSION_KEY.test(key)) continue;
      const name = this.#key(key, pair.key, schema, path);
      const below = schemaBelow(schema, name);
      const value = this.value(pair.value, below, [...path, name]);
      if (this.#structure.faults.length > 0) break;
      // Treat an empty section, such as one with only comments, as absent.
      const isNone = value === null && below !== undefined && !z.safeParse(below, null).success;
      if (!isNone || schema instanceof z.ZodRecord) entries.push([name, value]);
    }
    return Object.fromEntries(entries);
  }

  #key(written: string, node: unknown, mapping: z.core.$ZodType | undefined, path: Path): string {
    if (this.#isExact(node, path) || PLAIN_KEY.test(written)) return written;
    // An error would quote the key, which may be a part of a secret here.
    if (isRedacted(this.#root, path)) return written;
    if (mapping === undefined && undeclaredField(path).variables === "password") return written;
    return this.#filled(written, node, [...path, written], keySchemaOf(mapping) ?? mapping);
  }

  #isExact(node: unknown, path: Path): boolean {
    if (!isScalar(node) || node.tag !== EXACT_TAG) return false;
    this.firstExact ??= path;
    return true;
  }

  #scalar(node: Scalar, schema: z.core.$ZodType | undefined, path: Path): unknown {
    const { value, source } = node;
    if (typeof value !== "string") {
      return schema === undefined ? freeValue(value, source) : asWritten(value, source, schema);
    }
    // The schema reports a misplaced value without quoting it.
    if (this.#isExact(node, path) || (schema === undefined && isMisplaced(this.#root, path))) return value;
    const text = this.#filled(value, node, path, schema);
    const isOutside = text !== value && /^\s*\$\{.*\}\s*$/s.test(value);
    const read = fromText(schema, text, isOutside);
    if (read.fault !== undefined) {
      const expected = "a value without that character";
      const quoted = shown(text, this.#root, path);
      this.#addHole({ path, offset: offsetOf(node), value: quoted, expected, reason: read.fault });
    } else if (fieldIn(schema)?.kind === "secret") this.#noteEarlier(value, read.value, path);
    return read.value;
  }

  #filled(written: string, node: unknown, path: Path, schema: z.core.$ZodType | undefined): string {
    if (this.#env === null) return written;
    const undeclared = schema === undefined ? undeclaredField(path) : undefined;
    const field = fieldIn(schema) ?? (isRedacted(this.#root, path) ? MAYBE_SECRET : undeclared);
    const { text, faults } = expanded(written, this.#env, field);
    for (const { written: value, expected, reason } of faults)
      this.#addHole({ path, offset: offsetOf(node), value, expected, reason });
    if (!this.#structure.count(node, 0, Math.max(0, text.length - written.length))) return "";
    if (text !== written)
      this.substituted.set(dotted(path), isRedacted(this.#root, path) ? variablesOf(written) : written);
    return text;
  }

  /** Keeps one hole more than is reported, which shows that there are too many. */
  #addHole(hole: Hole): void {
    if (this.holes.length <= MAX_ERRORS) this.holes.push(hole);
  }

  /**
   * Records the secret as earlier releases parsed it (no `$$`, defaults or trimming), because tokens signed with it may
   * still be in use.
   */
  #noteEarlier(written: string, value: unknown, path: Path): void {
    const earlier = written.replace(
      /\$\{([A-Za-z_][A-Za-z0-9_]*)\}/g,
      (whole, name: string) => this.#env?.[name] ?? whole,
    );
    if (earlier !== value && !earlier.includes("${")) this.earlier.set(dotted(path), earlier);
  }
}

const SPLIT_NUMBER =
  "a comma ends a value inside { }, so it splits this number. Write a decimal point as in 23.55, and thousands as in 1000";

/** YAML reads `{ latitude: -23,55 }` as the number -23 and a key 55 without a value. */
function isRestOfNumber({ key, value }: Pair, before: Pair | undefined): boolean {
  const start = before?.value;
  if (value !== null || !isScalar(key) || !isScalar(start)) return false;
  return /\d,\d/.test(`${start.source?.at(-1)},${key.source?.[0]}`) && start.range?.[1] === offsetOf(key) - 1;
}

/** Values that would lose information as numbers, such as the postcode 01067, the phone number +4930 or the id 0x1f. */
const NO_NUMBER = /^(\+|-?0[\dox])/;

/** Converts a value without a schema, such as cluster metadata. Numbers keep their exact digits. */
function freeValue(value: unknown, source: string | undefined): unknown {
  if (typeof value !== "number" || source === undefined) return value;
  // A commit hash such as 4e91234 parses as Infinity, so keep its text.
  if (!Number.isFinite(value) || NO_NUMBER.test(source)) return source;
  return /^-?\d+(\.\d+)?(e[+-]?\d+)?$/i.test(source) ? parseExactly(source) : value;
}

/** Values that look like numbers or dates may be names or versions: 007, 1.10, 2026-12. */
function asWritten(value: unknown, source: string | undefined, schema: z.core.$ZodType): unknown {
  if (value === null || source === undefined || schema instanceof z.ZodNumber) return value;
  if (z.safeParse(schema, value).success) return value;
  const read = fromText(schema, source, false).value;
  const isText = schema instanceof z.ZodString || schema instanceof z.ZodURL;
  return isText || z.safeParse(schema, read).success ? read : value;
}

/** Returns only the variable names, because their defaults may be secret. */
function variablesOf(written: string): string {
  return namedVariables(written)
    .map(({ name }) => `\${${name}}`)
    .join("");
}
