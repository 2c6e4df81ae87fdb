/** The client's methods for keys. */
import type { InferRequestType } from "hono/client";
import { pause } from "../lib/waits.ts";
import { ProblemError, undefinedOn } from "./errors.ts";
import { printerFor } from "./kept-digits.ts";
import { writeJson } from "./numbers.ts";
import { waitBefore } from "./retry.ts";
import type { Call, EdgeApi } from "./typed.ts";

export interface ScopeOptions {
  /** `global`, which is the default, or a region, as `eu-west` or `region:eu-west`. */
  readonly scope?: string | undefined;
  readonly signal?: AbortSignal | undefined;
}

export interface ListOptions extends ScopeOptions {
  readonly consistency?: "linearizable" | "stale" | "eventual" | undefined;
}

export interface GetOptions extends ListOptions {
  /** Answers from memory if this isolate has sent the same read less than this long ago, and has not written the key since. */
  readonly maxAgeMs?: number | undefined;
}

/** Reads the key at a path of the API. Returns undefined if there is no such key. */
export type CachedGet = (path: string, maxAgeMs: number, signal: AbortSignal | undefined) => Promise<unknown>;

export interface DeleteOptions extends ScopeOptions {
  readonly consistency?: "strong" | "eventual" | undefined;
  readonly ifVersion?: number | undefined;
  /** Write only while this lock is held. It is `KEY@TOKEN`, which a holder gets as `fence`. */
  readonly fence?: string | undefined;
  /** To repeat a write after `outcome_unknown`, pass that problem's `idempotency_key`. */
  readonly idempotencyKey?: string | undefined;
}

export interface PutOptions extends DeleteOptions {
  readonly ifAbsent?: boolean | undefined;
  /** The key is deleted when this lease ends. A lock's key that is written with its own `fence` keeps its lease. */
  readonly lease?: string | undefined;
  /** Without this or `lease`, the write detaches the key from its lease. Throws `key_unknown` if the key is gone. */
  readonly keepLease?: boolean | undefined;
}

export interface Entry<T = unknown> {
  readonly key: string;
  readonly value: T;
  readonly version: number;
  readonly create_revision: number;
  readonly fencing_token: number;
  readonly lease: string | null;
}

export interface EventualEntry<T = unknown> {
  readonly key: string;
  readonly value: T;
  /** A fingerprint, which has no order. */
  readonly version: string;
  readonly type: string;
  readonly siblings?: readonly T[];
  readonly context?: string;
}

type Eventual = { readonly consistency: "eventual" };
type Operation = { readonly type: string; readonly op: string; readonly [argument: string]: unknown };
export type Transaction = InferRequestType<EdgeApi["api"]["transactions"]["$post"]>["json"];

export interface KeyMethods {
  get<T = unknown>(key: string, options: GetOptions & Eventual): Promise<EventualEntry<T> | undefined>;
  /** Without `consistency`, it returns the eventual key if there is no strong one. */
  get<T = unknown>(key: string, options?: GetOptions): Promise<Entry<T> | undefined>;
  /** The last write wins. */
  put(key: string, value: unknown, options: PutOptions & Eventual): Promise<EventualEntry>;
  /** A failed condition throws `ProblemError` with `version_mismatch` or `fenced_off`. */
  put<T>(key: string, value: T, options?: PutOptions): Promise<Entry<T>>;
  /** Changes an eventual key with an operation such as `{ type: "counter", op: "increment" }`. */
  apply<T = unknown>(
    key: string,
    operation: Operation,
    options?: Pick<PutOptions, "signal" | "idempotencyKey">,
  ): Promise<EventualEntry<T>>;
  /** Compare-and-set. `change` runs again after each conflict. The key keeps its lease, and unchanged numbers keep their digits. */
  update<T>(
    key: string,
    change: (value: T | undefined) => T | Promise<T>,
    options?: Pick<PutOptions, "scope" | "signal" | "fence">,
  ): Promise<Entry<T>>;
  /** Without `consistency`, it deletes the eventual key if there is no strong one. Returns undefined if there was no such key. */
  delete(
    key: string,
    options?: DeleteOptions,
  ): Promise<{ readonly key: string; readonly revision?: number | undefined } | undefined>;
  list<T = unknown>(prefix: string, options: ListOptions & Eventual): AsyncGenerator<EventualEntry<T>, void>;
  /** Yields all keys by name. Each page of 1,000 is read at its own revision. */
  list<T = unknown>(prefix?: string, options?: ListOptions): AsyncGenerator<Entry<T>, void>;
  /** Applies all writes in one revision. A failed condition throws `ProblemError` with the status 412. */
  transaction(
    transaction: Transaction,
    options?: Pick<PutOptions, "scope" | "signal" | "idempotencyKey">,
  ): Promise<{ readonly revision: number }>;
}

