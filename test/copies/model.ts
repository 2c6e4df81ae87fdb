/** The promises about copies. Most have the form "the answer was the hubs' value at this time or later". */
import {
  type History,
  type HubFault,
  type Item,
  type ItemChange,
  isSameItem,
  type Reading,
  type Value,
} from "./history.ts";

const MINUTE_MS = 60_000;
/** GUARANTEES.md: edges accept the older state of hubs after five minutes. */
const REWIND_MS = 5 * MINUTE_MS;
/** LIMITS.md: for 12 s after a failed sync, no request waits. A sync that hangs is given up after 10 s. */
const AFTER_OUTAGE_MS = 22_000;
/** A data centre keeps what it has read from KV for a minute. */
const KV_MS = MINUTE_MS;
/** REQUESTS.md: a site's copy in KV can be five minutes old. */
const SITE_COPY_MS = 5 * MINUTE_MS;
/** GUARANTEES.md: the read of a flag waits no longer for a hub. */
const FLAG_PATIENCE_MS = 800;
const RUN_EVERY_MS = 5 * MINUTE_MS;
/** An item is in use once visitors have read it in so many minutes in a row. */
const MINUTES_OF_USE = 3;

type Answer = Pick<Item, "kind"> & { readonly value?: Value | undefined };

export interface Version {
  readonly value: Value;
  readonly from: number;
  /** The last time at which a hub may have had it. */
  readonly until: number;
  readonly endedBy: ItemChange | undefined;
}

/** Returns the values of an item in their order. It is absent before its first change. */
export function versionsOf({ changes }: History, item: Item): Version[] {
  const own = changes.filter((change) => isSameItem(change, item));
  return [{ value: null, start: -Infinity }, ...own].map(({ value, start }, at) => ({
    value,
    from: start,
    until: Math.min(...own.slice(at).map(({ reached }) => reached)),
    endedBy: own[at],
  }));
}

/** The time from which edges must follow the hubs again. */
export function recoveredAt({ greatestAgeMs, rollbacks }: History, { kind, settled }: HubFault, item: Answer): number {
  const catalogMs = greatestAgeMs[item.kind === "site" ? "site" : "route"];
  const lostUntil = rollbacks.reduce(
    (until, { at, isToRelease }) => (isToRelease && at > settled && at < until ? at + REWIND_MS : until),
    settled + REWIND_MS,
  );
  // An edge keeps a lost revocation for the whole five minutes, so the age of its list comes on top.
  const mayLoseRevocation = item.value === "revoked" && (kind === "rewind" || kind === "redeployment");
  if (mayLoseRevocation) return lostUntil + greatestAgeMs.token;
  if (kind === "rewind" && item.kind !== "token" && item.kind !== "route") return lostUntil;
  return settled + (kind === "all hubs out" ? Math.max(catalogMs, AFTER_OUTAGE_MS) : catalogMs);
}

/** Returns the faults that may affect a reading. */
export function faultsDuring(history: History, reading: Answer & Pick<Reading, "start" | "end">): HubFault[] {
  const { start, end } = reading;
  return history.faults.filter((fault) => fault.start <= end && start < recoveredAt(history, fault, reading));
}

/** Returns the time that the answer of every isolate must have reached, or -Infinity if hubs promise none. */
export function dueWhileHubsAnswer(history: History, reading: Reading): number {
  const ageMs = history.greatestAgeMs[reading.kind];
  const bounds = faultsDuring(history, reading).map((fault) => {
    if (reading.kind === "flag" && reading.end - reading.start >= FLAG_PATIENCE_MS) return -Infinity;
    // A hub that returns, or is cut off, answers with what it had before.
    if (fault.kind === "region out") return reading.end < fault.end ? Infinity : fault.start - ageMs;
    return fault.kind === "region cut off" ? fault.start - ageMs : -Infinity;
  });
  const due = Math.min(reading.start - ageMs, ...bounds);
  return due === -Infinity ? due : Math.max(due, deployedAt(history, reading.start));
}

/**
 * Both sides of a partition accept changes of clusters, and an edge leaves the minority for the majority (DEPLOYMENT.md).
 * So it can lose a change that not all hubs have yet. Hubs that return from an outage are apart for a while too.
 */
export function mayChangeSides(history: History, reading: Reading): boolean {
  const isCutOff = faultsDuring(history, reading).some(
    ({ kind }) => kind === "region cut off" || kind === "all hubs out",
  );
  const isSpreading = (change: ItemChange): boolean =>
    isSameItem(change, reading) && change.value === reading.value && change.reached > reading.end;
  return isCutOff && reading.kind === "route" && history.changes.some(isSpreading);
}

