/** Validates backup documents and checks that a set of them is complete. */
import { createHash } from "node:crypto";
import { z } from "zod";
import { parseExactly } from "../../hub-core/common/exact-json.ts";

const key = z.object({ key: z.string(), value: z.custom<unknown>((value) => value !== undefined) });
const groupSchema = z.looseObject({
  group: z.string(),
  revision: z.int(),
  taken_at: z.iso.datetime(),
  keys: z.array(key),
  leased_keys: z.int(),
});

const documentSchema = z.looseObject({
  format: z.literal("mpreg-backup"),
  version: z.literal(1, { error: "unsupported format version: use the version of mpreg that wrote it" }),
  federation: z.string(),
  federation_groups: z.array(z.string()),
  created_at: z.iso.datetime(),
  groups: z.array(groupSchema),
  checksum: z.string(),
});
export type BackupDocument = z.output<typeof documentSchema>;

/** Returns the document, or an error message. */
export function readDocument(text: string): BackupDocument | string {
  let value: unknown;
  try {
    value = parseExactly(text);
  } catch {
    return "is truncated, or not a backup";
  }
  const parsed = documentSchema.safeParse(value);
  if (!parsed.success)
    return parsed.error.issues.map(({ path, message }) => `${path.join(".")}: ${message}`).join("; ");
  // Hash the original value, because the schema may reorder properties.
  const { groups } = value as { groups: unknown };
  return checksumOf(groups) === parsed.data.checksum
    ? (value as BackupDocument)
    : "was modified: its checksum does not match";
}

/** Removes the named groups and updates the checksum. Returns null if no group remains. */
export function withoutGroups(document: BackupDocument, names: readonly string[]): BackupDocument | null {
  const groups = document.groups.filter(({ group }) => !names.includes(group));
  return groups.length === 0 ? null : { ...document, groups, checksum: checksumOf(groups) };
}

function checksumOf(groups: unknown): string {
  return createHash("sha256").update(JSON.stringify(groups)).digest("hex");
}

export interface Summary {
  readonly federation: string;
  readonly created_at: string;
  readonly groups: readonly {
    readonly group: string;
    readonly revision: number;
    readonly taken_at: string;
    readonly keys: number;
    readonly leased_keys: number;
  }[];
  /** Groups of the federation that the backup lacks. */
  readonly missing: readonly string[];
}

/** Accumulates a summary of a backup's documents without retaining their keys. */
export class Contents {
  #first: BackupDocument | null = null;
  readonly #groups: Summary["groups"][number][] = [];

  /** Returns an error message if the document does not belong to this backup, otherwise null. */
  add(document: BackupDocument): string | null {
    this.#first ??= { ...document, groups: [] };
    if (document.federation !== this.#first.federation) return "belongs to a different federation than the first line";
    for (const { group, revision, taken_at, keys, leased_keys } of document.groups) {
      if (this.#groups.some((known) => known.group === group)) return `has group ${group} a second time`;
      this.#groups.push({ group, revision, taken_at, keys: keys.length, leased_keys });
    }
    return null;
  }

  summary(): Summary | null {
    if (!this.#first) return null;
    const { federation, created_at, federation_groups } = this.#first;
    const missing = federation_groups.filter((name) => !this.#groups.some(({ group }) => group === name));
    return { federation, created_at, groups: this.#groups, missing };
  }
}