const KEY = ":key{[^]+}";
/** Keeps the pause after a conflict below a second, so that a loser is not starved. */
const LAST_BACKOFF_ROUND = 3;

export function keyMethods(call: Call, cachedGet?: CachedGet): KeyMethods {
  // The casts to `never` stand for the type of the values, which only the caller knows.
  const write = async (key: string, body: string, options: PutOptions): Promise<never> => {
    const input = { ...writeOf(key, options), json: null };
    return (await call(({ api }) => api.state[KEY].$put(input, { init: { ...initOf(options).init, body } }))) as never;
  };
  const read = (key: string, options: ListOptions, seen?: (text: string) => void): Promise<never> =>
    call(async ({ api }) => {
      const response = await api.state[KEY].$get({ param: keyParam(key), query: queryOf(options) }, initOf(options));
      seen?.(await response.clone().text());
      return response;
    }) as never;
  const putOnLease = (key: string, body: string, options: PutOptions): Promise<never> => {
    const attempt = async (): Promise<never> => {
      const { version, lease }: Entry = await read(key, { ...options, consistency: "linearizable" });
      return write(key, body, { ...options, ifVersion: options.ifVersion ?? version, lease: lease ?? undefined });
    };
    // Another attempt would fail in the same way.
    const isFinal = options.ifVersion !== undefined || options.idempotencyKey !== undefined;
    return isFinal ? attempt() : untilWritten<never>(() => undefinedOn("version_mismatch", attempt()), options);
  };
  // Without its lease, a lock would never become free. The fence fails if the lease changes after this read.
  const leaseOf = async (key: string, options: ScopeOptions): Promise<string | undefined> =>
    (await state.get(key, { ...options, consistency: "linearizable" }))?.lease ?? undefined;
  const state: KeyMethods = {
    async get(key: string, options: GetOptions = {}) {
      const { maxAgeMs, consistency, signal } = options;
      if (maxAgeMs === undefined || !cachedGet) return undefinedOn("key_unknown", read(key, options));
      if (!(maxAgeMs >= 0)) throw new TypeError(`maxAgeMs is ${maxAgeMs}, expected 0 or more milliseconds`);
      if (consistency === "stale")
        throw new TypeError("a stale read has no known age: leave out maxAgeMs or consistency");
      const query = Object.entries(queryOf(options)).flatMap(([name, value]) =>
        value ? [`${name}=${encodeURIComponent(value)}`] : [],
      );
      return cachedGet(
        `/api/state/${keyParam(key).key}${query.length > 0 ? "?" : ""}${query.join("&")}`,
        maxAgeMs,
        signal,
      ) as never;
    },
    async put(key: string, value: unknown, options: PutOptions = {}) {
      checkValue(key, value);
      const { keepLease, lease, ifAbsent, consistency } = options;
      if (keepLease && (lease || ifAbsent || consistency === "eventual"))
        throw new TypeError("keepLease needs an existing strong key: leave out lease, ifAbsent and consistency");
      if (consistency === "eventual") return write(key, writeJson({ type: "lww", op: "set", value }), options);
      const body = writeJson(value);
      if (keepLease) return putOnLease(key, body, options);
      const isOwnLock = lease === undefined && options.fence?.replace(/@\d+$/, "") === key;
      return write(key, body, isOwnLock ? { ...options, lease: await leaseOf(key, options) } : options);
    },
    apply: async (key, operation, options) => write(key, writeJson(operation), { ...options, consistency: "eventual" }),
    update: (key, change, options = {}) =>
      untilWritten<never>(async () => {
        let text = "";
        const reading = read(key, { ...options, consistency: "linearizable" }, (seen) => (text = seen));
        const old = await undefinedOn<Entry<never>>("key_unknown", reading);
        const condition = old ? { ifVersion: old.version, lease: old.lease ?? undefined } : { ifAbsent: true };
        const print = printerFor(old, text);
        const value = await change(old?.value);
        checkValue(key, value);
        return undefinedOn("version_mismatch", write(key, print(value), { ...options, ...condition }));
      }, options),
    async delete(key, options = {}) {
      const input = writeOf(key, options);
      const deletion = call(({ api }) => api.state[KEY].$delete(input, initOf(options))).catch((error: unknown) => {
        // `get` returns this eventual key, so it must not be reported as absent.
        const isEventual = error instanceof ProblemError && "eventual_type" in error.problem;
        if (!isEventual || options.consistency || (scopeOf(options) ?? "global") !== "global") throw error;
        return state.delete(key, { consistency: "eventual", signal: options.signal });
      });
      return undefinedOn("key_unknown", deletion);
    },
    async *list(prefix = "", options: ListOptions = {}) {
      for await (const { keys } of pages(call, prefix, options)) yield* keys as never[];
    },
    async transaction(transaction, options = {}) {
      const scope = scopeOf(transaction) ?? scopeOf(options);
      const locks = transaction.conditions?.flatMap((each) => ("fencing_token" in each ? each.key : []));
      const writes = transaction.writes.map(async (each) =>
        each.op === "put" && each.lease === undefined && locks?.includes(each.key)
          ? { ...each, lease: await leaseOf(each.key, { ...options, scope }) }
          : each,
      );
      const json = { ...transaction, scope, writes: await Promise.all(writes) };
      return call(({ api }) => api.transactions.$post({ json, header: headerOf(options) }, initOf(options)));
    },
  };
  return state;
}

