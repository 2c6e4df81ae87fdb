/** Converts zod issues to errors with the line, the value, the expectation and a spelling suggestion. */
import type { z } from "zod";
import { unified } from "../input/names.ts";
import { textFieldOf } from "../input/text-fields.ts";
import { type ConfigError, dotted, MAX_ERRORS, REDACTED, shown } from "./config-error.ts";
import { nearestOf } from "./edit-distance.ts";
import type { Override } from "./overrides.ts";
import { knownKeys, type Path, schemaAt } from "./schema-walk.ts";
import { unitOf } from "./units.ts";
import type { YamlSource } from "./yaml-source.ts";

/** Where a path's value came from, so that an error can point there. */
export interface Origin {
  readonly source: YamlSource;
  readonly overrides: readonly Override[];
}

export function located(
  origin: Origin,
  path: Path,
  parts: Pick<ConfigError, "value" | "expected" | "message"> & { nearest?: string | undefined },
): ConfigError {
  const name = dotted(path);
  const override = origin.overrides.findLast((candidate) => dotted(candidate.path) === name);
  const { nearest, ...rest } = parts;
  const position = override ? { line: null, column: null } : origin.source.position(path);
  const message = override ? `${override.origin}: ${rest.message}` : rest.message;
  return { ...position, path: name, ...rest, message, ...(nearest === undefined ? {} : { nearest }) };
}

/** Replaces the issue of a union with those of the one option that the value was evidently meant for. */
export function withinUnion(issue: z.core.$ZodIssue): z.core.$ZodIssue[] {
  if (issue.code !== "invalid_union") return [issue];
  const without = (codes: readonly string[]) =>
    issue.errors.filter((issues) => !issues.some(({ code, path }) => path.length === 0 && codes.includes(code)));
  const ofItsType = without(["invalid_type", "invalid_value"]);
  const [meant, ...others] = ofItsType.length > 1 ? without(["invalid_type", "invalid_format"]) : ofItsType;
  if (meant === undefined || others.length > 0) return [issue];
  return meant.flatMap((inner) => withinUnion({ ...inner, path: [...issue.path, ...inner.path] }));
}

export function schemaErrors(
  root: z.core.$ZodType,
  issues: readonly z.core.$ZodIssue[],
  input: unknown,
  origin: Origin,
): ConfigError[] {
  // Omit length and range errors for values that have the wrong type.
  const mistyped = issues.filter(({ code }) => code === "invalid_type").map(({ path }) => path.join("."));
  const telling = issues.filter(({ code, path }) => code === "invalid_type" || !mistyped.includes(path.join(".")));
  return telling.flatMap((issue) => {
    const path = issue.path.filter((step): step is string | number => typeof step !== "symbol");
    const isHeader = textFieldOf(schemaAt(root, path))?.form === "header";
    const isNoHeader = isHeader && (issue.code === "invalid_key" || valueAt(input, path) === null);
    if (isNoHeader) return [notAHeader(path, origin)];
    return issue.code === "unrecognized_keys"
      ? issue.keys.slice(0, MAX_ERRORS).map((key) => unknownKey(root, path, key, origin))
      : [wrongValue(root, issue, path, input, origin)];
  });
}

/** Does not quote the key, which is a part of the secret if a colon lacks its space or a comma splits the value. */
function notAHeader(path: Path, origin: Origin): ConfigError {
  const parent = dotted(path.slice(0, -1));
  const expected = `a header's name, a colon, a space and a value in quotes, as in x-key: "a, b"`;
  const message = `this entry of ${parent} is not a header, expected ${expected}`;
  return { ...origin.source.keyPosition(path), path: parent, value: REDACTED, expected, message };
}

function unknownKey(root: z.core.$ZodType, parent: Path, written: string, origin: Origin): ConfigError {
  // Without a space after the colon, the value becomes a part of the key. It may be a secret.
  const key = written.replace(/([:=]).+/s, "$1…");
  const known = knownKeys(root, parent);
  const nearest = known.find((each) => unified(each) === unified(key)) ?? nearestOf(key, known);
  const where = parent.length === 0 ? "at the top level" : `in ${dotted(parent)}`;
  const choice = nearest === undefined && known.length > 0 ? `, expected one of ${known.join(", ")}` : "";
  return {
    ...origin.source.keyPosition([...parent, written]),
    path: dotted([...parent, key]),
    value: key,
    expected: `one of ${known.join(", ")}`,
    ...(nearest === undefined ? {} : { nearest }),
    message: `unknown key ${JSON.stringify(key)} ${where}${choice}`,
  };
}

