/** Takes turns between flows, level by level, so that a namespace with many tokens gets no more than one with few. */

/** Names a flow from the widest level to the narrowest, such as a namespace, a token and a cluster. */
export type FlowPath = readonly string[];

/** Holds either items or narrower flows, because all paths of one queue have the same length. */
export class Flow<T> {
  /** Oldest first. */
  readonly items = new Set<T>();
  /** In the order of their turns. None of them is empty. */
  readonly #children = new Map<string, Flow<T>>();
  readonly #parent: Flow<T> | null;
  readonly #name: string;

  constructor(parent: Flow<T> | null = null, name = "") {
    this.#parent = parent;
    this.#name = name;
  }

  find(path: FlowPath): Flow<T> | undefined {
    let flow: Flow<T> | undefined = this;
    for (const name of path) if (flow) flow = flow.#children.get(name);
    return flow;
  }

  /** Returns the flow at `path` below this one. The caller must add an item to it. */
  open(path: FlowPath): Flow<T> {
    let flow: Flow<T> = this;
    for (const name of path) {
      const child = flow.#children.get(name) ?? new Flow(flow, name);
      flow.#children.set(name, child);
      flow = child;
    }
    return flow;
  }

  /** Returns the narrowest flow whose turn it is, and moves it behind its siblings on every level. */
  takeTurn(): Flow<T> {
    const [child] = this.#children.values();
    if (!child) return this;
    // V8 allocates a new table for a map that has become empty.
    if (this.#children.size > 1) {
      this.#children.delete(child.#name);
      this.#children.set(child.#name, child);
    }
    return child.takeTurn();
  }

  remove(item: T): void {
    this.items.delete(item);
    for (let flow: Flow<T> = this; flow.#parent && flow.items.size + flow.#children.size === 0; flow = flow.#parent)
      flow.#parent.#children.delete(flow.#name);
  }
}
