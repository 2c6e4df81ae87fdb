/** Wire format of the decisions that merge apart from a cluster's definition. `registry/model` merges them. */
import { bool, type Codec, type Decoded, list, nullable, struct, text, uint } from "./codec.ts";

export const MAX_OTHER_NAMESPACES = 8;
const NAMESPACE_BYTES = 128;

export const period = struct({ startsAt: uint, endsAt: uint });

/** Each `at` is a stamp of the hybrid clock, or 0 if nobody has decided. */
const drain = struct({ at: uint, isOn: bool });
const window = struct({ at: uint, period: nullable(period) });

/** Another namespace that has used the id. Its registrations up to `upTo` were removed. */
const other = struct({ namespace: text(NAMESPACE_BYTES), upTo: uint, hasLost: bool, keptUntil: uint, drain, window });

const fields = struct({
  drain,
  /** It applies only to the registration that it names. */
  instanceDrain: struct({ registration: uint, at: uint, isOn: bool }),
  window,
  others: list(other, MAX_OTHER_NAMESPACES),
});

export type Decisions = Decoded<typeof fields>;

export const NO_DECISIONS: Decisions = {
  drain: { at: 0, isOn: false },
  instanceDrain: { registration: 0, at: 0, isOn: false },
  window: { at: 0, period: null },
  others: [],
};

export function isUndecided({ drain, instanceDrain, window, others }: Decisions): boolean {
  return drain.at + instanceDrain.at + window.at + others.length === 0;
}

/** Most clusters have no decisions. They take one byte, and share one object. */
export const decisions: Codec<Decisions> = {
  write: (w, value) => optional.write(w, isUndecided(value) ? null : value),
  read: (r) => optional.read(r) ?? NO_DECISIONS,
};
const optional = nullable(fields);
