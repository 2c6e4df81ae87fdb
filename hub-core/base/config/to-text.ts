/** Writes values into a YAML file such that the reader gives them back unchanged. */
import { type Document, Scalar, visit } from "yaml";
import type { z } from "zod";
import { fromText } from "./from-text.ts";
import { fieldIn, keySchemaOf, schemaAt } from "./schema-walk.ts";
import { expanded } from "./variables.ts";
import { EXACT_TAG, schemaPathOf } from "./yaml-structure.ts";

/** Most texts have nothing that the reader acts on. */
const PLAIN = /^[a-z\d/][\w.:/-]*$/i;

/** `document` holds plain values, and `root` is the schema that will read it. */
export function escapeTexts(document: Document, root: z.core.$ZodType): void {
  visit(document, {
    Scalar: (role, node, ancestors) => {
      if (typeof node.value !== "string" || PLAIN.test(node.value)) return;
      const path = schemaPathOf(ancestors);
      const schema = role === "key" ? keySchemaOf(schemaAt(root, path.slice(0, -1))) : schemaAt(root, path);
      Object.assign(node, scalarFor(node.value, schema));
    },
  });
}

/** Doubles the dollar signs where that is enough, because people know that notation. */
export function scalarFor(text: string, schema: z.core.$ZodType | undefined): Scalar<string> {
  const field = fieldIn(schema);
  const written = field?.variables === "none" ? text : text.split("$").join("$$");
  const filled = expanded(written, {}, field);
  const { value, fault } = fromText(schema, filled.text, false);
  if (filled.faults.length === 0 && fault === undefined && value === text) return new Scalar(written);
  return Object.assign(new Scalar(text), { tag: EXACT_TAG, type: Scalar.QUOTE_DOUBLE });
}
