import { Option } from "commander";
import { idSchema } from "../../hub-core/base/input/schemas.ts";
import { usageError } from "../base/errors.ts";

export function namespaceOption(description = "the namespace (default: default)"): Option {
  return new Option("--namespace <name>", description).argParser((typed) => {
    const name = idSchema.safeParse(typed.trim());
    if (name.success) return name.data;
    throw usageError(`--namespace ${typed} is not valid. Expected ${name.error.issues[0]?.message}`);
  });
}
