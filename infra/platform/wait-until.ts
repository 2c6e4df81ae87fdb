/** Ends background work 30 s after the response. The runtime cancels a request's work once it has nothing to wait for. */
import { LIMITS } from "./limits.ts";

/** Replaces `ctx.waitUntil`. Call the returned function when the response has been sent. */
export function limitWaitUntil(ctx: Pick<ExecutionContext, "waitUntil">, exceeded: () => void): () => void {
  const { waitUntil } = ctx;
  let pending = 0;
  let hasResponded = false;
  let deadline: number | null = null;
  let timer: ReturnType<typeof setTimeout> | null = null;
  let expiry: PromiseWithResolvers<void> | null = null;

  // Arm the timer only if background work is still pending after the response, which is rare.
  const updateTimer = (): void => {
    if (timer !== null) clearTimeout(timer);
    if (pending === 0 || !hasResponded) return;
    deadline ??= Date.now() + LIMITS.wait_until_ms;
    timer = setTimeout(() => {
      exceeded();
      expiry?.resolve();
    }, deadline - Date.now());
  };

  ctx.waitUntil = (work) => {
    expiry ??= Promise.withResolvers();
    pending += 1;
    updateTimer();
    const finished = Promise.resolve(work).finally(() => {
      pending -= 1;
      updateTimer();
    });
    waitUntil.call(ctx, Promise.race([finished, expiry.promise]));
  };

  return () => {
    hasResponded = true;
    updateTimer();
  };
}
