/** Derives the faults of public addresses and their certificates from the verdicts (INC-16, INC-17). */

import { cutToBytes } from "../../base/input/cut-to-bytes.ts";
import type { CatalogView } from "../../base/machine/catalog-view.ts";
import { expiryText } from "../../base/time/certificate-expiry.ts";
import type { DurationMs } from "../../base/types.ts";
import { ID_BYTES } from "../../base/wire/catalog.ts";
import { type Fault, type Found, NOWHERE, type Outcome, seenBy } from "../../services/incidents/index.ts";
import type { Target } from "./targets.ts";
import type { AddressVerdict } from "./verdict.ts";

/** In this time, the other regions have checked the address too. */
const CONFIRMED_WITHIN_MS: DurationMs = 120_000;
/** A hub that has just started still publishes its old results, and its front proxy may be starting too. */
const RECHECKED_WITHIN_MS: DurationMs = 15_000;

export function addressFaults(verdicts: readonly AddressVerdict[], catalog: CatalogView): Found[] {
  return verdicts.flatMap((each) => [...unreachable(each, catalog), ...expiring(each, catalog)]);
}

/** Returns null while no observer has a result that shows the end. */
export function addressOutcome(
  { kind, namespace, name }: Fault,
  targets: ReadonlyMap<string, Target>,
  verdicts: readonly AddressVerdict[],
): Outcome | null {
  const isMeant = (target: Target): boolean => target.namespace === namespace && aboutTarget(target).name === name;
  if (![...targets.values()].some(isMeant)) return "removed";
  const own = verdicts.filter(({ target }) => isMeant(target));
  const serves = ({ seen }: AddressVerdict): boolean => seen.some(({ state }) => state === "served");
  const isWhole = own.every((each) => serves(each) || each.verdict === "pending");
  return own.some(serves) && (isWhole || kind !== "site") ? "recovered" : null;
}

function unreachable({ target, address, verdict, seen }: AddressVerdict, catalog: CatalogView): Found[] {
  if (verdict !== "down" && verdict !== "unconfirmed") return [];
  const missed = seen.filter(({ state }) => state !== "served").slice(0, 2);
  const since = Math.min(...missed.map((each) => each.since));
  const confirmedAt = verdict === "down" ? 0 : Math.max(...seen.map((each) => each.since)) + CONFIRMED_WITHIN_MS;
  return [
    {
      ...aboutTarget(target),
      kind: verdict === "down" ? "site" : "address",
      services: target.service ? [target.service] : [],
      since,
      seen: missed.map(({ hub, detail }) => seenBy(hub.hubId, at(address, detail), catalog)),
      occurrence: since,
      notBefore: Math.max(confirmedAt, ...missed.map(({ hub }) => (hub.record?.startedAt ?? 0) + RECHECKED_WITHIN_MS)),
    },
  ];
}

function expiring({ target, address, seen }: AddressVerdict, catalog: CatalogView): Found[] {
  return seen.flatMap(({ hub, since, expiresAt, hasServed }): Found[] => {
    if (expiresAt === null || !hasServed) return [];
    const observed = [seenBy(hub.hubId, at(address, expiryText(expiresAt)), catalog)];
    return [{ ...aboutTarget(target), kind: "certificate", since, seen: observed, occurrence: expiresAt }];
  });
}

function aboutTarget({ namespace, name }: Target): Omit<Found, "kind" | "since" | "seen" | "occurrence"> {
  return { ...NOWHERE, namespace, name: cutToBytes(name, ID_BYTES) };
}

function at(address: string, detail: string): string {
  return address ? `${address}: ${detail}` : detail;
}
