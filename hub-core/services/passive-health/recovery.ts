/** Decides whether an endpoint that was ejected or failing works again (PASSIVE-6). */

import type { Millis } from "../../base/types.ts";
import type { Diagnosis } from "./diagnosis.ts";
import { type Judged, WINDOW_MS } from "./history.ts";
import type { PassiveVerdict } from "./records.ts";
import { areWrites, isProof, RECOVERY } from "./watched.ts";

/** An endpoint that fails only some requests often serves five in a row. */
const PARTIAL_RECOVERY = { served: 20, orAfterMs: 60_000 };

/** Other pages prove a recovery only after a while, because a sick application often still serves its files. */
export function hasRecovered(
  { state, changedAt, kinds }: PassiveVerdict,
  recent: readonly Judged[],
  now: Millis,
): boolean {
  const lastedMs = Math.abs(now - changedAt);
  const later = recent.filter(({ at }) => changedAt > now || at >= changedAt);
  const served = later.slice(later.findLastIndex(({ isBad }) => isBad) + 1);
  if (lastedMs >= WINDOW_MS && served.length > 0 && served.length === later.length) return true;
  const failures = recent.filter(({ isBad }) => isBad);
  const from = failures[0]?.at ?? 0;
  const until = failures.at(-1)?.at ?? 0;
  const between = recent.filter(({ at, kind, isBad }) => !isBad && from < at && at < until && kinds.includes(kind));
  const mayBeChance = served.length < PARTIAL_RECOVERY.served && now - until < PARTIAL_RECOVERY.orAfterMs;
  if (state === "failing" && between.length >= RECOVERY.ofFailedKinds && mayBeChance) return false;
  const proofs = served.filter((sample) => isProof(sample, kinds));
  return (served.length >= RECOVERY.served || areWrites(kinds)) && proofs.length >= RECOVERY.ofFailedKinds;
}

/** A suspect gets few requests, so it would take minutes until they outweigh a burst of failures. */
export function servesAgain({ run, bad }: Diagnosis): boolean {
  const kinds = new Set(bad.map(({ kind }) => kind));
  const failedAt = (bad.at(-1) as Judged).at;
  const served = run.filter(({ kind, isBad }) => !isBad && kinds.has(kind));
  const earlier = served.filter(({ at }) => at <= failedAt).length;
  // An endpoint that flaps must serve for longer than it has between its failures.
  return served.length - earlier >= RECOVERY.served + earlier;
}
