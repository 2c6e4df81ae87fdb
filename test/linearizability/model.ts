/** A sequential specification. States are immutable, so `step` returns a new state or the same one. */
export interface Model<State, Op> {
  readonly initial: State;
  /**
   * Returns the state after `op`. Returns null if its result is impossible in `state`, or if applying it is equivalent
   * to leaving it out.
   */
  step(state: State, op: Op): State | null;
  /** Only states of the same bucket are compared. */
  bucket(state: State): string;
  /**
   * True if every continuation of `other` is also valid for `state`. Both are in the same bucket, and equal states must
   * cover each other.
   */
  covers(state: State, other: State): boolean;
  /** True when `op` cannot take effect in `state` nor in any state that can follow it. Prunes; `false` is always right. */
  never(state: State, op: Op): boolean;
  /** Operations with equal names do the same in every state, so that one of unknown outcome stands for another. */
  alike(op: Op): string;
  describe(state: State): string;
}

/** One operation as the search sees it. */
export interface Call<Op> {
  readonly op: Op;
  readonly invokedAt: number;
  /** The call took effect before this time. Infinity means at any later time, or never. */
  readonly returnedAt: number;
}
