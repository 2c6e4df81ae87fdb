/** Parses YAML, keeps source positions and substitutes environment variables. */
import { type Document, isMap, isSeq, type Pair } from "yaml";
import type { z } from "zod";
import { type ConfigError, dotted, MAX_ERRORS } from "./config-error.ts";
import type { Path } from "./schema-walk.ts";
import type { Environment } from "./variables.ts";
import { EXTENSION_KEY, keyText, offsetOf, type YamlFault, YamlStructure } from "./yaml-structure.ts";
import { parseYaml } from "./yaml-syntax.ts";
import { type Values, valuesOf } from "./yaml-values.ts";

export interface Position {
  readonly line: number;
  readonly column: number;
}

/** A value that needs an unset variable or contains an invalid character. */
export interface Unusable {
  readonly path: Path;
  readonly error: ConfigError;
}

export interface YamlSource extends Omit<Values, "holes"> {
  /** Errors that make the whole file unreadable. */
  readonly errors: readonly ConfigError[];
  readonly unusable: readonly Unusable[];
  /** Returns the position of the value at `path`, or of its nearest existing ancestor. */
  position(path: Path): Position;
  /** Returns the position of the key at `path`, for errors about unknown keys. */
  keyPosition(path: Path): Position;
}

/** A megabyte is far beyond any federation; a larger text is a mistake or an attack. */
const MAX_CHARACTERS = 1_048_576;

/**
 * Parses a YAML file and converts its values to the types of `schema`. If `env` is null, variables are not substituted.
 */
export function readYaml(
  text: string,
  env: Environment | null,
  schema: z.core.$ZodType,
  maxCharacters: number = MAX_CHARACTERS,
): YamlSource {
  if (text.length > maxCharacters)
    return refusedWhole(`the file has ${text.length} characters`, `at most ${maxCharacters}`);
  const { document, lines, errors } = parseYaml(text);
  const at = (offset: number): Position => {
    const { line, col } = lines.linePos(offset);
    return { line: Math.max(1, line), column: Math.max(1, col) };
  };
  const refused = (faults: readonly YamlFault[]): YamlSource => ({
    ...NOTHING,
    errors: faults.slice(0, MAX_ERRORS).map(({ offset, reason }) => notYaml(at(offset), reason)),
  });
  if (errors.length > 0) return refused(errors);
  const structure = new YamlStructure(document, schema);
  if (structure.faults.length > 0) return refused(structure.faults);
  const { holes, ...values } = valuesOf(document.contents, structure, env, schema);
  // Check again, because the size of the expanded aliases and variables is known only after the values are read.
  if (structure.faults.length > 0) return refused(structure.faults);
  return {
    ...values,
    errors: [],
    unusable: holes.map(({ path, offset, value, expected, reason }) => {
      const name = dotted(path);
      return { path, error: { ...at(offset), path: name, value, expected, message: `${name} ${reason}` } };
    }),
    position: (path) => at(valueOffset(document, structure, path)),
    keyPosition: (path) => {
      const pair = pairAt(document, structure, path);
      return at(pair ? offsetOf(pair.key) : valueOffset(document, structure, path));
    },
  };
}

/** Returns the top-level keys of a possibly invalid file, for detecting its kind. */
export function topLevelKeys(text: string): string[] {
  // Only a declaration may be this long. Parsing any other would delay its refusal.
  if (text.length > MAX_CHARACTERS) return /(^|\{)\s{0,4}"?sites"?:/m.test(text) ? ["sites"] : [];
  const { contents } = parseYaml(text).document;
  return isMap(contents) ? contents.items.map(keyText).filter((key) => !EXTENSION_KEY.test(key)) : [];
}

function notYaml(position: Position, reason: string): ConfigError {
  return { ...position, path: "", value: "", expected: "valid YAML", message: `not valid YAML: ${reason}` };
}

const START: Position = { line: 1, column: 1 };
const NOTHING: YamlSource = {
  value: undefined,
  errors: [],
  unusable: [],
  substituted: new Map(),
  earlier: new Map(),
  firstExact: null,
  position: () => START,
  keyPosition: () => START,
};

function refusedWhole(problem: string, expected: string): YamlSource {
  const message = `${problem}, expected ${expected}`;
  return { ...NOTHING, errors: [{ ...START, path: "", value: problem, expected, message }] };
}

function pairAt(document: Document, structure: YamlStructure, path: Path): Pair | undefined {
  const parent = nodeAt(document, structure, path.slice(0, -1));
  return isMap(parent) ? structure.entries(parent).get(String(path.at(-1))) : undefined;
}

function nodeAt(document: Document, structure: YamlStructure, path: Path): unknown {
  return path.reduce<unknown>((node, step) => {
    if (isMap(node)) return structure.resolved(structure.entries(node).get(String(step))?.value);
    return isSeq(node) ? structure.resolved(node.items[Number(step)]) : undefined;
  }, document.contents);
}

function valueOffset(document: Document, structure: YamlStructure, path: Path): number {
  for (let depth = path.length; depth > 0; depth--) {
    const node = nodeAt(document, structure, path.slice(0, depth));
    if (node) return offsetOf(node);
  }
  return offsetOf(document.contents);
}
