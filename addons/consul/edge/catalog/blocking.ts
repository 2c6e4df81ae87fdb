/** Runs a query on the catalog. With `index`, it waits until the result differs from the one that the client has. */
import { covers } from "../../../../hub-core/base/namespaces.ts";
import { hash32 } from "../../../../hub-core/base/random.ts";
import type { DurationMs, HubId, Millis } from "../../../../hub-core/base/types.ts";
import type { ClusterRecord } from "../../../../hub-core/base/wire/catalog.ts";
import type { Mirror } from "../../../../hub-core/catalog/mirror/index.ts";
import { sleep, within } from "../../../../lib/waits.ts";
import { type Awaitable, andThen } from "../../../../workers/base/awaitable.ts";
import type { Call as ApiCall } from "../../../../workers/edge/filters/edge-env.ts";
import { CountedHubs } from "../../../../workers/edge/handlers/watch/watch-catalog.ts";
import { refusePartial } from "../../../../workers/edge/hub-client/index.ts";
import { type CatalogFeed, WAIT_MS } from "../../../../workers/edge/isolate/watch/feed.ts";
import { type ConsulAnswer, jsonOf, NODE_HEADER } from "../../formats/index.ts";
import { type ConsulCall, NAMESPACE_HEADER } from "../call.ts";
import { NativeError } from "../native-error.ts";
import { Admissions } from "./admissions.ts";
import { Indexes, isIndexOf } from "./indexes.ts";
import { isSelected, type Selection } from "./instances.ts";
import { KeptResults, mirrorFor, type Result, STALE_MS } from "./mirrored.ts";

/**
 * Builds the body of an answer from the mirror, or from hubs if it is null. The index also follows everything that is
 * passed to `dependOn`, in any order.
 */
type Read = (
  mirror: Mirror | null,
  reading: { readonly admissions: Admissions; dependOn(unseen: unknown): void },
) => Promise<unknown>;

/**
 * Maximum catalog reads per blocking query, to stay within the platform's subrequest limit. The query then returns, and
 * the client repeats it.
 */
const MAX_READS = 20;
/** How often the catalog is read while no hub of this region can report changes. */
const POLL_MS: DurationMs = 1_000;

/** Parameters that do not affect a result. */
const NEUTRAL: ReadonlySet<string> = new Set(["index", "wait", "stale", "cached", "consistent", "token"]);

const STALE_LOOK_UP = /\/v1\/(health|catalog)\/.*[?&](stale|cached)/;

const indexes = new Indexes();

/** `read` is repeated when a cluster of the selection changes, or routing's answer about it may have. */
export async function blockingQuery(...[call, selection, read]: Parameters<typeof awaitResult>): Promise<ConsulAnswer> {
  const answer = withContact(call.c, await awaitResult(call, selection, unlessPartial(call, selection, read)));
  return call.api.missingHubs ? { cutOffMs: 0, ...answer } : answer;
}

/**
 * Consul's clients replace their list with any answer, and keep it after an error. While records are missing, they get
 * only the known instances of a service, and the lists of a region whose hubs are all there.
 */
function unlessPartial({ c, api }: ConsulCall, { service, region }: Selection, read: Read): Read {
  return async (mirror, reading) => {
    const { catalog } = c.env.sync;
    if (mirror && catalog.mayLackRecords) api.missingHubs = catalog.missingHubs;
    const body = await read(mirror, reading);
    const missing = api.missingHubs;
    if (missing === null || (service !== undefined && Array.isArray(body) && body.length > 0)) return body;
    const mayConcern = (hub: HubId): boolean => {
      const known = c.env.deployment.federation.hubs.find(({ id }) => id === hub) ?? catalog.mirror?.hub(hub);
      return !known || region === undefined || known.region === region;
    };
    if (missing.length > 0 && !missing.some(mayConcern)) return body;
    throw new NativeError(refusePartial(missing).problem);
  };
}

/** The region keeps answering while it is cut off or has no hubs, and says so as Consul does for a stale read. */
function withContact({ env }: ApiCall, answer: ConsulAnswer): ConsulAnswer {
  const silentSince = env.addressed === null && env.sync.isSilent ? env.sync.held?.heardAt : null;
  const cutOffSince = env.catalogFeeds.of(env.addressed).cutOffSince ?? silentSince ?? null;
  return cutOffSince === null ? answer : { ...answer, cutOffMs: Date.now() - cutOffSince };
}

async function awaitResult(call: ConsulCall, selection: Selection, read: Read): Promise<ConsulAnswer> {
  const { index, waitMs } = call.blocking;
  const key = keyOf(call);
  const mayBeStale = call.query.has("stale") || (call.query.has("cached") && !call.query.has("consistent"));
  if (index === 0) return answerOf(await resultOf(call, key, read, mayBeStale ? STALE_MS : 0), index);
  const deadline = Date.now() + waitMs;
  const changed = await watch(call, selection);
  const { held, isSilent, wasAnswered } = call.c.env.sync;
  const isLastResort = mayBeStale && held !== null && (isSilent || !wasAnswered);
  let first: number | undefined;
  let isOver = false;
  for (let reads = 1; ; reads++) {
    // The first read is not stale, because the client's index may come from an edge that knows more. Later ones
    // follow a change of the mirror.
    let result: Result | null = await resultOf(call, key, read, reads === 1 && !isLastResort ? 0 : STALE_MS);
    first ??= result.hash;
    if (result.hash !== first || !isIndexOf(result.hash, index)) return answerOf(result, index);
    if (reads === MAX_READS || isOver) return { json: result.json, index };
    const until = Math.min(deadline, result.validUntil);
    const { leased, distant } = result;
    if (!call.api.reads.endTurn()) result = null;
    const ended = new AbortController();
    isOver = !(await Promise.race([changed(until, distant), ...(leased ? [leased.leaseChanged(ended.signal)] : [])]));
    ended.abort();
    if (until < deadline && Date.now() >= until) isOver = false;
    if (isOver && result) return { json: result.json, index };
  }
}

