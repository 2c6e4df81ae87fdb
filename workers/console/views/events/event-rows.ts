/** Converts watch events and audit entries to one row format. */
import type { HistoryEvent } from "../../event-history.ts";

export const KINDS = ["hubs", "clusters", "keys", "audit"] as const;

export interface EventRow {
  readonly id: string;
  readonly kind: (typeof KINDS)[number];
  readonly at: number;
  readonly name: string;
  readonly what: string;
  readonly was: string | null;
  readonly now: string | null;
  readonly why: string;
  /** The link target, as a view and its query. */
  readonly href: readonly [string, Readonly<Record<string, string>>];
}

const KIND_OF = { hubs: "hubs", clusters: "clusters", state: "keys" } as const;
const HREF_OF: Readonly<Record<HistoryEvent["kind"], (name: string) => EventRow["href"]>> = {
  hubs: (hub) => ["membership", { hub }],
  clusters: (cluster) => ["map", { cluster }],
  state: (key) => ["state", { key }],
};

export function ofChange({ id, at, kind, name, was, now, why }: HistoryEvent): EventRow {
  const what = now === null ? "was removed" : was === null ? "is" : "changed:";
  const about = { at, name, what, was: now === null ? null : was, now, why };
  return { id: `change ${id}`, kind: KIND_OF[kind], ...about, href: HREF_OF[kind](name) };
}

interface Audited {
  readonly audit_id: string;
  readonly at: string;
  readonly hub_id: string;
  readonly subject: string | null;
  readonly action: string;
  readonly target: string;
  readonly count: number;
  readonly reason: string | null;
}

export function ofAudit({ audit_id, at, hub_id, subject, action, target, count, reason }: Audited): EventRow {
  const name = target || hub_id;
  const what = count > 1 ? `${action}, ${count} times` : action;
  const why = reason ? `by MPREG, at ${hub_id}, because ${reason}` : `by ${subject || "anonymous"}, at ${hub_id}`;
  const href = ["events", { with: name }] as const;
  return { id: `audit ${audit_id}`, kind: "audit", at: Date.parse(at), name, what, was: null, now: null, why, href };
}
