/**
 * Decides what goes into the archive, in which a hub stores its administrative changes one by one (AUDIT-9). The runner
 * keeps the archive on disk, and the core only writes to it.
 */
import type { ArchivedChange, Context, Outbox } from "../../base/machine/outbox.ts";
import { type AuditRecord, MAX_AUDITED } from "../../base/wire/audit-records.ts";
import { RESERVED } from "../../protocols/reserved-keys/keys.ts";
import { overwrittenBefore } from "./ring.ts";

export interface StoredArchive {
  readonly archivedUpTo?: number | null;
  readonly isLost?: boolean;
}

/** Routine work of applications. Every other action is administrative, including one that is added later. */
const ORDINARY: ReadonlySet<string> = new Set([
  "cluster.register",
  "latency.report",
  "lease.grant",
  "proposal.create",
  "refused",
  "state.put",
  "state.transaction",
]);
/** Applications also do these routinely, for example to release a lock, but they do not need the role admin. */
const ORDINARY_UNLESS_ADMIN: ReadonlySet<string> = new Set(["state.delete", "lease.revoke"]);
export const DECISIONS = "decision";
/** The target of a strong key begins with its group, and that of a proposal does not. */
const DECISION = new RegExp(`^(global:)?${RESERVED}`);

/**
 * Returns the category of an administrative change, or null for an ordinary one. A full archive evicts from its largest
 * category. Decisions are a category of their own, because they share their actions with the writes of applications.
 */
export function categoryOf({ action, target, role }: Pick<AuditRecord, "action" | "target" | "role">): string | null {
  if (role === "admin" && DECISION.test(target)) return DECISIONS;
  return ORDINARY.has(action) || (role !== "admin" && ORDINARY_UNLESS_ADMIN.has(action)) ? null : action;
}

/** An administrative change whose outcome may still be open. */
export interface Draft extends Pick<ArchivedChange, "part" | "category"> {
  /** The ring's entry that counts this change. */
  readonly countedIn: { readonly record: AuditRecord };
  /** Its number is 0 until it is first stored. */
  record: AuditRecord;
}

export class ArchiveWriter {
  readonly #unstored = new Set<Draft>();
  /** For each slot of the ring, the highest record number that needs no import. */
  readonly #handled: number[];
  readonly #upTo: number;
  readonly #isNew: boolean;
  readonly #isLost: boolean;
  #hasImported = false;

  constructor({ archivedUpTo = 0, isLost = false }: StoredArchive) {
    this.#upTo = archivedUpTo ?? 0;
    this.#isNew = archivedUpTo === null;
    this.#isLost = isLost;
    this.#handled = new Array<number>(MAX_AUDITED).fill(this.#upTo);
  }

  get hasImported(): boolean {
    return this.#hasImported;
  }

  change(draft: Draft, changed: Partial<AuditRecord>): void {
    draft.record = { ...draft.record, ...changed };
    this.#unstored.add(draft);
  }

  /** Call after the ring's entries have got their numbers. */
  store(out: Outbox): void {
    if (this.#unstored.size === 0) return;
    const drafts = [...this.#unstored];
    this.#unstored.clear();
    // Rejected changes go first, because a new change may reuse their number.
    for (const { record, part } of drafts)
      if (isVoid(record) && record.number > 0) out.persist({ table: "audit-rejected", number: record.number, part });
    for (const draft of drafts) {
      if (isVoid(draft.record)) continue;
      const { record, part, category, countedIn } = draft;
      draft.record = { ...record, number: record.number || countedIn.record.number };
      out.persist({ table: "audit-change", value: { ...draft.record, part, category } });
    }
  }

  /** Notes that this hub has created the ring's record with that number, so that it is not imported. */
  created(number: number): void {
    this.#handled[number % MAX_AUDITED] = number;
  }

  /**
   * Archives the records that got into the ring by another route. An older build stored them, or peers returned them
   * after a loss of storage (AUDIT-13).
   */
  import(ring: readonly AuditRecord[], ctx: Context): void {
    const isStarting = !this.#hasImported;
    this.#hasImported = true;
    const found = ring.filter(({ number }) => number > (this.#handled[number % MAX_AUDITED] as number));
    for (const record of found) {
      this.created(record.number);
      const category = categoryOf(record);
      if (category !== null) ctx.persist({ table: "audit-change", value: { ...record, part: 0, category } });
    }
    if (isStarting && this.#isNew && this.#isLost) ctx.persist({ table: "audit-gap", before: ctx.now });
    // After any restart, the ordinary records since the last administrative change are found too.
    const isForeign = !isStarting || this.#isNew || found.some((record) => categoryOf(record) !== null);
    const before = found.some(({ number }) => number - MAX_AUDITED > this.#upTo) ? overwrittenBefore(ring) : null;
    if (isForeign && before !== null) ctx.persist({ table: "audit-gap", before: Math.min(before, ctx.now) });
  }
}

/** True if all requests that the record counted were rejected. */
export function isVoid({ count, unsettled }: AuditRecord): boolean {
  return count === 0 && unsettled === 0;
}
