/**
 * Wire format of one hub's contribution to an eventual key, a delta state (`hub-core/protocols/state/types`). Actors are listed
 * once and referenced by index.
 */
import { isJson } from "../json/is-json.ts";
import { type Codec, type Decoded, DecodeError, list, oneOf, struct, text, uint } from "./codec.ts";

/** Maximum encoded size of a contribution. With its header, it fits into the smallest configurable message. */
export const MAX_CONTRIBUTION_BYTES = 24_576;
const ACTOR_BYTES = 144;
const MAX_ACTORS = 1_024;
const MAX_PARTS = 8_192;
export const MAX_FIELD_BYTES = 256;
/** Maximum size of an eventual key's name. */
export const MAX_KEY_BYTES = 256;
/** Maximum number of tombstones in one report. */
export const MAX_TOMBSTONES_PUBLISHED = 1_024;

const SLOTS = ["lww", "mv", "set", "field", "field-set"] as const;
const field = text(MAX_FIELD_BYTES);

const unchecked = struct({
  actors: list(text(ACTOR_BYTES), MAX_ACTORS),
  /** The version vector: for each actor, the timestamp up to which all its writes were seen, or 0. */
  vector: list(uint, MAX_ACTORS),
  cloud: list(struct({ actor: uint, stamp: uint }), MAX_PARTS),
  entries: list(
    struct({ actor: uint, stamp: uint, slot: oneOf(SLOTS), field, value: text(MAX_CONTRIBUTION_BYTES) }),
    MAX_PARTS,
  ),
  tallies: list(struct({ actor: uint, field, added: uint, taken: uint, addedGone: uint, takenGone: uint }), MAX_PARTS),
});
export type Contribution = Decoded<typeof unchecked>;

export const contribution: Codec<Contribution> = {
  write: unchecked.write,
  read: (r) => {
    const value = unchecked.read(r);
    const { actors, vector, cloud, entries, tallies } = value;
    if (vector.length !== actors.length) throw new DecodeError("a vector that is not as long as its actors");
    for (const { actor } of [...cloud, ...entries, ...tallies])
      if (actor >= actors.length) throw new DecodeError("an actor that is not in the table");
    for (const entry of entries) if (!isJson(entry.value)) throw new DecodeError("a value that is not JSON");
    return value;
  },
};
