/**
 * The filters by which a request restricts its clusters. Tables and cache keys are derived from `FILTERS`, so a new
 * filter needs only a field of `Filters`, a field of `Traits` and an entry there.
 */

import { usableEndpoints } from "../../base/checks/endpoints.ts";
import { type ByLabel, byLabel, type LabelName, labelOf } from "../../base/cluster-labels.ts";
import { versionMatcher } from "../../base/input/version-range.ts";
import { areAllDirect, isDirect, isTunnelled } from "../../base/network/endpoint-address.ts";
import { type ClusterRecord, packedCluster } from "../../base/wire/catalog.ts";
import type { RuleName } from "./admission.ts";
import type { Candidate } from "./candidate-table.ts";

/** A required label accepts only the clusters that declare it, in any letter case. */
export interface Filters extends Partial<ByLabel<string | null>> {
  /** A semver range. Null accepts any service, including one without a version. */
  readonly version: string | null;
  /** The service must have all of these tags. */
  readonly tags: readonly string[];
  /** Accept only the clusters of this region, given in lower case. */
  readonly region?: string | null;
  /** True if the asker forwards the request itself, and may use tunnels. A client cannot reach a tunnelled cluster. */
  readonly tunnels?: boolean;
  /** Set by a name server, which needs an address of this family. */
  readonly family?: "any" | "ipv4";
}

/** The attribute of a candidate that each filter examines. */
interface Traits extends ByLabel<string | undefined> {
  readonly version: string | null;
  readonly tags: readonly string[];
  readonly region: string;
  readonly tunnels: boolean;
  readonly family: "ipv4" | "ipv6" | null;
}

/**
 * Each trait of `count` candidates, because an object for each candidate would take three times the memory. A trait that all
 * of them share has a single entry.
 */
export interface TraitColumns {
  readonly count: number;
  readonly columns: { readonly [Name in keyof Traits]: readonly Traits[Name][] };
}

interface Filter<Wanted, Trait> {
  readonly rule: RuleName;
  read(candidate: Candidate): Trait;
  accept(wanted: Wanted): (trait: Trait) => boolean;
}

type FilterOf<Name extends keyof Filters> = Filter<Filters[Name], Traits[Name]>;

/** The first filter that refuses a candidate gives the reason. */
const FILTERS: { readonly [Name in keyof Required<Filters>]: FilterOf<Name> } = {
  version: {
    rule: "version",
    read: ({ offered }) => offered.version,
    accept: (wanted) => (wanted === null ? () => true : (versionMatcher(wanted) ?? (() => false))),
  },
  tags: {
    rule: "tags",
    read: ({ offered }) => offered.tags,
    accept: (wanted) => (tags) => wanted.every((tag) => tags.includes(tag)),
  },
  ...byLabel(labelFilter),
  region: {
    rule: "excluded",
    read: ({ cluster }) => cluster.record.region.toLowerCase(),
    accept: (wanted) => (region) => !wanted || region === wanted,
  },
  tunnels: {
    rule: "tunnel",
    read: ({ cluster }) => !hasUsualEndpoints(cluster.record) && isTunnelled(cluster.record),
    accept: (hasTunnels) => (needsTunnel) => hasTunnels || !needsTunnel,
  },
  family: {
    rule: "excluded",
    read({ cluster, offered }) {
      if (hasUsualEndpoints(cluster.record)) return "ipv4";
      const direct = usableEndpoints(cluster.record, offered.name).filter(({ url }) => isDirect(url));
      if (direct.length === 0) return null;
      return direct.some(({ url }) => isDirect(url, true)) ? "ipv4" : "ipv6";
    },
    accept: (wanted) => (family) => !wanted || (wanted === "any" ? family !== null : family === wanted),
  },
};

function labelFilter(name: LabelName): Filter<string | null | undefined, string | undefined> {
  return {
    rule: name,
    read: ({ cluster }) => labelOf(cluster.record, name)?.toLowerCase(),
    // Fail closed: a cluster without the label matches no value.
    accept:
      (wanted = null) =>
      (label) =>
        wanted === null || label === wanted.toLowerCase(),
  };
}

/** Reads the encoded endpoints, because decoding them takes longer than all else in a table's row. An empty list has one byte. */
function hasUsualEndpoints(record: ClusterRecord): boolean {
  const encoded = packedCluster.peek(record, "endpoints") ?? "";
  return encoded.length > 1 && areAllDirect(encoded);
}

const NAMES = Object.keys(FILTERS) as readonly (keyof Filters)[];

export function readTraits(candidates: readonly Candidate[]): TraitColumns {
  const columns = NAMES.map((name) => {
    const column = candidates.map((candidate) => FILTERS[name].read(candidate));
    return [name, column.every((trait) => trait === column[0]) ? column.slice(0, 1) : column];
  });
  return { count: candidates.length, columns: Object.fromEntries(columns) };
}

function traitAt<Name extends keyof Traits>({ columns }: TraitColumns, name: Name, at: number): Traits[Name] {
  return columns[name][columns[name].length === 1 ? 0 : at] as Traits[Name];
}

/** The traits by which a split divides its clusters. */
export function releaseAt(traits: TraitColumns, at: number): Pick<Traits, "version" | "tags"> {
  return { version: traitAt(traits, "version", at), tags: traitAt(traits, "tags", at) };
}

/** No filter tells candidates with the same key apart. */
export function traitsKey(candidate: Candidate): string {
  return JSON.stringify(NAMES.map((name) => FILTERS[name].read(candidate)));
}

/** Filters with the same key accept the same candidates. Every decision builds it, so absent filters cost nothing. */
export function filtersKey(filters: Filters): string {
  let key = "";
  for (const name of NAMES) {
    const wanted = filters[name] ?? null;
    if (wanted === null || (typeof wanted === "object" && wanted.length === 0)) continue;
    key += wanted === true ? name : name + JSON.stringify(wanted);
  }
  return key;
}

/** The filters that a request names, without those that only say which addresses its sender can reach. */
export function namedBy({ family: _, ...filters }: Filters): Filters {
  return { ...filters, tunnels: true };
}

/** Returns the rule that refuses each combination of traits, or null. */
export function applyFilters(traits: TraitColumns, filters: Filters): (RuleName | null)[] {
  const rules = new Array<RuleName | null>(traits.count).fill(null);
  NAMES.forEach(<Name extends keyof Filters>(name: Name): void => {
    const { rule, accept }: FilterOf<Name> = FILTERS[name];
    const accepts = accept(filters[name]);
    for (let at = 0; at < traits.count; at++) rules[at] ??= accepts(traitAt(traits, name, at)) ? null : rule;
  });
  return rules;
}
