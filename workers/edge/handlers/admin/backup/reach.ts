/** Sends the requests of a backup or restore to the right hubs and edges. */
import type { Reply } from "../../../../../hub-core/base/problem.ts";
import type { DurationMs, GroupId } from "../../../../../hub-core/base/types.ts";
import { GLOBAL_GROUP } from "../../../../../hub-core/base/wire/log.ts";
import type { ReplyTo, RequestOf } from "../../../../../hub-core/hub/index.ts";
import {
  type AskedKind,
  ask,
  delegate,
  groupUnknown,
  type HubContext,
  hostedMembers,
  type Instead,
  membersHere,
  relay,
} from "../../../hub-client/index.ts";
import { noted } from "../audit/noted.ts";
import { withRetries } from "./retries.ts";

/** Timeout for backing up or restoring one group. It is long, because a restore commits thousands of keys. */
const GROUP_WITHIN_MS: DurationMs = 600_000;

export function isHere({ env }: HubContext, group: GroupId): boolean {
  return hostedMembers(group, env.deployment).length > 0;
}

/** The regions in which every hub of the region's group has failed. */
export function failedRegions(hubs: readonly { region: GroupId; tier: string; state: string }[]): GroupId[] {
  const members = hubs.filter(({ tier, state }) => tier !== "global" && state !== "left");
  const regions = [...Map.groupBy(members, ({ region }) => region)];
  return regions.filter(([, all]) => all.every(({ state }) => state === "failed")).map(([region]) => region);
}

/** Returns a function that sends a write to the group. However often it is called, the write is applied once. */
export function writeHere<K extends AskedKind>(
  c: HubContext,
  group: GroupId,
  write: RequestOf<K>,
): () => Promise<ReplyTo<K>> {
  const idempotencyKey = crypto.randomUUID();
  return () => ask<K>(c, { ...write, idempotencyKey }, { to: membersHere(group) });
}

/**
 * The options for a write that may be forwarded to another edge, which must not get the whole restore request. They
 * also replace the client's Idempotency-Key, which cannot stand for several writes.
 */
export function instead(
  c: HubContext,
  method: "POST" | "DELETE",
  path: string,
  body?: unknown,
): { readonly instead: Instead; readonly idempotencyKey: string } {
  const request = { method, url: new URL(path, c.req.url).href, body: JSON.stringify(body) ?? null };
  return { instead: request, idempotencyKey: crypto.randomUUID() };
}

export function audited(c: HubContext, action: "backup" | "restore", target: string): Promise<Reply> {
  return withRetries(() => noted(c, action, target));
}

/** Runs `work`, or hands the client's request to an edge that has a hub of the global group if this one has none. */
export function atGlobalGroup<T>(c: HubContext, body: unknown, work: () => Promise<Reply<T>>): Promise<Reply<T>> {
  // A redirected request concerns only a group of this region.
  if (isHere(c, GLOBAL_GROUP) || c.env.handover.redirects > 0) return work();
  return askElsewhere(c, GLOBAL_GROUP, Object.fromEntries(new URL(c.req.url).searchParams), body);
}

/** Sends a request for the current path, with the given query and body, to the edge of the group's region. */
export function askElsewhere<T>(
  c: HubContext,
  group: GroupId,
  query: Readonly<Record<string, string>>,
  body: unknown,
): Promise<Reply<T>> {
  const { deployment, hubs, handover } = c.env;
  // Never redirect twice: a nonzero count means that another edge already expected the group here.
  if (handover.redirects > 0) return groupUnknown(group, deployment, hubs);
  const url = new URL(c.req.url);
  url.search = new URLSearchParams(query).toString();
  const request = { method: "POST", url: url.href, body: JSON.stringify(body) };
  // The edge of the global group may send the parts for other groups on.
  const redirects = group === GLOBAL_GROUP ? 0 : 1;
  return delegate(c, group, {
    effect: url.pathname.endsWith("/restore") ? "write" : "read",
    there: (member) => relay<T>(c, member, redirects, { withinMs: GROUP_WITHIN_MS, instead: request }),
  });
}
