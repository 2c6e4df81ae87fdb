/** A health check as every file writes it: a URL, a path, or a mapping. */
import type { Parsed } from "../../base/config/config-error.ts";
import { readFile } from "../../base/config/read-file.ts";
import { endpointUrlSchema } from "../../base/input/schemas.ts";
import { checkContradictions } from "../declaration/contradictions.ts";
import type { DeclaredCheck } from "../declaration/declaration.ts";
import { fileSchemaOf, fromFile } from "../declaration/file-form.ts";
import { CHECK, SHORT_CHECK } from "../declaration/keys.ts";

const long = fileSchemaOf(CHECK);
/** A check that hubs run. They speak only HTTP. */
const checkSchema = SHORT_CHECK.schema(long);
export const agentCheckSchema = SHORT_CHECK.schema(
  long.extend({ url: endpointUrlSchema.optional() }),
  endpointUrlSchema,
);

export function checkOf(written: unknown): DeclaredCheck {
  return fromFile(CHECK, SHORT_CHECK.read(written));
}

/** Reads a check that is the whole of a text, such as an annotation. Its author must not see our variables. */
export function readCheck(text: string): Parsed<DeclaredCheck> {
  const read = readFile(text, null, "cluster", checkSchema, [], (check) => checkContradictions(checkOf(check), [], []));
  return read.ok ? { ok: true, value: checkOf(read.value) } : read;
}
