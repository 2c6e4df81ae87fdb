/**
 * Backs up and restores the data that belongs to no group. It is read from a hub of the global group, because local
 * hubs lack the metadata of other regions' clusters.
 */

import { answered, type Reply, refused } from "../../../../../hub-core/base/problem.ts";
import type { LogEnds } from "../../../../../hub-core/catalog/registry/index.ts";
import type { ReplyTo, RequestOf } from "../../../../../hub-core/hub/index.ts";
import { jsonBytes } from "../../../filters/http/index.ts";
import { type AskedKind, ask, GLOBAL_HERE, type HubContext, isIncomplete } from "../../../hub-client/index.ts";
import { lostPart, notEmpty } from "./not-empty.ts";
import { type Write, withRetries, writeAll } from "./retries.ts";
import { checksumOfPage, type Page, type RestoredEntries, type RestoreOptions } from "./schemas.ts";

export const CONFLICT = Symbol("conflict");
const REPAIR_ROUNDS = 3;

export interface Section<Entry> {
  /** For messages, such as "clusters". */
  readonly noun: string;
  /** The limit on concurrent removals, if the usual one is too high. */
  readonly removalsAtOnce?: number;
  idOf(entry: Entry): string;
  /** Lists the entries after `cursor`, sorted by id. */
  list(
    c: HubContext,
    cursor: string | undefined,
    completeTo?: LogEnds,
  ): Promise<Reply<Pick<Page<Entry>, "entries" | "next_cursor">>>;
  /** False for an entry that returns by itself. */
  isSaved(entry: Entry): boolean;
  /** Removes what has ended since the backup. Returns the same object if nothing has. */
  current(saved: Entry): Entry;
  /** Adapts the saved entries to decisions about other entries. Their page begins after `cursor`. */
  applicable?(c: HubContext, saved: readonly Entry[], cursor: string | null): Promise<Reply<readonly Entry[]>>;
  /** Returns what the restore must leave behind, which is undefined for nothing. */
  outcome(saved: Entry | undefined, present: Entry, replace: boolean): Entry | undefined | typeof CONFLICT;
  /** True for an entry that an operator has taken out of service. */
  isHeld?(entry: Entry): boolean;
  isSame(a: Entry, b: Entry): boolean;
  write(c: HubContext, entries: readonly Entry[]): Promise<Reply<null>>;
  remove(c: HubContext, id: string): Write;
}

/** Asks a hub of the global group, and rejects the answer of one that may still lack records. */
export function askComplete<K extends AskedKind>(c: HubContext, question: RequestOf<K>): Promise<ReplyTo<K>> {
  return withRetries(async () => {
    const reply = await ask(c, question, { to: GLOBAL_HERE });
    if (!reply.ok || !isIncomplete(reply)) return reply;
    const detail = "This region's hubs have just started and may not have all records yet. Try again in a moment.";
    return refused(503, "hub_starting", detail);
  });
}

/** Waits as long as repairs may take to bring a record from another region's local hub. `askComplete` makes the pauses. */
async function onceComplete<T>({ env }: HubContext, list: () => Promise<Reply<T>>): Promise<Reply<T>> {
  const deadline = Date.now() + REPAIR_ROUNDS * env.deployment.federation.settings.gossip.antiEntropyIntervalMs;
  for (;;) {
    const reply = await list();
    if (reply.ok || reply.problem.code !== "backup_incomplete" || Date.now() >= deadline) return reply;
  }
}

/** Takes the entries after `cursor`, until they exceed `maxBytes`. */
export async function takePage<Entry>(
  c: HubContext,
  section: Section<Entry>,
  cursor: string | null,
  maxBytes: number,
  completeTo: LogEnds,
): Promise<Reply<Omit<Page<Entry>, "failed_hubs">>> {
  const page = { cursor, next_cursor: cursor, entries: [] as Entry[], left_out: 0 };
  let bytes = 0;
  do {
    const listed = await onceComplete(c, () => section.list(c, page.next_cursor ?? undefined, completeTo));
    if (!listed.ok) return listed;
    const saved = listed.value.entries.filter(section.isSaved);
    page.entries.push(...saved);
    page.left_out += listed.value.entries.length - saved.length;
    page.next_cursor = listed.value.next_cursor;
    bytes += jsonBytes(saved);
  } while (page.next_cursor !== null && bytes < maxBytes);
  return answered({ ...page, checksum: await checksumOfPage(page) });
}

/** Visits the present entries after `cursor`, until `visit` returns false. */
export async function scan<Entry>(
  c: HubContext,
  section: Section<Entry>,
  cursor: string | null,
  visit: (present: Entry) => boolean,
): Promise<Reply<null>> {
  let after = cursor;
  do {
    const listed = await section.list(c, after ?? undefined);
    if (!listed.ok) return listed;
    after = listed.value.entries.every(visit) ? listed.value.next_cursor : null;
  } while (after !== null);
  return answered(null);
}

/** Restores the range of ids that the page covers. */
export async function restorePage<Entry>(
  c: HubContext,
  section: Section<Entry>,
  page: Page<Entry>,
  { replace, check }: RestoreOptions,
): Promise<Reply<RestoredEntries>> {
  const current = page.entries.map(section.current);
  const applicable = (await section.applicable?.(c, current, page.cursor)) ?? answered(current);
  if (!applicable.ok) return applicable;
  const missing = new Map(applicable.value.filter(section.isSaved).map((entry) => [section.idOf(entry), entry]));
  const changed: Entry[] = [];
  const surplus: string[] = [];
  const conflicts: string[] = [];
  const isCovered = (id: string): boolean => page.next_cursor === null || id <= page.next_cursor;
  let kept = 0;
  const compared = await scan(c, section, page.cursor, (present) => {
    const id = section.idOf(present);
    if (!isCovered(id)) return false;
    const saved = missing.get(id);
    missing.delete(id);
    const outcome = section.outcome(saved, present, replace);
    if (outcome === CONFLICT) conflicts.push(id);
    else if (outcome === undefined) surplus.push(id);
    else {
      if (!section.isSame(outcome, present)) changed.push(outcome);
      if (saved ? !section.isSame(outcome, saved) : replace && section.isHeld?.(outcome)) kept += 1;
    }
    return id !== page.next_cursor;
  });
  if (!compared.ok) return compared;
  if (conflicts.length > 0)
    return notEmpty(`The federation has ${section.noun}`, conflicts, { entries: conflicts.length });
  const wanted = [...changed, ...missing.values()];
  const spared = new Set<string>();
  const removals = surplus.map((id) => unlessNeeded(section.remove(c, id), () => spared.add(id)));
  if (!check) {
    // Remove first, which frees capacity.
    const removed = await writeAll(removals, section.removalsAtOnce);
    const done = removed.ok ? await section.write(c, wanted) : removed;
    if (!done.ok) return done;
  }
  const ended = current.filter((entry, i) => entry !== page.entries[i]).length;
  return answered({
    entries: current.length,
    written: wanted.length,
    deleted: surplus.length - spared.size,
    ended,
    kept: kept + spared.size,
    ...lostPart([...surplus, ...changed.map(section.idOf)], { check, replace }),
  });
}

/** A hub keeps a cluster on which a later decision depends. The restore continues, because it has already begun to write. */
function unlessNeeded(removal: Write, onKept: () => void): Write {
  const send = async (): Promise<Reply> => {
    const reply = await removal.send();
    if (reply.ok || reply.problem.code !== "cluster_withheld") return reply;
    onKept();
    return answered(null);
  };
  return { ...removal, send };
}
