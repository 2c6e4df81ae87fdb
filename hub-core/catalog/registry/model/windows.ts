/** The register of a cluster's maintenance windows. It keeps the values of concurrent writes, as README.md explains. */
import { canonical } from "../../../base/json/canonical-json.ts";
import type { HubId, Millis } from "../../../base/types.ts";
import {
  MAX_PLANS,
  MAX_WINDOWS,
  type Period,
  type Plan,
  type PlannedWindow,
  type Window,
  type WindowRegister,
} from "../../../base/wire/decisions.ts";

/** Returns all windows in the order of their starts. Some may be over. */
export function windowsOf(register: WindowRegister): PlannedWindow[] {
  const entries = entriesOf(register);
  const ended = entries.filter(({ isEnded }) => isEnded);
  return entries
    .filter((window) => !ended.some((end) => isSamePeriod(end, window) && end.at >= window.at))
    .sort(
      (a, b) =>
        a.startsAt - b.startsAt || a.endsAt - b.endsAt || Number(b.isAbsolute) - Number(a.isAbsolute) || b.at - a.at,
    )
    .filter((window, i, all) => !isSamePeriod(window, all[i - 1]));
}

function entriesOf({ at, period, plans }: WindowRegister): PlannedWindow[] {
  const planned = plans?.byHub.flatMap(({ windows }) => windows) ?? [];
  // A period that no plan has was stored without plans. It voids the plans even if it has only won a tie of stamps.
  const isPlanned = !period || planned.some((window) => isSamePeriod(window, period));
  return isPlanned ? planned : [{ ...period, isAbsolute: true, at, isEnded: false }];
}

/** Returns the windows that have not ended. */
export function pendingWindows(register: WindowRegister, now: Millis): Window[] {
  return windowsOf(register).filter(({ endsAt }) => now < endsAt);
}

/** Returns the strictest window that is open, or else the next one, or else the one that has ended last. */
export function currentWindow(register: WindowRegister, now: Millis): Window | undefined {
  const all = windowsOf(register);
  if (all.length < 2) return all[0];
  const lastFirst = all.toSorted((a, b) => b.endsAt - a.endsAt);
  const open = lastFirst.filter((window) => isOpen(window, now));
  return open.find(({ isAbsolute }) => isAbsolute) ?? open[0] ?? all.find(({ endsAt }) => now < endsAt) ?? lastFirst[0];
}

export function isOpen({ startsAt, endsAt }: Period, now: Millis): boolean {
  return startsAt <= now && now < endsAt;
}

export function isSamePeriod(a: Period | null | undefined, b: Period | null | undefined): boolean {
  return a?.startsAt === b?.startsAt && a?.endsAt === b?.endsAt;
}

/**
 * Replaces the windows of `known`. Those that another hub plans concurrently stay, but if `windows` is empty, only the
 * later ones. A window that comes from `known` keeps its stamp.
 */
export function writeWindows(
  known: WindowRegister,
  windows: readonly (Window | PlannedWindow)[],
  hub: HubId,
  at: number,
  floor: number = windows.length === 0 ? at : floorOf(known),
): WindowRegister {
  const kept = windows.map((window) => ({ at, isEnded: false, ...window }));
  const entries = [...kept, ...listEnded(known, kept, at)].slice(0, MAX_PLANS * MAX_WINDOWS);
  if (entries.length === 0) return { at, period: null };
  const emptied = (known.plans?.byHub ?? []).flatMap((plan) => (plan.at < floor ? [] : { ...plan, windows: [] }));
  const plans = { floor, byHub: keepNewest([{ hub, at, windows: entries }, ...emptied]) };
  return advance({ at, period: null, plans }, at);
}

/** Returns tombstones for the windows that are not kept, because a concurrent plan may have copied them. */
function listEnded(known: WindowRegister, kept: readonly PlannedWindow[], now: Millis): PlannedWindow[] {
  return entriesOf(known)
    .filter((old) => now < old.endsAt && !kept.some((window) => isSamePeriod(window, old) && window.at <= old.at))
    .sort((a, b) => Number(a.isEnded) - Number(b.isEnded))
    .filter((old, _, all) => !all.some((other) => isSamePeriod(other, old) && other.at > old.at))
    .filter((old, i, all) => all.findIndex((other) => isSamePeriod(other, old)) === i)
    .slice(0, MAX_WINDOWS)
    .map((old) => ({ ...old, isEnded: true }));
}

/** Replaces all earlier windows, known or not. Such writes share a hub's name, so that one of two with equal stamps wins. */
export function overwriteWindows(known: WindowRegister, window: Window, at: number): WindowRegister {
  return writeWindows(known, [window], "", at, at);
}

/** Sets `period` to the window that matters at this time. */
export function advance(register: WindowRegister, now: Millis): WindowRegister {
  if (!register.plans) return register;
  const window = currentWindow(register, now);
  return { ...register, period: window ? { startsAt: window.startsAt, endsAt: window.endsAt } : null };
}

/** `later` is the higher of the two. A register without plans voids all earlier plans. */
export function mergeWindows(a: WindowRegister, b: WindowRegister, later: WindowRegister): WindowRegister {
  if (!a.plans && !b.plans) return later;
  const floor = Math.max(floorOf(a), floorOf(b));
  const byHub = keepNewest([a, b].flatMap(({ plans }) => plans?.byHub ?? []).filter(({ at }) => at >= floor));
  return byHub.length === 0 ? later : { ...later, plans: { floor, byHub } };
}

function floorOf({ at, plans }: WindowRegister): number {
  return plans?.floor ?? at;
}

/** Keeps one plan of each hub. A plan that another hub has taken over and emptied wins against its original. */
function keepNewest(plans: readonly Plan[]): Plan[] {
  // Among equal stamps the later period wins, as it does between registers without plans.
  const rankOf = ({ endsAt, startsAt }: Period): number[] =>
    [endsAt, startsAt].map((at) => Number.MAX_SAFE_INTEGER - at);
  const textOf = ({ hub, windows }: Plan): string =>
    canonical([hub, Math.sign(windows.length), windows.map(rankOf), windows]);
  return plans
    .toSorted((a, b) => b.at - a.at || (textOf(a) < textOf(b) ? -1 : 1))
    .filter((plan, i, all) => all.findIndex(({ hub }) => hub === plan.hub) === i)
    .slice(0, MAX_PLANS);
}
