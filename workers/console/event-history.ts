/** Follows the edge's watch stream. Each event refreshes the visible data and is added to a bounded history. */
import { signal } from "@preact/signals";
import { ProblemError } from "../../client/errors.ts";
import { watch } from "../../client/watch.ts";
import type { Watched } from "../../client/watch-cursor.ts";
import { sleep } from "../../lib/waits.ts";
import { answer, api, lastResponseAt, Refused, send } from "./api.ts";
import { refreshShown } from "./live.ts";
import { toneOf } from "./parts/badge.tsx";
import { session } from "./session.ts";

export type Kind = "hubs" | "clusters" | "state";

export interface HistoryEvent {
  /** A page-local id, used as the list key. */
  readonly id: number;
  readonly at: number;
  readonly kind: Kind;
  readonly name: string;
  /** The previous value of a key, or state of a hub or cluster. Null if it did not exist, or is not known. */
  readonly was: string | null;
  readonly now: string | null;
  readonly why: string;
  /** True if it comes from a snapshot, which also lists what has not changed. */
  readonly isInSnapshot: boolean;
}

/** A period that a hub spent in one state. */
export interface Stretch {
  readonly state: string;
  readonly since: number;
}

interface Thing {
  readonly type: "put" | "delete";
  readonly hub_id?: string;
  readonly cluster_id?: string;
  readonly key?: string;
  readonly value?: unknown;
  readonly state?: string;
  readonly state_since_at?: string;
  readonly reason?: string;
  readonly namespace?: string;
  readonly draining?: boolean | null;
}

const AGAIN_MS = 1_000;
const MAX_CHANGES = 500;
const MAX_STRETCHES = 60;
const MAX_REREAD = 20;

/** The newest first. */
export const changes = signal<readonly HistoryEvent[]>([]);
/** Each hub's state history, oldest first, beginning with its state when the page was opened. */
export const hubHistories = signal<ReadonlyMap<string, readonly Stretch[]>>(new Map());

let known = new Map<string, Thing>();
let told = 0;

/** The latest event about a hub or a cluster. */
export function latestEvent(kind: Kind, name: string): Thing | undefined {
  return known.get(`${kind}/${name}`);
}

/** Faults in a snapshot count too, so that a page that is opened during an outage shows them. */
export function isNews({ was, now, isInSnapshot }: HistoryEvent): boolean {
  return was !== null || !isInSnapshot || toneOf(now ?? "") !== "good";
}

/** Follows the watch stream until `gone` aborts. */
export async function followChanges(gone: AbortSignal): Promise<void> {
  known = new Map();
  changes.value = [];
  hubHistories.value = new Map();
  while (!gone.aborted) {
    const leaving = new AbortController();
    const look = (): void => {
      if (document.hidden) leaving.abort();
    };
    // Hidden tabs disconnect, because all tabs share six HTTP/1.1 connections per origin.
    document.addEventListener("visibilitychange", look);
    try {
      await listen(AbortSignal.any([gone, leaving.signal]));
    } catch (error) {
      // A stream also ends when its token expires. The next attempt then renews the token or signs out.
      if (error instanceof ProblemError && error.status === 403) return;
    } finally {
      document.removeEventListener("visibilitychange", look);
    }
    await inSight();
    await sleep(AGAIN_MS);
  }
}

/**
 * Starts with a snapshot, so that changes made while disconnected are not missed. That of a large federation has only
 * the hubs, because its clusters would take megabytes.
 */
async function listen(signal: AbortSignal): Promise<void> {
  const { omitted } = await answer(api.topology.overview.$get({ query: {} }));
  const since = omitted ? await readHubs(signal) : "0";
  if (omitted) await rereadFaulty();
  // A token that is limited to namespaces may not watch all keys.
  const watched: Watched =
    session.peek()?.namespaces === null
      ? { kinds: ["hubs", "clusters", "state"], since: `,${since}` }
      : { kinds: ["hubs", "clusters"], since };
  let whole = omitted ? null : new Set<string>();
  for await (const change of watch({ send }, { ...watched, signal }, JSON.rawJSON)) {
    lastResponseAt.value = Date.now();
    if (change.kind !== "complete") {
      const place = handleEvent(change.kind, change as Thing, whole !== null);
      whole?.add(place);
    } else if (whole) {
      forgetOthers(whole, ["hubs", "clusters"]);
      whole = null;
    }
  }
}

