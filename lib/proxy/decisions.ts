/** Every decision about retries, hedging and affinity. The first row whose facts all hold gives the verdict. */
import type { Ending } from "./ending.ts";

export interface Facts {
  readonly ending: Ending;
  /** The method changes nothing (RFC 9110 §9.2.1). */
  readonly isSafe: boolean;
  readonly body: "none" | "kept" | "stream";
  /** The result of `repeat`, unless the client has left or a part of a streamed body is gone. */
  readonly isRepeatable: boolean;
  /** Another attempt of the request is still running. */
  readonly isHedged: boolean;
  /** The request has no attempt or no time left, or has had the one response that it may get. */
  readonly isExhausted: boolean;
  /** The cluster refuses connections, or keeps breaking them. */
  readonly isDown: boolean;
  /** The endpoint refuses connections. */
  readonly isRefusing: boolean;
  /** A GET or HEAD that is not an upgrade. */
  readonly isRead: boolean;
  readonly hasNext: boolean;
  /** The rule of that name in `PassageRules`. */
  readonly resendsReads: boolean;
  /** No region answers, so the catalog may be old. */
  readonly isCutOff: boolean;
  /** The service has affinity, or the request has a sticky key. */
  readonly hasAffinity: boolean;
  /** The visitor's cookie names this cluster. */
  readonly holdsSession: boolean;
  /** The result of `keep`. */
  readonly isKept: boolean;
  /** `stopped` is a version that a canary has stopped or a sick endpoint, while the router has another one. */
  readonly standing: "usable" | "failing" | "stopped" | "closed";
  /** The router has a cluster whose checks pass. */
  readonly hasBetter: boolean;
}

export const DECISIONS = {
  /** May another cluster get the request? */
  repeat: [
    [{ ending: "unsent" }, true],
    // This includes idempotent methods (RFC 9110 §9.2.2), because a repeated PUT could overwrite newer data.
    [{ isSafe: false }, false],
    [{ ending: "broken" }, true],
    [{ ending: "failed" }, true],
    [{ ending: "timeout" }, true],
    [{}, false],
  ],
  /** What follows an attempt? `free` and `paid` try the next cluster, and `paid` needs the retry budget. */
  retry: [
    [{ isRepeatable: false }, "stop"],
    [{ isHedged: true }, "wait"],
    [{ isExhausted: true }, "stop"],
    // Leaving a dead cluster adds no load. A cluster that returns 5xx is not dead.
    [{ ending: "failed" }, "paid"],
    [{ isDown: true }, "free"],
    [{}, "paid"],
  ],
  /** Does the same endpoint get the request again after a connection error? It may just have closed an idle connection. */
  resend: [
    [{ body: "stream" }, false],
    [{ resendsReads: true, isSafe: true, hasAffinity: true }, true],
    [{ resendsReads: true, isSafe: true, hasNext: false }, true],
    [{}, false],
  ],
  /** May a second cluster get the request while the first still has it? `Hedging` decides when. */
  hedge: [
    [{ isRead: true, body: "none", hasNext: true, isExhausted: false }, true],
    [{}, false],
  ],
  /** Does a visitor stay at a cluster? A failing check moves one only if it is current and another cluster passes. */
  keep: [
    [{ standing: "usable" }, true],
    [{ standing: "failing", hasBetter: false }, true],
    [{ standing: "failing", isCutOff: true }, true],
    [{}, false],
  ],
  /** Does an ejected cluster stay first? Otherwise one visitor who reloads a failing page would sign all others out. */
  keepEjected: [
    [{ holdsSession: true, isRefusing: false }, true],
    [{}, false],
  ],
  /** Does the visitor get a cookie for the endpoint that answered, if the visitor's cookie names no endpoint or another? */
  pin: [
    // If every cluster answers 503, the last one that was tried is no better than the visitor's own.
    [{ ending: "failed" }, false],
    // The request may have been the trial of a sick endpoint.
    [{ ending: "erred" }, false],
    // One request that another endpoint had to answer does not end a session. Without hubs, nothing else could end it.
    [{ isKept: true, isRefusing: false, isCutOff: false }, false],
    [{}, true],
  ],
} as const satisfies Record<string, readonly Row[]>;

type Row = readonly [when: Partial<Facts>, verdict: unknown];
type NamesIn<When> = When extends unknown ? keyof When & keyof Facts : never;

/** The compiler demands every fact that one of the rows names. */
export function decide<R extends Row>(rows: readonly R[], facts: NoInfer<Pick<Facts, NamesIn<R[0]>>>): R[1] {
  for (const row of rows) if (holds(row[0], facts)) return row[1];
  return undefined;
}

function holds(when: Record<string, unknown>, facts: Record<string, unknown>): boolean {
  for (const name in when) if (when[name] !== facts[name]) return false;
  return true;
}

export const isSafe = (method: string): boolean => ["GET", "HEAD", "OPTIONS", "TRACE"].includes(method);

export function mayRepeat(method: string, ending: Ending): boolean {
  return decide(DECISIONS.repeat, { isSafe: isSafe(method), ending });
}
