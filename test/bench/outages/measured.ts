/** Summarises an outage from the clients' side. */
import { KINDS, type Kind, type Made } from "../soak/steady-requests.ts";

export interface Outage {
  readonly from: number;
  /** When the cause had been removed. */
  readonly until: number;
  /** Killed processes, from then on: their clients go elsewhere. */
  readonly kills: readonly Kill[];
}

export interface Kill {
  readonly region: string;
  readonly at: number;
}

/** Returns a cell for each kind of request, and then the time from the end of the outage to the last failure. */
export function seenOf(made: readonly Made[], { from, until, kills }: Outage): string[] {
  const during = made.filter(({ endedAt }) => endedAt >= from);
  const last = Math.max(from, ...failures(during, kills).map(({ endedAt }) => endedAt));
  const ofKind = (kind: Kind): Made[] => during.filter((each) => each.kind === kind);
  const cells = KINDS.map((kind) => cellOf(ofKind(kind), from, kills));
  return [...cells, last > until ? seconds(last - until) : "at once"];
}

function cellOf(made: readonly Made[], from: number, kills: readonly Kill[]): string {
  const failed = failures(made, kills);
  const slowest = Math.max(0, ...made.filter(({ fault }) => fault === null).map(({ at, endedAt }) => endedAt - at));
  const waits = `slowest ${seconds(slowest)}`;
  if (failed.length === 0) return `none fails, ${waits}`;
  const first = Math.min(...failed.map(({ at }) => at));
  const last = Math.max(...failed.map(({ at }) => at));
  return `${failed.length} of ${made.length} fail, from ${seconds(first - from)} to ${seconds(last - from)}, ${waits}`;
}

/** Without those that were on their way to a process when it was killed. */
export function failures(made: readonly Made[], kills: readonly Kill[]): Made[] {
  const wasOnItsWay = ({ region, at, endedAt }: Made): boolean =>
    kills.some((kill) => kill.region === region && at <= kill.at && endedAt >= kill.at);
  return made.filter((each) => each.fault !== null && !wasOnItsWay(each));
}

/** The most frequent first. */
export function reasonsOf(failed: readonly Made[]): string[] {
  const counts = new Map<string, number>();
  for (const { kind, region, fault } of failed) {
    const reason = `${kind} at ${region}: ${fault}`;
    counts.set(reason, (counts.get(reason) ?? 0) + 1);
  }
  return [...counts].sort(([, a], [, b]) => b - a).map(([reason, count]) => `${count} × ${reason}`);
}

function seconds(ms: number): string {
  return `${(ms / 1_000).toFixed(1)} s`;
}
