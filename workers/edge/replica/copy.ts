/** The form in which a replica is shared and stored. Later builds must still read it, and the previous release after a rollback. */
import type { DurationMs, Millis } from "../../../hub-core/base/types.ts";
import type { Progress } from "../../../hub-core/base/wire/progress.ts";
import { Mirror, type MirrorAnswer, toUnitedMirror } from "../../../hub-core/catalog/mirror/index.ts";
import { migrateSnapshot } from "../../../hub-core/migrations/catalog-copies.ts";
import type { AnswerStamp } from "../../base/following/order.ts";
import type { Flag } from "./held-flags.ts";
import type { Origin } from "./held-revocations.ts";
import { fromJson, type JsonAnswer, toJson } from "./json-answer.ts";

/** The answer that a hub would have given to a new isolate. Copies of 0.5.0 lack the optional fields. */
export interface Copy {
  readonly asked_at: Millis;
  /** Describes the hub that has sent the catalog. `answer.progress` describes the one that knew the latest global keys. */
  readonly progress?: Progress | undefined;
  /** The start of the last sync of the revocations, which can be newer than the catalog. */
  readonly listed_at: Millis;
  /** The start of the call that brought `answer.progress`. It is earlier than `listed_at` while hubs know less. */
  readonly confirmed_at?: Millis | undefined;
  readonly answer: JsonAnswer & { readonly catalog: NonNullable<JsonAnswer["catalog"]> };
  readonly flags: readonly Flag[];
  /** Only in the stored copy of a large catalog. */
  readonly contents?: Contents | undefined;
}

/** Lets an isolate that has only some services tell whether the stored copy is up to date with them. */
export interface Contents {
  /** The digest of everything but the clusters. */
  readonly essence: string;
  readonly services: readonly ListedService[];
}

export interface ListedService {
  readonly name: string;
  /** When an edge has last routed to it, within some hours. It is 0 if that is unknown. */
  readonly used_at: Millis;
  /** Whether an isolate has routed to it several times since it was last idle. */
  readonly is_regular: boolean;
  /** The digest of its clusters. Null if they did not fit. */
  readonly essence: string | null;
}

/** Clocks that are in order differ by less. */
const SKEW_MS: DurationMs = 1_000;
/** The age of a copy whose time lies in the future. It only has to count as outdated. */
const UNKNOWN_AGE_MS: DurationMs = 300_000;

export function migrateCopy<Read extends Copy>(copy: Read): Read {
  return { ...copy, answer: { ...copy.answer, catalog: migrateSnapshot(copy.answer.catalog) } };
}

export function stampOf({ asked_at: askedAt, progress, answer }: Copy): AnswerStamp {
  return { askedAt, progress: progress ?? answer.progress };
}

export function originOf({ listed_at, confirmed_at: askedAt = listed_at, answer }: Copy): Origin {
  return { hub: answer.catalog.hub_id, askedAt, progress: answer.progress };
}

/** Returns a time of a copy that this isolate can count ages from. */
export function inPast(at: Millis, now: Millis): Millis {
  return at > now + SKEW_MS ? now - UNKNOWN_AGE_MS : Math.min(at, now);
}

export function withFlagTimes(flag: Flag, corrected: (at: Millis) => Millis): Flag {
  const { askedAt, usedAt, value } = flag;
  const times = { askedAt: corrected(askedAt), usedAt: corrected(usedAt) };
  return { ...flag, ...times, value: value && { ...value, heardAt: corrected(value.heardAt) } };
}

/** A stored copy comes from any data centre. If the clock there was ahead of the hub's, the copy would seem too young. */
export function redated(copy: Copy): Copy {
  const aheadMs = copy.asked_at - (copy.progress?.at ?? Infinity);
  if (aheadMs <= SKEW_MS) return copy;
  const corrected = (at: Millis): Millis => Math.max(0, at - aheadMs);
  return {
    ...copy,
    asked_at: corrected(copy.asked_at),
    listed_at: corrected(copy.listed_at),
    confirmed_at: corrected(originOf(copy).askedAt),
    flags: copy.flags.map((flag) => withFlagTimes(flag, corrected)),
  };
}

export function mirrorOf({ answer }: Copy): Mirror {
  return new Mirror(fromJson(answer).catalog as MirrorAnswer);
}

/** Returns the later copy with the services that only the earlier one has. It is as old as the earlier one. */
export function united(later: Copy, earlier: Copy): Copy {
  const snapshot = toUnitedMirror(mirrorOf(later), mirrorOf(earlier));
  const { only: _, ...status } = later.answer.catalog;
  const answer = toJson({ ...later.answer, catalog: { ...status, ...snapshot } }) as Copy["answer"];
  return { ...later, asked_at: Math.min(later.asked_at, earlier.asked_at), progress: stampOf(later).progress, answer };
}
