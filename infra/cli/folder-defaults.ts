/** Gives a command the values that its project's folder supplies, before its action runs. */
import type { Command, Option } from "commander";
import { commandNamespace } from "./project.ts";

const namespaceOptions = new WeakSet<Option>();

export function takesFolderNamespace(option: Option): Option {
  namespaceOptions.add(option);
  return option;
}

export async function applyFolderDefaults(command: Command): Promise<void> {
  if (!command.options.some((option) => namespaceOptions.has(option))) return;
  if (command.getOptionValue("namespace") !== undefined) return;
  const namespace = await commandNamespace();
  if (namespace !== undefined) command.setOptionValueWithSource("namespace", namespace, "config");
}
