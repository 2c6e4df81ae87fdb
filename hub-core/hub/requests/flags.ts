/** The keys that an edge's clients read as flags. They travel with its sync, so that a read needs no call of its own. */

import { ABSENT, folderOf, STRONG, TOO_LONG } from "../../base/flags.ts";
import type { Context } from "../../base/machine/outbox.ts";
import { hash32 } from "../../base/random.ts";
import type { KeyValues, Neighbours } from "../../base/wire/key-values.ts";
import type { Hub } from "../hub.ts";

/** A key, and the version that the edge has. */
export type AskedFlag = readonly [key: string, version: string | null];

export interface ChangedFlag {
  readonly key: string;
  readonly version: string | null;
  /** A missing hub may have another value. If `version` is unchanged, the edge keeps the one that it has. */
  readonly isUnconfirmed?: true;
  /** The value's JSON, or null if the key is absent. Undefined if it is too long. */
  readonly json?: string | null;
}

/** Describes the keys near those that clients have just read, so that the edge can answer for them without another call. */
export interface Surroundings {
  /** Each has all keys of a folder, without those of its subfolders. */
  readonly folders: readonly { readonly folder: string; readonly flags: readonly ChangedFlag[] }[];
  /** No key lies strictly between the two of a pair. RFC 8198 uses such gaps against made-up names. */
  readonly gaps: readonly Neighbours[];
}

type Stores = Pick<Hub, "eventual" | "missingHubs">;

const MAX_FLAG_LENGTH = 4_096;
/** A folder is left out if it has more keys or characters, or more keys and subfolders together. */
const FOLDER_LIMITS = { keys: 128, length: 65_536, entries: 512 } as const;
const MAX_FOLDERS = 8;

/**
 * As in other reads, an eventual key counts only if there is no strong one. A version ends with the source of its value,
 * so that a deleted key can be told from one that only a missing hub has (ROUTE-95).
 */
export function changedFlags(
  asked: readonly AskedFlag[],
  strong: KeyValues,
  { eventual, missingHubs }: Stores,
  ctx: Context,
): ChangedFlag[] {
  const { all, mayHaveKeys } = missingHubs;
  const presentHubs = mayHaveKeys ? `@${hash32(all.join())}` : "";
  return asked.flatMap(([key, held]): ChangedFlag | [] => {
    const json = strong.keyBytes(key) > 4 * MAX_FLAG_LENGTH ? undefined : jsonOf(key);
    const isCarried = json === null || (json !== undefined && json.length <= MAX_FLAG_LENGTH);
    if (json === null && mayHaveKeys && ![ABSENT, STRONG, presentHubs].some((end) => held?.endsWith(end)))
      return { key, version: held, isUnconfirmed: true };
    const source = strong.keyBytes(key) > 0 ? STRONG : presentHubs;
    const version = !isCarried
      ? TOO_LONG
      : json === null
        ? ABSENT
        : `${hash32(json)}-${hash32(json, json.length)}${source}`;
    const mark = mayHaveKeys && json !== null && source !== STRONG && ({ isUnconfirmed: true } as const);
    if (version === held) return mark ? { key, version, ...mark } : [];
    return { key, version, ...mark, ...(isCarried && { json }) };
  });

  function jsonOf(key: string): string | null {
    const first = strong.get(key);
    const reply = first.ok ? first : eventual.request({ kind: "state-eventual-get", key }, ctx);
    return reply.ok ? JSON.stringify((reply.value as { readonly value: unknown }).value) : null;
  }
}

/** Returns nothing while a missing hub may have further keys. */
export function surroundingsOf(keys: readonly string[], strong: KeyValues, hub: Stores, ctx: Context): Surroundings {
  if (hub.missingHubs.mayHaveKeys) return { folders: [], gaps: [] };
  const neighbours = (key: string): Neighbours => {
    const both = [strong.neighbours(key), hub.eventual.neighbours(key)];
    const sideOf = (side: 0 | 1): string[] => both.flatMap((pair) => pair[side] ?? []).sort();
    return [sideOf(0).at(-1) ?? null, sideOf(1)[0] ?? null];
  };
  const read = (key: string): ChangedFlag[] => changedFlags([[key, ABSENT]], strong, hub, ctx);
  const folders = [...new Set(keys.map(folderOf))].slice(0, MAX_FOLDERS).flatMap((folder) => {
    const flags = listFolder(folder, (key) => neighbours(key)[1], read);
    return flags ? { folder, flags } : [];
  });
  const gaps = keys.filter((key) => read(key).length === 0).map(neighbours);
  return { folders, gaps: [...new Map(gaps.map((gap) => [gap[0], gap])).values()] };
}

/** Returns null if the folder is too large. `read` returns nothing for an absent key. */
function listFolder(
  folder: string,
  after: (key: string) => string | null,
  read: (key: string) => ChangedFlag[],
): ChangedFlag[] | null {
  const flags: ChangedFlag[] = [];
  let length = 0;
  let key: string | null = folder;
  for (let entries = 0; key?.startsWith(folder); entries++) {
    const slash = key.indexOf("/", folder.length);
    for (const flag of slash < 0 ? read(key) : []) {
      flags.push(flag);
      length += flag.key.length + (flag.json?.length ?? 0);
    }
    if (flags.length > FOLDER_LIMITS.keys || length > FOLDER_LIMITS.length || entries > FOLDER_LIMITS.entries)
      return null;
    const endOfSubfolder: string = slash < 0 ? key : `${key.slice(0, slash + 1)}\uffff`;
    key = after(endOfSubfolder > key ? endOfSubfolder : key);
  }
  return flags;
}
