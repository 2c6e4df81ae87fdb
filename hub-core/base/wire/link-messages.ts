import { type HubIdentity, TIERS } from "../types.ts";
import { coordinates, id, type Leadership, leadership } from "./catalog.ts";
import { bytes, nullable, oneOf, struct, text, uint, variant } from "./codec.ts";

/**
 * Maximum size of one part of a split message. Two parts fit into the smallest configurable frame, and four into the
 * default frame.
 */
export const PART_BYTES = 16_000;

const identity = struct({
  hubId: id,
  tier: oneOf(TIERS),
  region: id,
  coordinates,
  parent: nullable(id),
  address: text(2_048),
});

export const hubIdentity = identity;

export const linkMessages = {
  /**
   * The handshake that both ends send first. It is encoded in `HELLO_VERSION`, so that any peer can read it.
   */
  hello: variant(1, {
    oldestVersion: uint,
    newestVersion: uint,
    hub: identity,
    incarnation: uint,
    /** Random id generated at each start. It distinguishes a restart from a clone. */
    instance: uint,
  }),
  /** Sent before a deliberate close, so that the peer does not suspect a failure. */
  goodbye: variant(2, {
    reason: oneOf(["renewed", "duplicate", "over-limit", "leaving", "unwanted", "not-in-group", "protocol"]),
  }),
} as const;

/**
 * One part of a message that exceeds the frame size. The parts of a message are sent consecutively and share an `id`.
 */
export const partMessages = {
  "message-part": variant(4, { id: uint, index: uint, count: uint, bytes: bytes(PART_BYTES) }),
} as const;

export const standInMessages = {
  /** Sent after the hello by an acting coordinator, to show that it replaces its parent in the receiver's group. */
  "stand-in": variant(3, { leadership }),
} as const;

export interface Greeted {
  readonly hub: HubIdentity;
  readonly incarnation: number;
  /** Random id that the hub generates each time it starts. */
  readonly instance: number;
  /** Set if the peer is an acting coordinator that replaces its parent in this group. */
  readonly standsIn: Leadership | null;
}
