/** Reads the wrangler file of a user's Worker. */
import { type ParseError, parse as parseJsonc } from "jsonc-parser";
import { parse as parseToml, TomlError } from "smol-toml";
import { UnusablePath } from "../runtime/files.ts";

export interface WorkerSettings {
  readonly services?: readonly ServiceEntry[];
  readonly assets?: { readonly directory?: string };
  readonly site?: { readonly bucket?: string; readonly include?: unknown; readonly exclude?: unknown };
  readonly pages_build_output_dir?: string;
  readonly env?: Readonly<Record<string, WorkerSettings>>;
}

export interface ServiceEntry {
  readonly binding?: string;
  readonly service?: string;
  readonly entrypoint?: string;
  readonly props?: { readonly role?: string; readonly namespaces?: readonly string[] };
}

/** The offsets stay the same without the byte order mark. */
export const blanked = (text: string): string => text.replace(/^\ufeff/, " ");

/** Reads a wrangler file. Throws if it is not valid. */
export function settingsOf(file: string, text: string): WorkerSettings {
  const invalid = (line: number): Error => new UnusablePath(`${file}:${line}: correct the syntax of this file first`);
  if (file.endsWith(".toml")) {
    try {
      return parseToml(blanked(text)) as WorkerSettings;
    } catch (error) {
      throw error instanceof TomlError ? invalid(error.line) : error;
    }
  }
  const errors: ParseError[] = [];
  const settings = parseJsonc(blanked(text), errors, { allowTrailingComma: true });
  if (errors[0] || typeof settings !== "object" || settings === null || Array.isArray(settings))
    throw invalid(text.slice(0, errors[0]?.offset ?? 0).split("\n").length);
  return settings;
}
