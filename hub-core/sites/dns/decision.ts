/** Decides which records a host should have (DNS-1 to DNS-3). Hubs with equal inputs want equal records. */
import { typeOf } from "../../services/declaration/dns-values.ts";
import type { DnsAddress } from "./answers.ts";
import type { Finding } from "./records.ts";

export interface DnsCandidate {
  readonly value: string;
  /** The id of its cluster or hub. */
  readonly server: string;
  readonly priority: number;
  /** The reason why it must get no visitors even if it works. */
  readonly drain: string | null;
  /** True if the drain is a window that yields when no other address works (ROUTE-9). */
  readonly isLastResort?: boolean;
  /** At most one from each observer. */
  readonly findings: readonly (Pick<Finding, "state" | "detail"> & { readonly from: string })[];
}

export interface Situation {
  readonly candidates: readonly DnsCandidate[];
  readonly published: readonly string[];
  readonly fallback: string | null;
  /** The number of observers that must agree. */
  readonly needed: number;
  /** Set if the other side of a partition has written too. A silent one may have died since. */
  readonly rival: "active" | "silent" | null;
}

type Verdict = Pick<DnsAddress, "state" | "reason">;
export type Judged = DnsCandidate & Verdict;

export interface DnsDecision {
  /** Sorted. It is empty only if nothing is published either. */
  readonly wanted: readonly string[];
  readonly addresses: readonly Judged[];
  /** Empty unless the wanted values are something other than the best healthy ones. */
  readonly exception: string;
}

export function decide(situation: Situation): DnsDecision {
  const { candidates, published, rival } = situation;
  const addresses = candidates.map((each) => ({ ...each, ...verdictOf(each, situation) }));
  const [values, exception] = choose(addresses, situation);
  // Only a removal shows whether a silent rival lives. Visitors must meanwhile have an address that works.
  if (rival === null || (rival === "silent" && exception === ""))
    return { wanted: sorted(values), addresses, exception };
  const both = sorted([...published, ...values]);
  const wanted = both.length > 1 && both.some(isName) ? published : both;
  return { wanted, addresses, exception: "the other side of a partition writes too, so removals wait" };
}

/** Explains the step from `before` to the wanted values. */
export function reasonOf({ wanted, addresses, exception }: DnsDecision, before: readonly string[]): string {
  const changed = [
    ...before.filter((each) => !wanted.includes(each)),
    ...wanted.filter((each) => !before.includes(each)),
  ];
  const reasons = changed.flatMap((value) => {
    const address = addresses.find((each) => each.value === value);
    if (!address) return wanted.includes(value) ? [] : `${value} is not a server of the site`;
    const isSpare = !wanted.includes(value) && !isOut(address);
    return `${value} (${address.server}) ${isSpare ? "is a standby" : address.reason}`;
  });
  return [exception, ...reasons].filter(Boolean).join("; ");
}

export const sorted = (values: readonly string[]): string[] => [...new Set(values)].sort();
export const areSame = (a: readonly string[], b: readonly string[]): boolean => a.join() === b.join();

const isName = (value: string): boolean => typeOf(value) === "CNAME";
const isOut = ({ state }: Verdict): boolean => state !== "up" && state !== "unconfirmed";
const valuesOf = (addresses: readonly Judged[]): string[] => addresses.map(({ value }) => value);

function verdictOf({ value, server, drain, findings }: DnsCandidate, situation: Situation): Verdict {
  const { candidates, published, needed } = situation;
  if (drain !== null) return { state: "drained", reason: drain };
  if (findings.length < needed) {
    // Hubs without IPv6 cannot check such an address, but it must not outlive its server.
    const others = candidates.filter((each) => each.server === server && each.findings.length >= needed);
    const isDead = others.length > 0 && others.every((each) => verdictOf(each, situation).state === "down");
    return isDead && findings.every(({ state }) => state === "failing")
      ? { state: "down", reason: "cannot be checked, and its server fails" }
      : { state: "unconfirmed", reason: `has results from ${findings.length} of ${needed} regions` };
  }
  const failing = findings.filter(({ state }) => state === "failing");
  const failure = `fails from ${failing.map(({ from }) => from).join(" and ")}: ${failing[0]?.detail}`;
  if (failing.length >= needed) return { state: "down", reason: failure };
  if (findings.length - failing.length < needed) return { state: "unconfirmed", reason: failure };
  const isStable = findings.filter(({ state }) => state === "passing").length >= needed;
  return isStable || published.includes(value)
    ? { state: "up", reason: "passes its checks" }
    : { state: "recovering", reason: "passes again, but is not stable yet" };
}

function choose(all: readonly Judged[], situation: Situation): [readonly string[], exception: string] {
  const { published, fallback } = situation;
  const isPublished = ({ value }: Judged): boolean => published.includes(value);
  const usable = all.filter((each) => each.state === "up" || (each.state === "unconfirmed" && isPublished(each)));
  if (usable.length > 0) return [recordsOf(usable, all, published), ""];
  const spare = all.filter(
    (each) => each.isLastResort && verdictOf({ ...each, drain: null }, situation).state === "up",
  );
  if (spare.length > 0) return [recordsOf(spare, all, published), "only addresses in a maintenance window are usable"];
  if (fallback !== null && (all.some(isPublished) || all.every(isOut)))
    return [[fallback], "no address is usable, so the fallback applies"];
  const recovering = all.filter(({ state }) => state === "recovering");
  if (recovering.length > 0 && fallback === null)
    return [recordsOf(recovering, all, published), "no address is stable"];
  return [published, "no address is usable, so the last records stay"];
}

function recordsOf(usable: readonly Judged[], all: readonly Judged[], published: readonly string[]): string[] {
  const best = bestOf(usable);
  const names = valuesOf(best);
  // A CNAME stands alone (RFC 1034 §3.6.2).
  if (names.every(isName)) return [...names.filter((name) => published.includes(name)), ...names].slice(0, 1);
  const ofType = (type: string, from: readonly Judged[]): Judged[] =>
    from.filter(({ value }) => typeOf(value) === type);
  const four = valuesOf(bestOf(ofType("A", usable)));
  if (four.length === 0 && ofType("A", all).length > 0) four.push(...published.filter((each) => typeOf(each) === "A"));
  // Visitors prefer IPv6 and can do without it. So it must lead neither to an idle standby nor to a dead server.
  const ofBest = ofType("AAAA", all).filter(({ server }) => best.some((each) => each.server === server));
  const six = ofBest.length > 0 ? valuesOf(bestOf(ofType("AAAA", usable))) : [];
  return [...four, ...(six.length > 0 ? six : valuesOf(ofBest).filter((each) => published.includes(each)))];
}

function bestOf(addresses: readonly Judged[]): Judged[] {
  const least = Math.min(...addresses.map(({ priority }) => priority));
  return addresses.filter(({ priority }) => priority === least);
}
