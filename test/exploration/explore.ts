/**
 * Visits every state of a model breadth-first, so that the first violation has a shortest trace. States are identified
 * by a 128-bit hash. Among ten million states, the chance of a collision is below 10⁻²⁴.
 */
import { hash } from "node:crypto";
import type { Machine } from "./machine.ts";

export interface Bounds {
  /** Maximum number of distinct states to visit. */
  readonly states: number;
  /** Maximum number of actions from the initial state. */
  readonly depth?: number;
}

export interface Exploration<State> {
  /** `complete`: there are no other states. `bounded`: a bound was reached, and there may be more. */
  readonly kind: "complete" | "bounded" | "violated";
  readonly states: number;
  /** Number of actions tried, including those that led to a visited state. */
  readonly transitions: number;
  /** Length of the shortest path to the deepest state. */
  readonly depth: number;
  readonly ms: number;
  readonly violation: Violation<State> | null;
}

export interface Violation<State> {
  readonly promises: readonly string[];
  readonly trace: readonly string[];
  readonly state: State;
}

export function explore<State>(machine: Machine<State>, bounds: Bounds): Exploration<State> {
  const start = performance.now();
  const search = new Search(machine, bounds);
  const violation = search.run();
  return {
    kind: violation ? "violated" : search.bounded ? "bounded" : "complete",
    states: search.states,
    transitions: search.transitions,
    depth: search.depth,
    ms: performance.now() - start,
    violation,
  };
}

interface Reached<State> {
  readonly state: State;
  /** The state's index, in order of discovery. */
  readonly at: number;
}

class Search<State> {
  readonly #machine: Machine<State>;
  readonly #bounds: Bounds;
  readonly #seen = new Set<string>();
  /** The predecessor and action by which each state was first reached. */
  readonly #from: number[] = [];
  readonly #by: string[] = [];
  transitions = 0;
  depth = 0;
  bounded = false;

  constructor(machine: Machine<State>, bounds: Bounds) {
    this.#machine = machine;
    this.#bounds = bounds;
  }

  get states(): number {
    return this.#from.length;
  }

  run(): Violation<State> | null {
    let layer: Reached<State>[] = [];
    for (const state of this.#machine.initial) {
      const violation = this.#reach(state, -1, "", layer);
      if (violation) return violation;
    }
    while (layer.length > 0 && !this.bounded) {
      if (this.depth === this.#bounds.depth) {
        this.bounded = true;
        return null;
      }
      const next: Reached<State>[] = [];
      const violation = this.#leave(layer, next);
      if (next.length > 0) this.depth += 1;
      if (violation) return violation;
      layer = next;
    }
    return null;
  }

  #leave(layer: readonly Reached<State>[], next: Reached<State>[]): Violation<State> | null {
    for (const { state, at } of layer) {
      for (const { action, state: after } of this.#machine.successors(state)) {
        this.transitions += 1;
        const violation = this.#reach(after, at, action, next);
        if (violation || this.bounded) return violation;
      }
    }
    return null;
  }

  #reach(state: State, from: number, action: string, layer: Reached<State>[]): Violation<State> | null {
    const print = this.#fingerprint(state);
    if (this.#seen.has(print)) return null;
    if (this.states >= this.#bounds.states) {
      this.bounded = true;
      return null;
    }
    this.#seen.add(print);
    const at = this.#from.push(from) - 1;
    this.#by.push(action);
    layer.push({ state, at });
    const promises = this.#machine.violations(state);
    return promises.length > 0 ? { promises, trace: this.#traceTo(at), state } : null;
  }

  #fingerprint(state: State): string {
    let least = this.#machine.key(state);
    for (const renamed of this.#machine.symmetric?.(state) ?? []) {
      const other = this.#machine.key(renamed);
      if (other < least) least = other;
    }
    return hash("md5", least, "binary");
  }

  #traceTo(at: number): string[] {
    const trace: string[] = [];
    for (let state = at; this.#from[state] !== -1; state = this.#from[state] as number)
      trace.push(this.#by[state] as string);
    return trace.reverse();
  }
}
