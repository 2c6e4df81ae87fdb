/** Membership (SWIM) messages. The encoding is compact, so that an idle probe takes five bytes each way. */
import { id, leadership } from "./catalog.ts";
import {
  bool,
  type Codec,
  type Decoded,
  list,
  nullable,
  oneOf,
  type Reader,
  scaled,
  struct,
  uint,
  union,
  variant,
  type Writer,
} from "./codec.ts";
import { hubIdentity } from "./link-messages.ts";

/** Serf's choice: more dimensions than eight no longer lower the error. */
export const COORDINATE_DIMENSIONS = 8;

export const MAX_PIGGYBACK = 8;
export const MAX_UPDATES = 64;

/** Tenths of a millisecond, so that a position takes two bytes per dimension. */
const tenths = scaled(10);

const position: Codec<readonly number[]> = {
  write: (w, value) => {
    for (let i = 0; i < COORDINATE_DIMENSIONS; i++) tenths.write(w, value[i] ?? 0);
  },
  read: (r) => Array.from({ length: COORDINATE_DIMENSIONS }, () => tenths.read(r)),
};

/** A Vivaldi coordinate in milliseconds. `error` is the relative error, from 0 (exact) to 1.5 (initial value). */
export const networkCoordinate = struct({
  position,
  height: tenths,
  adjustment: tenths,
  error: scaled(100),
});
export type Coordinate = Decoded<typeof networkCoordinate>;

/**
 * The reason for a suspicion. `silence`: direct and indirect probes failed. `closed`: the hub's socket closed
 * unexpectedly and redialling failed.
 */
export const EVIDENCE = ["silence", "closed"] as const;
export type Evidence = (typeof EVIDENCE)[number];

/** An update to the state of one member. */
export const memberUpdate = union({
  alive: variant(1, {
    hub: hubIdentity,
    incarnation: uint,
    instance: uint,
    joining: bool,
    coordinate: nullable(networkCoordinate),
    /** Set if the hub is an acting coordinator that replaces its parent in this group. Null for regular members. */
    standsIn: nullable(leadership),
  }),
  suspect: variant(2, {
    hubId: id,
    incarnation: uint,
    from: id,
    evidence: oneOf(EVIDENCE),
    /** How long the suspect had been silent when this was sent. A duration avoids comparing clocks. */
    silentMs: uint,
  }),
  failed: variant(3, { hubId: id, incarnation: uint }),
  left: variant(4, { hubId: id, incarnation: uint }),
  /** The parent refused the hub because the group is full. Other members treat this like `left`. */
  refused: variant(5, { hubId: id, incarnation: uint, limit: uint }),
});
export type MemberUpdate = Decoded<typeof memberUpdate>;

/** A 64-bit hash of the live members, as two uint32 values. */
const viewDigest: Codec<readonly [number, number]> = {
  write: (w, [high, low]) => {
    writeUint32(w, high);
    writeUint32(w, low);
  },
  read: (r) => [readUint32(r), readUint32(r)],
};

const piggyback = list(memberUpdate, MAX_PIGGYBACK);

export const membershipMessages = {
  ping: variant(10, { seq: uint, coordinate: nullable(networkCoordinate), updates: piggyback }),
  ack: variant(11, { seq: uint, coordinate: nullable(networkCoordinate), updates: piggyback }),
  /** Asks the receiver to probe `target` (SWIM's indirect probe). */
  "ping-request": variant(12, { seq: uint, target: id }),
  /**
   * The result of an indirect probe. A false `heard` is Lifeguard's nack, which shows that at least the intermediary is
   * reachable.
   */
  relayed: variant(13, { seq: uint, heard: bool }),
  news: variant(14, { updates: list(memberUpdate, MAX_UPDATES) }),
  /** Starts a push/pull. `answer` marks the response to a differing digest, which must not trigger another digest. */
  "view-digest": variant(15, { digest: viewDigest, answer: bool }),
  view: variant(16, { members: list(memberUpdate, MAX_UPDATES), last: bool }),
  "join-refused": variant(17, { code: oneOf(["capacity_exhausted"]), limit: uint }),
} as const;

function writeUint32(w: Writer, value: number): void {
  for (let shift = 0; shift < 32; shift += 8) w.u8((value >>> shift) & 0xff);
}

function readUint32(r: Reader): number {
  let value = 0;
  for (let shift = 0; shift < 32; shift += 8) value |= r.u8() << shift;
  return value >>> 0;
}
