/** The API access and the cleanup list of one `mpreg verify` run. */
import { randomBytes } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import pLimit from "p-limit";
import type { ListedHub } from "../../../client/answers.ts";
import type { BodyOf } from "../../../client/typed.ts";
import { VERIFY_PREFIX } from "../../../hub-core/base/verify-prefix.ts";
import { type ApiCall, type CallOptions, callOk, type Target } from "../../base/api.ts";
import { mentionsPage } from "../../base/rollout/spreading.ts";
import { type Finding, failed, messageOf, summarised } from "./check.ts";

const CONCURRENT_CALLS = 10;
const POLL_MS = 250;

export interface SessionOptions {
  /** Calls go to the first edge unless they name another. */
  readonly edges: readonly [Target, ...Target[]];
  /** The URL to register as the temporary cluster. Defaults to an edge's `/health`. */
  readonly clusterUrl: string | undefined;
  /** The URLs of the sites to visit. */
  readonly sites: readonly string[];
  /** How long a check waits for a condition. */
  readonly waitMs: number;
  readonly signal: AbortSignal;
}

interface Leftover {
  readonly what: string;
  readonly advice: string;
  readonly remove: (edge: Target) => Promise<unknown>;
}

export class Session {
  /** Prefix of the names of everything that this run creates. */
  readonly id = `${VERIFY_PREFIX}${randomBytes(4).toHex()}`;
  readonly options: SessionOptions;
  /** Grows if hubs join while the check `links` waits for them. */
  hubs: readonly ListedHub[];
  /** Counts the calls whose answer was a page of the platform, including those that were repeated. */
  pages = 0;
  readonly #leftovers: Leftover[] = [];

  constructor(options: SessionOptions, hubs: readonly ListedHub[]) {
    this.options = options;
    this.hubs = hubs;
  }

  /** One hub of each region. */
  get regions(): readonly ListedHub[] {
    const regionalLast = this.hubs.toSorted((a, b) => Number(a.tier === "regional") - Number(b.tier === "regional"));
    return [...new Map(regionalLast.map((hub) => [hub.region, hub])).values()];
  }

  async call<R>(made: ApiCall<R>, options: CallOptions & { readonly edge?: Target } = {}): Promise<BodyOf<R>> {
    this.options.signal.throwIfAborted();
    return callOk(options.edge ?? this.options.edges[0], made, options).catch((error: unknown) => {
      if (mentionsPage(messageOf(error))) this.pages += 1;
      throw error;
    });
  }

  /** Repeats `attempt` until it succeeds. Throws its last error when the wait is over. */
  async eventually<T>(attempt: () => Promise<T>, since = Date.now()): Promise<T> {
    for (;;) {
      try {
        return await attempt();
      } catch (error) {
        if (this.options.signal.aborted || Date.now() - since >= this.options.waitMs) throw error;
      }
      await sleep(POLL_MS);
    }
  }

  removeLater(leftover: Leftover): void {
    this.#leftovers.push(leftover);
  }

  /** Removes everything that this run created, even if the run was aborted. */
  async cleanUp(): Promise<Finding[]> {
    const failures = await Promise.all(
      this.#leftovers.map(({ what, advice, remove }) =>
        this.eventually(() => remove(this.options.edges[0])).then(
          () => null,
          (error: unknown) => failed(`${what} may remain: ${messageOf(error)}`, advice),
        ),
      ),
    );
    return summarised(failures, `temporary clusters and leases removed: ${failures.length}`);
  }
}

export function mapConcurrently<T, U>(items: readonly T[], map: (item: T, index: number) => Promise<U>): Promise<U[]> {
  return pLimit(CONCURRENT_CALLS).map(items, map);
}
