/** The section `commands` of a federation file. Only the command line reads it, so it is not part of `Federation`. */
import { z } from "zod";
import type { Parsed } from "./config-error.ts";
import { schemaErrors } from "./schema-errors.ts";
import { identifier } from "./value-schemas.ts";
import type { Environment } from "./variables.ts";
import { readYaml } from "./yaml-source.ts";

export const commandsSchema = z.strictObject({
  namespace: identifier
    .optional()
    .describe(
      "The namespace of the commands that run in this file's folder or below it, unless they have `--namespace`. Lists still show all namespaces. Hubs and edges ignore it.",
    ),
});

const fileSchema = z.object({ commands: commandsSchema.optional() });

/** Ignores the other sections, because a command must also work while the file's secrets are not set. */
export function parseCommandsSection(text: string, env: Environment): Parsed<z.infer<typeof commandsSchema>> {
  const source = readYaml(text, env, fileSchema);
  const unusable = source.unusable.filter(({ path }) => path[0] === "commands").map(({ error }) => error);
  if (source.errors.length + unusable.length > 0) return { ok: false, errors: [...source.errors, ...unusable] };
  const read = z.safeParse(fileSchema, source.value ?? {});
  if (read.success) return { ok: true, value: read.data.commands ?? {} };
  return { ok: false, errors: schemaErrors(fileSchema, read.error.issues, source.value, { source, overrides: [] }) };
}
