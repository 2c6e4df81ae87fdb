/**
 * Takes a consistent snapshot of a group's keys while writes continue. After each page, it applies the changes made
 * since the first page until it reaches that page's revision.
 */
import type { Context } from "hono";
import { answered, type Reply } from "../../hub-core/common/problem.ts";
import type { GroupId } from "../../hub-core/common/types.ts";
import type { EdgeEnv } from "../edge-env.ts";
import { askHere } from "./reach.ts";

interface Held {
  readonly key: string;
  readonly value?: unknown;
  readonly lease?: string | null;
}

interface KeyPage {
  readonly keys: readonly Held[];
  readonly next_cursor: string | null;
  readonly revision: number;
}

interface Changes {
  readonly changes: readonly (Held & { readonly type: "put" | "delete" })[];
  readonly revision: number;
}

export interface Snapshot {
  readonly revision: number;
  /** Values as JSON text, by key. */
  readonly keys: ReadonlyMap<string, string>;
  /** Keys attached to a lease. */
  readonly leased: ReadonlySet<string>;
}

const PAGE = 1_000;

export async function snapshotOf(c: Context<EdgeEnv>, group: GroupId): Promise<Reply<Snapshot>> {
  const keys = new Map<string, string>();
  const leased = new Set<string>();
  const lay = ({ key, value, lease }: Held): void => {
    keys.delete(key);
    leased.delete(key);
    if (lease) leased.add(key);
    else if (value !== undefined) keys.set(key, JSON.stringify(value));
  };
  let at: number | null = null;
  for (let cursor: string | null = ""; cursor !== null; ) {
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
  return answered({ revision: at ?? 0, keys, leased });
}

async function listed(c: Context<EdgeEnv>, group: GroupId, cursor: string): Promise<Reply<KeyPage>> {
  const page = { prefix: "", limit: PAGE, ...(cursor === "" ? {} : { cursor }) };
  const question = { kind: "state-list", group, consistency: "linearizable", ...page } as const;
  return (await askHere(c, group, question, { effect: "read" })) as Reply<KeyPage>;
}

async function changedSince(c: Context<EdgeEnv>, group: GroupId, since: number): Promise<Reply<Changes>> {
  const question = { kind: "state-watch", group, prefix: "", since, waitMs: 0, limit: PAGE } as const;
  return (await askHere(c, group, question, { effect: "read" })) as Reply<Changes>;
}
