/**
 * An optimistic transaction. Reads go to the group and writes are buffered. The commit is one command, which succeeds
 * only if everything that the operations depend on is still unchanged.
 */
import type { ErrorCode } from "../../../../hub-core/base/error-codes.ts";
import type { KeyAnswer } from "../../../../hub-core/base/wire/key-values.ts";
import { commitTransaction, deleteKey, putKey } from "../../../../workers/edge/handlers/keys/state/index.ts";
import type { ConsulCall } from "../call.ts";
import { ignoring } from "../native-error.ts";
import { type Entry, readEntries } from "./entries.ts";
import type { KeyRange } from "./store.ts";
import { toJson } from "./values.ts";

/** A precondition of a transaction, in the format of `POST /api/transactions`. */
type Condition =
  | { readonly key: string; readonly version: number }
  | { readonly key: string; readonly fencing_token: number }
  | { readonly key: string; readonly unlocked: true }
  | { readonly prefix: string; readonly unchanged_since: number };

/** A plain write keeps the key's lock, so it depends on the holder but not on the value. */
type Dependency = "holder" | "version";

interface Read {
  readonly entry: Entry | undefined;
  readonly stored: KeyAnswer | undefined;
  /** The key of the session that holds the entry. */
  readonly holder: KeyAnswer | undefined;
  readonly revision: number;
  dependency: Dependency | null;
}

const CONFLICTS: readonly ErrorCode[] = [
  "version_mismatch",
  "fenced_off",
  "key_locked",
  "prefix_changed",
  "lease_unknown",
];

export class Draft {
  readonly #call: ConsulCall;
  readonly #avoidsConflicts: boolean;
  readonly #reads = new Map<string, Read>();
  readonly #trees: { readonly prefix: string; readonly revision: number; readonly size: number }[] = [];
  /** These prefixes are deleted before `#writes` are applied. */
  readonly #deletedTrees: string[] = [];
  /** Undefined marks a deletion. */
  readonly #writes = new Map<string, Entry | undefined>();
  readonly #newHolders = new Set<string>();
  readonly #sessions: Condition[] = [];

  /**
   * `avoidsConflicts` allows the condition `unlocked`, which other writes to the key do not break. Only a transaction can
   * have it, and the audit log shows a plain write more clearly.
   */
  constructor(call: ConsulCall, avoidsConflicts: boolean) {
    this.#call = call;
    this.#avoidsConflicts = avoidsConflicts;
  }

