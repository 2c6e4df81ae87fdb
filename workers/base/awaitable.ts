/** A result that is usually available at once. Creating no promise for it saves time on the direct path. */
export type Awaitable<T> = T | Promise<T>;

export function andThen<T, R>(result: Awaitable<T>, next: (value: T) => Awaitable<R>): Awaitable<R> {
  return result instanceof Promise ? result.then(next) : next(result);
}