/**
 * Answers a stale look-up that has been asked in the same words since the mirror last changed. Interpreting the request
 * again would take a quarter of its time.
 */
export function repeatedQuery(c: ApiCall): Awaitable<ConsulAnswer | null> {
  if (c.req.method !== "GET" || !STALE_LOOK_UP.test(c.req.url)) return null;
  return andThen(mirrorFor(c, STALE_MS), (mirror) => {
    const result = mirror && KeptResults.of(mirror, c).get(wordsOf(c));
    return result ? withContact(c, answerOf(result, 0)) : null;
  });
}

function answerOf({ key, json, hash }: Result, after: number): ConsulAnswer {
  return { json, index: indexes.next(key, hash, after, Date.now()) };
}

/** Everything from which `callOf` derives a call. No part can contain a line break. */
function wordsOf({ req, env }: ApiCall): string {
  const namespaces = JSON.stringify(env.caller.namespaces);
  return `${req.url}\n${req.header(NODE_HEADER) ?? ""}\n${req.header(NAMESPACE_HEADER) ?? ""}\n${namespaces}`;
}

/** Everything on which a result depends, except the catalog. */
function keyOf({ path, query, namespace, datacenter, node }: ConsulCall): string {
  const parts = [path, namespace, datacenter, node.name, node.address, node.datacenter];
  query.forEach((value, name) => {
    if (!NEUTRAL.has(name)) parts.push(name, value);
  });
  return JSON.stringify(parts);
}

async function resultOf(call: ConsulCall, key: string, read: Read, maxAgeMs: DurationMs): Promise<Result> {
  const { c, api, namespace } = call;
  // All callers share the kept results, so hubs answer for a namespace that the token may not see.
  const mirror = covers(c.env.caller.namespaces ?? null, namespace) ? await mirrorFor(c, maxAgeMs) : null;
  const kept = mirror && !c.env.sync.catalog.mayLackRecords ? KeptResults.of(mirror, c) : null;
  api.missingHubs = null;
  let result = kept?.get(key);
  if (!result) {
    let unseen = 0;
    const dependOn = (part: unknown): void => {
      unseen ^= hash32(JSON.stringify(part));
    };
    const admissions = new Admissions(call, mirror !== null);
    const json = jsonOf(await read(mirror, { admissions, dependOn }), call.query);
    await api.reads.expect(json.length);
    result = {
      key,
      json,
      hash: (hash32(json) ^ unseen) >>> 0,
      validUntil: admissions.validUntil,
      distant: new Set(admissions.distant.keys()),
      leased: admissions.hasLeases ? admissions : null,
    };
    kept?.add(key, result);
  }
  if (maxAgeMs > 0 && call.blocking.index === 0) kept?.add(wordsOf(c), result);
  return result;
}

/** Returns a function that waits for the next change. All queries of an isolate share one long poll to a hub. */
async function watch(
  { c, namespace }: ConsulCall,
  selection: Selection,
): Promise<(deadline: Millis, distant: Result["distant"]) => Promise<boolean>> {
  const hubs = new CountedHubs(c);
  const feed = await feedFor(c);
  await feed.current(hubs);
  let { standing: seen, splits } = feed;
  const wasCutOff = feed.cutOffSince !== null;
  return async (deadline, distant) => {
    const isRelevant = (record: ClusterRecord): boolean =>
      isSelected(record, namespace, selection) || record.services.some(({ name }) => distant.has(name));
    while (Date.now() < deadline && wasCutOff === (feed.cutOffSince !== null)) {
      if (splits !== feed.splits) {
        splits = feed.splits;
        // The next read takes the splits from the routing mirror, which may follow another hub.
        if (splits !== c.env.sync.held?.splits) await sleep(POLL_MS);
        return true;
      }
      const records = seen === null ? [] : feed.recordsChangedSince(seen);
      const isNewFeed = seen === null && feed.standing !== null;
      seen = feed.standing;
      if (isNewFeed || records === null || records.some(isRelevant)) return true;
      if (hubs.isUsedUp) break;
      const polled = await within(deadline - Date.now(), feed.hear(hubs, WAIT_MS));
      // A stopping node waits for this query, so it must end.
      if (polled?.ok === false) return sleep(POLL_MS).then(() => polled.problem.code !== "hub_left");
    }
    return false;
  };
}

/** The feed must follow the hub that is read. Another hub could report a change before a read shows it. */
async function feedFor(c: ApiCall): Promise<CatalogFeed> {
  const { addressed, catalogFeeds } = c.env;
  if (addressed !== null || (await mirrorFor(c, STALE_MS))) return catalogFeeds.of(addressed);
  return catalogFeeds.around(c.env.hubs.candidates.at(-1) as HubId);
}
