/** By when a link must have greeted, is renewed, and is read no more. Where hubs rest, all of it waits for a beat. */
import { Beat } from "../common/beat.ts";
import type { DurationMs, Millis } from "../common/types.ts";
import type { NetworkConfig } from "../config/hub-config.ts";

/** A hello is one hop away on an open link: time for a busy machine. */
const GREETING_MS: DurationMs = 5_000;
/** A replaced link is read for so long, unless the peer says goodbye before. */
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

  /** When a link is closed whose peer has not answered since `askedAt`. */
  answeredBy(askedAt: Millis, patienceMs: DurationMs): Millis {
    return this.#beat.from(askedAt + patienceMs);
  }

  readUntil(replacedAt: Millis): Millis {
    return this.#beat.from(replacedAt + RETIRE_MS);
  }
}
