/** `state.flag`, which answers from the last read of a key and renews that read in the background (CLIENT-7). */
import { BoundedMap } from "../hub-core/base/bounded-map.ts";
import { FLAGS_HEADER, type FlagsNote, MAX_CARRIED_FLAGS } from "../lib/http/carried-flags.ts";
import { randomUuid } from "../lib/http/random-ids.ts";
import { within } from "../lib/waits.ts";
import { outliveRequest, Task, warn } from "./background.ts";
import { type Problem, ProblemError, problemIn } from "./errors.ts";
import type { Failover } from "./failover.ts";
import { valueLike } from "./flag-value.ts";
import type { ExactNumber } from "./numbers.ts";
import { type Answer, answerOf, keepLasting, lasting } from "./read-cache.ts";
import { keyParam } from "./state.ts";
import { steadyNow } from "./steady-clock.ts";

export interface FlagMethods {
  /**
   * Returns the last known value of a global key, or `fallback` if the key is absent or could never be read. While hubs
   * answer, the value is less than a minute old. It waits at most 5 s for a first value, and a second for a later one.
   * It throws only if the key is invalid or the permission is missing. The result has the type of `fallback`, unless
   * that is null. For example, a boolean flag reads `on` as true, and `disabled` as its fallback.
   * @example if (await mpreg.state.flag("shop/flags/closed", false)) return backSoon();
   */
  flag<T>(key: string, fallback: T): Promise<T>;
}

/** Sends a visit, and renews the flags that were read before it from the response, whose headers must be changeable. */
export type FlagCarrier = (visit: (note?: object) => Promise<Response>) => Promise<Response>;

/** A read from the copy of a binding's edge is local and has no fee. Any other read is billed. */
const RENEW_LOCAL_MS = 1_000;
const RENEW_REMOTE_MS = 5_000;
/** A call makes no read of its own for this long after a visit that has renewed its flag. */
const CARRIED_MS = 5_000;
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
/** Longer than an edge without a copy waits for hubs. The first call waits this long, because a fallback may be wrong. */
const ATTEMPT_MS = 5_000;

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
  readonly exists: boolean;
}

interface Flag {
  readonly id: string;
  known: Known | undefined;
  refusal?: Problem | undefined;
  read?: Task<true> | undefined;
  sentAt: number;
  /** When an edge last answered this caller. */
  answeredAt: number;
  failedAt: number;
  /** When the last visit began that asked for the flag. */
  namedAt: number;
  /** When the last such visit that has ended began, if it brought the flag. */
  carriedAt: number;
  hasWarned?: boolean;
  hasWarnedOfType?: boolean;
}

export function flagReader(
  edges: Failover,
  exactNumber: ExactNumber | undefined,
): FlagMethods & { carry: FlagCarrier } {
  /** This client's last two callers, because a token may be renewed during an outage. */
  let caller = "";
  let previous = "";
  /** The flags for which the next visit asks, by their keys. */
  const wanted = new BoundedMap<string, Flag>(MAX_CARRIED_FLAGS);
  const read: FlagMethods["flag"] = async (key, fallback) => {
    const name = keyParam(key).key;
    const startedAt = steadyNow();
    // Only a token function can hang, and the read reports its error.
    const named = await within(
      !edges.hasTokenFunction ? Infinity : caller ? SHORT_WAIT_MS : WAIT_MS,
      edges.caller().catch(() => null),
    );
    const current = named ?? (caller || randomUuid());
    if (current !== caller) [caller, previous] = [current, caller];
    const id = `${caller} flag ${name}`;
    const flag = lasting<Flag>(id) ?? successorOf(id, lasting<Flag>(`${previous} flag ${name}`));
    const isLocal = edges.isBound && flag.known?.isFromCopy !== false;
    const mustWait = needsRead(flag);
    const now = steadyNow();
    // Without this, a program that reads several flags would wait for a hanging edge once for each.
    const outageId = `${caller} flags`;
    const isFirst = !flag.known && flag.failedAt === -Infinity;
    const isPatient = isFirst && now - (lasting<number>(outageId) ?? -Infinity) >= OUTAGE_MS;
    const deadline = startedAt + (isPatient ? ATTEMPT_MS : WAIT_MS);
    // A flag that is read rarely or only once would be renewed for nobody.
    if (isLocal && now - flag.answeredAt < MAX_UNRENEWED_MS && now - flag.namedAt >= RENEW_LOCAL_MS)
      wanted.set(key, flag);
    while (mustWait || now - flag.carriedAt >= CARRIED_MS) {
      const renewMs = isLocal || mustWait ? RENEW_LOCAL_MS : RENEW_REMOTE_MS;
      const isDue = flag.read ? flag.read.hasStopped : Math.abs(steadyNow() - flag.sentAt) >= renewMs;
      if (isDue) renew(flag, () => send(edges, name), key);
      if (!flag.read || !(mustWait || (isDue && isLocal))) break;
      const hasEnded = await within(mustWait ? deadline - steadyNow() : SHORT_WAIT_MS, flag.read.result());
      if (hasEnded || !mustWait) break;
      if (flag.read?.hasStopped && steadyNow() < deadline) continue;
      flag.failedAt = steadyNow();
      break;
    }
    if (flag.refusal) throw new ProblemError(flag.refusal);
    if (mustWait && !flag.known) keepLasting(outageId, steadyNow(), undefined);
    if (!flag.known?.exists) return fallback;
    const value = valueLike(fallback, flag.known.text, exactNumber);
    if (value === undefined && !flag.hasWarnedOfType)
      warn(`the flag ${key} has its fallback`, "its value has another type. To accept any, use the fallback null");
    flag.hasWarnedOfType ||= value === undefined;
    return (value === undefined ? fallback : value) as never;
  };
  return { flag: read, carry: (visit) => (wanted.size > 0 ? carry(wanted, visit) : visit()) };
}

