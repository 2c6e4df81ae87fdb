/** The backup document. A backup file contains one such document per line. */

import { z } from "@hono/zod-openapi";
import { checkFields } from "../../../../../hub-core/base/input/http-schemas.ts";
import type { Reply } from "../../../../../hub-core/base/problem.ts";
import { MAX_PLANS, MAX_WINDOWS } from "../../../../../hub-core/base/wire/decisions.ts";
import { PROPOSAL_KINDS } from "../../../../../hub-core/base/wire/log.ts";
import { registrationSchema } from "../../../../../hub-core/catalog/registry/index.ts";
import { httpUrlSchema, idSchema } from "../../../filters/http/index.ts";
import type { HubContext } from "../../../hub-client/index.ts";
import { maintenanceSchema, windowSchema } from "../../catalog/clusters/index.ts";
import { keySchema } from "../../keys/state/index.ts";
import { voteSchema } from "../consensus/index.ts";
import type { Write } from "./retries.ts";

export const FORMAT = "mpreg-backup";
/** The parts of a backup that belong to no group. */
export const SECTION_NAMES = ["clusters", "eventual_keys"] as const;
export type SectionName = (typeof SECTION_NAMES)[number];

const groupName = z.string().min(1).max(128);
/** Passes the value through unchanged. Zod would copy objects and drop a `__proto__` key. */
const value = z
  .custom<unknown>((given) => given !== undefined, "is missing: any JSON")
  .openapi({ type: ["object", "array", "string", "number", "boolean", "null"] });

const proposalBackupSchema = z
  .object({
    proposal_id: idSchema,
    kind: z.enum(PROPOSAL_KINDS),
    key: keySchema,
    value,
    expect: z
      .object({ version: z.int().min(0), is_met: z.boolean() })
      .optional()
      .openapi({ description: "The version that the key must have, and whether the key in this backup has it" }),
    threshold: z.number().min(0).max(1),
    expires_at: z.iso.datetime(),
    voters: z.int().openapi({ description: "Number of hubs that may vote" }),
    votes: z.array(voteSchema.extend({ hub_id: idSchema })).openapi({ description: "The votes that operators cast" }),
  })
  .openapi("ProposalBackup");
export type ProposalBackup = z.output<typeof proposalBackupSchema>;

export const MAX_SAVED_CLOSURES = 50;
export const MAX_SAVED_PAUSES = 50;
const closureSchema = z
  .object({ host: z.string().max(255), since: z.iso.datetime(), pass: z.string().regex(/^\w{1,64}$/) })
  .openapi({ description: "A site in maintenance" });

const pauseSchema = z
  .object({ host: z.string().max(255), revision: z.int().min(0) })
  .openapi({ description: "A host whose DNS records are paused" });

const markSchema = z
  .object({
    address: z.string(),
    id: z.string(),
    service: z.string(),
    version: z.string().nullable(),
    role: z.enum(["active", "standby", "stopped", "replaced", "trial", "drained", "renamed"]),
  })
  .openapi({ description: "The role of an endpoint that the sites file no longer has" });

const partSchema = z
  .object({
    has: z.enum(["names", "values", "proposals", "decisions"]).openapi({
      description:
        "`names` lists all keys of a range, whose values are ignored. `values` has some keys to write. `proposals` has some proposals and no keys. `decisions` has all keys and proposals under `mpreg/`, which the others leave out",
    }),
    after: z.string().optional().openapi({ description: "The range begins after this key. Default: at the first" }),
    last: z.string().optional().openapi({ description: "The range ends with this key. Default: with the last" }),
    proposal_ids: z
      .array(idSchema)
      .optional()
      .openapi({ description: "The proposals of all parts. Only a part with this list withdraws others" }),
  })
  .openapi({ description: "In a restore, marks a part of a large group. It needs `version` 3" });

