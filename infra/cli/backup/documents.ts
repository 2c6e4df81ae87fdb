/** Validates backup documents and checks that a set of them is complete. */
import { createHash } from "node:crypto";
import { z } from "zod";
import { parseExactly } from "../../../hub-core/base/json/exact-json.ts";

export const SECTION_NAMES = ["clusters", "eventual_keys"] as const;
export type SectionName = (typeof SECTION_NAMES)[number];

const key = z.object({ key: z.string(), value: z.custom<unknown>((value) => value !== undefined) });
const proposal = z.looseObject({ proposal_id: z.string(), kind: z.string(), key: z.string(), expires_at: z.string() });
const declaration = z.looseObject({
  namespace: z.string(),
  sites: z.array(z.unknown()),
  services: z.array(z.looseObject({ clusters: z.array(z.unknown()) })),
  notifications: z.array(z.looseObject({})).optional(),
  dns: z.looseObject({}).optional(),
});
const hosts = z.array(z.looseObject({ host: z.string() })).optional();

const groupSchema = z.looseObject({
  group: z.string(),
  revision: z.int(),
  taken_at: z.iso.datetime(),
  keys: z.array(key),
  leased_keys: z.int(),
  proposals: z.array(proposal).optional(),
  declarations: z.array(z.looseObject({ declaration, closures: hosts, pauses: hosts })).optional(),
  canaries: z.array(z.looseObject({ namespace: z.string(), service: z.string() })).optional(),
});

const cluster = z.looseObject({
  registration: z.looseObject({ cluster_id: z.string(), region: z.string().optional() }),
  draining: z.boolean(),
  maintenance: z.looseObject({ ends_at: z.string() }).nullable(),
});
const windows = z.array(z.looseObject({ ends_at: z.string() }));
const page = {
  cursor: z.string().nullable(),
  next_cursor: z.string().nullable(),
  left_out: z.int(),
  failed_hubs: z.array(z.string()),
  missing_hubs: z.array(z.string()).optional(),
  checksum: z.string(),
};

const documentSchema = z.looseObject({
  format: z.literal("mpreg-backup"),
  version: z.literal([1, 2], { error: "unsupported format version: use the version of mpreg that wrote it" }),
  federation: z.string(),
  federation_groups: z.array(z.string()),
  /** Only in a partial backup. */
  unreachable_groups: z.array(z.string()).optional(),
  created_at: z.iso.datetime(),
  groups: z.array(groupSchema),
  checksum: z.string(),
  log_ends: z.record(z.string(), z.int()).optional(),
  clusters: z.looseObject({ ...page, entries: z.array(cluster) }).optional(),
  cluster_windows: z
    .object({ entries: z.array(z.object({ cluster_id: z.string(), windows })), checksum: z.string() })
    .optional(),
  eventual_keys: z.looseObject({ ...page, entries: z.array(z.looseObject({ key: z.string() })) }).optional(),
});
export type BackupDocument = z.output<typeof documentSchema>;
type Page = NonNullable<BackupDocument[SectionName]>;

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
  const document = value as BackupDocument;
  const pages = SECTION_NAMES.flatMap((name) => document[name] ?? []);
  const { cluster_windows: listed } = document;
  const isIntact =
    (!listed || checksumOf(listed.entries) === listed.checksum) &&
    checksumOf(document.groups) === document.checksum &&
    pages.every((one) => checksumOfPage(one) === one.checksum);
  return isIntact ? document : "was modified: its checksum does not match";
}

/** Removes the groups and clusters of the named regions, and updates the checksums. Returns null if nothing remains. */
export function withoutRegions(document: BackupDocument, regions: readonly string[]): BackupDocument | null {
  const groups = document.groups.filter(({ group }) => !regions.includes(group));
  if (groups.length === 0 && !hasSections(document)) return null;
  const kept = { ...document, groups, checksum: checksumOf(groups) };
  if (!document.clusters) return kept;
  const entries = document.clusters.entries.filter(({ registration }) => !regions.includes(registration.region ?? ""));
  const clusters = { ...document.clusters, entries };
  return { ...kept, clusters: { ...clusters, checksum: checksumOfPage(clusters) } };
}

type SavedCluster = z.output<typeof cluster> & { readonly windows?: z.output<typeof windows> };

/** Returns the document's clusters, each with its windows. */
export function clustersIn({ clusters, cluster_windows }: BackupDocument): SavedCluster[] {
  const byId = new Map(cluster_windows?.entries.map(({ cluster_id, windows }) => [cluster_id, { windows }]));
  return clusters?.entries.map((entry) => ({ ...entry, ...byId.get(entry.registration.cluster_id) })) ?? [];
}

export function hasSections(document: Partial<Record<SectionName, unknown>>): boolean {
  return SECTION_NAMES.some((name) => document[name] !== undefined);
}

function checksumOfPage({ cursor, next_cursor, entries }: Page): string {
  return checksumOf([cursor, next_cursor, entries]);
}

