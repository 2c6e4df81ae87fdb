import type { Session } from "./session.ts";

export interface Finding {
  /** A warning is a difference with which the federation still works. */
  readonly status: "ok" | "skipped" | "warning" | "failed";
  readonly found: string;
  readonly advice?: string;
}

export interface Check {
  readonly expected: string;
  /** Applies to warnings and failures that have no advice of their own, and to errors that `run` throws. */
  readonly advice: string;
  run(session: Session): Promise<Finding[]>;
}

export function ok(found: string): Finding {
  return { status: "ok", found };
}

export function failed(found: string, advice?: string): Finding {
  return { status: "failed", found, ...(advice && { advice }) };
}

export function messageOf(error: unknown): string {
  return (error instanceof Error ? error.message : String(error)).replace(/\s*\n\s*/g, " ");
}

/** For `catch`, so that one unreachable hub does not hide the findings about the others. */
export function failureAt(subject: string): (error: unknown) => Finding {
  return (error) => failed(`${subject}: ${messageOf(error)}`);
}

/** Returns the differences, or else one line for everything that was as expected. */
export function summarised(differences: readonly (Finding | null)[], summary: string): Finding[] {
  const found = differences.filter((finding) => finding !== null);
  return found.length > 0 ? found : [ok(summary)];
}
