/** Membership state for one open link. */
import type { DurationMs, HubIdentity, Millis } from "../../base/types.ts";
import type { Coordinate } from "../../base/wire/membership-messages.ts";
import { LinkQuality } from "./link-quality.ts";
import { moved } from "./vivaldi.ts";

/**
 * Our coordinate is resent when it has moved by more than `MOVED_MS` plus `MOVED_SHARE` of its distance from the
 * origin.
 */
const MOVED_MS = 1;
const MOVED_SHARE = 0.05;
const ERROR_CHANGED = 0.25;
const SOONEST_MS: DurationMs = 2_000;
const RESENT_AFTER_MS: DurationMs = 120_000;

export class PeerLink {
  readonly quality = new LinkQuality();
  readonly instance: number;
  /** The identity from the peer's authenticated hello. */
  readonly identity: HubIdentity;
  /** True once the peer has gossiped a false identity for another hub, so that the warning is logged only once. */
  contradicted = false;
  /** When a suspicion or refutation, and the member list, were last sent on this link. Used for rate limiting. */
  notifiedAt: Millis = Number.NEGATIVE_INFINITY;
  viewSentAt: Millis = Number.NEGATIVE_INFINITY;
  viewSentVersion = -1;
  /** When the last ping that the peer answered was sent. Its arrival proves less, because a frame can wait in a buffer. */
  reachedAt: Millis = Number.NEGATIVE_INFINITY;
  #coordinateSent: Coordinate | null = null;
  #coordinateSentAt: Millis = Number.NEGATIVE_INFINITY;

  constructor(instance: number, identity: HubIdentity) {
    this.identity = identity;
    this.instance = instance;
  }

  /** Returns our coordinate if it should be sent now, or null if the peer's copy is still accurate enough. */
  coordinateDue(own: Coordinate, now: Millis): Coordinate | null {
    const last = this.#coordinateSent;
    const elapsed = now - this.#coordinateSentAt;
    if (last && elapsed < SOONEST_MS) return null;
    if (last && elapsed < RESENT_AFTER_MS && !isNoteworthy(last, own)) return null;
    this.#coordinateSent = own;
    this.#coordinateSentAt = now;
    return own;
  }
}

function isNoteworthy(last: Coordinate, own: Coordinate): boolean {
  const reach = Math.hypot(...own.position) + own.height;
  return (
    moved(last, own) > MOVED_MS + MOVED_SHARE * reach ||
    Math.abs(last.error - own.error) > ERROR_CHANGED * last.error + 0.05
  );
}
