/** The leader's view of one follower's replication progress, modelled on `Progress` in etcd/raft. */
import { type Millis, unreachable } from "../../../base/types.ts";
import type { Replica } from "../../../base/wire/log.ts";
import type { SnapshotTransfer } from "./snapshot-transfer.ts";

const MAX_APPENDS_IN_FLIGHT = 64;
const MAX_BYTES_IN_FLIGHT = 1_048_576;

/**
 * - `probe`: the match point is unknown, so one append is sent at a time.
 * - `replicate`: appends are pipelined.
 * - `snapshot`: the follower needs entries that the leader has compacted.
 */
export type ProgressState =
  | { readonly kind: "probe"; waiting: boolean }
  | { readonly kind: "replicate"; readonly inFlight: { readonly last: number; readonly bytes: number }[] }
  | { readonly kind: "snapshot"; readonly transfer: SnapshotTransfer };

export class Progress {
  readonly member: Replica;
  /** Highest index known to be stored on the follower. */
  match = 0;
  next: number;
  state: ProgressState = { kind: "probe", waiting: false };
  /** The latest read-confirmation round that the follower acknowledged. */
  round = 0;
  heardAt: Millis;
  /** The commit index last sent to the follower. */
  commitSent = 0;
  /** True if the follower's latest entries were already committed when it acknowledged them. */
  isSpare = false;
  /** True while the leader collects entries for a spare follower instead of sending them. */
  isHeldBack = false;
  /** True until a sole voter has sent the follower an entry to compare (RAFT-83). */
  needsComparison = false;

  constructor(member: Replica, next: number, now: Millis) {
    this.member = member;
    this.next = next;
    this.heardAt = now;
  }

  get bytesInFlight(): number {
    return this.state.kind === "replicate" ? this.state.inFlight.reduce((sum, { bytes }) => sum + bytes, 0) : 0;
  }

  get mayAppend(): boolean {
    switch (this.state.kind) {
      case "probe":
        return !this.state.waiting;
      case "replicate":
        return this.state.inFlight.length < MAX_APPENDS_IN_FLIGHT && this.bytesInFlight < MAX_BYTES_IN_FLIGHT;
      case "snapshot":
        return false;
      default:
        return unreachable(this.state);
    }
  }

  /** Records that an append with `count` entries was sent. */
  sent(count: number, bytes: number): void {
    if (this.state.kind === "probe") this.state.waiting = true;
    if (this.state.kind !== "replicate" || count === 0) return;
    this.next += count;
    this.state.inFlight.push({ last: this.next - 1, bytes });
  }

  /** Records that the follower has stored the log up to `match`. Returns true if its match index advanced. */
  acknowledged(match: number): boolean {
    const advanced = match > this.match;
    this.match = Math.max(this.match, match);
    if (this.state.kind === "replicate") {
      while ((this.state.inFlight[0]?.last ?? Number.POSITIVE_INFINITY) <= match) this.state.inFlight.shift();
    } else if (this.state.kind === "probe" || match >= this.state.transfer.index) {
      this.state = { kind: "replicate", inFlight: [] };
    }
    this.next = Math.max(this.next, this.match + 1);
    return advanced;
  }

  /** Treats in-flight appends as lost, so that they are resent. A probe keeps its position. */
  lost(): void {
    if (this.state.kind === "probe") this.state.waiting = false;
    else if (this.state.kind === "replicate") this.backTo(this.match + 1);
  }

  /** Returns to the probe state, starting at index `next`. */
  backTo(next: number): void {
    this.next = Math.max(this.match + 1, next);
    this.state = { kind: "probe", waiting: false };
  }
}
