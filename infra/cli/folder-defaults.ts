/** Runs a command with the namespace that its project's folder supplies. */
import type { Command, Option } from "commander";
import { commandNamespace } from "./project.ts";

const namespaceOptions = new WeakSet<Option>();

export function takesFolderNamespace(option: Option): Option {
  namespaceOptions.add(option);
  return option;
}

export function worksInOneNamespace(command: Command): boolean {
  return command.options.some((option) => namespaceOptions.has(option));
}

export async function applyFolderDefaults(command: Command): Promise<void> {
  if (!worksInOneNamespace(command) || command.getOptionValue("namespace") !== undefined) return;
  const namespace = await commandNamespace();
  if (namespace !== undefined) command.setOptionValueWithSource("namespace", namespace, "config");
}
