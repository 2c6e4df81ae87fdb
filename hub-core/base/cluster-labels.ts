/**
 * A label is a name that a cluster declares and a route can require, as in `jurisdiction=eu`. Its field in registrations,
 * files and answers, its filter, and its parameter, header, flag and annotation are all derived from `CLUSTER_LABELS`.
 */
import type { ClusterRecord } from "./wire/catalog.ts";

interface ClusterLabel {
  readonly example: string;
  /** Describes the key of a declared cluster. */
  readonly meaning: string;
  /** Describes the flag of `mpreg route`. */
  readonly flagHelp: string;
  /** Completes a sentence about a cluster that the filter has removed. */
  readonly mismatch: string;
}

/** A name is one word in lower case, because parameters, headers and flags would each join several words differently. */
export const CLUSTER_LABELS = {
  jurisdiction: {
    example: "eu",
    meaning: "The legal area in which the cluster runs",
    flagHelp: "the jurisdiction that the cluster must be in",
    mismatch: "is outside the jurisdiction",
  },
} satisfies Record<string, ClusterLabel>;

export type LabelName = keyof typeof CLUSTER_LABELS;
export type ByLabel<T> = { readonly [Name in LabelName]: T };
export type GivenLabels = Partial<ByLabel<string | undefined>>;

export const LABEL_NAMES = Object.keys(CLUSTER_LABELS) as readonly LabelName[];

/** Returns an object with one entry for each label. */
export function byLabel<T>(entryOf: (name: LabelName) => T): ByLabel<T> {
  const entries = {} as Record<LabelName, T>;
  for (const name of LABEL_NAMES) entries[name] = entryOf(name);
  return entries;
}

/** Only `jurisdiction` is older than the extension. Another label compiles once it is in `extensionFields`. */
export function labelOf(record: ClusterRecord, name: LabelName): string | null {
  return name === "jurisdiction" ? record.jurisdiction : record.extension[name];
}

export function withLabels(record: ClusterRecord, given: GivenLabels): ClusterRecord {
  const { jurisdiction, ...others } = byLabel((name) => given[name] ?? null);
  // Stored copies of the catalog recognise the default extension by its identity.
  const isSame = Object.entries(others).every(([name, value]) => value === labelOf(record, name as LabelName));
  return { ...record, jurisdiction, extension: isSame ? record.extension : { ...record.extension, ...others } };
}