export const groupBackupSchema = z
  .object({
    group: groupName,
    revision: z.int().min(0).openapi({ description: "The group's revision at the time of the snapshot" }),
    taken_at: z.iso.datetime(),
    keys: z.array(z.object({ key: z.string().min(1), value })),
    leased_keys: z
      .int()
      .openapi({ description: "Number of keys omitted because they are attached to a lease, such as locks" }),
    proposals: z
      .array(proposalBackupSchema)
      .optional()
      .openapi({ description: "The pending proposals. Absent if an older build read the group" }),
    declarations: z
      .array(
        z.object({
          version: z.int().min(1),
          declaration: value,
          marks: z.array(markSchema).max(1_000).readonly().optional(),
          cookie_key: z.string().min(1).max(128).optional(),
          closures: z.array(closureSchema).max(MAX_SAVED_CLOSURES).readonly().optional(),
          pauses: z.array(pauseSchema).max(MAX_SAVED_PAUSES).readonly().optional(),
        }),
      )
      .optional()
      .openapi({ description: "The sites of each namespace, with their secrets. Only in the group `global`" }),
    canaries: z
      .array(value)
      .optional()
      .openapi({ description: "The canary of each service. Only in the group `global`" }),
    part: partSchema.optional(),
  })
  .openapi("GroupBackup");
export type GroupBackup = z.output<typeof groupBackupSchema>;

export const askedPageSchema = z
  .strictObject({
    group: groupName,
    cursor: z.string().min(1).optional().openapi({ description: "The `next_cursor` of the previous page" }),
    since: z.int().min(0).optional().openapi({ description: "The `revision` of the previous page" }),
  })
  .refine(({ cursor, since }) => (cursor === undefined) === (since === undefined), {
    path: ["since"],
    message: "belongs with `cursor`: send both or neither",
  });
export type AskedPage = z.output<typeof askedPageSchema>;

export const groupPageSchema = z
  .object({
    updates: z
      .array(
        z.object({
          key: z.string(),
          value: value.optional(),
          version: z.int().optional(),
          is_leased: z.literal(true).optional(),
        }),
      )
      .openapi({ description: "Each replaces the earlier ones of its key. Save only the keys that have a value" }),
    proposals: z
      .array(proposalBackupSchema.extend({ expect: z.object({ version: z.int().min(0) }).optional() }))
      .optional()
      .openapi({ description: "The next pending proposals, newest first. They follow the keys" }),
    revision: z.int().openapi({ description: "All keys so far have their values of this revision" }),
    next_cursor: z.string().nullable(),
    rest: groupBackupSchema
      .pick({ taken_at: true, declarations: true, canaries: true })
      .extend({
        log_ends: z.record(z.string(), z.int().min(0)),
      })
      .optional()
      .openapi({ description: "The other contents of the group's backup. Only on the last page" }),
  })
  .openapi("GroupPage");
export type GroupPage = z.output<typeof groupPageSchema>;
export type PagedProposal = NonNullable<GroupPage["proposals"]>[number];

// A page's checksum depends on the order of the fields, which must therefore be that of a cluster's answer.
const { interval_ms: _interval, timeout_ms: _timeout, ...checkOptions } = checkFields;

const windows = z.array(windowSchema).max(MAX_PLANS * MAX_WINDOWS);

export const clusterBackupSchema = z
  .object({
    registration: registrationSchema.extend({
      // These times may be defaults from the configuration, which allows more than a registration does.
      health_check: z
        .object({ url: httpUrlSchema, interval_ms: z.int().min(1), timeout_ms: z.int().min(1), ...checkOptions })
        .optional(),
    }),
    draining: z.boolean(),
    // `nullable()` on a named schema would be described as an object that is never null.
    maintenance: z.union([maintenanceSchema, z.null()]),
    declared: z
      .literal(true)
      .optional()
      .openapi({ description: "A sites file declares the cluster, so only its drain and window are restored" }),
    windows: windows
      .optional()
      .openapi({ description: "The entry of `cluster_windows`. Without it, `maintenance` is absolute" }),
  })
  .openapi("ClusterBackup");
