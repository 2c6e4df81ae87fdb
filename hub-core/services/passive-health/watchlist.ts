/** The endpoints and failure domains whose samples a hub keeps. */

import { inTurns } from "../../base/in-turns.ts";
import type { DurationMs, Millis } from "../../base/types.ts";
import { keyOfEndpoint } from "../traffic/failure-domains.ts";
import { type EndpointName, isWrite, type Sample } from "../traffic/samples.ts";
import { History } from "./history.ts";
import type { ServiceEndpoints } from "./service-endpoints.ts";
import { byNamespace, MAX_WATCHED, nameOf, serviceOf, type Watched, type WatchedEndpoint } from "./watched.ts";

export class Watchlist {
  /** The one that has had no sample for the longest time comes first. */
  readonly #watched = new Map<string, Watched>();

  /** By key. */
  get all(): ReadonlyMap<string, Watched> {
    return this.#watched;
  }

  /** It leaves out the domains. */
  get endpoints(): WatchedEndpoint[] {
    return [...this.#watched.values()].filter((each): each is WatchedEndpoint => each.located !== undefined);
  }

  watch(name: EndpointName): Watched {
    const key = keyOfEndpoint(name);
    const watched = this.#watched.get(key) ?? {
      name: nameOf(name),
      history: new History(),
      writes: new History(),
      doubtedSince: null,
      excusedMs: null,
    };
    this.#watched.delete(key);
    this.#watched.set(key, watched);
    return watched;
  }

  /** Returns the endpoint of each sample that counts. */
  add(samples: readonly Sample[], endpoints: ServiceEndpoints, now: Millis): WatchedEndpoint[] {
    const histories = [...endpoints.all.keys()].flatMap((key) => this.#watched.get(key)?.history ?? []);
    return samples.flatMap((sample) => {
      const located = endpoints.all.get(keyOfEndpoint(sample));
      if (!located) return [];
      const watched = Object.assign(this.watch(sample), { located, sampledAt: now });
      const { history, writes } = watched;
      const usualMs = [history, ...histories].reduce<DurationMs | undefined>(
        (ms, each) => ms ?? each.usualMs(sample.kind, sample.at),
        undefined,
      );
      // The sender's clock may be ahead.
      const timely = sample.at > now ? { ...sample, at: now } : sample;
      history.add(timely, usualMs);
      if (isWrite(sample.kind)) writes.add(timely, writes.usualMs(sample.kind, sample.at));
      return watched;
    });
  }

  /**
   * A verdict needs the samples of several seconds, in which healthy endpoints can displace all others. Half of the room
   * therefore belongs to the endpoints with the most failures, and then to their peers. Namespaces take turns in both halves.
   * Returns the keys that it has removed.
   */
  evict(isSick: (key: string) => boolean, now: Millis): string[] {
    if (this.#watched.size <= MAX_WATCHED) return [];
    const all = Array.from(this.#watched, ([key, { name, history, writes }]) => {
      const recent = [history, writes].flatMap((each) => (each.hasBad ? each.recent(now) : []));
      const failures = recent.filter(({ isBad }) => isBad).length + Number(isSick(key));
      return { key, namespace: name.namespace, service: serviceOf(name), failures };
    });
    const worstFirst = Map.groupBy(
      all.toSorted((a, b) => b.failures - a.failures),
      ({ service }) => service,
    );
    const troubled = [...worstFirst.values()].filter(([worst]) => worst?.failures);
    const spared = new Set(byNamespace(inTurns(troubled)).slice(0, MAX_WATCHED / 2));
    const latestFirst = all.filter((each) => !spared.has(each)).reverse();
    const evicted = byNamespace(latestFirst).slice(MAX_WATCHED - spared.size);
    for (const { key } of evicted) this.#watched.delete(key);
    return evicted.map(({ key }) => key);
  }
}