/** `attempt` returns undefined after a conflict. */
async function untilWritten<T>(attempt: () => Promise<T | undefined>, { signal }: ScopeOptions): Promise<T> {
  for (let round = 0; ; round++) {
    const written = await attempt();
    if (written) return written;
    await pause(waitBefore(Math.min(round, LAST_BACKOFF_ROUND), null, Math.random) ?? 0, signal);
  }
}

function checkValue(key: string, value: unknown): void {
  if (value === undefined) throw new TypeError(`the value for ${key} is undefined: store null, or delete the key`);
}

function queryOf(options: ListOptions): { consistency: ListOptions["consistency"]; scope: string | undefined } {
  return { consistency: options.consistency, scope: scopeOf(options) };
}

interface Page {
  readonly keys: readonly Entry[];
  readonly revision: number;
  readonly next_cursor: string | null;
}

export async function* pages(call: Call, prefix: string, options: ListOptions): AsyncGenerator<Page, void> {
  let cursor: string | undefined;
  do {
    const query = { prefix, ...queryOf(options), limit: "1000", cursor };
    const page = (await call(({ api }) => api.state.$get({ query }, initOf(options)))) as Page;
    yield page;
    cursor = page.next_cursor ?? undefined;
  } while (cursor !== undefined);
}

export function scopeOf({ scope }: ScopeOptions): string | undefined {
  return scope === undefined || scope === "global" || scope.startsWith("region:") ? scope : `region:${scope}`;
}

/** Null if the name can be sent. An edge would take the others for a different route. */
export function keyFault(key: string): string | null {
  if (typeof key !== "string") return `the key must be a string, but is ${key}`;
  if (key === "") return "the key must not be empty";
  if (key === "conflicts")
    return "the key name conflicts is reserved for the report of concurrent writes, GET /api/state/conflicts";
  return /^\.{1,2}$/.test(key) ? `${key} cannot be a key, because a URL cannot end in it: choose another name` : null;
}

export function keyParam(key: string): { key: string } {
  const fault = keyFault(key);
  if (fault !== null) throw new TypeError(fault);
  const encoded = encodeURIComponent(key);
  // URL parsing would resolve `.` and `..` segments, so the slashes of such keys stay encoded.
  return { key: /(^|\/)\.{1,2}(\/|$)/.test(key) ? encoded : encoded.replaceAll("%2F", "/") };
}

function writeOf(
  key: string,
  options: PutOptions,
): Omit<InferRequestType<EdgeApi["api"]["state"][typeof KEY]["$put"]>, "json"> {
  const { consistency, lease, fence } = options;
  return {
    param: keyParam(key),
    query: { consistency, scope: scopeOf(options), lease, fence },
    header: headerOf(options),
  };
}

function headerOf({ ifVersion, ifAbsent, idempotencyKey }: PutOptions): Record<string, string> {
  return {
    ...(ifVersion !== undefined && { "if-match": `"${ifVersion}"` }),
    ...(ifAbsent && { "if-none-match": "*" }),
    ...(idempotencyKey !== undefined && { "idempotency-key": idempotencyKey }),
  };
}

export function initOf({ signal }: ScopeOptions): { init: RequestInit } {
  return { init: signal ? { signal } : {} };
}