/** Returns the position of the snapshot. */
async function readHubs(signal: AbortSignal): Promise<string> {
  const whole = new Set<string>();
  for await (const change of watch({ send }, { kinds: ["hubs"], since: "0", signal })) {
    if (change.kind !== "complete") whole.add(handleEvent(change.kind, change as Thing, true));
    else if (change.position) {
      forgetOthers(whole, ["hubs"]);
      return change.position;
    }
  }
  throw new Error("the watch ended before its snapshot");
}

/**
 * Without a snapshot of the clusters, their changes while the stream was closed are unknown. The newest faults in the
 * history are read again, because they would otherwise seem to last.
 */
async function rereadFaulty(): Promise<void> {
  const names = new Set(changes.peek().flatMap(({ kind, name }) => (kind === "clusters" ? [name] : [])));
  const isFaulty = (name: string): boolean => {
    const thing = latestEvent("clusters", name);
    return thing !== undefined && toneOf(wordFor(thing)) !== "good";
  };
  const reread = async (id: string): Promise<string> => {
    try {
      const cluster = await answer(api.clusters[":id"].$get({ param: { id } }));
      return handleEvent("clusters", { ...cluster, type: "put" });
    } catch (error) {
      if (!(error instanceof Refused) || error.problem.status !== 404) throw error;
      return handleEvent("clusters", { type: "delete", cluster_id: id });
    }
  };
  const results = await Promise.allSettled([...names].filter(isFaulty).slice(0, MAX_REREAD).map(reread));
  const current = results.flatMap((result) => (result.status === "fulfilled" ? [result.value] : []));
  for (const place of known.keys()) if (place.startsWith("clusters/") && !current.includes(place)) known.delete(place);
}

function inSight(): Promise<void> {
  if (!document.hidden) return Promise.resolve();
  return new Promise((resolve) => document.addEventListener("visibilitychange", () => resolve(), { once: true }));
}

function handleEvent(kind: Kind, thing: Thing, isInSnapshot = false): string {
  const name = thing.key ?? (kind === "hubs" ? thing.hub_id : thing.cluster_id) ?? "";
  const place = `${kind}/${name}`;
  const before = known.get(place);
  if (thing.type === "delete") known.delete(place);
  else known.set(place, thing);
  const at = thing.state_since_at === undefined ? Date.now() : Date.parse(thing.state_since_at);
  if (kind === "hubs") prolong(name, thing.state ?? "gone", at);
  const was = before ? wordFor(before) : null;
  const now = thing.type === "delete" ? null : wordFor(thing);
  if (was !== now || (now === null && kind === "clusters"))
    recordChange({ id: told++, at, kind, name, was, now, why: thing.reason ?? "", isInSnapshot });
  return place;
}

function wordFor({ key, value, state, draining }: Thing): string {
  if (key !== undefined) return JSON.stringify(value);
  return draining ? `${state}, draining` : (state ?? "");
}

/** Inserts a change by time, because snapshot events arrive unordered. */
function recordChange(change: HistoryEvent): void {
  const others = changes.peek();
  const older = others.findIndex(({ at }) => at <= change.at);
  changes.value = others.toSpliced(older === -1 ? others.length : older, 0, change).slice(0, MAX_CHANGES);
  refreshShown();
}

function prolong(hub: string, state: string, since: number): void {
  const before = hubHistories.peek().get(hub) ?? [];
  const newest = before.at(-1);
  if (newest?.state === state || (newest && newest.since >= since)) return;
  hubHistories.value = new Map(hubHistories.peek()).set(hub, [...before, { state, since }].slice(-MAX_STRETCHES));
}

/** Records hubs and clusters that are missing from the snapshot as deleted. */
function forgetOthers(whole: ReadonlySet<string>, kinds: readonly Kind[]): void {
  for (const [place, { hub_id, cluster_id }] of known) {
    const kind = place.split("/", 1)[0] as Kind;
    if (whole.has(place) || !kinds.includes(kind)) continue;
    handleEvent(kind, { type: "delete", ...(kind === "hubs" ? { hub_id } : { cluster_id }) } as Thing);
  }
}
