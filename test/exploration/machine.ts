/** A machine small enough that every state it can reach is looked at. States are values: an action makes a new one. */
export interface Machine<State> {
  readonly initial: Iterable<State>;
  /** Everything that can happen next. Bounds on messages, terms and the like are the machine's own: it stops offering. */
  successors(state: State): Iterable<Successor<State>>;
  /** Canonical: equal for states from which the same can happen, and for no others. */
  key(state: State): string;
  /**
   * Optional symmetry reduction (Clarke et al. 1996). Returns the state under every permutation of interchangeable
   * parts, including the identity. The invariants must not distinguish these states.
   */
  symmetric?(state: State): Iterable<State>;
  /** Describes the invariants that this state violates, if any. */
  violations(state: State): readonly string[];
}

export interface Successor<State> {
  /** A readable description of the transition. */
  readonly action: string;
  readonly state: State;
}
