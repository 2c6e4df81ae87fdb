/**
 * Reads a configuration file in stages: YAML, variables, overrides, schema and cross-checks. Only a YAML syntax error
 * stops it early. All other errors are collected and reported together.
 */
import { z } from "zod";
import { type ConfigError, dotted, MAX_ERRORS, type Parsed, shown } from "./config-error.ts";
import { type FileKind, kindOfKeys, wrongKind } from "./file-kind.ts";
import { type Override, withOverrides } from "./overrides.ts";
import { FILLINGS, filledIn, isUnknown } from "./placeholders.ts";
import { located, type Origin, schemaErrors, valueAt, withinUnion } from "./schema-errors.ts";
import { type Path, schemaAt } from "./schema-walk.ts";
import type { Environment } from "./variables.ts";
import { readYaml } from "./yaml-source.ts";
import { EXACT_TAG } from "./yaml-structure.ts";

/** A conflict between values that are each valid on their own. */
export interface Contradiction {
  readonly path: Path;
  readonly expected: string;
  readonly message: string;
  /** Finds the word that was probably meant. That is slow, so it runs only for the errors that are reported. */
  readonly nearest?: () => string | undefined;
}

/** Some of zod's issues are not reported, so more of them than `MAX_ERRORS` are examined. */
const MAX_ISSUES = 4 * MAX_ERRORS;
/** The export of the largest declaration fits. */
const MAX_DECLARED_CHARACTERS = 4 * 1_048_576;

export function readFile<S extends z.ZodType>(
  text: string,
  env: Environment | null,
  kind: FileKind,
  schema: S,
  overrides: readonly Override[],
  contradictions: (value: z.infer<S>) => readonly Contradiction[],
): Parsed<z.infer<S>> {
  const source = readYaml(text, env, schema, kind === "sites" ? MAX_DECLARED_CHARACTERS : undefined);
  if (source.errors.length > 0) return { ok: false, errors: source.errors };
  const keys = typeof source.value === "object" && source.value !== null ? Object.keys(source.value) : [];
  const actual = kindOfKeys(keys) ?? kind;
  if (actual !== kind) return { ok: false, errors: [wrongKind(source, keys, actual, kind)] };
  const origin: Origin = { source, overrides };
  // A deployment bundles this file as JSON, which has no tags.
  if (kind === "federation" && source.firstExact) {
    const expected = "$$ for a dollar sign, or a variable";
    const message = `a federation file cannot have ${EXACT_TAG}, expected ${expected}`;
    return { ok: false, errors: [located(origin, source.firstExact, { value: EXACT_TAG, expected, message })] };
  }
  const unusable = source.unusable.map(({ error }) => error);
  if (unusable.length > MAX_ERRORS) return { ok: false, errors: unusable.slice(0, MAX_ERRORS) };
  const waiting = source.unusable.map(({ path }) => path).filter((path) => schemaAt(schema, path) !== undefined);
  const written = withNormalizedKeys(source.value, source.earlier);
  const input = withOverrides(filledIn(schema, written, waiting, 1), overrides, schema);
  const result = z.safeParse(schema, input);
  const issues = result.error?.issues.slice(0, MAX_ISSUES).flatMap(withinUnion) ?? [];
  const holes = [...waiting, ...issues.flatMap(holesOf)];
  // A file may only seem to lack a section, because its key is mistyped.
  const isUnsure = (path: Path): boolean =>
    holes.some((hole) => isWithin(path, hole) || (path.length === 0 && hole.length === 1));
  const found =
    result.success && holes.length === 0
      ? contradictions(result.data)
      : certain(schema, input, holes, contradictions).filter(({ path }) => !isUnsure(path));
  const errors = [
    ...unusable,
    // The placeholder of an unset variable may not fit, which is no mistake of the file.
    ...schemaErrors(schema, issues, input, origin).filter(({ path }) => !unusable.some((each) => each.path === path)),
    ...found.slice(0, MAX_ERRORS).map((wrong) =>
      located(origin, wrong.path, {
        value: source.substituted.get(dotted(wrong.path)) ?? shown(valueAt(input, wrong.path), schema, wrong.path),
        expected: wrong.expected,
        message: wrong.message,
        nearest: wrong.nearest?.(),
      }),
    ),
  ];
  return result.success && errors.length === 0
    ? { ok: true, value: result.data }
    : { ok: false, errors: inFileOrder(errors) };
}

function holesOf(issue: z.core.$ZodIssue): Path[] {
  const path = issue.path.filter((step): step is string | number => typeof step !== "symbol");
  return issue.code === "unrecognized_keys" ? issue.keys.map((key) => [...path, key]) : [path];
}

/** Returns the contradictions that remain however the invalid values (`holes`) are corrected. */
function certain<S extends z.ZodType>(
  schema: S,
  input: unknown,
  holes: readonly Path[],
  contradictions: (value: z.infer<S>) => readonly Contradiction[],
): Contradiction[] {
  if (holes.length > MAX_ERRORS) return [];
  const said = Array.from({ length: FILLINGS }, (_, filling) => {
    const filled = z.safeParse(schema, filledIn(schema, input, holes, filling));
    return new Map((filled.success ? contradictions(filled.data) : []).map((wrong) => [textOf(wrong), wrong]));
  });
  const [first = new Map<string, Contradiction>(), ...others] = said;
  return [...first].filter(([text]) => !isUnknown(text) && others.every((each) => each.has(text))).map(([, it]) => it);
}

const textOf = ({ path, message, expected }: Contradiction): string => [dotted(path), message, expected].join("\n");

function isWithin(path: Path, hole: Path): boolean {
  return hole.every((step, i) => path[i] === step);
}

function inFileOrder(errors: readonly ConfigError[]): ConfigError[] {
  return errors
    .toSorted((a, b) => (a.line ?? 0) - (b.line ?? 0) || (a.column ?? 0) - (b.column ?? 0))
    .slice(0, MAX_ERRORS);
}

interface Authentication {
  readonly previous_secret_keys?: unknown;
  readonly jwks?: unknown;
}

/**
 * Returns `file` with its signing keys normalized. `earlier` holds secrets as the first release parsed them, by path.
 * They are added as previous keys, because existing tokens and hubs that are not updated yet still use them.
 */
function withNormalizedKeys(file: unknown, earlier: ReadonlyMap<string, string>): unknown {
  const { security, ...rest } = (file ?? {}) as { readonly security?: { readonly authentication?: Authentication } };
  const written = security?.authentication;
  if (typeof written !== "object" || written === null) return file;
  const { previous_secret_keys: previous = [], jwks } = written;
  const keys = [...earlier].filter(([path]) => path.startsWith("security.authentication.")).map(([, key]) => key);
  const authentication = {
    ...written,
    ...(keys.length > 0 && Array.isArray(previous) && { previous_secret_keys: [...previous, ...keys] }),
    ...(jwks !== undefined && { jwks: keySet(jwks) }),
  };
  return { ...rest, security: { ...security, authentication } };
}

/** Accepts a single key or a list of keys in place of a key set. */
function keySet(jwks: unknown): unknown {
  if (Array.isArray(jwks)) return { keys: jwks };
  return typeof jwks === "object" && jwks !== null && "kty" in jwks ? { keys: [jwks] } : jwks;
}
