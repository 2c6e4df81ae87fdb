/** Reads and watches the strong keys of the global scope, in which Consul's keys and sessions are stored. */
import type { Problem } from "../../../../hub-core/base/problem.ts";
import type { KeyAnswer } from "../../../../hub-core/base/wire/key-values.ts";
import { GLOBAL_GROUP } from "../../../../hub-core/base/wire/log.ts";
import type { AnswerTo } from "../../../../hub-core/hub/index.ts";
import { CONFIRMED_FOR_MS } from "../../../../hub-core/protocols/consensus/index.ts";
import { within } from "../../../../lib/waits.ts";
import type { WatchStatus } from "../../../../lib/watch-status.ts";
import { listKeys } from "../../../../workers/edge/handlers/keys/state/index.ts";
import { watch, watchState } from "../../../../workers/edge/handlers/watch/index.ts";
import type { ConsulAnswer } from "../../formats/index.ts";
import type { ConsulCall } from "../call.ts";
import type { NativeApi } from "../native-api.ts";
import { NativeError } from "../native-error.ts";

export interface KeyRange {
  readonly key: string;
  readonly isPrefix: boolean;
  /** Drops the values page by page, because those of a large tree do not fit into an isolate. */
  readonly onlyNames?: boolean;
}

export interface Listing {
  readonly keys: readonly KeyAnswer[];
  readonly revision: number;
  /** No key of the range was deleted after this revision. */
  readonly lastDeletion: number;
}

export interface Watched {
  readonly prefix: string;
  readonly matches: (key: string) => boolean;
}

export interface Reading extends ConsulAnswer {
  /** The group's revision at the time of the read. */
  readonly revision: number;
  /** The result has not changed after this revision. */
  readonly changedAt: number;
  /** The keys on which the result depends. */
  readonly watched: readonly Watched[];
}

/** Maximum reads per blocking query, to stay within the platform's subrequest limit. The client then repeats the query. */
const MAX_READS = 10;

/** Revisions start at 0, but an index of 0 means "do not block" to Consul's clients. */
export function indexOf(revision: number): number {
  return revision + 1;
}

/**
 * Reads one key or all keys under a prefix. It always uses a list, which reports the revision even if the key
 * is missing.
 */
export async function readRange({ api, query, blocking, method }: ConsulCall, range: KeyRange): Promise<Listing> {
  const { key, isPrefix, onlyNames = false } = range;
  const read = async (consistency: "stale" | "linearizable"): Promise<Listing> => {
    const keys: KeyAnswer[] = [];
    let first: Omit<Listing, "keys"> | undefined;
    let cursor: string | undefined;
    do {
      const given = { query: { prefix: key, consistency, limit: isPrefix ? "1000" : "1", cursor } };
      const page = (await api.page(listKeys, given)) as AnswerTo<"state-list">;
      // With the revision of the first page, a blocking query reports the changes that happened between pages.
      first ??= { revision: page.revision, lastDeletion: page.last_deletion };
      const found = page.keys.filter((each) => isPrefix || each.key === key);
      keys.push(...(onlyNames ? found.map((each) => ({ ...each, value: null })) : found));
      cursor = page.next_cursor ?? undefined;
    } while (isPrefix && cursor !== undefined);
    return { keys, ...first };
  };
  const stale = method === "GET" && query.has("stale") ? await read("stale") : null;
  return stale && indexOf(stale.revision) >= blocking.index ? stale : read("linearizable");
}

/** The revision of the last write or deletion in a range. A later page may be newer than the listing's revision. */
export function lastChange({ keys, revision, lastDeletion }: Listing): number {
  const last = keys.reduce((latest, { version }) => Math.max(latest, version), lastDeletion);
  return Math.min(last, revision);
}

