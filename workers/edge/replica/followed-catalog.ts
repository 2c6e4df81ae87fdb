/**
 * A mirror that several callers bring up to date at the same time: the periodic sync, the long poll of watchers, and
 * reads that must be current. Their answers can arrive in any order.
 */

import { BoundedMap } from "../../../hub-core/base/bounded-map.ts";
import type { Splits } from "../../../hub-core/base/config/index.ts";
import { isSame } from "../../../hub-core/base/json/shared-values.ts";
import type { HubId, Millis } from "../../../hub-core/base/types.ts";
import { DecodeError } from "../../../hub-core/base/wire/codec.ts";
import {
  Follower,
  type Mirror,
  type MirrorAnswer,
  type MirrorRequest,
} from "../../../hub-core/catalog/mirror/index.ts";
import { sharedCluster } from "../../../hub-core/catalog/registry/records/shared-rumors.ts";
import type { AnswerTo } from "../../../hub-core/hub/index.ts";
import { isolateLog } from "../../base/telemetry/index.ts";
import { afterRead, type Use } from "./flag-places.ts";

/** Every sync names the services of a partial mirror. An isolate that is asked for more takes the whole catalog. */
const MAX_SERVICES = 128;
/** Bounds the services whose use an isolate notes, and those that the stored copy lists. */
export const MAX_USED_SERVICES = 1_024;

/** One call to a hub. */
interface Update {
  readonly request: MirrorRequest;
  /** Returns false if another call is needed, because parts of a snapshot remain or the mirror was replaced meanwhile. */
  apply(answer: AnswerTo<"mirror">): boolean;
}

export interface CatalogObserver {
  /** False while it polls one of this region's hubs for changes. */
  readonly isIdle: boolean;
  /** Called while `mirror` still has the records that the answer replaces. */
  beforeChanges(mirror: Mirror, answer: MirrorAnswer): void;
  /** Called after every complete answer, which may have replaced the mirror. */
  afterUpdate(): void;
}

export class FollowedCatalog {
  readonly #follower = new Follower(sharedCluster);
  /** Counts the steps of loading snapshots. An answer to a request from before such a step is of no use. */
  #step = 0;
  /** The step at which a copy has last replaced the mirror. */
  #copyStep = -1;
  /** The first services that callers have named, whether or not they exist. */
  readonly #services = new Set<string>();
  /** How callers have used each of those, and each further one that may exist. */
  readonly #uses = new BoundedMap<string, Use>(MAX_SERVICES + MAX_USED_SERVICES);
  #needsWhole = false;
  #synced = false;
  #revocations = 0;
  #cutOffSince: Millis | null = null;
  #sites: AnswerTo<"mirror">["sites"];
  /** The same object until a split changes. */
  splits: Splits = {};
  /** The hubs whose clusters come from an earlier mirror, because the followed hub has restarted without them. */
  inherited: readonly HubId[] = [];
  /** The hubs whose records the followed hub lacks, although it has stopped waiting (ROUTE-95). */
  missingHubs: readonly HubId[] = [];
  /** Changes would not show which of the inherited clusters have been removed. */
  #needsSnapshot = false;
  /** Whether the mirror is that of a federation which has been set up again since. */
  #isOutlived = false;
  readonly #inherits: boolean;
  observer: CatalogObserver | null = null;

  constructor(inherits = false) {
    this.#inherits = inherits;
  }

  /** Changes update it in place, but a snapshot replaces the object once all its parts have arrived. */
  get mirror(): Mirror | null {
    return this.#follower.mirror;
  }

  /** The hub to ask first. Any other would have to send its whole catalog. */
  get hubId(): HubId | null {
    return this.#follower.hubId;
  }

  get isLoading(): boolean {
    return this.#follower.isLoading;
  }

  /** Whether the mirror's hub has caught up since its start. */
  get synced(): boolean {
    return this.#synced;
  }

  /** Whether something that the mirror lacks may exist nevertheless. */
  get mayLackRecords(): boolean {
    return !this.#synced || this.missingHubs.length > 0;
  }

  /** When the hub lost the majority of the regions, or null if it reaches them. */
  get cutOffSince(): Millis | null {
    return this.#cutOffSince;
  }

