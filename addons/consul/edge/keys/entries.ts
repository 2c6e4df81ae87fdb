/** Strong keys as Consul's entries. */
import { covers } from "../../../../hub-core/base/namespaces.ts";
import type { KeyAnswer } from "../../../../hub-core/base/wire/key-values.ts";
import { isInternal } from "../../../../hub-core/protocols/state/strong/index.ts";
import type { ConsulCall } from "../call.ts";
import { exists, sessionKey, sessionPrefix } from "./sessions.ts";
import { indexOf, type KeyRange, lastChange, readRange, type Watched } from "./store.ts";
import { type Contents, fromJson, type SessionName } from "./values.ts";

const READS_AT_ONCE = 64;

export interface Entry extends Contents {
  readonly key: string;
  /** Whether `session` still exists. */
  readonly isLocked: boolean;
  readonly lease: string | null;
  /** The revision that `ModifyIndex` shows. Null if the last write belongs to the current, uncommitted transaction. */
  readonly version: number | null;
  readonly createRevision: number | null;
}

export interface Entries {
  readonly entries: readonly Entry[];
  readonly stored: readonly KeyAnswer[];
  readonly revision: number;
  readonly changedAt: number;
  readonly watched: readonly Watched[];
  /** The keys of the sessions that hold these entries, if the caller may use them in a condition. */
  readonly holders: readonly KeyAnswer[];
}

export async function readEntries(call: ConsulCall, range: KeyRange): Promise<Entries> {
  const listing = await readRange(call, range);
  const { revision } = listing;
  const stored = listing.keys.filter(({ key }) => !isInternal(key));
  const decoded = stored.map(({ key, value, lease, version, create_revision: createRevision }) => {
    return { ...fromJson(value), key, lease, version, createRevision };
  });
  const named = decoded.flatMap(({ session }) => session ?? []);
  const { living, endedAt, watched, holders } = await readSessions(call, named);
  const entries = decoded.map((entry) => {
    const isLocked = entry.session !== null && living.has(sessionKey(entry.session));
    // The end of a session releases its keys without writing them, but must change their index. They get the revision
    // after their own. Once that has passed, no later write can have it.
    const isReleased = entry.session !== null && !isLocked && entry.version < revision;
    return { ...entry, isLocked, version: entry.version + Number(isReleased) };
  });
  const ofRange = Math.min(Math.max(lastChange({ ...listing, keys: stored }), endedAt), revision);
  const changedAt = range.isPrefix ? ofRange : (entries[0]?.version ?? ofRange);
  const own = { prefix: range.key, matches: (key: string) => (range.isPrefix ? !isInternal(key) : key === range.key) };
  return { entries, stored, revision, changedAt, watched: [own, ...watched], holders };
}

interface Sessions extends Pick<Entries, "watched" | "holders"> {
  /** The keys of the sessions that still exist. */
  readonly living: ReadonlySet<string>;
  /** None of the other sessions ended after this revision. */
  readonly endedAt: number;
}

async function readSessions(call: ConsulCall, named: readonly SessionName[]): Promise<Sessions> {
  const living = new Set<string>();
  const watched: Watched[] = [];
  const holders: KeyAnswer[] = [];
  let endedAt = 0;
  for (const [namespace, sessions] of Map.groupBy(named, (session) => session.namespace)) {
    const wanted = new Set(sessions.map(sessionKey));
    let lastDeletion = Number.POSITIVE_INFINITY;
    if (covers(call.c.env.caller.namespaces ?? null, namespace)) {
      const prefix = sessionPrefix(namespace);
      const [first = prefix] = wanted;
      const isPrefix = wanted.size > 1;
      const listing = await readRange(call, { key: isPrefix ? prefix : first, isPrefix });
      lastDeletion = listing.lastDeletion;
      holders.push(...listing.keys.filter(({ key }) => wanted.has(key)));
      for (const { key } of holders) living.add(key);
      watched.push({ prefix, matches: (key) => wanted.has(key) });
    } else {
      // Concurrent reads share a subrequest.
      for (const left = [...wanted]; left.length > 0;)
        await Promise.all(
          left.splice(0, READS_AT_ONCE).map(async (key) => (await exists(call, key)) && living.add(key)),
        );
    }
    if ([...wanted].some((key) => !living.has(key))) endedAt = Math.max(endedAt, lastDeletion);
  }
  return { living, endedAt, watched, holders };
}

/** Formats an entry for Consul's API. `revision` is used as the version of an entry that was just written. */
export function entryView(entry: Entry, revision: number): object {
  return {
    LockIndex: entry.lockIndex,
    Key: entry.key,
    Flags: JSON.rawJSON(entry.flags),
    Value: entry.bytes.toBase64() || null,
    ...(entry.isLocked && { Session: entry.session?.id }),
    CreateIndex: indexOf(entry.createRevision ?? revision),
    ModifyIndex: indexOf(entry.version ?? revision),
  };
}
