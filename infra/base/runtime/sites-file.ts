/** Reads a sites file from disk, with the pages and authorities that it names. */
import { readFileSync, statSync } from "node:fs";
import { dirname, isAbsolute, join } from "node:path";
import type { Parsed } from "../../../hub-core/base/config/config-error.ts";
import type { Environment } from "../../../hub-core/base/config/variables.ts";
import { decodeText } from "../../../hub-core/base/input/decode-text.ts";
import { LIMITS } from "../../../hub-core/services/declaration/declaration.ts";
import { type Page, parseSitesFile, type SitesFile } from "../../../hub-core/services/files/sites-file.ts";
import { readText, unreadable } from "./files.ts";

export async function readSitesFile(file: string, env: Environment = process.env): Promise<Parsed<SitesFile>> {
  return parseSitesFile(await readText(file), env, pagesBeside(file));
}

export function pagesBeside(sitesFile: string): (name: string) => Page {
  return (name) => {
    const file = isAbsolute(name) ? name : join(dirname(sitesFile), name);
    try {
      const found = statSync(file);
      if (!found.isFile()) return { ok: false, reason: `${file} is not a regular file` };
      // The limit applies to UTF-8, and the same text can be twice as long in UTF-16.
      if (found.size > 2 * LIMITS.pageBytes + 2)
        return { ok: false, reason: `${file} has ${found.size} bytes, expected at most ${LIMITS.pageBytes}` };
      const page = decodeText(readFileSync(file));
      return page.ok ? page : { ok: false, reason: `${file}: ${page.reason}` };
    } catch (error) {
      return { ok: false, reason: unreadable(file, error).message };
    }
  };
}
