/** Live queries. They are refetched after each change event, and also every few seconds. */
import { type Signal, signal } from "@preact/signals";
import { useEffect } from "preact/hooks";
import type { ProblemBody } from "../edge/filters/http/index.ts";
import { lastResponseAt, troubleOf } from "./api.ts";

export interface Live<T> {
  /** The last successful result, which is kept when a refetch fails. */
  readonly data: T | null;
  /** When `data` was received. */
  readonly at: number | null;
  /** The error of the last fetch, if it failed. */
  readonly problem: ProblemBody | null;
}

interface Followed {
  readonly live: Signal<Live<unknown>>;
  load: () => Promise<unknown>;
  users: number;
  /** Polling interval. Null for a one-shot query. */
  everyMs: number | null;
  /** True for a query that is too expensive to repeat after each change event. */
  onlyPolls: boolean;
  askedAt: number;
  loading: boolean;
  /** True if a refresh was requested while a fetch was in flight. */
  again: boolean;
}

const followed = new Map<string, Followed>();
/** Debounce delay for bursts of changes. */
const SETTLE_MS = 250;
/** Minimum interval between full refreshes under constant change. */
const MIN_REFRESH_INTERVAL_MS = 1_000;
/** Retry delay after a failed fetch. */
const AGAIN_MS = 3_000;
const TICK_MS = 1_000;
const MAX_KEPT = 64;

/** The current time, updated every second, for displaying ages. */
export const now = signal(Date.now());

/**
 * Keeps an API result fresh while the component is mounted. Components with the same `key` share one request. If
 * `everyMs` is null, the query runs once and then only on demand.
 */
export function useLive<T>(
  key: string,
  load: () => Promise<T>,
  everyMs: number | null = 5_000,
  { onlyPolls = false } = {},
): Live<T> {
  const entry = entryOf(key, load, everyMs, onlyPolls);
  useEffect(() => {
    entry.users += 1;
    if (everyMs !== null || entry.live.peek().data === null) void refresh(entry);
    return () => {
      entry.users -= 1;
    };
  }, [key]);
  return entry.live.value as Live<T>;
}

export function refetch(key: string): void {
  const entry = followed.get(key);
  if (entry) void refresh(entry);
}

function entryOf(key: string, load: () => Promise<unknown>, everyMs: number | null, onlyPolls: boolean): Followed {
  const known = followed.get(key);
  if (known) {
    known.load = load;
    known.onlyPolls = onlyPolls;
    return known;
  }
  const live = signal<Live<unknown>>({ data: null, at: null, problem: null });
  const entry: Followed = { live, load, users: 0, everyMs, onlyPolls, askedAt: 0, loading: false, again: false };
  followed.set(key, entry);
  forgetOldest();
  return entry;
}

/** Evicts the oldest unused queries. The rest stay cached, so that a revisited view appears at once. */
function forgetOldest(): void {
  for (const [key, { users }] of followed) {
    if (followed.size <= MAX_KEPT) return;
    if (users === 0) followed.delete(key);
  }
}

/** Clears the cache, because the next user may not be allowed to see its data. */
export function forgetAll(): void {
  followed.clear();
  lastResponseAt.value = null;
}

async function refresh(entry: Followed): Promise<void> {
  if (entry.loading) {
    entry.again = true;
    return;
  }
  entry.loading = true;
  entry.askedAt = Date.now();
  try {
    const data = await entry.load();
    entry.live.value = { data, at: Date.now(), problem: null };
  } catch (error) {
    entry.live.value = { ...entry.live.peek(), problem: troubleOf(error) };
  } finally {
    entry.loading = false;
  }
  if (!entry.again) return;
  entry.again = false;
  await refresh(entry);
}

let isSettling = false;
let refreshedAt = 0;

/** Refetches every visible query that follows changes (debounced). */
export function refreshShown(): void {
  if (isSettling) return;
  isSettling = true;
  const waitMs = Math.max(SETTLE_MS, refreshedAt + MIN_REFRESH_INTERVAL_MS - Date.now());
  setTimeout(() => {
    isSettling = false;
    refreshedAt = Date.now();
    for (const entry of followed.values())
      if (entry.users > 0 && entry.everyMs !== null && !entry.onlyPolls) void refresh(entry);
  }, waitMs);
}

/** Starts the polling timer. Hidden tabs do not poll. */
export function startPolling(): void {
  setInterval(() => {
    if (document.hidden) return;
    now.value = Date.now();
    for (const entry of followed.values()) {
      if (entry.everyMs === null) continue;
      const everyMs = entry.live.peek().problem ? Math.min(AGAIN_MS, entry.everyMs) : entry.everyMs;
      if (entry.users > 0 && !entry.loading && now.value - entry.askedAt >= everyMs) void refresh(entry);
    }
  }, TICK_MS);
  document.addEventListener("visibilitychange", () => {
    if (!document.hidden) refreshShown();
  });
}
