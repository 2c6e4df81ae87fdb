/** KV namespaces and the Cache API, as the code in each data centre sees them. */
import type { DurationMs, Millis } from "../../../hub-core/base/types.ts";
import type { Scheduler } from "./scheduler.ts";

const CACHE_MS: DurationMs = 2;
const KV_MS: DurationMs = 20;
/** A data centre keeps the result of a read for this long, also if the key was absent. */
const KV_CACHE_SECONDS = 60;
const KV_WRITE_EVERY_MS: DurationMs = 1_000;

type ValueType = "text" | "json" | "arrayBuffer";

export type KvValues = Map<string, { readonly bytes: ArrayBuffer; readonly at: Millis }> & {
  /** Replaces the usual time of a read. */
  readMs?: DurationMs | undefined;
};
export type CacheEntries = Map<
  string,
  { readonly bytes: ArrayBuffer; readonly headers: Headers; readonly until: Millis }
>;

export function kvNamespace(
  scheduler: Scheduler,
  values: KvValues,
  count: (meter: "kvReads" | "kvWrites") => void,
): KVNamespace {
  const cached = new Map<string, { bytes: ArrayBuffer | undefined; at: Millis }>();
  const get = async (key: string, options: ValueType | { type?: ValueType; cacheTtl?: number } = {}) => {
    const { type = "text", cacheTtl = KV_CACHE_SECONDS } = typeof options === "string" ? { type: options } : options;
    count("kvReads");
    const bytes = await nearby(scheduler, values.readMs ?? KV_MS, key, (local) => {
      if (scheduler.now >= (cached.get(local)?.at ?? 0) + cacheTtl * 1_000)
        cached.set(local, { bytes: values.get(key)?.bytes, at: scheduler.now });
      return cached.get(local)?.bytes;
    });
    return bytes ? new Response(bytes)[type]() : null;
  };
  const put = async (key: string, value: ArrayBuffer | string) => {
    count("kvWrites");
    const bytes = await new Response(value).arrayBuffer();
    await nearby(scheduler, KV_MS, key, (local) => {
      if (scheduler.now < (values.get(key)?.at ?? 0) + KV_WRITE_EVERY_MS)
        throw new Error("KV PUT failed: 429 Too Many Requests");
      values.set(key, { bytes, at: scheduler.now });
      cached.delete(local);
    });
  };
  return { get, put } as unknown as KVNamespace;
}

/** Without `keeps`, every call succeeds and nothing is stored. */
export function cacheStorage(scheduler: Scheduler, entries: CacheEntries, keeps: boolean): object {
  const named = (name: string): object => {
    const at = <T>(request: string | URL | Request, work: (key: string) => T): Promise<T> =>
      nearby(scheduler, CACHE_MS, `${name} ${request instanceof Request ? request.url : request}`, work);
    return {
      async match(request: string | Request) {
        const entry = await at(request, (key) => entries.get(key));
        return entry && scheduler.now < entry.until ? new Response(entry.bytes, { headers: entry.headers }) : undefined;
      },
      async put(request: string | Request, response: Response) {
        const { headers } = response;
        const seconds = Number(/max-age=(\d+)/.exec(headers.get("cache-control") ?? "")?.[1] ?? 0);
        const entry = { bytes: await response.arrayBuffer(), headers, until: scheduler.now + seconds * 1_000 };
        await at(request, (key) => keeps && entries.set(key, entry));
      },
      delete: (request: string | Request) => at(request, (key) => entries.delete(key)),
    };
  };
  return { default: named(""), open: async (name: string) => named(name) };
}

/** `work` gets a key that is valid only in the caller's data centre. */
function nearby<T>(scheduler: Scheduler, tookMs: DurationMs, key: string, work: (local: string) => T): Promise<T> {
  const { place } = scheduler.owner;
  return scheduler.call(tookMs / 2, { place }, () => work(`${place.latitude} ${place.longitude} ${key}`));
}
