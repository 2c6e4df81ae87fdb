/** The two kinds of `--namespace`. One chooses the namespace to work in, and the other narrows a list. */
import { Option } from "commander";
import { idSchema } from "../../hub-core/base/input/schemas.ts";
import { usageError } from "../base/errors.ts";
import { takesFolderNamespace } from "./folder-defaults.ts";

/**
 * Defaults to the folder's `commands.namespace`. In that case, `command.getOptionValueSource("namespace")` is "config".
 */
export function namespaceOption(description = "the namespace"): Option {
  return takesFolderNamespace(namespaceFilter(`${description} (default: the folder's namespace, or else default)`));
}

/** Has no default. */
export function namespaceFilter(description = "only this namespace"): Option {
  return new Option("--namespace <name>", description).argParser((typed) => {
    const name = idSchema.safeParse(typed.trim());
    if (name.success) return name.data;
    throw usageError(`--namespace ${typed} is not valid. Expected ${name.error.issues[0]?.message}`);
  });
}
