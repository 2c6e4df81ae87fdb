/** The model of the catalog: what hubs know about one cluster id, and how they merge it. README.md explains it. */
import { canonical } from "../../../base/json/canonical-json.ts";
import type { HubId, Json, Millis } from "../../../base/types.ts";
import {
  type Decisions,
  MAX_OTHER_NAMESPACES,
  MAX_RECEIPTS,
  NO_DECISIONS,
  type Receipt,
} from "../../../base/wire/decisions.ts";
import { IDEMPOTENCY_TTL_MS } from "../limits.ts";
import { mergeWindows, windowsOf } from "./windows.ts";

/** A reading of the hybrid clock. */
export type Stamp = number;

/** A hub's claim on one registration, or the end of that registration. */
export interface Claim {
  /** The stamp of the registration, which is also its identity. An operator's removal has a stamp of its own. */
  readonly registration: Stamp;
  /** `deregister_after` makes a claim `expired`. Another namespace's record without stamps makes it `replaced`. */
  readonly kind: "owned" | "expired" | "removed" | "replaced";
  /** The stamp of the declaration that has defined the cluster, or 0. */
  readonly declaredIn: number;
  readonly incarnation: number;
  readonly hub: HubId;
  /** After a removal, a registration before this time inherits the operator's drain and window. */
  readonly keptUntil: Millis;
}

/** The registers of one cluster id in one namespace. */
export interface Registers extends Omit<Decisions, "others"> {
  readonly claim: Claim | null;
  /** The stamp of the namespace's first registration. */
  readonly heldSince: Stamp;
  /** True if another namespace has registered the id at the same time, and has kept it. */
  readonly hasLost: boolean;
}

/** The registers of an id, by namespace. */
export type Entry = ReadonlyMap<string, Registers>;

const { others: _, ...UNDECIDED } = NO_DECISIONS;
export const EMPTY: Registers = { ...UNDECIDED, claim: null, heldSince: Number.POSITIVE_INFINITY, hasLost: false };

type Rank = readonly (number | boolean | string)[];
const KINDS = { replaced: 0, owned: 1, expired: 2, removed: 3 } as const;

/** Each rank contains the whole value, except for the plans of windows, so two values with the same rank are equal. */
const RANKS = {
  claim: (c: Claim | null): Rank =>
    c ? [c.registration, c.kind === "removed", c.declaredIn, c.incarnation, KINDS[c.kind], c.hub, c.keptUntil] : [-1],
  drain: ({ at, isOn }: Registers["drain"]): Rank => [at, isOn],
  instanceDrain: ({ registration, at, isOn }: Registers["instanceDrain"]): Rank => [registration, at, isOn],
  window: ({ at, period }: Registers["window"]): Rank => [at, period?.endsAt ?? -1, period?.startsAt ?? -1],
};

function higher<T>(a: T, b: T, rankOf: (value: T) => Rank): T {
  const theirs = rankOf(b);
  for (const [i, ours] of rankOf(a).entries()) if (ours !== theirs[i]) return ours > (theirs[i] ?? -1) ? a : b;
  return a;
}

/** Commutative, associative and idempotent, because each register keeps the maximum of a total order. */
export function merge(a: Entry, b: Entry): Entry {
  const merged = new Map(a);
  for (const [namespace, theirs] of b) {
    const ours = a.get(namespace) ?? EMPTY;
    merged.set(namespace, {
      claim: higher(ours.claim, theirs.claim, RANKS.claim),
      drain: higher(ours.drain, theirs.drain, RANKS.drain),
      instanceDrain: higher(ours.instanceDrain, theirs.instanceDrain, RANKS.instanceDrain),
      window: mergeWindows(ours.window, theirs.window, higher(ours.window, theirs.window, RANKS.window)),
      heldSince: Math.min(ours.heldSince, theirs.heldSince),
      hasLost: ours.hasLost || theirs.hasLost,
      ...mergeReceipts(ours.receipts, theirs.receipts),
    });
  }
  return merged;
}

/** Keeps the latest receipts, up to a day before the last one. */
function mergeReceipts(a: readonly Receipt[] = [], b: readonly Receipt[] = []): Pick<Decisions, "receipts"> {
  if (a.length + b.length === 0) return {};
  const all = [...a, ...b].sort(
    (x, y) => y.at - x.at || y.request - x.request || Number(y.isCreation) - Number(x.isCreation),
  );
  const oldest = (all[0] as Receipt).at - IDEMPOTENCY_TTL_MS;
  const kept = all.filter(
    ({ at, request }, i) => at > oldest && (at !== all[i - 1]?.at || request !== all[i - 1]?.request),
  );
  return { receipts: kept.slice(0, MAX_RECEIPTS) };
}