async function carry(wanted: Map<string, Flag>, visit: Parameters<FlagCarrier>[0]): Promise<Response> {
  const flags = [...wanted.values()];
  const proof = randomUuid();
  const sentAt = steadyNow();
  const note: FlagsNote = { mpregFlags: [proof, ...wanted.keys()] };
  wanted.clear();
  for (const flag of flags) flag.namedAt = sentAt;
  const response = await visit(note);
  const [repeated, ...bodies] = response.headers.get(FLAGS_HEADER)?.split(" ") ?? [];
  // Only the edge knows the proof, so a header without it is a cluster's.
  if (repeated === proof) response.headers.delete(FLAGS_HEADER);
  // The edge has read the flags at some time during the visit. After a long one, they would seem newer than later reads.
  const isUsable = repeated === proof && steadyNow() - sentAt < WAIT_MS;
  for (const flag of flags) {
    const body = bodies.shift();
    flag.carriedAt = -Infinity;
    if (!isUsable || !body || flag.refusal) continue;
    receive(flag, { status: 200, text: decodeURIComponent(body) }, sentAt);
    flag.carriedAt = sentAt;
    keepLasting(flag.id, flag, flag.known);
  }
  return response;
}

/** A new token gets the value of the previous one only if no edge answers. */
function successorOf(id: string, flag: Flag | undefined): Flag {
  const never = -Infinity;
  const failedAt = flag?.failedAt ?? never;
  return { id, known: flag?.known, sentAt: never, answeredAt: never, failedAt, namedAt: never, carriedAt: never };
}

function needsRead({ known, read, answeredAt, failedAt }: Flag): boolean {
  const now = steadyNow();
  if (now - failedAt < OUTAGE_MS) return false;
  return isExpired(known) || now - answeredAt >= (read?.hasStopped ? MAX_UNRENEWED_MS : MAX_AGE_MS);
}

function isExpired(known: Known | undefined): boolean {
  return !known || steadyNow() - known.earliest >= MAX_AGE_MS;
}

function renew(flag: Flag, ask: () => Promise<Answer>, key: string): void {
  const sentAt = steadyNow();
  const keep = (): void => keepLasting(flag.id, flag, flag.known);
  const work = ask()
    .then((answer) => flag.sentAt === sentAt && receive(flag, answer, sentAt))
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
  return answerOf(await edges.send(`/api/flags/${name}`, {}, { withinMs: ATTEMPT_MS }));
}

/** Throws for an answer that shows an outage. */
function receive(flag: Flag, answer: Answer, sentAt: number): void {
  const now = steadyNow();
  if (answer.status !== 200) {
    const problem = problemIn(answer);
    if ([400, 401, 403, 414].includes(answer.status) && problem.code !== "no_edge") {
      Object.assign(flag, { known: undefined, refusal: problem, failedAt: -Infinity });
      return;
    }
    throw new ProblemError(problem);
  }
  const { data_age_ms: ageMs, version, value, exists } = JSON.parse(answer.text) as Body;
  if (value === undefined) throw new ProblemError(problemIn(answer));
  const known: Known = {
    ...answer,
    earliest: sentAt - (ageMs ?? 0),
    latest: now - (ageMs ?? 0),
    isFromCopy: typeof ageMs === "number",
    version: typeof version === "number" ? version : undefined,
    exists: exists !== false,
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
