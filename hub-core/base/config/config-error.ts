/** One configuration error, with enough detail to fix it without reading the schema. */
import { z } from "zod";
import { textFieldOf } from "../input/text-fields.ts";
import { bareSchema, fieldIn, isMisplaced, type Path, schemaAt } from "./schema-walk.ts";

export interface ConfigError {
  /** 1-based position in the file; null when the value came from the environment or a flag. */
  readonly line: number | null;
  readonly column: number | null;
  /** Path of the value, such as `hubs[2].region`; empty for the whole file. */
  readonly path: string;
  /** The offending value as written; secrets are shown as `<redacted>`. */
  readonly value: string;
  readonly expected: string;
  /** The known key or word that was probably meant. */
  readonly nearest?: string;
  readonly message: string;
}

export type Parsed<T> =
  { readonly ok: true; readonly value: T } | { readonly ok: false; readonly errors: readonly ConfigError[] };

/** Maximum errors reported. More than this usually have a common cause. */
export const MAX_ERRORS = 50;

export const REDACTED = "<redacted>";

/** The user name and password of a URL, which may lack its scheme. */
const CREDENTIALS = /^("[^/@]*\/\/|"(?=[^/@]*:)).*@/;
const LONGEST_VALUE = 80;

export function dotted(path: Path): string {
  let text = "";
  for (const step of path) {
    if (typeof step === "number") text += `[${step}]`;
    else text += text === "" ? step : `.${step}`;
  }
  return text;
}

/** True for a secret, and for a value that may be a secret in the wrong place. */
export function isRedacted(root: z.core.$ZodType, path: Path): boolean {
  const schema = schemaAt(root, path);
  if (schema === undefined) return isMisplaced(root, path);
  return fieldIn(schema)?.isUnquotable ?? (path.length > 0 && hasSecretKey(schema));
}

/** Users write a secret instead of the mapping that holds it, such as a receiver's URL instead of the receiver. */
function hasSecretKey(schema: z.core.$ZodType): boolean {
  if (schema instanceof z.ZodArray) return hasSecretKey(bareSchema(schema.element));
  if (!(schema instanceof z.ZodObject)) return false;
  return Object.values(schema.shape).some((each) => textFieldOf(bareSchema(each))?.kind === "secret");
}

/** Formats a value for an error message. Redacts secrets and truncates long values. */
export function shown(value: unknown, root: z.core.$ZodType, path: Path): string {
  if (value === undefined) return "nothing";
  if (isRedacted(root, path)) return REDACTED;
  // A file that is one text may be another file that was given by mistake, such as that of the secrets.
  const isFile = path.length === 0 && schemaAt(root, path) instanceof z.ZodObject;
  if (isFile && typeof value === "string" && value !== "") return "a text";
  if (Array.isArray(value)) return `a list of ${value.length}`;
  if (value !== null && typeof value === "object") return "a mapping";
  if (typeof value === "number" && !Number.isFinite(value)) return notFinite(value);
  const text = (JSON.stringify(value) ?? String(value)).replace(CREDENTIALS, `$1${REDACTED}@`);
  return text.length <= LONGEST_VALUE ? text : `${text.slice(0, LONGEST_VALUE - 1)}…`;
}

/** Formats NaN and Infinity in YAML notation, because JSON has none. */
function notFinite(value: number): string {
  if (Number.isNaN(value)) return ".nan";
  return value > 0 ? ".inf" : "-.inf";
}

/** Formats an error as one line, such as `file.yaml:3:9: membership.probe_interval is "fast", expected a number`. */
export function formatError(error: ConfigError, fileName: string): string {
  const where = error.line === null ? fileName : `${fileName}:${error.line}:${error.column ?? 1}`;
  const hint = error.nearest === undefined ? "" : ` (did you mean ${error.nearest}?)`;
  return `${where}: ${error.message}${hint}`;
}
