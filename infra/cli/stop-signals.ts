/** Handles stop signals. The first one stops gracefully, and the second one immediately. */

/** Debounce time. One Ctrl-C may arrive twice, from the terminal and from the parent process. */
export const ONE_REQUEST_MS = 300;

/**
 * Returns the signals that stop a daemon. Without a terminal, SIGHUP is ignored from now on, because hooks send it to
 * request a reload, and because Node resets the signal handling that nohup sets up.
 */
export function claimDaemonSignals(): readonly NodeJS.Signals[] {
  if (process.stdout.isTTY || process.stderr.isTTY) return ["SIGINT", "SIGTERM", "SIGHUP"];
  process.on("SIGHUP", () => undefined);
  return ["SIGINT", "SIGTERM"];
}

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

/** If a signal arrives during `work`, calls `report`, and then lets the signal end the process as usual. */
export async function reportingInterruption<T>(report: () => void, work: () => Promise<T>): Promise<T> {
  const signals = ["SIGINT", "SIGTERM", "SIGHUP"] as const;
  const release = (): void => {
    for (const signal of signals) process.off(signal, end);
  };
  const end = (signal: NodeJS.Signals): void => {
    release();
    report();
    process.kill(process.pid, signal);
  };
  for (const signal of signals) process.on(signal, end);
  return work().finally(release);
}
