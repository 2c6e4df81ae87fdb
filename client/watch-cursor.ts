/**
 * Tracks what the reader of a watch has received, so that it gets each change once across connections. A snapshot
 * reaches the reader as its difference from that (WATCH-5).
 */

import { hash32 } from "../hub-core/base/random.ts";
import type { KeyList } from "../hub-core/base/wire/key-values.ts";
import type { Problem } from "./errors.ts";
import { writeJson } from "./numbers.ts";
import { scopeOf } from "./state.ts";

const NAME_FIELDS = { hubs: "hub_id", clusters: "cluster_id", state: "key" } as const;
type Kind = keyof typeof NAME_FIELDS;

interface Put {
  readonly type: "put";
  readonly [field: string]: unknown;
}
type Named<Of extends Kind, Key extends string = (typeof NAME_FIELDS)[Of]> =
  | ({ readonly kind: Of; readonly type: "delete" } & { readonly [K in Key]: string })
  | ({ readonly kind: Of } & Put & { readonly [K in Key]: string });
type Entry = Named<"hubs"> | Named<"clusters"> | Named<"state">;

/** A watch event. The kind `complete` marks the end of a snapshot. */
export type Change =
  | Entry
  | {
      readonly kind: "complete";
      /** False if the hubs lack some records. Entries that the snapshot omits may then still exist. */
      readonly synced?: false;
      readonly position?: string;
      /** With the option `snapshot`, all names of each kind of which the watch has taken a snapshot. */
      readonly names?: Readonly<Partial<Record<Kind, readonly string[]>>>;
    };

export interface Watched {
  readonly kinds: readonly Kind[];
  /** Position to resume from. "0" starts with a snapshot of all hubs and clusters. Default: future changes only. */
  readonly since?: string;
  /** Watch only the clusters that offer this service. A cluster that stops offering it arrives as deleted. */
  readonly service?: string | undefined;
  /** Watch only state keys with this prefix. */
  readonly prefix?: string;
  /** `global`, which is the default, or a region, as `eu-west` or `region:eu-west`. */
  readonly scope?: string | undefined;
  /**
   * Begins with all present entries, unless `since` is given. A reader that falls behind the history gets the
   * differences from a fresh snapshot instead of the error `compacted`. Each snapshot ends with the kind `complete`.
   */
  readonly snapshot?: boolean;
}

/** The catalog position that requests a snapshot. */
const BEGINNING = "0";

export class WatchCursor {
  readonly #o: Watched;
  readonly #hasKeys: boolean;
  readonly #catalogKinds: readonly Kind[];
  /** The two parts of the position. An empty one means the present. */
  #revision = "";
  #version = "";
  #hasId = false;
  /** A fingerprint of each entry that the reader has. Keys are tracked only with the option `snapshot`. */
  readonly #known: Record<Kind, Map<string, unknown>> = { hubs: new Map(), clusters: new Map(), state: new Map() };
  /** The kinds of which `#known` has all entries. */
  readonly #whole = new Set<Kind>();
  /** The known entries that the running snapshot of the catalog has not contained so far. */
  #missing: Map<Kind, Set<string>> | null = null;
  #mustList: boolean;
  /** Its pages have different revisions, so it is consistent only after the changes up to `until`. */
  #listing: { readonly keys: Map<string, Entry>; readonly until: number } | null = null;
  /** The changes of a revision whose end has not arrived. A new connection would repeat them. */
  #unfinished: Named<"state">[] = [];
  #owesComplete: boolean;

  constructor(options: Watched) {
    const { kinds, since, snapshot = false } = options;
    this.#o = { ...options, scope: scopeOf(options) };
    this.#hasKeys = kinds.includes("state");
    this.#catalogKinds = kinds.filter((kind) => kind !== "state");
    this.#moveTo(since ?? "");
    this.#mustList = snapshot && this.#hasKeys && this.#revision === "";
    this.#owesComplete = this.#mustList || this.#version === BEGINNING;
    if (this.#catalogKinds.length === 0 || this.#version !== "") return;
    // Another region cannot resume from this one's position, so even a watch from the present needs a snapshot.
    this.#version = BEGINNING;
    this.#owesComplete = snapshot;
  }

  /** False during a snapshot. */
  get isComplete(): boolean {
    return !this.#mustList && this.#listing === null && this.#version !== BEGINNING;
  }

  /** Whether the watch can continue in another region. */
  get canMove(): boolean {
    return this.#o.snapshot === true || this.#version === BEGINNING || this.#hasCatalog;
  }

  get isReplacingCatalog(): boolean {
    return this.#version === BEGINNING && this.#hasCatalog;
  }

  get #hasCatalog(): boolean {
    return this.#catalogKinds.every((kind) => this.#whole.has(kind));
  }

  get #position(): string {
    if (!this.#hasKeys) return this.#version;
    return this.#catalogKinds.length === 0 ? this.#revision : `${this.#revision},${this.#version}`;
  }

  pathFrom(since: string | undefined): string {
    const { kinds, service, prefix, scope } = this.#o;
    return pathOf("/api/watch", { kinds: kinds.join(), service, prefix, scope, since, status: "1" });
  }

