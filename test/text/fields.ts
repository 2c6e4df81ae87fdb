/** Finds the text fields of a schema, and makes up awkward values for them. */
import * as fc from "fast-check";
import { z } from "zod";
import { bareSchema, type Path } from "../../hub-core/base/config/schema-walk.ts";

export interface Field {
  /** Lists and tables add no step, as in `services.clusters.id`. */
  readonly name: string;
  readonly schema: z.core.$ZodType;
}

export function textFieldsOf(root: z.core.$ZodType, path: Path = []): Field[] {
  const schema = bareSchema(root);
  const within = (all: readonly z.core.$ZodType[]): Field[] => all.flatMap((each) => textFieldsOf(each, path));
  if (schema instanceof z.ZodObject)
    return Object.entries(schema.shape).flatMap(([key, each]) => textFieldsOf(each, [...path, key]));
  if (schema instanceof z.ZodArray) return within([schema.element]);
  if (schema instanceof z.ZodTuple) return within(schema.def.items);
  if (schema instanceof z.ZodUnion) return within(schema.options);
  if (schema instanceof z.ZodRecord) return within([schema.keyType, schema.valueType]);
  return schema._zod.def.type === "string" ? [{ name: path.join("."), schema }] : [];
}

/** Each of these means something to one of the programs that handle a text. */
const piece = fc.constantFrom(
  ..."$\"'`\\ \t\n\r#%&*,:;<>()[]{}@|_é²😀\u200B",
  ...["$$", "$HOME", `\${HOME}`, "$(id)", "{{a}}", "%NAME%", "%n", "{env.HOME}", "&amp;", "\\n", "Basic x"],
);
const ENDS = ['""', "''", "``", "“”", "<>", "  ", " \n", "\uFEFF\r"] as const;

export const awkward = fc.string({ unit: piece, minLength: 1, maxLength: 5 });

export const wrapped = (text: string): string[] => ENDS.map((ends) => ends.charAt(0) + text + ends.charAt(1));

/** Small changes of a valid value, many of which are valid too. */
export function near(valid: string): fc.Arbitrary<string> {
  const place = fc.oneof(fc.constantFrom(1, valid.length), fc.nat(valid.length));
  return fc.tuple(place, piece).map(([at, text]) => valid.slice(0, at) + text + valid.slice(at));
}