  /** Reads a key without depending on it. */
  async load(key: string): Promise<Read> {
    let read = this.#reads.get(key);
    if (read === undefined) {
      const { entries, stored, holders, revision } = await readEntries(this.#call, { key, isPrefix: false });
      read = { entry: entries[0], stored: stored[0], holder: holders[0], revision, dependency: null };
      this.#reads.set(key, read);
    }
    return read;
  }

  async get(key: string, dependency: Dependency): Promise<Entry | undefined> {
    if (this.#writes.has(key) || this.#isInDeletedTree(key)) return this.#writes.get(key);
    const read = await this.load(key);
    read.dependency = read.dependency === "version" ? "version" : dependency;
    return read.entry;
  }

  async getTree(prefix: string): Promise<Entry[]> {
    const { entries, revision } = await readEntries(this.#call, { key: prefix, isPrefix: true });
    this.#trees.push({ prefix, revision, size: entries.length });
    const kept = entries.filter(({ key }) => !this.#writes.has(key) && !this.#isInDeletedTree(key));
    const written = [...this.#writes.values()].flatMap((entry) => (entry?.key.startsWith(prefix) ? entry : []));
    return [...kept, ...written].sort((a, b) => (a.key < b.key ? -1 : 1));
  }

  put(entry: Entry): void {
    if (entry.session?.id !== this.#reads.get(entry.key)?.entry?.session?.id) this.#newHolders.add(entry.key);
    this.#writes.set(entry.key, entry);
  }

  /** A key that is written again afterwards has lost its holder, whoever that is by then. */
  delete(key: string): void {
    this.#newHolders.add(key);
    this.#writes.set(key, undefined);
  }

  deleteTree(prefix: string): void {
    for (const key of this.#writes.keys()) if (key.startsWith(prefix)) this.#writes.delete(key);
    this.#deletedTrees.push(prefix);
  }

  requireSession({ key, version }: KeyAnswer): void {
    this.#sessions.push({ key, version });
  }

  /** Returns the revision of the writes, or null after a conflict. */
  async commit(): Promise<number | null> {
    if (this.#writes.size + this.#deletedTrees.length === 0) return (await this.isSnapshot()) ? 0 : null;
    const conditions = this.#conditions();
    const written = this.#writeOne(conditions) ?? this.#writeAll(conditions);
    return (await written.catch(ignoring(...CONFLICTS)))?.revision ?? null;
  }

  /**
   * Whether all reads form a consistent snapshot. It repeats the reads from older revisions and checks that their
   * results are unchanged.
   */
  async isSnapshot(): Promise<boolean> {
    const ranges: (KeyRange & { revision: number; size: number })[] = [
      ...this.#trees.map(({ prefix, ...tree }) => ({ ...tree, key: prefix, isPrefix: true })),
      ...[...this.#reads].map(([key, { revision, entry }]) => ({
        key,
        isPrefix: false,
        revision,
        size: entry ? 1 : 0,
      })),
    ];
    const newest = Math.max(...ranges.map(({ revision }) => revision));
    // Always repeat prefix reads, because their later pages may be newer than the revision that they report.
    const doubtful = ranges.filter(({ revision, isPrefix }) => isPrefix || revision < newest);
    const unchanged = doubtful.map(async (range) => {
      const { stored } = await readEntries(this.#call, range);
      return stored.length === range.size && stored.every(({ version }) => version <= range.revision);
    });
    return (await Promise.all(unchanged)).every(Boolean);
  }

  #isInDeletedTree(key: string): boolean {
    return this.#deletedTrees.some((prefix) => key.startsWith(prefix));
  }

  #conditions(): Condition[] {
    const ofKeys = [...this.#reads].flatMap(([key, read]) => this.#conditionsOf(key, read));
    const ofTrees = this.#trees.map(({ prefix, revision }) => ({ prefix, unchanged_since: revision }));
    return [...ofKeys, ...ofTrees, ...this.#sessions];
  }

  #conditionsOf(key: string, { entry, stored, holder, dependency }: Read): Condition[] {
    if (dependency === null) return [];
    const unchanged = { key, version: stored?.version ?? 0 };
    // The end of the holder's session changes the key's index too.
    if (dependency === "version")
      return holder ? [unchanged, { key: holder.key, version: holder.version }] : [unchanged];
    if (this.#avoidsConflicts && !entry?.session && !entry?.lease) return [{ key, unlocked: true }];
    return [stored ? { key, fencing_token: stored.fencing_token } : unchanged];
  }

  /** Commits a single key as a plain write, which the audit log shows as such. Returns null if that is not possible. */
  #writeOne([condition, ...further]: readonly Condition[]): Promise<{ revision: number }> | null {
    const [key = ""] = this.#writes.keys();
    if (this.#writes.size !== 1 || this.#deletedTrees.length + further.length > 0) return null;
    const entry = this.#writes.get(key);
    if (entry && this.#newHolders.has(key)) return null;
    if (condition && ("prefix" in condition || "unlocked" in condition || condition.key !== key)) return null;
    const fence = condition && "fencing_token" in condition ? `${key}@${condition.fencing_token}` : undefined;
    const version = condition && "version" in condition ? condition.version : null;
    const headers = version === null ? {} : version === 0 ? { "if-none-match": "*" } : { "if-match": `"${version}"` };
    const given = { params: { key }, headers };
    const { api } = this.#call;
    const written = entry
      ? api.run(putKey, { ...given, query: { fence, lease: entry.lease ?? undefined }, body: toJson(entry) })
      : api.run(deleteKey, { ...given, query: { fence } }).catch(ignoring("key_unknown"));
    // Only eventual keys have no revision, and no result shows that of a deletion.
    return written.then((answer) => ({ revision: answer?.revision ?? 0 }));
  }

  #writeAll(conditions: readonly Condition[]): Promise<{ revision: number }> {
    const ofTrees = this.#deletedTrees.map((prefix) => ({ op: "delete_prefix", prefix }));
    const ofKeys = [...this.#writes].map(([key, entry]) => {
      if (!entry) return { op: "delete", key };
      const isNewHolder = this.#newHolders.has(key) || this.#isInDeletedTree(key);
      return { op: "put", key, value: toJson(entry), lease: entry.lease, new_fencing_token: isNewHolder };
    });
    return this.#call.api.run(commitTransaction, {
      body: { conditions: [...conditions], writes: [...ofTrees, ...ofKeys] },
    });
  }
}