  /** Returns the request for the next stream. `get` reads a path of the API. */
  async request(get: (path: string) => Promise<unknown>): Promise<{ path: string; headers: object }> {
    if (this.#mustList) await this.#list(get);
    this.#unfinished = [];
    const namesOf = (kind: Kind): [Kind, Set<string>] => [kind, new Set(this.#known[kind].keys())];
    if (this.#version === BEGINNING) this.#missing = new Map(this.#catalogKinds.map(namesOf));
    const position = this.#position;
    return { path: this.pathFrom(position || undefined), headers: this.#hasId ? { "last-event-id": position } : {} };
  }

  /** Plans a snapshot after a 410. Returns false if that would hide changes from the reader. */
  startAgain(problem: Problem): boolean {
    const { snapshot = false } = this.#o;
    const isAboutKeys = "revision" in problem || this.#catalogKinds.length === 0;
    if (isAboutKeys ? !snapshot : !this.canMove || this.#version === BEGINNING) return false;
    if (isAboutKeys) this.#mustList = true;
    else this.#version = BEGINNING;
    this.#owesComplete ||= snapshot;
    return true;
  }

  /** Yields what the reader gets for one block of the stream. */
  *take(id: string | null, event: string | null, body: unknown): Generator<Change> {
    const change = { ...(body as object), kind: event } as Change;
    if (change.kind === "state") this.#unfinished.push(change);
    else if (change.kind === "complete" && change.synced === false)
      for (const kind of this.#catalogKinds) this.#whole.add(kind);
    else if (change.kind === "complete") yield* this.endCatalog();
    else if (change.kind === "hubs" || change.kind === "clusters") yield* this.#takeRecord(change, id);
    if (id === null) return;
    this.#moveTo(id);
    this.#hasId = true;
    yield* this.#takeKeys();
    if (!this.#owesComplete || !this.isComplete) return;
    this.#owesComplete = false;
    if (!this.#o.snapshot) return yield change;
    const names = Object.fromEntries([...this.#whole].map((kind) => [kind, [...this.#known[kind].keys()]]));
    yield { kind: "complete", position: this.#position, names, ...(this.#missing && { synced: false }) };
  }

  #moveTo(position: string): void {
    const comma = position.indexOf(",");
    if (this.#catalogKinds.length === 0) this.#revision = position;
    else if (!this.#hasKeys) this.#version = position;
    else {
      this.#revision = position === BEGINNING ? position : position.slice(0, Math.max(0, comma));
      this.#version = position.slice(comma + 1);
    }
  }

  *#takeRecord(entry: Entry, id: string | null): Generator<Change> {
    this.#missing?.get(entry.kind)?.delete(nameOf(entry));
    const isUnwanted = this.#version === BEGINNING && id === null && !this.#hasCatalog && !this.#owesComplete;
    if (this.#learn(entry) && !isUnwanted) yield entry;
  }

  /** Deletes the entries that the snapshot has omitted. After a partial snapshot, call it once the edge is current. */
  *endCatalog(): Generator<Change> {
    for (const [kind, names] of this.#missing ?? []) yield* this.#endSnapshot(kind, names, {});
    this.#missing = null;
  }

  *#takeKeys(): Generator<Change> {
    const listing = this.#listing;
    for (const change of this.#unfinished.splice(0)) {
      if (listing === null) {
        if (this.#o.snapshot) this.#learn(change);
        yield change;
      } else if (change.type === "put") listing.keys.set(change.key, change);
      else listing.keys.delete(change.key);
    }
    const revision = Number(this.#revision);
    if (listing === null || revision < listing.until) return;
    this.#listing = null;
    const inOrder = [...listing.keys.values()].sort((a, b) => versionOf(a) - versionOf(b));
    yield* inOrder.filter((entry) => this.#learn(entry));
    const deleted = [...this.#known.state.keys()].filter((key) => !listing.keys.has(key));
    yield* this.#endSnapshot("state", deleted, { revision });
  }

  *#endSnapshot(kind: Kind, deleted: Iterable<string>, more: object): Generator<Change> {
    this.#whole.add(kind);
    for (const name of deleted) {
      this.#known[kind].delete(name);
      yield { type: "delete", [NAME_FIELDS[kind]]: name, ...more, kind } as Entry;
    }
  }

  /** Returns false if the reader already has this state of the entry. */
  #learn(entry: Entry): boolean {
    const known = this.#known[entry.kind];
    const name = nameOf(entry);
    if (entry.type === "delete") return known.delete(name) || !this.#whole.has(entry.kind);
    const before = known.get(name);
    const fingerprint = fingerprintOf(entry);
    known.set(name, fingerprint);
    return before !== fingerprint;
  }

  async #list(get: (path: string) => Promise<unknown>): Promise<void> {
    const { prefix, scope } = this.#o;
    const keys = new Map<string, Entry>();
    const revisions: number[] = [];
    let cursor: string | undefined;
    do {
      const page = (await get(pathOf("/api/state", { prefix, scope, cursor, limit: "1000" }))) as KeyList;
      for (const key of page.keys) keys.set(key.key, { type: "put", ...key, revision: key.version, kind: "state" });
      revisions.push(page.revision);
      cursor = page.next_cursor ?? undefined;
    } while (cursor !== undefined);
    this.#mustList = false;
    this.#revision = String(revisions[0]);
    this.#listing = { keys, until: Math.max(...revisions) };
  }
}

function nameOf(entry: Entry): string {
  return (entry as Put)[NAME_FIELDS[entry.kind]] as string;
}

function versionOf(entry: Entry): number {
  return (entry as Put).version as number;
}

/** A catalog can have 100,000 records, so only their lengths and hashes are kept. */
function fingerprintOf(entry: Entry): number {
  if (entry.kind === "state") return versionOf(entry);
  const text = writeJson(entry);
  return text.length * 2 ** 32 + hash32(text);
}

function pathOf(route: string, query: Record<string, string | undefined>): string {
  const given = Object.entries(query).filter((pair): pair is [string, string] => pair[1] !== undefined);
  return `${route}?${new URLSearchParams(given)}`;
}
