/** How far back an answer of the audit log reaches, and its description for the command line and the console. */
import type { HubId } from "../types.ts";

export const GAP_REASONS = ["expired", "full", "not_archived", "unreachable"] as const;

/** Administrative changes of one hub that a page may lack. */
export interface AuditGap {
  readonly hub_id: HubId;
  readonly reason: (typeof GAP_REASONS)[number];
  /** Null if the hub is unreachable, and only the changes since the last contact may be missing. */
  readonly before: string | null;
  /** Null for all actions. */
  readonly action: string | null;
}

export interface AuditReach {
  readonly administrative_since: string;
  readonly ordinary_since: string;
  readonly gaps: readonly AuditGap[];
}

const CAUSES: Readonly<Record<AuditGap["reason"], string>> = {
  expired: "they are older than monitoring.audit_retention",
  full: "the archive was full",
  not_archived: "the hub ran an older build or lost its storage",
  unreachable: "the hub is down or cannot be reached",
};
const MAX_NAMED = 5;

/** Returns one sentence for the whole answer, and one for each kind of gap. */
export function describeReach(reach: AuditReach, withOrdinary: boolean): string[] {
  const ordinary = withOrdinary ? `, and ordinary writes since ${reach.ordinary_since}` : "";
  const kinds = new Map<string, AuditGap[]>();
  for (const gap of reach.gaps) {
    const kind = `${gap.reason} ${gap.action} ${gap.before === null}`;
    kinds.set(kind, [...(kinds.get(kind) ?? []), gap]);
  }
  return [
    `Administrative changes are complete since ${reach.administrative_since}${ordinary}.`,
    ...[...kinds.values()].map(describeGaps),
  ];
}

function describeGaps(gaps: readonly AuditGap[]): string {
  const { reason, action } = gaps[0] as AuditGap;
  const named = gaps.slice(0, MAX_NAMED).map(({ hub_id }) => hub_id);
  const hubs = `${named.join(", ")}${gaps.length > MAX_NAMED ? ` and ${gaps.length - MAX_NAMED} more` : ""}`;
  const before = gaps
    .map((gap) => gap.before)
    .sort()
    .at(-1);
  const missing = [
    ...(before ? [`${action ?? "changes"} before ${before}`] : []),
    ...(reason === "unreachable" || !before ? ["the latest changes"] : []),
  ];
  return `At ${hubs}, ${missing.join(" and ")} may be missing, because ${CAUSES[reason]}.`;
}
