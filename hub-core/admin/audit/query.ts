/** A query of the audit log, and its answer. */
import type { Caller } from "../../base/caller.ts";
import type { AuditGap } from "../../base/telemetry/audit-reach.ts";
import type { HubId, Millis } from "../../base/types.ts";

export interface AuditFilter {
  readonly subject?: string | undefined;
  /** An action such as `cluster.drain`, or a prefix such as `cluster`. */
  readonly action?: string | undefined;
  readonly target?: string | undefined;
  readonly hub?: HubId | undefined;
  readonly since?: Millis | undefined;
  readonly administrative?: boolean | undefined;
  readonly cursor?: string | undefined;
  readonly limit?: number | undefined;
}

export interface AuditEntry {
  readonly audit_id: string;
  readonly at: string;
  readonly last_at: string;
  readonly hub_id: HubId;
  readonly subject: string | null;
  readonly role: Caller["role"];
  readonly action: string;
  readonly target: string;
  readonly administrative: boolean;
  /** Set if MPREG made the change by itself. */
  readonly reason: string | null;
  readonly count: number;
  readonly unsettled: number;
  readonly request_id: string | null;
  readonly token_id: string | null;
}

export interface AuditPart {
  readonly entries: readonly AuditEntry[];
  readonly next_cursor: string | null;
  readonly gaps: readonly AuditGap[];
}

export interface AuditPage extends AuditPart {
  /** Ordinary changes before this time may be missing. Null if none are. */
  readonly ordinary_since: string | null;
  /** The other hubs that can probably close their gaps. Those gaps are `unreachable` until the edge has asked them. */
  readonly archives: readonly HubId[];
}