export type ClusterBackup = z.output<typeof clusterBackupSchema>;

const field = z.string().min(1).optional().openapi({ description: "The name of the field, if the key is a map" });
const eventualKeyBackupSchema = z
  .object({
    key: z.string().min(1),
    content: z
      .array(
        z.discriminatedUnion("type", [
          z.object({ type: z.enum(["lww", "mv", "set"]), field, values: z.array(value).min(1) }),
          z.object({ type: z.literal("counter"), field, values: z.array(z.int()).min(1) }),
        ]),
      )
      .min(1)
      .openapi({
        description:
          "`values` are concurrent versions from oldest to newest, a set's elements, or a counter's summands",
      }),
  })
  .openapi("EventualKeyBackup");

function pageSchema<Entry extends z.ZodType>(entry: Entry) {
  return z.object({
    cursor: z.string().nullable().openapi({ description: "The page begins after this id. Null on the first page" }),
    next_cursor: z.string().nullable().openapi({ description: "The page ends with this id. Null on the last page" }),
    entries: z.array(entry),
    left_out: z
      .int()
      .openapi({ description: "Number of clusters omitted because they register themselves or are declared" }),
    failed_hubs: z.array(z.string()).openapi({ description: "Hubs whose latest writes may be missing" }),
    missing_hubs: z
      .array(z.string())
      .optional()
      .openapi({ description: "The failed hubs of which any writes may be missing. The backup is then partial" }),
    checksum: z.string().openapi({ description: "SHA-256 of `[cursor, next_cursor, entries]` as JSON without spaces" }),
  });
}
export type Page<Entry> = z.output<ReturnType<typeof pageSchema<z.ZodType<Entry>>>>;

const logEnds = z.record(z.string(), z.int().min(0)).optional();

export const backupSchema = z
  .object({
    format: z.literal(FORMAT),
    version: z.literal([1, 2, 3]).openapi({
      description: "2 if the request named `sections`, and 3 for a `part`. Builds that would skip those refuse it",
    }),
    federation: z.string(),
    federation_groups: z
      .array(groupName)
      .openapi({ description: "All groups of the federation. `groups` may contain a subset" }),
    created_at: z.iso.datetime(),
    groups: z.array(groupBackupSchema),
    checksum: z.string().openapi({ description: "SHA-256 of `groups` as JSON without spaces" }),
    log_ends: logEnds.openapi({ description: "How far the hubs of `groups` have written clusters and eventual keys" }),
    clusters: pageSchema(clusterBackupSchema).optional(),
    cluster_windows: z
      .object({
        entries: z.array(z.object({ cluster_id: z.string(), windows })),
        checksum: z.string().openapi({ description: "SHA-256 of `entries` as JSON without spaces" }),
      })
      .optional()
      .openapi({ description: "All maintenance windows of the entries in `clusters`" }),
    eventual_keys: pageSchema(eventualKeyBackupSchema).optional(),
    declared_clusters: z.array(clusterBackupSchema).optional().openapi({
      description:
        "In a restore in parts, send the `declared` entries of `clusters` with the group `global`. They then start with their drain",
    }),
  })
  .openapi("Backup");
export type Backup = z.output<typeof backupSchema>;

export const askedSchema = z
  .strictObject({
    groups: z.array(groupName).max(512).optional().openapi({ description: "The groups to back up. Default: all" }),
    sections: z.array(z.enum(SECTION_NAMES)).max(SECTION_NAMES.length).optional().openapi({
      description: "Return one page of each of these. By default, both come in full with the group `global`",
    }),
    without: z
      .array(groupName)
      .max(512)
      .optional()
      .openapi({ description: "Return the sections even if these regions are unreachable" }),
    log_ends: logEnds.openapi({
      description: "Those of all groups. The sections then have every write that was made before them",
    }),
    cursor: z.string().min(1).optional().openapi({ description: "The `next_cursor` of the section's previous page" }),
  })
  .refine(({ sections, cursor }) => cursor === undefined || sections?.length === 1, {
    path: ["cursor"],
    message: "needs exactly one section in `sections`",
  });
