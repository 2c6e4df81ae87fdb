/**
 * The audit record that a hub publishes for a requested change. It contains names and numbers, but never a user's
 * value.
 */
import { nullable, oneOf, type StructOf, text, uint } from "./codec.ts";
import { hubsKind } from "./record-kind.ts";
import { AGENT_TOKENS_SINCE } from "./versions.ts";

/**
 * First protocol version with audit records. Older peers get a withdrawal instead, so that their version vectors still
 * advance.
 */
export const AUDIT_SINCE = 3;
/** Number of audit records kept per hub. A new record overwrites the oldest. */
export const MAX_AUDITED = 128;

export const NAME_BYTES = 128;
export const TARGET_BYTES = 512;
const anyRole = /* @__PURE__ */ nullable(/* @__PURE__ */ oneOf(["viewer", "operator", "admin", "agent"]));
/** An older peer gets no role in place of one that it could not decode. */
const role: typeof anyRole = {
  write: (w, value) => anyRole.write(w, value === "agent" && w.version < AGENT_TOKENS_SINCE ? null : value),
  read: (r) => anyRole.read(r),
};

export const auditKey = (number: number): string => `audit/${number % MAX_AUDITED}`;

export const auditRecord = /* @__PURE__ */ hubsKind(() => ({
  tag: 12,
  since: AUDIT_SINCE,
  key: { prefix: "audit/", fits: (key, { number }) => key === auditKey(number) },
  lifetime: "history",
  isCompacted: false,
  storage: "whole",
  quota: "audit",
  reach: "everywhere",
  recovery: "republish",
  // The change has happened, and erasing a disk must not erase the evidence (AUDIT-3).
  isVoidIfLost: false,
  fields: {
    /** The record's sequence number on its hub. Its slot is this number modulo `MAX_AUDITED`. */
    number: uint,
    action: text(NAME_BYTES),
    /** The changed object. All changes that the record covers have this target, unless it is `OTHER_TARGETS`. */
    target: text(TARGET_BYTES),
    /** The caller's identity, or empty if it is unknown. */
    subject: text(NAME_BYTES),
    role,
    tokenId: nullable(text(NAME_BYTES)),
    requestId: text(NAME_BYTES),
    /** Times of the first (`at`) and last (`until`) change that this record covers. */
    at: uint,
    until: uint,
    /** Number of changes that this record covers. */
    count: uint,
    /** Number of requests whose outcome is unknown, because the hub stopped before they completed. */
    unsettled: uint,
  },
}));
export type AuditRecord = StructOf<typeof auditRecord.fields>;
