/**
 * Aborts a request when the caller's signal aborts. `AbortSignal.any` would do that, but a long-lived signal keeps each
 * combined signal that never aborts: always in workerd, and in Node if it has a listener.
 */

/** Each signal gets a single listener, because Node warns about more than ten. */
const linked = new WeakMap<AbortSignal, Set<AbortController>>();

/** Workers with an old compatibility date have no registry. Their signals end with the request anyway. */
const bodies =
  typeof FinalizationRegistry === "undefined" ? null : new FinalizationRegistry<() => void>((unlink) => unlink());

/** Returns a function that removes the link. */
export function linkAbort(signal: AbortSignal, request: AbortController): () => void {
  if (signal.aborted) request.abort(signal.reason);
  const requests = linked.get(signal) ?? listenTo(signal);
  requests.add(request);
  return () => requests.delete(request);
}

/** A streaming body must stay abortable for as long as anybody can read it. */
export function unlinkAfter(body: ReadableStream | null, unlink: () => void): void {
  if (body === null) unlink();
  else bodies?.register(body, unlink);
}

function listenTo(signal: AbortSignal): Set<AbortController> {
  const requests = new Set<AbortController>();
  linked.set(signal, requests);
  const abortAll = (): void => {
    for (const request of requests) request.abort(signal.reason);
  };
  signal.addEventListener("abort", abortAll, { once: true });
  return requests;
}

/** Runs `work` with a controller that aborts with `signal`, after `ms`, and when the work has ended. */
export async function scoped<T>(
  signal: AbortSignal | null | undefined,
  work: (scope: AbortController) => Promise<T>,
  ms = Infinity,
): Promise<T> {
  const scope = new AbortController();
  const unlink = signal && linkAbort(signal, scope);
  const giveUp = (): void => scope.abort(new DOMException("no answer in time", "TimeoutError"));
  const clock = ms === Infinity ? undefined : setTimeout(giveUp, ms);
  try {
    return await work(scope);
  } finally {
    clearTimeout(clock);
    unlink?.();
    scope.abort();
  }
}
