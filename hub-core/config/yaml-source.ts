/** Parses YAML, keeps source positions and substitutes environment variables. */
import {
  Document,
  isCollection,
  isMap,
  isPair,
  isScalar,
  isSeq,
  LineCounter,
  type Pair,
  parseAllDocuments,
  type YAMLError,
} from "yaml";
import type { z } from "zod";
import { type ConfigError, dotted } from "./config-error.ts";
import type { Path } from "./schema-walk.ts";
import type { Environment } from "./variables.ts";
import { causeOf } from "./yaml-advice.ts";
import { keyText, offsetOf, YamlStructure } from "./yaml-structure.ts";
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
/** Protects the recursive traversal. Valid files are less than half as deep. */
const MAX_DEPTH = 32;

/**
 * Parses a YAML file and converts its values to the types of `schema`. If `env` is null, variables are not substituted.
 */
export function readYaml(text: string, env: Environment | null, schema: z.core.$ZodType): YamlSource {
  if (text.length > MAX_CHARACTERS)
    return refusedWhole(`the file has ${text.length} characters`, `at most ${MAX_CHARACTERS}`);
  const lines = new LineCounter();
  const parsed = parse(text, lines);
  if (parsed === null) return refusedWhole("the file is nested too deep", `at most ${MAX_DEPTH} levels`);
  const { document, errors } = parsed;
  const at = (offset: number): Position => {
    const { line, col } = lines.linePos(offset);
    return { line: Math.max(1, line), column: Math.max(1, col) };
  };
  const refused = (faults: readonly { readonly offset: number; readonly reason: string }[]): YamlSource => ({
    ...NOTHING,
    errors: faults.map(({ offset, reason }) => notYaml(at(offset), reason)),
  });
  if (!parses(parsed)) {
    const cause = causeOf(text, (repaired) => parses(parse(repaired, new LineCounter())));
    if (cause) return refused([cause]);
  }
  if (errors.length > 0) return refused(errors);
  const structure = new YamlStructure(document);
  if (structure.faults.length > 0) return refused(structure.faults);
  const { holes, ...values } = valuesOf(document.contents, structure, env, schema);
  // Check again, because errors in merges and alias expansion appear only while the values are read.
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
  const contents = text.length > MAX_CHARACTERS ? null : parse(text, new LineCounter())?.document.contents;
  return isMap(contents) ? contents.items.map(keyText) : [];
}

interface ParsedText {
  readonly document: Document;
  readonly errors: readonly { readonly offset: number; readonly reason: string }[];
}

/** Parses YAML. Returns null if the document is nested deeper than MAX_DEPTH. */
function parse(text: string, lineCounter: LineCounter): ParsedText | null {
  try {
    // Pretty errors are off because they quote the source line, which may hold a secret. Warnings are off because they
    // would go to the process's stderr. A lone carriage return is a valid YAML line break that the parser does not
    // handle.
    const all = parseAllDocuments(text.replace(/\r(?!\n)/g, "\n"), {
      lineCounter,
      prettyErrors: false,
      uniqueKeys: true,
      logLevel: "error",
    });
    // A line `---` at the end begins another document, which is empty.
    const [document = new Document(null), second] = [...all].filter(({ contents }) => !isEmpty(contents));
    const found = [...all].flatMap((each) => each.errors);
    // Report only the tab, because the other errors are its consequences.
    const tab = found.find(({ code }) => code === "TAB_AS_INDENT");
    const errors = (tab ? [tab] : found).map(reasonOf);
    if (second && errors.length === 0)
      errors.push({
        offset: offsetOf(second.contents),
        reason: "a second document begins after ---: keep one of them",
      });
    return isTooDeep(document) ? null : { document, errors };
  } catch (error) {
    // The parser is recursive, so a stack overflow means that the nesting is too deep.
    if (error instanceof RangeError) return null;
    throw error;
  }
}

function reasonOf({ code, message, pos }: YAMLError): ParsedText["errors"][number] {
  const [offset] = pos;
  if (code === "DUPLICATE_KEY") return { offset, reason: "this key appears twice in one mapping: keep one of them" };
  if (code === "TAB_AS_INDENT") return { offset, reason: "a tab indents this line, and YAML needs spaces" };
  return { offset, reason: message };
}

function isEmpty(contents: unknown): boolean {
  return contents === null || (isScalar(contents) && contents.value === null && !contents.source);
}

/**
 * A document that parses as one scalar counts as broken, because it may be a mapping with non-ASCII colons or spaces.
 */
function parses(parsed: ParsedText | null): boolean {
  return parsed !== null && parsed.errors.length === 0 && !isScalar(parsed.document.contents);
}

function isTooDeep(document: Document): boolean {
  let level: unknown[] = [document.contents];
  for (let depth = 0; level.length > 0; depth++) {
    if (depth > MAX_DEPTH) return true;
    const below: unknown[] = [];
    for (const node of level) {
      if (!isCollection(node)) continue;
      for (const item of node.items) isPair(item) ? below.push(item.key, item.value) : below.push(item);
    }
    level = below;
  }
  return false;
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
