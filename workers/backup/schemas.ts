/** The backup document. A backup file contains one such document per line. */
import { z } from "@hono/zod-openapi";

export const FORMAT = "mpreg-backup";
export const VERSION = 1;
/** Maximum size of one document: a full group plus JSON overhead. */
export const MAX_BACKUP_BYTES = 24 * 1_024 * 1_024;

const groupName = z.string().min(1).max(128);
/** Passes the value through unchanged. Zod would copy objects and drop a `__proto__` key. */
const value = z
  .custom<unknown>((given) => given !== undefined, "is missing: any JSON")
  .openapi({ type: ["object", "array", "string", "number", "boolean", "null"] });

export const groupBackupSchema = z
  .object({
    group: groupName,
    revision: z.int().min(0).openapi({ description: "The group's revision at the time of the snapshot" }),
    taken_at: z.iso.datetime(),
    keys: z.array(z.object({ key: z.string().min(1), value })),
    leased_keys: z
      .int()
      .openapi({ description: "Number of keys omitted because they are attached to a lease, such as locks" }),
  })
  .openapi("GroupBackup");
export type GroupBackup = z.output<typeof groupBackupSchema>;

export const backupSchema = z
  .object({
    format: z.literal(FORMAT),
    version: z.literal(VERSION),
    federation: z.string(),
    federation_groups: z
      .array(groupName)
      .openapi({ description: "All groups of the federation. `groups` may contain a subset" }),
    created_at: z.iso.datetime(),
    groups: z.array(groupBackupSchema),
    checksum: z.string().openapi({ description: "SHA-256 of `groups` as JSON without spaces" }),
  })
  .openapi("Backup");
export type Backup = z.output<typeof backupSchema>;

export const askedSchema = z.strictObject({
  groups: z.array(groupName).max(512).optional().openapi({ description: "The groups to back up. Default: all" }),
});

export const restoreQuerySchema = z.object({
  check: z
    .literal("only")
    .optional()
    .openapi({ description: "Validate the restore and report its effect without writing" }),
  replace: z.literal("everything").optional().openapi({
    description: "Restore even if other keys exist. Keys that are not in the backup are deleted",
  }),
});

const restoredGroupSchema = z.object({
  group: z.string(),
  revision: z.int(),
  keys: z.int(),
  written: z.int().openapi({ description: "Number of keys written. The others already had the right value" }),
  deleted: z.int(),
});
export type RestoredGroup = z.output<typeof restoredGroupSchema>;
export const restoredSchema = z.object({ groups: z.array(restoredGroupSchema) }).openapi("Restored");

export async function checksumOf(groups: readonly GroupBackup[]): Promise<string> {
  const digest = await crypto.subtle.digest("SHA-256", new TextEncoder().encode(JSON.stringify(groups)));
  return [...new Uint8Array(digest)].map((byte) => byte.toString(16).padStart(2, "0")).join("");
}
