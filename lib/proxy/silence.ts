/**
 * Finds out whether the server of a waiting read answers anything at all. Time alone cannot tell a long poll or an export
 * from a server that has stopped, and a quiet isolate has sent no other request. So the read sends probes.
 */

import { BoundedMap } from "../../hub-core/base/bounded-map.ts";
import type { DurationMs, Millis } from "../../hub-core/base/types.ts";
import type { Attempt } from "./attempt.ts";
import type { Outliers } from "./outliers.ts";
import { type Answer, PROBE_PATH, PROBE_TIMEOUT_MS, type ProbePath, type Transport } from "./transport.ts";

export type Waiting = Pick<Attempt<Answer>, "target" | "key" | "askedAt" | "trialMs">;

/** A pause, or a single worker's slow page, is usually shorter. It counts from the first probe. */
export const SILENCE_MS: DurationMs = 3_000;
const SECOND_PROBE_AFTER_MS: DurationMs = 1_000;
/** A firewall may swallow requests for our own path, so the second probe asks for one that visitors use. */
const ROOT: ProbePath = { rest: "", search: "" };
/** A server may also stop during a slow read. It is probed again whenever the wait has grown by this factor. */
const GROWTH = 4;
const MAX_PROBES = 256;

/** When each path of each endpoint was last probed, which the reads of an isolate share. Outliers outlast the catalog. */
const probedAt = new WeakMap<Outliers, BoundedMap<string, Millis>>();

export class Silence {
  readonly #read: Waiting;
  readonly #outliers: Outliers;
  readonly #transport: Pick<Transport<Answer>, "probe">;
  readonly #now: () => Millis;
  #probeAt: Millis;
  /** The time of the first probe, while nothing has been answered since. */
  #since: Millis | undefined;
  #silentAt: Millis = Infinity;

  constructor(
    read: Waiting,
    firstProbeMs: DurationMs,
    outliers: Outliers,
    { transport, now }: { readonly transport: Pick<Transport<Answer>, "probe">; readonly now: () => Millis },
  ) {
    this.#read = read;
    this.#outliers = outliers;
    this.#transport = transport;
    this.#now = now;
    this.#probeAt = transport.probe ? read.askedAt + firstProbeMs : Infinity;
  }

  /** The times at which `check` has something to do. */
  get marks(): Millis[] {
    return [this.#probeAt, this.#silentAt];
  }

  /** Sends a probe if one is due, and returns whether the server is silent. */
  check(): boolean {
    const { key, askedAt, target } = this.#read;
    const now = this.#now();
    if (this.#since !== undefined && this.#outliers.hasRespondedSince(key, this.#since)) {
      this.#probeAt = Math.max(now + SECOND_PROBE_AFTER_MS, askedAt + GROWTH * (this.#since - askedAt));
      this.#since = undefined;
      this.#silentAt = Infinity;
    }
    if (now < this.#probeAt) return now >= this.#silentAt;
    if (this.#since === undefined) {
      const recent = (askedAt + now) / 2;
      this.#since = this.#outliers.hasRespondedSince(key, recent) ? recent : this.#probe(PROBE_PATH, recent);
      this.#probeAt = Math.max(now, this.#since) + SECOND_PROBE_AFTER_MS;
      return false;
    }
    this.#probe(ROOT, Math.max(this.#since, now - SECOND_PROBE_AFTER_MS));
    this.#probeAt = now + PROBE_TIMEOUT_MS;
    const restMs = SILENCE_MS - SECOND_PROBE_AFTER_MS + (target.expected_latency_ms ?? 0);
    this.#silentAt = Math.min(this.#silentAt, now + restMs);
    return now >= this.#silentAt;
  }

  /** Sends a probe, unless another read has done so after `since`. Returns the time at which it has left. */
  #probe(path: ProbePath, since: Millis): Millis {
    const { key, target } = this.#read;
    const outliers = this.#outliers;
    const times = probedAt.get(outliers) ?? new BoundedMap(MAX_PROBES);
    const name = `${key} ${path.rest}`;
    const last = times.get(name) ?? -Infinity;
    const now = this.#now();
    if (since <= last && last <= now) return last;
    probedAt.set(outliers, times);
    times.renew(name, now);
    void this.#transport.probe?.(target, path).then((lives) => lives && outliers.noteProbeAnswered(key, this.#now()));
    return now;
  }
}