export type BackupChoices = z.output<typeof askedSchema>;

export const restoreQuerySchema = z.object({
  check: z
    .literal("only")
    .optional()
    .openapi({ description: "Validate the restore and report its effect without writing" }),
  replace: z.literal("everything").optional().openapi({
    description: "Overwrite what differs from the backup, and delete what is not in it",
  }),
  ignore_clock: z.literal("true").optional().openapi({
    description: "Restore versions that are ahead of the clock, although fencing tokens may then repeat",
  }),
  take_over: z.literal("true").optional().openapi({
    description: "Let the hubs change the existing DNS records of the backup's hosts",
  }),
});

/** A feature's data in the backup of the group `global`. */
export interface BackupPart {
  take(c: HubContext): Promise<Reply<Pick<GroupBackup, "declarations" | "canaries">>>;
  /** A restore neither compares nor deletes such a key, and sends `keyWrites` for it. */
  ownsKey(key: string): boolean;
  keyWrites(c: HubContext, saved: GroupBackup): Reply<Write[]>;
  /** Runs after the keys and the proposals. */
  restore(
    c: HubContext,
    backup: Backup,
    saved: GroupBackup,
    options: RestoreOptions,
  ): Promise<Reply<RestoredDeclarations>>;
}

export interface RestoreOptions {
  readonly feature: BackupPart | undefined;
  readonly replace: boolean;
  /** Report what would be done without writing. */
  readonly check: boolean;
  readonly takeOver: boolean;
  readonly ignoreClock: boolean;
}

const lostSchema = z
  .object({ count: z.int(), names: z.array(z.string()) })
  .optional()
  .openapi({
    description: "In a check with `replace`, the number and the first names of what would be overwritten or deleted",
  });

const countsSchema = z.object({
  entries: z.int(),
  written: z.int(),
  deleted: z.int(),
  lost: lostSchema,
  ended: z.int().openapi({ description: "Number of proposals or maintenance windows that ended after the backup" }),
});

export type RestoredDeclarations = z.output<typeof countsSchema>;

const restoredEntriesSchema = countsSchema.extend({
  kept: z.int().openapi({ description: "Number of clusters that stay different from the backup" }),
});
export type RestoredEntries = z.output<typeof restoredEntriesSchema>;

const restoredProposalsSchema = countsSchema.extend({
  votes_not_cast: z.int().openapi({ description: "Number of operators' votes that could not be cast again" }),
});
export type RestoredProposals = z.output<typeof restoredProposalsSchema>;

const restoredGroupSchema = z.object({
  group: z.string(),
  revision: z.int(),
  keys: z.int(),
  written: z.int().openapi({ description: "Number of keys written. The others already had the right value" }),
  deleted: z.int(),
  lost: lostSchema,
  kept_splits: z.array(z.string()).optional().openapi({ description: "The services whose present split stays" }),
  proposals: restoredProposalsSchema.optional(),
  declarations: countsSchema.optional().openapi({ description: "Counts namespaces with sites" }),
});
export type RestoredGroup = z.output<typeof restoredGroupSchema>;
export const restoredSchema = z
  .object({
    groups: z.array(restoredGroupSchema),
    clusters: restoredEntriesSchema.optional(),
    eventual_keys: restoredEntriesSchema.optional(),
  })
  .openapi("Restored");
export type Restored = z.output<typeof restoredSchema>;

export function checksumOfPage({
  cursor,
  next_cursor,
  entries,
}: Pick<Page<unknown>, "cursor" | "next_cursor" | "entries">): Promise<string> {
  return checksumOf([cursor, next_cursor, entries]);
}

export async function checksumOf(data: readonly unknown[]): Promise<string> {
  const digest = await crypto.subtle.digest("SHA-256", new TextEncoder().encode(JSON.stringify(data)));
  return new Uint8Array(digest).toHex();
}
