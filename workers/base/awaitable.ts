/** A result that is usually available at once. Creating no promise for it saves time on the direct path. */
export type Awaitable<T> = T | Promise<T>;

export function andThen<T, R>(result: Awaitable<T>, next: (value: T) => Awaitable<R>): Awaitable<R> {
  return result instanceof Promise ? result.then(next) : next(result);
}

/** Loads a module for its first use. Later uses are synchronous. */
export function onDemand<M>(load: () => Promise<M>): <T>(use: (module: M) => Awaitable<T>) => Awaitable<T> {
  let loaded: M | undefined;
  return (use) => {
    if (loaded) return use(loaded);
    // Requests do not share the promise, because it belongs to the request that made it.
    return load().then((module) => {
      loaded = module;
      return use(module);
    });
  };
}
