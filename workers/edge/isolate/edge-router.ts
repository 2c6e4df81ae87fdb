/** Makes routing decisions from the isolate's mirror. If the hubs are unreachable, it keeps using the mirror and reports the data's age. */

import { recordsMissing } from "../../../hub-core/base/missing-records.ts";
import { answered, type Reply, refused } from "../../../hub-core/base/problem.ts";
import type { DurationMs, HubId, Millis } from "../../../hub-core/base/types.ts";
import {
  noActiveCluster,
  onItsSide,
  type RouteAnswer,
  type RouteQuestion,
} from "../../../hub-core/catalog/routing/index.ts";
import { type Caller, type ReplyTo, TOKEN_REVOKED } from "../../../hub-core/hub/index.ts";
import type { Awaitable } from "../../base/awaitable.ts";
import { refusePartial } from "../hub-client/index.ts";
import type { Held, HubClient, HubSync, MirrorDecision, RevocationVerdict } from "../replica/index.ts";
import type { EdgePaths } from "./edge-paths.ts";
import type { FeatureState } from "./feature-state.ts";
import { OwnWrites } from "./own-writes.ts";

export interface Decided extends MirrorDecision {
  /** The hub whose catalog the decision is based on. */
  readonly hubId: HubId;
}

/** Time allowed for a write to reach the hubs of another region. */
const BETWEEN_REGIONS_MS: DurationMs = 1_000;

export class EdgeRouter {
  readonly writes: OwnWrites;
  readonly #sync: HubSync;
  readonly #paths: Pick<EdgePaths, "informed">;
  readonly #feature: FeatureState | null;

  constructor(sync: HubSync, feature: FeatureState | null, paths: Pick<EdgePaths, "informed">) {
    this.#paths = paths;
    this.#feature = feature;
    this.#sync = sync;
    this.writes = new OwnWrites(
      () => sync.isCrowded,
      (id) => sync.held?.mirror.cluster(id)?.record,
    );
  }

  /** Makes a routing decision from the mirror. Returns null until the mirror has the service. */
  decide(asked: RouteQuestion, caller: Caller, client: HubClient): Awaitable<Decided | null> {
    return this.#sync.decision(client, asked, caller, (verdict) => this.#fromMirror(asked, verdict, Date.now()));
  }

  #fromMirror(asked: RouteQuestion, verdict: RevocationVerdict, at: Millis): Decided | null {
    const { held, answersAlone, reports } = this.#sync;
    const rules = this.#feature?.rules;
    if (held === null) return null;
    const { mirror, router, heardAt, splits } = held;
    const { missingHubs } = this.#sync.catalog;
    const synced = held.synced && missingHubs.length === 0 && !this.#sync.isOutdated(at);
    const { hubId } = mirror;
    if (verdict === "revoked") return { reply: TOKEN_REVOKED, hubId, doubt: "none" };
    if (verdict === "named") return { reply: TOKEN_REVOKED, hubId, doubt: "needs-hub" };
    if (asked.active === undefined && rules?.isSingleActive(asked.namespace, asked.service))
      return { reply: noActiveCluster(asked.service), hubId, doubt: "none" };
    if (!mirror.covers(asked.service)) return null;
    const question = onItsSide(this.#paths.informed(asked), splits);
    const reply = router.route(question, at, heardAt);
    // A hub has newer data for a caller who finds the mirror too old.
    const isTooOld = !reply.ok && (reply.problem.code === "stale" || at - heardAt > (asked.maxAgeMs ?? Infinity));
    const isFinal = reply.ok || (answersAlone && !isTooOld);
    // Only a hub can tell whether a cluster is a standby that still offers its former name.
    const isInDoubt =
      this.#sync.catalog.sites?.isComplete === false && rules?.mayBeRenamed(asked.namespace, asked.service);
    const needsHub = !isFinal || !held.synced || isInDoubt || verdict !== "valid";
    const doubt = needsHub ? "needs-hub" : this.#awaitsOwnWrite(held, question.service) ? "own-write" : "none";
    if (doubt === "none" && hasId(question))
      reports.addDecision({ question, at, heardAt, synced, version: mirror.version }, hubId);
    if (!reply.ok && reply.problem.status === 404 && this.#sync.catalog.mayLackRecords)
      return { reply: held.synced ? recordsMissing(missingHubs, reply) : refusePartial(), hubId, doubt };
    return { reply: withSynced(reply, synced), hubId, doubt };
  }

  /** Whether the mirror may lack a write through this isolate that affects `service`, and a hub is likely to answer. */
  #awaitsOwnWrite({ mirror, heardAt }: Held, service: string): boolean {
    if (this.writes.isEmpty || !this.#sync.wasAnswered) return false;
    this.writes.settled(this.#sync.isFromElsewhere ? heardAt - BETWEEN_REGIONS_MS : heardAt);
    return this.writes.concern(
      (id) => mirror.cluster(id)?.record.services.some(({ name }) => name === service) ?? mirror.isWhole,
    );
  }
}

function hasId(question: RouteQuestion): question is RouteQuestion & { readonly decisionId: string } {
  return question.decisionId !== null;
}

function withSynced(reply: Reply<RouteAnswer>, synced: boolean): ReplyTo<"route"> {
  if (reply.ok) {
    const answer = reply.value as RouteAnswer & { synced: boolean };
    answer.synced = synced;
    return answered(answer, reply.status);
  }
  const { status, code, detail, extra } = reply.problem;
  return refused(status, code, detail, { ...extra, synced });
}
