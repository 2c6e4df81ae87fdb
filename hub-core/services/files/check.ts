/** Reads a health check that is not part of a file. */

import type { Parsed } from "../../base/config/config-error.ts";
import { checkOf, checkSchema, type DeclaredCheck } from "../../base/config/keys/check.ts";
import { checkContradictions } from "../../base/config/keys/health-check.ts";
import { readFile } from "../../base/config/read-file.ts";

/** Reads a check that is the whole of a text, such as an annotation. Its author must not see our variables. */
export function readCheck(text: string): Parsed<DeclaredCheck> {
  const read = readFile(text, null, "cluster", checkSchema, [], (check) => checkContradictions(checkOf(check), [], []));
  return read.ok ? { ok: true, value: checkOf(read.value) } : read;
}
