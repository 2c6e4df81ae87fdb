/** The contract between `mpreg agent` and the parts that its flags enable. */
import type { Coordinates } from "../../hub-core/base/types.ts";

export interface AgentContext {
  /** Base URLs, the preferred first. `new Edges(context)` fails over between them. */
  readonly edges: readonly string[];
  /** Called for each connection, because tokens expire. */
  readonly token: () => Promise<string | null>;
  /** Where the agent runs. Null leaves the position to the edge. */
  readonly coordinates: Coordinates | null;
  readonly namespace: string | null;
  /** `line` is printed for people. `--json` prints `event` and `fields` as well. */
  readonly log: (event: string, line: string, fields?: object) => void;
  readonly stop: AbortSignal;
}

export interface AgentPart {
  /** `--health-port` answers 200 while every part is ready. */
  readonly isReady: boolean;
  /** Resolves when the part has cleaned up after `stop`. A rejection stops the other parts and ends the agent. */
  run(): Promise<void>;
  /** Cleanup that must wait until `run` has ended for all parts. */
  close?(): Promise<void>;
}

export interface ListenAddress {
  readonly host: string;
  readonly port: number;
}

export function stopped(stop: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (stop.aborted) resolve();
    else stop.addEventListener("abort", () => resolve(), { once: true });
  });
}

/** Rejects with the first failure, but only after the other parts have cleaned up. */
export async function runParts(parts: readonly AgentPart[], stop: AbortController): Promise<void> {
  const running = parts.map((part) => part.run());
  try {
    await Promise.all(running);
  } finally {
    stop.abort();
    await Promise.allSettled(running);
    await Promise.all(parts.map((part) => part.close?.()));
  }
}