function wrongValue(
  root: z.core.$ZodType,
  issue: z.core.$ZodIssue,
  path: Path,
  input: unknown,
  origin: Origin,
): ConfigError {
  const actual = valueAt(input, path);
  const finite = typeof actual === "number" && !Number.isFinite(actual) ? "finite " : "";
  const expected = `${expectation(root, issue, path).replace(/^a (?=number$)/, `a ${finite}`)}${unitHint(root, path, actual)}`;
  const name = path.length === 0 ? "the file" : dotted(path);
  const written = origin.source.substituted.get(dotted(path));
  const value = written || shown(actual, root, path);
  const nearest =
    issue.code === "invalid_value" && typeof actual === "string"
      ? nearestOf(actual, issue.values.map(String))
      : undefined;
  const absent = path.length === 0 ? "empty" : "missing";
  const message = `${name} is ${actual === undefined ? absent : value}, expected ${expected}`;
  return located(origin, path, { value, expected, nearest, message });
}

function expectation(root: z.core.$ZodType, issue: z.core.$ZodIssue, path: Path): string {
  switch (issue.code) {
    case "invalid_type":
      return issue.expected === "object"
        ? `a mapping of ${knownKeys(root, path).join(", ")}`
        : typeName(issue.expected);
    case "too_small":
      return `${sizeOf(issue.origin)}${issue.inclusive === false ? "more than" : "at least"} ${issue.minimum}${rangeHint(root, path)}`;
    case "too_big":
      return `${sizeOf(issue.origin)}${issue.inclusive === false ? "less than" : "at most"} ${issue.maximum}${rangeHint(root, path)}`;
    case "invalid_value":
      return issue.values.length === 1 ? JSON.stringify(issue.values[0]) : `one of ${issue.values.join(", ")}`;
    case "invalid_union":
      return "options" in issue && issue.options ? `one of ${issue.options.join(", ")}` : issue.message;
    case "invalid_format":
      return issue.format === "url" ? "a URL with its scheme, such as https://" : issue.message;
    default:
      return issue.message;
  }
}

function typeName(expected: string): string {
  switch (expected) {
    case "int":
      return "a whole number";
    case "array":
    case "tuple":
      return "a list";
    case "record":
      return "a mapping";
    case "boolean":
      return "true or false";
    default:
      return `a ${expected}`;
  }
}

/** Names the expected unit when a value has an unknown one, such as `64KB`. */
function unitHint(root: z.core.$ZodType, path: Path, actual: unknown): string {
  const schema = typeof actual === "string" && /^\d/.test(actual) ? schemaAt(root, path) : undefined;
  const unit = schema && unitOf(schema);
  return unit ? ` of ${unit}, or ${unit === "bytes" ? "one with KiB, MiB or GiB" : "one with ms, s, m, h or d"}` : "";
}

function sizeOf(origin: string): string {
  return origin === "string" ? "a text whose length is " : origin === "array" ? "a list whose length is " : "";
}

/** Describes the valid range if the schema has both bounds. */
function rangeHint(root: z.core.$ZodType, path: Path): string {
  const schema = schemaAt(root, path);
  const bounds = schema && "minValue" in schema && "maxValue" in schema ? [schema.minValue, schema.maxValue] : [];
  const [least, most] = bounds;
  return typeof least === "number" && typeof most === "number" && Number.isFinite(least) && Number.isFinite(most)
    ? ` (from ${least} to ${most})`
    : "";
}

export function valueAt(input: unknown, path: Path): unknown {
  let value = input;
  for (const step of path) {
    if (typeof value !== "object" || value === null) return undefined;
    value = (value as Record<string | number, unknown>)[step];
  }
  return value;
}
