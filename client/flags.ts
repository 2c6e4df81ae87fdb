/** `state.flag`, which answers from the last read of a key and renews that read in the background (CLIENT-7). */
import { booleanIn } from "../hub-core/base/input/boolean-text.ts";
import { randomUuid } from "../lib/http/random-ids.ts";
import { within } from "../lib/waits.ts";
import { outliveRequest, Task, warn } from "./background.ts";
import { type Problem, ProblemError, problemIn } from "./errors.ts";
import type { Failover } from "./failover.ts";
import { type ExactNumber, readJson } from "./numbers.ts";
import { type Answer, answerOf, keepLasting, lasting } from "./read-cache.ts";
import { keyParam } from "./state.ts";
import { steadyNow } from "./steady-clock.ts";

export interface FlagMethods {
  /**
   * Returns the last known value of a global key, or `fallback` if the key is absent or could never be read. While hubs
   * answer, the value is less than a minute old. It waits at most a second, and throws only if the key is invalid or the
   * permission is missing. With a boolean fallback, a text such as `on` or `False` is returned as a boolean.
   * @example if (await mpreg.state.flag("shop/flags/closed", false)) return backSoon();
   */
  flag<T>(key: string, fallback: T): Promise<T>;
}

/** A read from the copy of a binding's edge is local and has no fee. Any other read is billed. */
const RENEW_LOCAL_MS = 1_000;
const RENEW_REMOTE_MS = 5_000;
/** Leaves five seconds of the minute for a write to reach the hub that an edge follows. */
const MAX_AGE_MS = 55_000;
/** A call waits for a read if the earlier ones have ended with their requests for this long. */
const MAX_UNRENEWED_MS = 15_000;
/** Longer than an edge waits for its sync. */
const WAIT_MS = 900;
/** Enough for a local answer. Without it, a quiet isolate would always use the value of its previous visit. */
const SHORT_WAIT_MS = 20;
/** After a read has failed, no call waits `WAIT_MS` for this long. */
const OUTAGE_MS = 30_000;
/** Longer than an edge without a copy waits for hubs. */
const ATTEMPT_MS = 5_000;

/** The body of a flag, or that of a key from an older edge. */
interface Body {
  readonly exists?: boolean;
  readonly value?: unknown;
  readonly data_age_ms?: number | null;
  readonly version?: unknown;
}

interface Known extends Answer {
  /** A hub had this value at some time between these two, on this client's clock. */
  readonly earliest: number;
  readonly latest: number;
  readonly isFromCopy: boolean;
  readonly version: number | undefined;
}

interface Flag {
  known: Known | undefined;
  refusal?: Problem | undefined;
  read?: Task<true> | undefined;
  sentAt: number;
  /** When an edge last answered this caller. */
  answeredAt: number;
  failedAt: number;
  hasWarned?: boolean;
}

export function flagReader(edges: Failover, exactNumber: ExactNumber | undefined): FlagMethods["flag"] {
  /** This client's last two callers, because a token may be renewed during an outage. */
  let [caller, previous] = ["", ""];
  return async (key, fallback) => {
    const name = keyParam(key).key;
    const deadline = steadyNow() + WAIT_MS;
    // The read reports the error of a token function.
    const named = await within(
      caller ? SHORT_WAIT_MS : WAIT_MS,
      edges.caller().catch(() => null),
    );
    const current = named ?? (caller || randomUuid());
    if (current !== caller) [caller, previous] = [current, caller];
    const id = `${caller} flag ${name}`;
    const flag = lasting<Flag>(id) ?? successorOf(lasting<Flag>(`${previous} flag ${name}`));
    const isLocal = edges.isBound && flag.known?.isFromCopy !== false;
    const mustWait = needsRead(flag);
    for (;;) {
      const renewMs = isLocal || mustWait ? RENEW_LOCAL_MS : RENEW_REMOTE_MS;
      const isDue = flag.read ? flag.read.hasStopped : Math.abs(steadyNow() - flag.sentAt) >= renewMs;
      if (isDue) renew(id, flag, () => send(edges, name), key);
      if (!flag.read || !(mustWait || (isDue && isLocal))) break;
      const hasEnded = await within(mustWait ? deadline - steadyNow() : SHORT_WAIT_MS, flag.read.result());
      if (hasEnded || !mustWait) break;
      if (flag.read?.hasStopped && steadyNow() < deadline) continue;
      flag.failedAt = steadyNow();
      break;
    }
    if (flag.refusal) throw new ProblemError(flag.refusal);
    const body = flag.known?.status === 200 ? (readJson(flag.known.text, exactNumber) as Body) : null;
    const value = body && body.exists !== false ? body.value : fallback;
    // JavaScript counts the text "off" as true.
    return (typeof fallback === "boolean" && typeof value === "string" ? (booleanIn(value) ?? value) : value) as never;
  };
}

