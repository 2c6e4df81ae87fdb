/** The states in which the requests of one namespace may leave a cluster. It tries every order that the times allow. */
import type { Call, Clocks } from "./history.ts";

export interface State {
  /** The index of the registration that defines the cluster, or null while the cluster is absent. */
  readonly definition: number | null;
  readonly operatorDrain: boolean;
  readonly instanceDrain: boolean;
  readonly window: number | null;
  /** A bit for each call that came before the last removal by an operator. */
  readonly removed: number;
}

export interface Possibility {
  readonly definition: Call | null;
  readonly draining: boolean;
  readonly window: number | null;
}

const ABSENT: State = { definition: null, operatorDrain: false, instanceDrain: false, window: null, removed: 0 };
const MOST_DECISIONS = 30;

export function possibilities(all: readonly Call[], clocks: Clocks): Possibility[] {
  const calls = all.filter(isDecision);
  if (calls.length > MOST_DECISIONS) throw new RangeError(`a history may have at most ${MOST_DECISIONS} decisions`);
  const required = bits(calls, isBinding);
  const earlier = calls.map((call) => bits(calls, (other) => other !== call && precedes(other, call, clocks)));
  const reached = new Map<string, readonly [done: number, state: State]>([["", [0, ABSENT]]]);
  const found: Possibility[] = [];
  // The iterator also visits the entries that the loop adds.
  for (const [done, state] of reached.values()) {
    if ((done & required) === required) {
      const definition = calls[state.definition ?? -1] ?? null;
      found.push({ definition, draining: state.operatorDrain || state.instanceDrain, window: state.window });
    }
    earlier.forEach((needed, index) => {
      if (done & (1 << index) || (done & needed) !== needed) return;
      const then = done | (1 << index);
      for (const next of apply(state, calls, index, done))
        reached.set(`${then} ${Object.values(next).join()}`, [then, next]);
    });
  }
  return found;
}

function isBinding({ outcome, mayBeLost }: Call): boolean {
  return outcome === "acknowledged" && !mayBeLost;
}

/** A heartbeat decides nothing, and neither does a repeated registration that keeps its number. */
function isDecision({ kind, outcome, instance, registration }: Call): boolean {
  const isRepeated = kind === "register" && instance !== undefined && registration === instance;
  return outcome !== "refused" && kind !== "heartbeat" && !isRepeated;
}

/** A request with an unknown outcome precedes nothing, because it may still take effect. */
function precedes(a: Call, b: Call, { skewMs, agreedAt }: Clocks): boolean {
  if (!isBinding(a) || a.end > b.start) return false;
  const isNamed = b.instance !== undefined && b.instance === a.registration;
  return isNamed || a.end + skewMs < b.start || agreedAt.some((time) => a.end < time && time <= b.start);
}

function apply(state: State, calls: readonly Call[], index: number, done: number): State[] {
  const { kind, instance, window = null, shown } = calls[index] as Call;
  if (kind === "register") return [{ ...state, definition: index, instanceDrain: false }];
  if (instance !== undefined) {
    if (calls[state.definition ?? -1]?.registration !== instance) return [state];
    if (kind === "remove") return [{ ...state, definition: null, instanceDrain: false }];
    return [{ ...state, instanceDrain: kind === "drain" }];
  }
  if (kind === "remove") return [{ ...ABSENT, removed: done }];
  if (kind === "undrain") return [{ ...state, operatorDrain: false, instanceDrain: false }];
  if (kind === "end-window") return [{ ...state, window: null }];
  const next = kind === "drain" ? { ...state, operatorDrain: true } : { ...state, window };
  // A drain or window for a registration that an operator had removed need not apply to the next registration.
  const isForRemoved = shown !== undefined && state.removed & bits(calls, ({ address }) => address === shown);
  return isForRemoved ? [next, state] : [next];
}

function bits(calls: readonly Call[], has: (call: Call) => boolean): number {
  return calls.reduce((sum, call, index) => (has(call) ? sum | (1 << index) : sum), 0);
}
