/** Decides when the isolate's mirror may answer a look-up, and keeps the answers until the mirror changes. */
import type { DurationMs, Millis } from "../../../../hub-core/base/types.ts";
import type { Mirror } from "../../../../hub-core/catalog/mirror/index.ts";
import { TOKEN_REVOKED } from "../../../../hub-core/hub/index.ts";
import { type Awaitable, andThen } from "../../../../workers/base/awaitable.ts";
import type { Call as ApiCall } from "../../../../workers/edge/filters/edge-env.ts";
import { LARGE_LENGTH } from "../large-reads.ts";
import { NativeError } from "../native-error.ts";
import type { Admissions } from "./admissions.ts";

/** The greatest age of an answer with `stale`. It is two syncs of a busy isolate, and keeps revocations within 1 s. */
export const STALE_MS: DurationMs = 500;
/** Total length of the kept answers and their keys. */
const MAX_KEPT_LENGTH = 4 * LARGE_LENGTH;

/** Returns the mirror if it says what a hub would have said `maxAgeMs` ago. Otherwise a hub has to be asked. */
export function mirrorFor({ env }: ApiCall, maxAgeMs: DurationMs): Awaitable<Mirror | null> {
  if (env.addressed !== null) return null;
  return andThen(env.checkedMirror(maxAgeMs), ({ held, verdict }) => {
    if (held && verdict === "revoked") throw new NativeError(TOKEN_REVOKED.problem);
    if (!held?.synced || (verdict !== "valid" && verdict !== "unnamed")) return null;
    const { mirror } = held;
    // Local hubs lack the metadata of other regions' clusters, so they count only at an edge that has no other hubs.
    const isFullest = mirror.hub(mirror.hubId)?.tier !== "local" || env.hubs.candidates.at(-1) === mirror.hubId;
    return isFullest ? mirror : null;
  });
}

export interface Result {
  /** Identifies the query, however its request was spelled. */
  readonly key: string;
  readonly json: string;
  readonly hash: number;
  readonly validUntil: Millis;
  /** The services whose clusters matter in all regions. */
  readonly distant: ReadonlySet<string>;
  /** Set if the result depends on the leases of active clusters. It is then not kept. */
  readonly leased: Admissions | null;
}

/** The results that were read from one version of a mirror, its splits and the rules of services. */
export class KeptResults {
  static readonly #ofMirror = new WeakMap<Mirror, KeptResults>();
  readonly #results = new Map<string, Result>();
  readonly #inputs: readonly unknown[];
  #length = 0;

  private constructor(inputs: readonly unknown[]) {
    this.#inputs = inputs;
  }

  static of(mirror: Mirror, { env }: ApiCall): KeptResults {
    const inputs = [mirror.version, env.sync.held?.splits, env.feature?.rules?.digest];
    const known = KeptResults.#ofMirror.get(mirror);
    if (known && inputs.every((input, i) => input === known.#inputs[i])) return known;
    const kept = new KeptResults(inputs);
    KeptResults.#ofMirror.set(mirror, kept);
    return kept;
  }

  get(key: string): Result | undefined {
    const result = this.#results.get(key);
    return result && Date.now() < result.validUntil ? result : undefined;
  }

  /** Large results are not kept, because their requests must take turns. */
  add(key: string, result: Result): void {
    const length = key.length + result.json.length;
    if (length > LARGE_LENGTH || result.leased) return;
    if (this.#length + length > MAX_KEPT_LENGTH) {
      this.#results.clear();
      this.#length = 0;
    }
    this.#results.set(key, result);
    this.#length += length;
  }
}
