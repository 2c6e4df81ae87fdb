/** The record with which hubs share which endpoints fail their visitors. */
import { type Decoded, list, oneOf, struct, text, uint } from "../../base/wire/codec.ts";
import { recordKind } from "../../base/wire/record-kind.ts";
import { USUAL_RULES } from "../record-rules.ts";

export const MAX_VERDICTS = 32;
export const MAX_KINDS_NAMED = 8;

const id = text(128);

const verdict = struct({
  namespace: id,
  service: id,
  cluster: id,
  /** The hash of the endpoint's URL. */
  endpoint: uint,
  /** A `failing` endpoint keeps its visitors. `returning` follows `ejected`, and `well` follows `failing`. */
  state: oneOf(["failing", "ejected", "returning", "well"]),
  since: uint,
  /** Of several hubs' verdicts on an endpoint, the latest counts. */
  changedAt: uint,
  /** The number of recent ejections. */
  ejections: uint,
  /** Kinds of requests that have failed, and that are no long polls. */
  kinds: list(uint, MAX_KINDS_NAMED),
  detail: text(128),
});
export type PassiveVerdict = Decoded<typeof verdict>;

export const verdictsRecord = recordKind({
  ...USUAL_RULES,
  name: "verdicts",
  tag: 29,
  since: 17,
  key: "verdicts",
  priority: "urgent",
  isVoidIfLost: true,
  fields: { verdicts: list(verdict, MAX_VERDICTS) },
});

export const VERDICT_RECORDS = [verdictsRecord] as const;
