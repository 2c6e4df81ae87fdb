import { answered, type Reply } from "../../../../../hub-core/base/problem.ts";
import type { GroupId } from "../../../../../hub-core/base/types.ts";
import type { KeyAnswer } from "../../../../../hub-core/base/wire/key-values.ts";
import type { ReplyTo } from "../../../../../hub-core/hub/index.ts";
import { ask, type HubContext, membersHere } from "../../../hub-client/index.ts";

/** A deleted key has only its name. */
type Held = Pick<KeyAnswer, "key"> & Partial<KeyAnswer>;

export interface Snapshot {
  readonly revision: number;
  /** Values as JSON text, by key. */
  readonly keys: ReadonlyMap<string, string>;
  readonly versions: ReadonlyMap<string, number>;
  /** Keys attached to a lease. */
  readonly leased: ReadonlySet<string>;
}

const PAGE = 1_000;

export async function snapshotOf(c: HubContext, group: GroupId): Promise<Reply<Snapshot>> {
  const keys = new Map<string, string>();
  const versions = new Map<string, number>();
  const leased = new Set<string>();
  const lay = ({ key, value, version = 0, lease }: Held): void => {
    for (const table of [keys, versions, leased]) table.delete(key);
    if (lease) leased.add(key);
    else if (value !== undefined) {
      keys.set(key, JSON.stringify(value));
      versions.set(key, version);
    }
  };
  let at: number | null = null;
  for (let cursor: string | null = ""; cursor !== null;) {
    const page = await listed(c, group, cursor);
    if (!page.ok) return page;
    for (const held of page.value.keys) lay(held);
    at ??= page.value.revision;
    cursor = page.value.next_cursor;
    while (at < page.value.revision) {
      const news = await changedSince(c, group, at);
      if (!news.ok) return news;
      for (const { type, ...held } of news.value.changes) lay(type === "delete" ? { key: held.key } : held);
      at = news.value.revision;
    }
  }
  return answered({ revision: at ?? 0, keys, versions, leased });
}

function listed(c: HubContext, group: GroupId, cursor: string): Promise<ReplyTo<"state-list">> {
  const page = { prefix: "", limit: PAGE, ...(cursor === "" ? {} : { cursor }) };
  const question = { kind: "state-list", group, consistency: "linearizable", ...page } as const;
  return ask(c, question, { to: membersHere(group) });
}

function changedSince(c: HubContext, group: GroupId, since: number): Promise<ReplyTo<"state-watch">> {
  const question = { kind: "state-watch", group, prefix: "", since, waitMs: 0, limit: PAGE } as const;
  return ask(c, question, { to: membersHere(group) });
}