  /** The fingerprint of the hub's token revocations at the time of the last update. */
  get revocations(): number {
    return this.#revocations;
  }

  /** The hub's summary of the sites at the time of the last update. */
  get sites(): AnswerTo<"mirror">["sites"] {
    return this.#sites;
  }

  /** Whether the mirror lacks something that a caller has needed. */
  get isNarrow(): boolean {
    return this.missingIn(this.mirror?.covered ?? null) > 0;
  }

  /** Makes all later updates include the service. Without a service, they include the whole catalog. */
  need(service?: string): void {
    if (service !== undefined && this.#services.size < MAX_SERVICES) this.#services.add(service);
    else this.#needsWhole ||= service === undefined || !this.#services.has(service);
    if (service === undefined) return;
    const use = this.#uses.get(service);
    const now = Date.now();
    if (use || this.#services.has(service) || !this.mirror?.covers(service) || this.#isOffered(service))
      this.#uses.set(service, afterRead(use ?? { usedAt: now, reads: 0 }, now));
  }

  /** How callers have used each service that has clusters. */
  get used(): Map<string, Use> {
    return new Map([...this.#uses].filter(([service]) => this.#isOffered(service)));
  }

  #isOffered(service: string): boolean {
    const { mirror } = this;
    return mirror?.covers(service) === true && [...mirror.forRouting.clustersOffering(service)].length > 0;
  }

  /** Makes sure that nothing of the present mirror outlasts the next update. */
  outlive(): void {
    this.#isOutlived = this.mirror !== null;
  }

  /** Counts the needs that a mirror of these services would not meet. Null stands for a whole one. */
  missingIn(services: readonly string[] | null): number {
    return services
      ? +this.#needsWhole + [...this.#services].filter((service) => !services.includes(service)).length
      : 0;
  }

  beginUpdate(): Update {
    const step = this.#step;
    const usual = this.#needsWhole ? this.#follower.request : this.#follower.requestFor([...this.#services]);
    const reset = { standing: null, ...(usual.only && { only: { ...usual.only, standing: null } }) };
    const request = (this.#needsSnapshot || this.#isOutlived) && !this.isLoading ? { ...usual, ...reset } : usual;
    return { request, apply: (answer) => (step === this.#step || this.#replacesCopy(answer)) && this.#apply(answer) };
  }

  /** Takes the snapshot of another isolate, or confirms that it is the same. */
  takeCopy(answer: AnswerTo<"mirror">): boolean {
    const isTaken = this.#apply(answer);
    if (answer.whole === null) return isTaken;
    this.#copyStep = this.#step;
    this.inherited = answer.lacks ?? [];
    return isTaken;
  }

  /** A copy that has arrived during a slow call must not make its snapshot useless. */
  #replacesCopy({ whole }: AnswerTo<"mirror">): boolean {
    return whole !== null && this.#step === this.#copyStep;
  }

  #apply(answer: AnswerTo<"mirror">): boolean {
    const follower = this.#follower;
    const former = follower.mirror;
    const changing = answer.whole === null && !follower.isLoading ? follower.mirror : null;
    if (changing && answer.version < changing.version) return true;
    if (!changing) this.#step += 1;
    try {
      if (changing) this.observer?.beforeChanges(changing, answer);
      if (!follower.hear(answer)) return false;
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
      isolateLog()("error", "mirror_unreadable", { hub_id: answer.hub_id, error: error.message });
      this.#step += 1;
      follower.forget();
      return true;
    }
    const { lacks = [], splits = {} } = answer;
    if (!isSame(splits, this.splits)) this.splits = splits;
    if (follower.mirror !== former) {
      const mayInherit = this.#inherits && !this.#isOutlived && lacks.length > 0;
      this.inherited = mayInherit && former && follower.mirror ? follower.mirror.inherit(former, lacks) : [];
      this.#isOutlived = false;
    }
    this.#needsSnapshot = this.inherited.some((hub) => !lacks.includes(hub));
    this.#cutOffSince = answer.cut_off_since ?? null;
    this.#synced = answer.synced;
    this.missingHubs = answer.missing_hubs ?? this.inherited;
    this.#revocations = answer.revocations ?? this.#revocations;
    this.#sites = answer.sites;
    this.observer?.afterUpdate();
    return true;
  }
}
