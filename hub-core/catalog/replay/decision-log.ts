/** Keeps recent routing decisions and their inputs, so that they can be replayed. */

import { BoundedMap } from "../../base/bounded-map.ts";
import { answered, type Reply, refused } from "../../base/problem.ts";
import { Random } from "../../base/random.ts";
import type { Drops } from "../../base/telemetry/drops.ts";
import { Metrics } from "../../base/telemetry/metrics.ts";
import { type HubId, invariant, type Millis } from "../../base/types.ts";
import type { Mirror, MirrorSource } from "../mirror/index.ts";
import { type RouteQuestion, Router, type RoutingAnswers } from "../routing/index.ts";
import { History } from "./history.ts";

export interface MadeDecision {
  readonly question: RouteQuestion & { readonly decisionId: string };
  readonly at: Millis;
  /** Last time at which the catalog copy was known to match the hub's. */
  readonly heardAt: Millis;
  readonly version: number;
  readonly synced: boolean;
}

/** Maximum decisions kept for replay. Each takes a few hundred bytes, or some kB with the caller's own measurements. */
const MAX_DECISIONS = 4_096;
const MAX_GRAPH_CACHE = 100;

export interface DecisionAnswer {
  readonly decision_id: string;
  readonly made_at: string;
  readonly catalog_version: number;
  readonly question: Omit<RouteQuestion, "decisionId" | "maxAgeMs"> & { readonly max_age_ms: number | null };
  readonly replayable: boolean;
}

export class DecisionLog {
  readonly #made: BoundedMap<string, MadeDecision>;
  readonly #history: History;

  constructor(catalog: MirrorSource, drops?: Drops) {
    this.#made = new BoundedMap(MAX_DECISIONS, () => drops?.dropped("routing_decisions"));
    this.#history = new History(catalog);
  }

  get size(): number {
    return this.#made.size;
  }

  /** Retains the current catalog version, so that decisions based on it can be replayed. */
  mark(): void {
    this.#history.mark();
  }

  /** Call after the catalog has changed. */
  review(): void {
    this.#history.review();
  }

  add(decisions: readonly MadeDecision[]): void {
    for (const decision of decisions) {
      this.#made.set(decision.question.decisionId, decision);
    }
  }

  /** Returns a decision's inputs, or 404 `decision_unknown`. */
  get(id: string): Reply<DecisionAnswer> {
    const made = this.#made.get(id);
    return made ? answered(describeDecision(made, this.#history.has(made.version))) : unknown(id);
  }

  /** Recomputes a decision's original answer. Returns 410 `compacted` if its catalog version is no longer retained. */
  replay(id: string): Reply<RoutingAnswers["route"]> {
    const made = this.#made.get(id);
    if (!made) return unknown(id);
    const catalog = this.#history.at(made.version);
    if (!catalog)
      return refused(
        410,
        "compacted",
        `catalog version ${made.version} is no longer retained, so the route cannot be replayed`,
      );
    return replayOn(catalog, catalog.hubId, made);
  }
}

export function describeDecision({ question, at, version }: MadeDecision, replayable: boolean): DecisionAnswer {
  const { decisionId, maxAgeMs, ...asked } = question;
  return {
    decision_id: decisionId,
    made_at: new Date(at).toISOString(),
    catalog_version: version,
    question: { ...asked, max_age_ms: maxAgeMs },
    replayable,
  };
}

/** Makes the decision again, as the hub `hubId` with this catalog. */
export function replayOn(catalog: Mirror, hubId: HubId, made: MadeDecision): Reply<RoutingAnswers["route"]> {
  const self = catalog.hub(hubId);
  invariant(self !== undefined, "a hub is in its own catalog");
  const config = { maxGraphCacheSize: MAX_GRAPH_CACHE };
  const router = new Router({ self, catalog, config, metrics: new Metrics(), random: new Random(0) });
  const reply = router.route(made.question, made.at, made.heardAt);
  if (reply.ok) return answered({ ...reply.value, synced: made.synced });
  const { status, code, detail, extra } = reply.problem;
  return refused(status, code, detail, { ...extra, synced: made.synced });
}

function unknown(id: string): Reply<never> {
  return refused(
    404,
    "decision_unknown",
    `route ${id} was not found. A hub keeps only the newest ${MAX_DECISIONS} routes of its region`,
  );
}
