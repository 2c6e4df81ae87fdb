/** Keeps an apply from overwriting changes that its caller has not seen (SITE-33). */
import { type Refusal, refused } from "../base/problem.ts";
import { hash32 } from "../base/random.ts";
import type { SecretKeys } from "../base/wire/key-values.ts";
import { type Declaration, emptyDeclaration } from "../services/declaration/declaration.ts";
import { type Head, partsIn, type StoredVersion, unpack } from "../services/store/stored-form.ts";
import type { DeclarationChange } from "./answers.ts";
import { differenceOf } from "./difference.ts";

interface Edit {
  readonly present: Declaration;
  readonly wanted: Declaration;
  readonly changes: readonly DeclarationChange[];
}

type Field = DeclarationChange["fields"][number];

const MAX_NAMED = 20;
const DONE = { add: "added", change: "changed", remove: "removed" } as const;

/** The first part tells federations apart, and survives a restore. Numbers of versions can repeat after one. */
export function receiptOf({ cookie_key, versions }: Head, { version, applied_at } = versions[0]): string {
  return `${hash32(cookie_key)}.${version}.${Date.parse(applied_at)}`;
}

/** A caller without a receipt of this federation owns the file, unless `seen` has `always`. */
export function unseenAmong(
  { present, wanted, changes }: Edit,
  seen: readonly string[],
  head: Head,
  keys: SecretKeys,
): Refusal | null {
  const { namespace, versions, cookie_key } = head;
  const receipt = seen.find((each) => each.startsWith(`${hash32(cookie_key)}.`));
  const base = versions.find((each) => seen.includes(receiptOf(head, each))) ?? restoredFor(receipt, head);
  if ((!receipt && !seen.includes("always")) || base === versions[0]) return null;
  const stored = (version?: StoredVersion): Declaration => {
    const parts = version && partsIn(keys, namespace, version);
    return parts ? unpack(parts) : emptyDeclaration(namespace);
  };
  const known = stored(base);
  const ours = lookUp(changes);
  const edited = lookUp(base ? differenceOf(known, wanted) : []);
  // A file that contains a part of the latest change is newer than it, so its own new values are deliberate.
  const isPulled = differenceOf(stored(versions[1]), present).some((latest) =>
    latest.action === "change"
      ? latest.fields.some(({ field }) => edited.field(latest, field) && !ours.field(latest, field))
      : edited.entry(latest) && !ours.entry(latest),
  );
  const unseen = differenceOf(known, present).flatMap((theirs) => {
    const own = ours.entry(theirs);
    if (own?.action !== "change") return own ? `${subjectOf(theirs)} was ${DONE[theirs.action]}` : [];
    return theirs.fields.flatMap((set) => {
      const { field, to } = set;
      const next = ours.field(theirs, field);
      if (!next || (isPulled && edited.field(theirs, field)) || (base && keepsItems(set, next))) return [];
      return `${field} of ${subjectOf(theirs)} was ${to === null ? "removed" : `set to ${to}`}`;
    });
  });
  if (unseen.length === 0) return null;
  const [{ version, applied_at, applied_by }] = versions;
  const since = base ? `since your version ${base.version}` : "that you may not have seen";
  const more = unseen.length > MAX_NAMED ? `, and ${unseen.length - MAX_NAMED} more` : "";
  return refused(
    409,
    "changes_unseen",
    `This file would overwrite changes ${since}: ${unseen.slice(0, MAX_NAMED).join("; ")}${more}. Version ${version} was applied by ${applied_by || "an operator"} at ${applied_at}. Nothing was changed. Get the newer files from your team, or copy the changes from mpreg export --namespace ${namespace}. If the file is already based on them, or to discard them, run mpreg apply with --overwrite.`,
  );
}

/** A restore into a new federation keeps the backup's version. A folder that had that version or a later one knows it. */
function restoredFor(receipt: string | undefined, { versions }: Head): StoredVersion | undefined {
  const [, version, at] = receipt?.split(".") ?? [];
  const oldest = versions.at(-1) as StoredVersion;
  return Number(version) >= oldest.version && Number(at) < Date.parse(oldest.applied_at) ? oldest : undefined;
}

/** Whether a further edit of a list leaves all that `theirs` has added to it, and brings back nothing that it has removed. */
function keepsItems(theirs: Field, ours: Field): boolean {
  // Equal texts stand for secrets or pages that differ.
  if (theirs.to === null || theirs.to === ours.to) return false;
  const before = itemsOf(theirs.from);
  const after = itemsOf(theirs.to);
  const next = itemsOf(ours.to);
  const changed = [...before, ...after].filter((item) => before.has(item) !== after.has(item));
  return changed.length > 0 && changed.every((item) => after.has(item) === next.has(item));
}

function itemsOf(value: string | null): Set<string> {
  return new Set(value?.split(", "));
}

function lookUp(changes: readonly DeclarationChange[]) {
  const all = new Map(changes.map((change) => [subjectOf(change), change]));
  const entry = (like: DeclarationChange): DeclarationChange | undefined => all.get(subjectOf(like));
  const field = (like: DeclarationChange, name: string): Field | undefined =>
    entry(like)?.fields.find((each) => each.field === name);
  return { entry, field };
}

function subjectOf({ kind, name }: DeclarationChange): string {
  return `${kind} ${name}`;
}
