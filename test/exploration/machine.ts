/** A state machine that is small enough to explore exhaustively. States are immutable. */
export interface Machine<State> {
  readonly initial: Iterable<State>;
  /** Returns all possible next states. The machine enforces its own bounds by omitting successors. */
  successors(state: State): Iterable<Successor<State>>;
  /** A canonical key, which is equal exactly for states with the same possible futures. */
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