export async function blockingRead(
  { api, blocking, query }: ConsulCall,
  read: () => Promise<Reading>,
): Promise<ConsulAnswer> {
  const deadline = Date.now() + blocking.waitMs;
  let outcome: Outcome | null = "unknown";
  const contact: Contact = { mayBeStale: query.has("stale"), lostAt: null };
  const answer = (reading: Reading, revision: number): ConsulAnswer => {
    const cutOffMs = contact.lostAt === null ? undefined : Date.now() - contact.lostAt;
    return { ...reading, index: indexOf(revision), cutOffMs };
  };
  for (let reads = 1; ; reads++) {
    let reading: Reading | null = await read();
    const { revision, changedAt, watched } = reading;
    const seen = Math.min(blocking.index - indexOf(0), revision);
    if (changedAt > seen || outcome === "changed") return answer(reading, changedAt);
    if (outcome === null || reads === MAX_READS || outcome === "cut_off") return answer(reading, seen);
    const done = new AbortController();
    const changes = watched.map((each) => nextChange(api, each, revision, contact, done.signal));
    if (!api.reads.endTurn()) reading = null;
    const waited = within(Math.max(0, deadline - Date.now()), Promise.race(changes));
    outcome = await waited.finally(() => done.abort());
    if (outcome === null && reading) return answer(reading, seen);
  }
}

/** The outcome is unknown if other writes have evicted the history, or if the stream has ended. */
type Outcome = "changed" | "unknown" | "cut_off";

interface Contact {
  readonly mayBeStale: boolean;
  /** No quorum has confirmed the hub since this time. Only a stale query goes on then. */
  lostAt: number | null;
}

type NoteLag = (lag: WatchStatus["reason"]) => Outcome | null;

/** Waits for a watched key to change after revision `since`. */
async function nextChange(
  api: NativeApi,
  { prefix, matches }: Watched,
  since: number,
  contact: Contact,
  done: AbortSignal,
): Promise<Outcome> {
  // The read before this wait has checked the caller's access to the prefix, and so does the read after it.
  const c = api.callOf(watch, { query: { kinds: "state", prefix, since: String(since), status: "1" } });
  let wasCurrent = false;
  /** A stale query returns once when the contact is lost. Any other reads again, which fails without a quorum. */
  const noteLag: NoteLag = (lag) => {
    wasCurrent ||= lag === undefined;
    if (!contact.mayBeStale) return lag === "cut_off" ? "unknown" : null;
    contact.lostAt = lag === "cut_off" ? (contact.lostAt ?? Date.now() - CONFIRMED_FOR_MS) : null;
    return lag === "cut_off" && wasCurrent ? "cut_off" : null;
  };
  const source = await watchState(c, { group: GLOBAL_GROUP, prefix, since });
  if (source instanceof Response) return nextRelayedChange(source, matches, noteLag, done);
  if (!source.ok) return endedBy(source.problem);
  const changes = source.value;
  done.addEventListener("abort", () => changes.cancel());
  for (let batch = changes.first; !done.aborted && !batch.told.some(({ key = "" }) => matches(key));) {
    const outcome = noteLag(changes.lag());
    if (outcome) return outcome;
    const reply = await changes.next();
    if (!reply?.ok) return "unknown";
    batch = reply.value;
  }
  noteLag(changes.lag());
  return "changed";
}

/** Reads the stream of another edge, because this one hosts no member of the group. */
async function nextRelayedChange(
  response: Response,
  matches: Watched["matches"],
  noteLag: NoteLag,
  done: AbortSignal,
): Promise<Outcome> {
  if (!response.ok || response.body === null) return endedBy((await response.json()) as Problem);
  const reader = response.body.getReader();
  const cancel = (): void => void reader.cancel().catch(() => null);
  if (done.aborted) cancel();
  else done.addEventListener("abort", cancel);
  const decoder = new TextDecoder();
  for (let rest = ""; ;) {
    const { value } = await reader.read();
    if (value === undefined) return "unknown";
    const lines = (rest + decoder.decode(value, { stream: true })).split("\n");
    rest = lines.pop() ?? "";
    for (const line of lines.filter((each) => each.startsWith("data: "))) {
      const { key, current, reason } = JSON.parse(line.slice("data: ".length)) as {
        key?: string;
      } & Partial<WatchStatus>;
      const outcome = current === undefined ? key === undefined && "unknown" : noteLag(reason);
      if (outcome) return outcome;
      if (key !== undefined && matches(key)) return "changed";
    }
  }
}

function endedBy(problem: Problem): Outcome {
  if (problem.code === "compacted" || problem.code === "revision_unknown") return "unknown";
  throw new NativeError(problem);
}
