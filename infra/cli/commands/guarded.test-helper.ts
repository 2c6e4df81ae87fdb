/** Runs a command against a scripted edge, as a script without a terminal does. */
import { onTestFinished, vi } from "vitest";
import type { TestEdge } from "./edge.test-helper.ts";

interface GuardedRun {
  /** Standard error, followed by the message of the command's error. */
  readonly messages: string;
  readonly out: string;
  readonly hasWritten: boolean;
}

export async function runGuarded(edge: TestEdge, ...args: string[]): Promise<GuardedRun> {
  vi.stubEnv("CI", "1");
  onTestFinished(() => void vi.unstubAllEnvs());
  const stderr = vi.spyOn(process.stderr, "write").mockClear().mockReturnValue(true);
  edge.asked.length = 0;
  const { out, error } = await edge.run(...args);
  return {
    messages: stderr.mock.calls.map(([text]) => text).join("") + (error?.message ?? ""),
    out,
    hasWritten: edge.asked.some(({ method, url }) => method !== "GET" && url !== "/api/simulate"),
  };
}
