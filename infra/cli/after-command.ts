/** Releases what a command's helpers have started, and what would keep the process alive after the command. */
const steps: (() => Promise<void>)[] = [];

export function afterCommand(step: () => Promise<void>): void {
  steps.push(step);
}

export async function endCommand(): Promise<void> {
  await Promise.allSettled(steps.splice(0).map((step) => step()));
}
