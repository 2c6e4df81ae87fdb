/** What changes in the federation, heard as it happens: all that is shown is asked for again, and the past is kept for who looks later. */
import { signal } from "@preact/signals";
import { ProblemError } from "../../client/errors.ts";
import { follow } from "../../client/event-stream.ts";
import { heardAt, send } from "./api.ts";
import { refreshShown } from "./live.ts";
import { session } from "./session.ts";

export type Kind = "hubs" | "clusters" | "state";

export interface Change {
  /** Of this page, for lists. */
  readonly id: number;
  readonly at: number;
  readonly kind: Kind;
  readonly name: string;
  /** Null: it was not there. Of a key its value, of the others their state. */
  readonly was: string | null;
  readonly now: string | null;
  readonly why: string;
}

/** In one state. */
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

/** The newest first. */
export const changes = signal<readonly Change[]>([]);
/** Of each hub, the oldest first: as far as its record tells, and as this page has seen since. */
export const lives = signal<ReadonlyMap<string, readonly Stretch[]>>(new Map());

let known = new Map<string, Thing>();
let told = 0;

/** The latest event about a hub or a cluster. */
export function latestEvent(kind: Kind, name: string): Thing | undefined {
  return known.get(`${kind}/${name}`);
}

/** Until the user has gone. */
export async function followChanges(gone: AbortSignal): Promise<void> {
  known = new Map();
  changes.value = [];
  lives.value = new Map();
  while (!gone.aborted) {
    const leaving = new AbortController();
    const look = (): void => {
      if (document.hidden) leaving.abort();
    };
    // A browser keeps six connections to a place over HTTP/1.1, for all its pages together: those that nobody sees leave theirs.
    document.addEventListener("visibilitychange", look);
    try {
      await listen(AbortSignal.any([gone, leaving.signal]));
    } catch (error) {
      // Whoever has no token any more signs in again. All else passes: what is too long ago, an edge that is away.
      if (error instanceof ProblemError && [401, 403].includes(error.status)) return;
    } finally {
      document.removeEventListener("visibilitychange", look);
    }
    await inSight();
    await new Promise((resolve) => setTimeout(resolve, AGAIN_MS));
  }
}

/** Begins with all there is, so that nothing is missed that changed while nobody listened. */
async function listen(signal: AbortSignal): Promise<void> {
  // A token that is limited to namespaces may not hear of all keys.
  const query =
    session.peek()?.namespaces === null ? "kinds=hubs,clusters,state&since=,0" : "kinds=hubs,clusters&since=0";
  let whole: Set<string> | null = new Set();
  for await (const { event, data } of follow({ send }, `/api/watch?${query}`, { signal, exactNumber: JSON.rawJSON })) {
    heardAt.value = Date.now();
    if (event !== "complete") {
      const place = hear(event as Kind, data as Thing);
      whole?.add(place);
    } else if (whole) {
      forgetOthers(whole);
      whole = null;
    }
  }
}

function inSight(): Promise<void> {
  if (!document.hidden) return Promise.resolve();
  return new Promise((resolve) => document.addEventListener("visibilitychange", () => resolve(), { once: true }));
}

function hear(kind: Kind, thing: Thing): string {
  const name = thing.key ?? (kind === "hubs" ? thing.hub_id : thing.cluster_id) ?? "";
  const place = `${kind}/${name}`;
  const before = known.get(place);
  if (thing.type === "delete") known.delete(place);
  else known.set(place, thing);
  const at = thing.state_since_at === undefined ? Date.now() : Date.parse(thing.state_since_at);
  if (kind === "hubs") prolong(name, thing.state ?? "gone", at);
  const was = before ? wordFor(before) : null;
  const now = thing.type === "delete" ? null : wordFor(thing);
  if (was !== now) tell({ id: told++, at, kind, name, was, now, why: thing.reason ?? "" });
  return place;
}

function wordFor({ key, value, state, draining }: Thing): string {
  if (key !== undefined) return JSON.stringify(value);
  return draining ? `${state}, draining` : (state ?? "");
}

/** The past is told in no order. */
function tell(change: Change): void {
  const others = changes.peek();
  const older = others.findIndex(({ at }) => at <= change.at);
  changes.value = others.toSpliced(older === -1 ? others.length : older, 0, change).slice(0, MAX_CHANGES);
  refreshShown();
}

function prolong(hub: string, state: string, since: number): void {
  const before = lives.peek().get(hub) ?? [];
  const newest = before.at(-1);
  if (newest?.state === state || (newest && newest.since >= since)) return;
  lives.value = new Map(lives.peek()).set(hub, [...before, { state, since }].slice(-MAX_STRETCHES));
}

/** What is not among all there is has gone meanwhile. */
function forgetOthers(whole: ReadonlySet<string>): void {
  for (const [place, { hub_id, cluster_id }] of known) {
    const kind = place.split("/", 1)[0] as Kind;
    if (whole.has(place) || kind === "state") continue;
    hear(kind, { type: "delete", ...(kind === "hubs" ? { hub_id } : { cluster_id }) } as Thing);
  }
}
