/**
 * The schema of a text field says whether it is a name, free text or a secret. Tidying, variables, error messages and
 * the export follow from that, and never from the field's key.
 */
import { z } from "zod";
import { cleaned, type TypedKind } from "./typed-value.ts";

/**
 * How a file's dollar signs are read. All but `none` fill in `${NAME}`.
 * - `strict`: `$$` is a dollar sign, and `$NAME` is reported as a mistake
 * - `lenient`: `$NAME` within other text is accepted, as in `A$AP`
 * - `password`: like `lenient`, and `pa$$word` keeps both signs, because deployed keys have them
 */
export type Variables = "strict" | "lenient" | "password" | "none";

interface Options {
  readonly variables?: Variables;
  /** Errors do not quote the value, because users confuse the field with a secret one. */
  readonly isUnquotable?: true;
}

export interface TextField extends Options {
  readonly kind: "name" | "free text" | "secret";
  /** Decides which characters are padding, and which are refused. With null, every character counts. */
  readonly form: TypedKind | null;
  readonly variables: Variables;
}

/** A schema that adds a check or a description inherits its entry. */
const FIELDS = z.registry<TextField>();

type TextSchema = z.ZodType<string, string>;

function declared<S extends TextSchema>(schema: S, field: TextField): S {
  FIELDS.add<TextSchema>(schema, field);
  return schema;
}

export function asName<S extends TextSchema>(schema: S, form: TypedKind = "name", options: Options = {}): S {
  return declared(schema, { kind: "name", form, variables: "strict", ...options });
}

export function asFreeText<S extends TextSchema>(
  schema: S,
  form: "command" | "line" | null = null,
  options: Options = {},
): S {
  return declared(schema, { kind: "free text", form, variables: "strict", ...options });
}

export function asSecret<S extends TextSchema>(schema: S, form: TypedKind = "name", options: Options = {}): S {
  return declared(schema, { kind: "secret", form, variables: "password", isUnquotable: true, ...options });
}

export function textFieldOf(schema: z.core.$ZodType | undefined): TextField | undefined {
  return schema && FIELDS.get(schema);
}

/** Makes the API remove the same padding as the reader of files. A field whose pattern refuses padding does not need it. */
export function tidied<S extends TextSchema>(schema: S): S {
  const form = textFieldOf(schema)?.form;
  // Stored values of nothing but padding must stay valid.
  return form ? schema.overwrite((text) => (cleaned(text, form).value || text) as typeof text) : schema;
}
