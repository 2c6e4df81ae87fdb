/** Compares two backups key by key. */
import type { BackupDocument } from "./documents.ts";

export interface Difference {
  readonly group: string;
  readonly key: string;
  readonly what: "missing" | "different" | "surplus";
}

export interface Comparison {
  readonly keys: number;
  readonly differences: readonly Difference[];
}

const GLOBAL = "global";
/** Prefix of federation decisions, which hubs copy from the global group to the other groups. */
const DECIDED = "mpreg/";
const REVOKED = "mpreg/revoked/";

export async function compare(
  wanted: AsyncIterable<BackupDocument>,
  restored: AsyncIterable<BackupDocument>,
): Promise<Comparison> {
  const now = Date.now();
  const expected = await fingerprints(wanted, now);
  const found = await fingerprints(restored, now);
  const differences: Difference[] = [];
  for (const [name, value] of expected) {
    if (found.get(name) === value) continue;
    differences.push({ ...placeOf(name), what: found.has(name) ? "different" : "missing" });
  }
  for (const name of found.keys()) if (!expected.has(name)) differences.push({ ...placeOf(name), what: "surplus" });
  return { keys: expected.size, differences };
}

async function fingerprints(
  documents: AsyncIterable<BackupDocument>,
  now: number,
): Promise<ReadonlyMap<string, string>> {
  const all = new Map<string, string>();
  for await (const { groups } of documents) {
    for (const { group, keys } of groups) {
      for (const { key, value } of keys) {
        if (key.startsWith(REVOKED) && isOver(value, now)) continue;
        if (group === GLOBAL || !key.startsWith(DECIDED)) all.set(`${group} ${key}`, JSON.stringify(value));
      }
    }
  }
  return all;
}

/** Whether a revocation has expired. Hubs delete those, so they do not count as differences. */
function isOver(value: unknown, now: number): boolean {
  return Date.parse((value as { readonly expires_at: string }).expires_at) <= now;
}

function placeOf(name: string): { readonly group: string; readonly key: string } {
  const space = name.indexOf(" ");
  return { group: name.slice(0, space), key: name.slice(space + 1) };
}
