/** Being asked to stop: the first time in order, the second time at once. */

/** One Ctrl-C may come twice: from the terminal, and from who started this process. */
const ONE_REQUEST_MS = 300;

export function onStopSignal(
  inOrder: (signal: NodeJS.Signals) => void,
  atOnce: () => void,
  signals: readonly NodeJS.Signals[] = ["SIGINT", "SIGTERM", "SIGHUP"],
): void {
  let askedAt: number | null = null;
  for (const signal of signals) {
    process.on(signal, () => {
      const now = performance.now();
      if (askedAt === null) {
        askedAt = now;
        inOrder(signal);
      } else if (now - askedAt >= ONE_REQUEST_MS) atOnce();
    });
  }
}
