/** Wire format of the decisions that merge apart from a cluster's definition. `registry/model` merges them. */
import { bool, type Codec, type Decoded, list, nullable, oneOf, struct, text, uint } from "./codec.ts";

export const MAX_OTHER_NAMESPACES = 8;
const NAMESPACE_BYTES = 128;

export const period = struct({ startsAt: uint, endsAt: uint });

/** Each `at` is a stamp of the hybrid clock, or 0 if nobody has decided. */
const drain = struct({ at: uint, isOn: bool });
const window = struct({ at: uint, period: nullable(period) });
/** It applies only to the registration that it names. */
const instanceDrain = struct({ registration: uint, at: uint, isOn: bool });
const NO_INSTANCE_DRAIN: Decoded<typeof instanceDrain> = { registration: 0, at: 0, isOn: false };

/** Another namespace that has used the id. Its registrations up to `upTo` were removed. */
const other = { namespace: text(NAMESPACE_BYTES), upTo: uint, hasLost: bool, keptUntil: uint, drain, window };
const omitted: typeof instanceDrain = { write: () => {}, read: () => NO_INSTANCE_DRAIN };

const LAYOUTS = {
  usual: struct({
    drain,
    instanceDrain,
    window,
    others: list(struct({ ...other, instanceDrain: omitted }), MAX_OTHER_NAMESPACES),
  }),
  /** For the rare record in which another namespace has an instance's drain. */
  whole: struct({
    drain,
    instanceDrain,
    window,
    others: list(struct({ ...other, instanceDrain }), MAX_OTHER_NAMESPACES),
  }),
};
const layout = oneOf(["none", "usual", "whole"]);

export type Decisions = Decoded<typeof LAYOUTS.whole>;

export const NO_DECISIONS: Decisions = {
  drain: { at: 0, isOn: false },
  instanceDrain: NO_INSTANCE_DRAIN,
  window: { at: 0, period: null },
  others: [],
};

export function isUndecided({ drain, instanceDrain, window, others }: Decisions): boolean {
  return drain.at + instanceDrain.at + window.at + others.length === 0;
}

/** Most clusters have no decisions. They take one byte, and share one object. */
export const decisions: Codec<Decisions> = {
  write: (w, value) => {
    const name = isUndecided(value) ? "none" : value.others.some((o) => o.instanceDrain.at > 0) ? "whole" : "usual";
    layout.write(w, name);
    if (name !== "none") LAYOUTS[name].write(w, value);
  },
  read: (r) => {
    const name = layout.read(r);
    return name === "none" ? NO_DECISIONS : LAYOUTS[name].read(r);
  },
};