/** `request` is undefined for a write without an Idempotency-Key, which leaves no receipt. */
export function addReceipt(
  decisions: Decisions,
  request: number | undefined,
  at: Stamp,
  isCreation: boolean = false,
): Decisions {
  return request === undefined
    ? decisions
    : { ...decisions, ...mergeReceipts(decisions.receipts, [{ request, at, isCreation }]) };
}

/** Returns the namespace that has the id. Of several, it is the one that came first. If all have gone, it is the last. */
export function holderOf(entry: Entry): string | undefined {
  const rankOf = ([namespace, { claim, heldSince }]: [string, Registers]): Rank =>
    claim?.kind === "owned" ? [1, -heldSince, namespace] : [0, claim?.registration ?? -1, namespace];
  return entry.size === 0 ? undefined : [...entry].reduce((a, b) => higher(a, b, rankOf))[0];
}

/** Returns a stamp that is later than everything in the entry, even if this hub's clock is behind. */
export function stampAfter(entry: Entry, now: Millis): Stamp {
  const stamps = [...entry.values()].flatMap((r) => [
    r.claim?.registration ?? 0,
    r.drain.at,
    r.instanceDrain.at,
    r.window.at,
  ]);
  return Math.max(Math.floor(now), Math.max(0, ...stamps) + 1);
}

/** Says who has drained this registration. */
export function drainedBy(decisions: Decisions, registration: Stamp): "operator" | "instance" | null {
  return decisions.drain.isOn ? "operator" : isInstanceDraining(decisions, registration) ? "instance" : null;
}

/** An operator's later undrain ends the instance's drain too. */
export function isInstanceDraining({ drain, instanceDrain: own }: Decisions, registration: Stamp): boolean {
  return own.isOn && own.registration === registration && (drain.isOn || drain.at <= own.at);
}

/** Ends the drain and the window as early as it can, so that it overrides no decision that this hub has not seen. */
export function lapsed(decisions: Decisions, upTo: Stamp = Number.POSITIVE_INFINITY): Decisions {
  const { drain, window } = decisions;
  return {
    ...decisions,
    drain: drain.isOn && drain.at <= upTo ? { at: drain.at + 1, isOn: false } : drain,
    window: window.period && window.at <= upTo ? { at: window.at + 1, period: null } : window,
  };
}

/** Returns what a record of this namespace carries. A hub has one record for each id, so that includes the others' ends. */
export function decisionsIn(entry: Entry, namespace: string): Decisions {
  const { drain, instanceDrain, window, receipts } = entry.get(namespace) ?? EMPTY;
  const others = [...entry]
    .flatMap(([other, { claim, hasLost, heldSince: _, receipts: _receipts, ...decided }]) => {
      if (!claim || other === namespace) return [];
      // A rival is not ended here, because this namespace's record may itself turn out to have been removed.
      const [kind, upTo] = claim.kind === "owned" ? (["removed", 0] as const) : [claim.kind, claim.registration];
      const end = { kind, upTo, incarnation: kind === "expired" ? claim.incarnation : 0, keptUntil: claim.keptUntil };
      // The plans of eight more namespaces would not fit into a record.
      const window = { at: decided.window.at, period: decided.window.period };
      return [{ namespace: other, ...end, hasLost: hasLost || claim.kind === "owned", ...decided, window }];
    })
    .sort((a, b) => b.upTo - a.upTo || (a.namespace < b.namespace ? -1 : 1));
  return { drain, instanceDrain, window, others: others.slice(0, MAX_OTHER_NAMESPACES), ...(receipts && { receipts }) };
}

/** The inverse of `decisionsIn`. */
export function entryOf(namespace: string, { others, ...decided }: Decisions, own: Partial<Registers> = {}): Entry {
  const entry = new Map<string, Registers>();
  for (const { namespace: other, upTo: registration, kind, incarnation, keptUntil, ...theirs } of others) {
    // No hub stands for this claim.
    const claim: Claim = { registration, kind, declaredIn: 0, incarnation, hub: "", keptUntil };
    entry.set(other, { ...EMPTY, ...theirs, claim });
  }
  return entry.set(namespace, { ...EMPTY, ...decided, ...own });
}

/** Receipts do not count, because they decide nothing. */
export function isSame(a: Decisions, b: Decisions): boolean {
  const textOf = ({ drain, instanceDrain, window, others }: Decisions): string =>
    canonical([
      RANKS.drain(drain),
      RANKS.instanceDrain(instanceDrain),
      window.plans ? [window.plans, windowsOf(window)] : RANKS.window(window),
      others,
    ] as Json);
  return a === b || textOf(a) === textOf(b);
}