export function checksumOf(data: unknown): string {
  return createHash("sha256").update(JSON.stringify(data)).digest("hex");
}

/** Null marks what the backup does not cover, because an older build took it. */
export interface Summary {
  readonly federation: string;
  readonly created_at: string;
  readonly groups: readonly {
    readonly group: string;
    readonly revision: number;
    readonly taken_at: string;
    readonly keys: number;
    readonly leased_keys: number;
    readonly proposals: number | null;
  }[];
  readonly sites: number | null;
  readonly declared_clusters: number;
  readonly canaries: number | null;
  readonly clusters: number | null;
  /** Number of clusters that are left out, because they register themselves again or a sites file declares them. */
  readonly heartbeat_clusters: number;
  readonly eventual_keys: number | null;
  /** Hubs that had failed, so that their latest clusters and eventual keys may be missing. */
  readonly failed_hubs: readonly string[];
  /** The failed hubs of which a partial backup may lack any clusters and eventual keys. */
  readonly missing_hubs: readonly string[];
  /** Regions whose strong keys and proposals a partial backup lacks. */
  readonly unreachable_groups: readonly string[];
  /** Groups and sections that the backup should have and lacks. */
  readonly missing: readonly string[];
}

export function isEmpty({ groups, sites, declared_clusters, clusters, eventual_keys }: Summary): boolean {
  return !(sites || declared_clusters || clusters || eventual_keys || groups.some(({ keys }) => keys > 0));
}

/** Accumulates a summary of a backup's documents without retaining their keys. */
export class Contents {
  #first: Pick<BackupDocument, "version" | "federation" | "federation_groups" | "created_at"> | null = null;
  readonly #groups: Summary["groups"][number][] = [];
  readonly #sections = new Map<SectionName, { readonly entries: number; readonly nextCursor: string | null }>();
  readonly #failedHubs = new Set<string>();
  readonly #missingHubs = new Set<string>();
  #unreachable: readonly string[] = [];
  #leftOut = 0;
  #sites: number | null = null;
  #declaredClusters = 0;
  #canaries: number | null = null;

  /** Returns an error message if the document does not belong to this backup, otherwise null. */
  add(document: BackupDocument): string | null {
    const { version, federation, federation_groups, created_at } = document;
    this.#first ??= { version, federation, federation_groups, created_at };
    if (federation !== this.#first.federation) return "belongs to a different federation than the first line";
    this.#unreachable = document.unreachable_groups ?? this.#unreachable;
    for (const { group, revision, taken_at, keys, leased_keys, proposals, declarations, canaries } of document.groups) {
      if (this.#groups.some((known) => known.group === group)) return `has group ${group} a second time`;
      if (declarations) this.#sites = declarations.reduce((sum, { declaration }) => sum + declaration.sites.length, 0);
      for (const { clusters } of declarations?.flatMap(({ declaration }) => declaration.services) ?? [])
        this.#declaredClusters += clusters.length;
      if (canaries) this.#canaries = canaries.length;
      const counts = { keys: keys.length, leased_keys, proposals: proposals?.length ?? null };
      this.#groups.push({ group, revision, taken_at, ...counts });
    }
    for (const name of SECTION_NAMES) {
      const page = document[name];
      if (page && !this.#addPage(name, page)) return `lacks a page of ${name}, or has one a second time`;
    }
    return null;
  }

  /** Returns false if the page does not begin where the previous one ended. */
  #addPage(
    name: SectionName,
    { cursor, next_cursor, entries, left_out, failed_hubs, missing_hubs = [] }: Page,
  ): boolean {
    const before = this.#sections.get(name);
    if (before ? cursor === null || cursor !== before.nextCursor : cursor !== null) return false;
    this.#sections.set(name, { entries: (before?.entries ?? 0) + entries.length, nextCursor: next_cursor });
    this.#leftOut += left_out;
    for (const hub of failed_hubs) this.#failedHubs.add(hub);
    for (const hub of missing_hubs) this.#missingHubs.add(hub);
    return true;
  }

  summary(): Summary | null {
    if (!this.#first) return null;
    const { version, federation, created_at, federation_groups } = this.#first;
    const named = [...this.#groups.map(({ group }) => group), ...this.#unreachable];
    const groups = federation_groups.filter((name) => !named.includes(name));
    const expected = version === 2 || this.#sections.size > 0 ? SECTION_NAMES : [];
    return {
      federation,
      created_at,
      groups: this.#groups,
      sites: this.#sites,
      declared_clusters: this.#declaredClusters,
      canaries: this.#canaries,
      clusters: this.#sections.get("clusters")?.entries ?? null,
      heartbeat_clusters: this.#leftOut,
      eventual_keys: this.#sections.get("eventual_keys")?.entries ?? null,
      failed_hubs: [...this.#failedHubs],
      missing_hubs: [...this.#missingHubs],
      unreachable_groups: this.#unreachable,
      missing: [...groups, ...expected.filter((name) => this.#sections.get(name)?.nextCursor !== null)],
    };
  }
}
