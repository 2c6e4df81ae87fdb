/** Finds the filters of clients that only one cluster meets. Hubs warn of them before a window, and the command asks. */
import { LABEL_NAMES } from "./cluster-labels.ts";

interface Offer {
  readonly version?: string | null | undefined;
  readonly tags?: readonly string[] | undefined;
}

/** The restrictions that a cluster meets through what its user has declared, such as "version 2". */
export function declaredRestrictions(
  { version, tags = [] }: Offer,
  label: (name: (typeof LABEL_NAMES)[number]) => string | null | undefined,
): string[] {
  return [
    ...(version ? [`version ${version}`] : []),
    ...tags.map((tag) => `tag ${tag}`),
    ...LABEL_NAMES.flatMap((name) => {
      const value = label(name);
      return value ? `${name} ${value.toLowerCase()}` : [];
    }),
  ];
}

/** Returns those of `own` that no other cluster meets, or their combination if no other cluster meets them together. */
export function unmetRestrictions<T>(
  own: readonly string[],
  others: readonly T[],
  metBy: (other: T) => readonly string[],
): string[] {
  const met = new Set<string>();
  for (const other of others) {
    const theirs = metBy(other);
    if (own.every((each) => theirs.includes(each))) return [];
    for (const each of theirs) met.add(each);
  }
  const unmet = own.filter((each) => !met.has(each));
  return unmet.length > 0 ? unmet : [own.join(" and ")];
}
