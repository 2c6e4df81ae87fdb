/** Reads the strong keys of a group page by page, because an edge has no room for all of them beside its hubs. */
import { answered, type Reply } from "../../../../../hub-core/base/problem.ts";
import type { GroupId } from "../../../../../hub-core/base/types.ts";
import type { KeyAnswer } from "../../../../../hub-core/base/wire/key-values.ts";
import type { ReplyTo } from "../../../../../hub-core/hub/index.ts";
import type { KeyUpdate } from "../../../../../lib/group-snapshot.ts";
import { ask, type HubContext, membersHere } from "../../../hub-client/index.ts";
import { withRetries } from "./retries.ts";

/** Hubs also end a page after about 1 MiB. */
const PAGE = 1_000;

interface Listing {
  readonly prefix?: string;
  readonly after?: string | null | undefined;
  readonly limit?: number;
}

export function listKeys(
  c: HubContext,
  group: GroupId,
  { prefix = "", after, limit = PAGE }: Listing,
): Promise<ReplyTo<"state-list">> {
  const page = { prefix, limit, ...(after && { cursor: after }) };
  const question = { kind: "state-list", group, consistency: "linearizable", ...page } as const;
  const list = (): Promise<ReplyTo<"state-list">> => ask(c, question, { to: membersHere(group) });
  // A group that is out should be named at once, but an election must not undo the earlier pages.
  return after ? withRetries(list) : list();
}

/** Visits the keys in their order, until `visit` returns false. */
export async function scanKeys(
  c: HubContext,
  group: GroupId,
  listing: Listing,
  visit: (key: KeyAnswer) => boolean,
): Promise<Reply<null>> {
  let { after } = listing;
  do {
    const page = await listKeys(c, group, { ...listing, after });
    if (!page.ok) return page;
    after = page.value.keys.every(visit) ? page.value.next_cursor : null;
  } while (after !== null);
  return answered(null);
}

/** Returns the changes after `since`, at least until the revision `until`. The hubs' history bounds their size. */
export async function changesBetween(
  c: HubContext,
  group: GroupId,
  since: number,
  until: number,
): Promise<Reply<{ updates: KeyUpdate[]; revision: number }>> {
  const updates = new Map<string, KeyUpdate>();
  let revision = since;
  while (revision < until) {
    const question = { kind: "state-watch", group, prefix: "", since: revision, waitMs: 0, limit: PAGE } as const;
    const page = await withRetries(() => ask(c, question, { to: membersHere(group) }));
    if (!page.ok) return page;
    for (const change of page.value.changes)
      updates.set(change.key, change.type === "delete" ? { key: change.key } : updateOf(change));
    revision = page.value.revision;
  }
  return answered({ updates: [...updates.values()], revision });
}

export function updateOf({ key, value, version, lease }: KeyAnswer): KeyUpdate {
  return lease ? { key, is_leased: true } : { key, value, version };
}
