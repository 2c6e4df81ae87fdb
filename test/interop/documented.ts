import { readFileSync } from "node:fs";
import { join } from "node:path";

/** The first code block in that language on a page of docs/guides/integrations. `replacements` puts in the ports of a test. */
export function documented(
  page: string,
  language: string,
  replacements: Readonly<Record<string, string>> = {},
): string {
  const text = readFileSync(join(import.meta.dirname, "../../docs/guides/integrations", page), "utf8");
  const [, indent, indented] = new RegExp(`^( *)\`{3}${language}\n([^]*?)^\\1\`{3}`, "m").exec(text) ?? [];
  if (indented === undefined) throw new Error(`${page} has no ${language} block`);
  const block = indented.replace(new RegExp(`^${indent}`, "gm"), "");
  return Object.entries(replacements).reduce((config, [written, used]) => {
    if (!config.includes(written)) throw new Error(`the ${language} block of ${page} does not contain ${written}`);
    return config.replaceAll(written, used);
  }, block);
}