/** A new token gets the value of the previous one only if no edge answers. */
function successorOf(flag: Flag | undefined): Flag {
  return { known: flag?.known, sentAt: -Infinity, answeredAt: -Infinity, failedAt: flag?.failedAt ?? -Infinity };
}

function needsRead({ known, read, answeredAt, failedAt }: Flag): boolean {
  const now = steadyNow();
  if (now - failedAt < OUTAGE_MS) return false;
  return isExpired(known) || now - answeredAt >= (read?.hasStopped ? MAX_UNRENEWED_MS : MAX_AGE_MS);
}

function isExpired(known: Known | undefined): boolean {
  return !known || steadyNow() - known.earliest >= MAX_AGE_MS;
}

function renew(id: string, flag: Flag, ask: () => Promise<Answer>, key: string): void {
  const sentAt = steadyNow();
  const keep = (): void => keepLasting(id, flag, flag.known);
  const work = ask()
    .then((answer) => flag.sentAt === sentAt && receive(flag, answer))
    .catch((error: unknown) => {
      if (!flag.hasWarned) warn(`cannot read the flag ${key}, so it keeps its last value or its fallback`, error);
      flag.hasWarned = true;
      flag.failedAt = steadyNow();
    })
    .then(() => {
      if (flag.sentAt === sentAt) flag.read = undefined;
      keep();
      return true as const;
    });
  flag.sentAt = sentAt;
  flag.read = new Task(work);
  keep();
  outliveRequest(work);
}

async function send(edges: Failover, name: string): Promise<Answer> {
  const get = async (path: string): Promise<Answer> => answerOf(await edges.send(path, {}, { withinMs: ATTEMPT_MS }));
  const answer = await get(`/api/flags/${name}`);
  // Edges of 0.4.0 lack that route.
  return answer.status === 404 ? get(`/api/state/${name}?consistency=stale`) : answer;
}

/** Throws for an answer that shows an outage. */
function receive(flag: Flag, answer: Answer): void {
  const problem = problemIn(answer);
  const now = steadyNow();
  if ([400, 401, 403, 414].includes(answer.status) && problem.code !== "no_edge") {
    Object.assign(flag, { known: undefined, refusal: problem, failedAt: -Infinity });
    return;
  }
  if (answer.status !== 200 && problem.code !== "key_unknown") throw new ProblemError(problem);
  const { data_age_ms: ageMs, version, value } = JSON.parse(answer.text) as Body;
  if (answer.status === 200 && value === undefined) throw new ProblemError(problem);
  const known: Known = {
    ...answer,
    earliest: flag.sentAt - (ageMs ?? 0),
    latest: now - (ageMs ?? 0),
    isFromCopy: typeof ageMs === "number",
    version: typeof version === "number" ? version : undefined,
  };
  if (!flag.known || isNewer(known, flag.known)) flag.known = known;
  flag.refusal = undefined;
  flag.answeredAt = now;
  flag.hasWarned = false;
  // An edge that has only an old copy cannot reach its hubs.
  flag.failedAt = isExpired(flag.known) ? now : -Infinity;
}

/** Each read may reach another isolate or hub, whose copy may be older. */
function isNewer(next: Known, last: Known): boolean {
  // A lower version counts after a while, because a federation that was set up again starts with low versions.
  if (next.version !== undefined && next.version < (last.version ?? 0)) return isExpired(last);
  return next.earliest >= last.latest;
}