/** GUARANTEES.md: a revocation or a flag that the hubs have lost lasts for five minutes, so a copy may still bring it. */
export function mayBringBack(history: History, reading: Reading): boolean {
  const faults = faultsDuring(history, reading);
  if (reading.kind === "flag") {
    const lost = versionsOf(history, reading).filter(({ value }) => value === reading.value);
    return faults.some(({ kind, start }) => kind === "rewind" && lost.some(({ from }) => from < start));
  }
  const mayBeLost = faults.some(({ kind }) => kind === "rewind" || kind === "redeployment");
  return reading.value === "revoked" && mayBeLost;
}

/** Returns the first instant of the federation that runs at a time. */
export function deployedAt({ faults }: History, at: number): number {
  return (faults.findLast(({ kind, start }) => kind === "redeployment" && start <= at)?.start ?? -Infinity) + 1;
}

/**
 * Returns the earlier periods at which the data centre's clock showed nearly the same time as now. Workers have no
 * monotonic clock, so a copy from such a period cannot be told from a recent one (GUARANTEES.md, Revoked tokens).
 */
export function periodsThatLookRecent(history: History, reading: Reading): { from: number; until: number }[] {
  const steps = history.clockSteps.filter(
    ({ dataCentre, at }) => dataCentre === reading.dataCentre && at <= reading.end,
  );
  const presentErrorMs = steps.at(-1)?.errorMs ?? 0;
  return steps.flatMap(({ at: endedAt }, index) => {
    const { at: beganAt = -Infinity, errorMs = 0 } = steps[index - 1] ?? {};
    const shiftMs = presentErrorMs - errorMs;
    const from = Math.max(beganAt, reading.start + shiftMs - history.greatestAgeMs[reading.kind]);
    const until = Math.min(endedAt, reading.end + shiftMs);
    return from <= until ? [{ from, until }] : [];
  });
}

/** Returns the outage of all hubs that lasts for the whole reading. */
export function outageDuring({ faults }: History, reading: Reading): HubFault | undefined {
  return faults.find(({ kind, start, end }) => kind === "all hubs out" && start <= reading.start && reading.end < end);
}

/** Returns the time that the answer of a new isolate must have reached while no hub answers. */
export function dueFromStoredCopy(history: History, reading: Reading, outage: HubFault): number {
  if (reading.kind === "site") {
    const due = outage.start - KV_MS - SITE_COPY_MS - history.greatestAgeMs.site;
    return wasInUse(history, reading, outage) ? due : -Infinity;
  }
  const lostAt = kvLostAt(history, reading);
  const run = history.runs.findLast(({ region, start, end }) => {
    if (region !== reading.region || start <= lostAt || end + KV_MS > reading.start) return false;
    // The run makes a call of its own, so only a rewind can delay it once the hubs have settled.
    return faultsDuring(history, { ...reading, start, end }).every(
      (fault) =>
        (fault.kind === "region out" && end < fault.end) || (fault.kind !== "rewind" && fault.settled <= start),
    );
  });
  return run && !mayKeepCachedCopy(history, reading, outage) ? run.start : -Infinity;
}

/** GUARANTEES.md: if two clocks disagree on the stored copy's time, a data centre keeps the copy in its cache. */
function mayKeepCachedCopy({ clockSteps, readings }: History, reading: Reading, outage: HubFault): boolean {
  const { dataCentre, region } = reading;
  const hasCache = readings.some((it) => it.dataCentre === dataCentre && it.region === region && it.end < outage.start);
  const wasWrong = clockSteps.some(({ at, errorMs }, index) => {
    const until = clockSteps[index + 1]?.at ?? Infinity;
    return errorMs < 0 && at <= reading.end && until >= outage.start - KV_MS - RUN_EVERY_MS;
  });
  return hasCache && wasWrong;
}

/** Whether visitors of the same script got the existing item for some minutes before an outage, without any fault. */
export function wasInUse(history: History, reading: Reading, outage: HubFault): boolean {
  const minutes = reading.kind === "site" ? 1 + SITE_COPY_MS / MINUTE_MS : MINUTES_OF_USE;
  const start = outage.start - KV_MS - minutes * MINUTE_MS;
  const isCalm = faultsDuring(history, { kind: reading.kind, start, end: outage.start - 1 }).length === 0;
  const exists = versionsOf(history, reading).every(({ value, from, until }) => {
    return value !== null || until < start || from > reading.end;
  });
  if (!isCalm || !exists || kvLostAt(history, reading) >= start) return false;
  const used = history.readings
    .filter((other) => isSameItem(other, reading) && other.region === reading.region && other.value)
    .map((other) => Math.floor((other.start - start) / MINUTE_MS));
  return Array.from({ length: minutes }).every((_, minute) => used.includes(minute));
}

function kvLostAt({ rollbacks }: History, { end }: Reading): number {
  return rollbacks.findLast(({ at, affectsKv }) => affectsKv && at <= end)?.at ?? -Infinity;
}
