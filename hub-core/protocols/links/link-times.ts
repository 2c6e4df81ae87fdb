/**
 * Deadlines for a link's handshake, renewal and closing. If hubs hibernate, they are aligned with the wake-up interval.
 */
import type { NetworkConfig } from "../../base/config/hub-config.ts";
import { Beat } from "../../base/time/beat.ts";
import type { DurationMs, Millis } from "../../base/types.ts";

/** Handshake timeout. A hello takes one hop, so this mostly allows for a busy peer. */
const GREETING_MS: DurationMs = 5_000;
/** A replaced link is still read for this long, or until the peer's goodbye. */
const RETIRE_MS: DurationMs = 5_000;

export class LinkTimes {
  readonly #network: NetworkConfig;
  readonly #beat: Beat;

  constructor(network: NetworkConfig) {
    this.#network = network;
    this.#beat = new Beat(network.restMs);
  }

  greetedBy(openedAt: Millis): Millis {
    return this.#beat.from(openedAt + Math.min(GREETING_MS, this.#network.connectionTimeoutMs));
  }

  renewAt(openedAt: Millis): Millis {
    return this.#beat.upTo(openedAt + this.#network.leaseMs, openedAt);
  }

  /** Returns when to close a link whose peer has not answered since `askedAt`. */
  answeredBy(askedAt: Millis, timeoutMs: DurationMs): Millis {
    return this.#beat.from(askedAt + timeoutMs);
  }

  readUntil(replacedAt: Millis): Millis {
    return this.#beat.from(replacedAt + RETIRE_MS);
  }
}
