/** Ends the keys that a rotation has left at a deployed script. */
import { randomBytes } from "node:crypto";
import { previousOf } from "./secrets.ts";
import { secretsThere, type Wrangler } from "./wrangler.ts";

/**
 * Adds a value that nobody knows for each `_PREVIOUS` key that the script has and `values` lacks. An upload cannot delete
 * a secret, so a leaked key would otherwise stay valid after its renewal.
 */
export async function endingPreviousKeys(
  tool: Wrangler,
  script: string,
  values: Readonly<Record<string, string>>,
): Promise<Readonly<Record<string, string>>> {
  const previous = Object.keys(values).map(previousOf);
  const deployed = previous.length > 0 ? ((await secretsThere(tool, script)) ?? []) : [];
  const ended = previous.filter((name) => deployed.includes(name));
  return { ...Object.fromEntries(ended.map((name) => [name, randomBytes(32).toHex()])), ...values };
}
