/** Answers routing requests from the current catalog with a cluster, a path through the hubs and the reason. */

import type { LimitsConfig } from "../../base/config/hub-config.ts";
import type { ErrorCode, StatusOf } from "../../base/error-codes.ts";
import type { CatalogView } from "../../base/machine/catalog-view.ts";
import { answered, type Problem, type Reply, refused } from "../../base/problem.ts";
import type { Random } from "../../base/random.ts";
import type { Counters } from "../../base/telemetry/metrics.ts";
import {
  type ClusterId,
  type DurationMs,
  type HubId,
  type HubIdentity,
  invariant,
  type Millis,
  unreachable,
} from "../../base/types.ts";
import type { ActiveAnswer } from "./active.ts";
import { verdict } from "./admission.ts";
import { AnswerTables } from "./answer-tables.ts";
import { type CandidateTable, rowOf } from "./candidate-table.ts";
import { orOtherSide } from "./choices.ts";
import { asOf } from "./data-age.ts";
import { type Decision, decide } from "./decide.ts";
import { pathTo } from "./dijkstra.ts";
import type { Explanation } from "./explain.ts";
import { hubIdsOf } from "./hub-graph.ts";
import { slotAt } from "./latency-column.ts";
import { LATENCY_SOURCES, type LatencySource } from "./latency-model.ts";
import type { LatencyReport } from "./latency-report.ts";
import { type Overview, overviewOf } from "./overview.ts";
import { answerPaths, answerTopology, type PathsAnswer } from "./paths.ts";
import { askedOf, type Position, type PositionSource, type RouteQuestion, type RoutingRequest } from "./question.ts";
import { reasonWords } from "./reason-words.ts";
import type { Basis } from "./routing-tables.ts";
import { removedBy } from "./rules.ts";
import { idAt, type Selection, selectionOf } from "./selection.ts";
import { SharedOutcomes } from "./shared-outcomes.ts";
import { fractionsOf, furtherLevels, partsOf, type SpillReason, sharesOf } from "./shares.ts";
import { hasShare, type SplitAnswer, splitOf } from "./splits.ts";
import { hasOneTarget, type RouteTarget, targetOf } from "./targets.ts";

export interface RouteAnswer {
  readonly decision_id: string;
  readonly service: string;
  readonly chosen: RouteTarget;
  readonly alternatives: readonly RouteTarget[];
  /** Hubs from the one nearest to the client to the cluster's hub. Empty if there is no path. */
  readonly path: readonly HubId[];
  /** Null if `path` is empty. */
  readonly path_latency_ms: number | null;
  readonly catalog_version: number;
  readonly data_age_ms: number;
  readonly position: { readonly latitude: number; readonly longitude: number; readonly source: PositionSource };
  readonly selection: Selection;
  /** Set if the client's preferred cluster could not take it. */
  readonly spilled?: { readonly from: string; readonly because: SpillReason };
  /** The version or tags that a traffic split assigned to this client, if the service has a split. */
  readonly split?: SplitAnswer;
  readonly explain?: Explanation;
  /** Added by the edge for a `single_active` service. */
  readonly active?: ActiveAnswer;
  /** Set if the clusters are last resorts. It is the answer for a question without `orLastResorts`. */
  readonly refusal?: Problem;
}

/** The part of an answer that many decisions share. Callers must not change it. */
type Outcome = Pick<RouteAnswer, "chosen" | "alternatives" | "path" | "path_latency_ms" | "selection"> & {
  readonly spilled: RouteAnswer["spilled"];
};
type Writable<T> = { -readonly [K in keyof T]: T[K] };

export interface RoutingAnswers {
  /** `synced` is false while the hub has not caught up with the others since its start. */
  route: RouteAnswer & { readonly synced: boolean };
  paths: PathsAnswer;
  topology: Overview;
  "latency-report": Pick<LatencyReport, "ignored"> & { readonly accepted: number; readonly catalog_version: number };
}

/** A cluster's share of the clients, and their expected round-trip time. */
export interface Share {
  readonly to: ClusterId;
  readonly part: number;
  readonly ms: DurationMs;
  /** The selection method (see `Selection`), which is the same for all shares of one answer. */
  readonly by: "score" | "spread" | "room";
}

export interface RouterOptions {
  readonly self: HubIdentity;
  readonly catalog: CatalogView;
  readonly config: Pick<LimitsConfig, "maxGraphCacheSize">;
  readonly metrics: Counters;
  readonly random: Random;
}

/** Excludes latency reports, which the hub converts with `latencyRecords` and publishes. */
type RouterRequest = Exclude<RoutingRequest, { readonly kind: "latency-report" }>;

const NONE_ELIGIBLE = "no_eligible_cluster";

export class Router {
  readonly #options: RouterOptions;
  readonly #tables: AnswerTables;
  readonly #outcomes = new SharedOutcomes<Outcome>();
  readonly #countChosen: CountChosen;

  constructor(options: RouterOptions) {
    this.#options = options;
    this.#countChosen = chosenCounter(options.metrics);
    this.#tables = new AnswerTables(options.catalog, options.config.maxGraphCacheSize, options.metrics);
  }

  /** Cache statistics. The cache holds at most `maxGraphCacheSize` entries. */
  get cached(): AnswerTables["cached"] {
    return this.#tables.cached;
  }

  /** Call after the catalog has changed, even if no route is asked for. */
  review(): void {
    this.#tables.review();
  }

  /** Frees the tables, with the clusters that they hold. */
  clear(): void {
    this.#tables.clear();
  }

  ask(request: RouterRequest, now: Millis): Reply {
    const { catalog } = this.#options;
    switch (request.kind) {
      case "route":
        return this.route(request.question, now);
      case "paths":
        return answerPaths(catalog, this.#tables.graph(), request.from, request.to, request.k);
      case "topology":
        if (!request.overview) return answerTopology(catalog, this.#tables.graph(), request.within ?? null);
        return answered(overviewOf(catalog, this.#tables.graph(), request.overview, request.within ?? null));
      default:
        return unreachable(request);
    }
  }

  /** Returns the shares from which `route` draws a client. Empty if no cluster is eligible. */
  shares(question: RouteQuestion, now: Millis): Share[] {
    const basis = this.basis(question, now);
    if (!basis?.ranking.levels.length) return [];
    const { table, latency, ranking } = basis;
    const shares = sharesOf(basis, ranking, now);
    const by = shares.spilling.size > 0 ? "room" : ranking.equal.length > 1 ? "spread" : "score";
    return Array.from(partsOf(table, shares), ([row, part]) => {
      return { to: idAt(table, row), part, ms: latency.expected[slotAt(table, latency, row)] as number, by };
    });
  }

  /** Returns about `count` eligible clusters in levels of equal scores, best first, with their shares of their level. */
  levels(question: RouteQuestion, count: number, now: Millis): Pick<Share, "to" | "part">[][] {
    const basis = this.basis(question, now);
    if (!basis) return [];
    const levels = furtherLevels(basis, basis.ranking.isSticky, count, now);
    return levels.map((level) => fractionsOf(level).map(([row, part]) => ({ to: idAt(basis.table, row), part })));
  }

  /** Returns the expected round trip to a cluster of the question's service, whether or not it is eligible. */
  expectedMs(question: RouteQuestion, to: ClusterId, now: Millis): DurationMs {
    const basis = this.basis(question, now);
    const row = basis ? rowOf(basis.table, to) : undefined;
    invariant(basis !== null && row !== undefined, "the cluster offers the service");
    return basis.latency.expected[slotAt(basis.table, basis.latency, row)] as number;
  }

  /**
   * Chooses a cluster. Fails with 404 `service_unknown`, 503 `stale` or 503 `no_eligible_cluster` (always with an
   * explanation). `heardAt` is the last time at which the catalog was known to be current, and sets the age of its
   * data.
   */
  route(given: RouteQuestion, now: Millis, heardAt: Millis = now): Reply<RouteAnswer> {
    const question = askedOf(given, heardAt, now);
    const { catalog } = this.#options;
    const asked = this.#tables.basis(question, now);
    const basis = orOtherSide(this.#tables, asked, question, now);
    if (!basis) {
      return this.#refuse(404, "service_unknown", `no cluster offers ${question.service}`, {
        service: question.service,
      });
    }
    const decisionId = question.decisionId ?? this.#drawId();
    const key = question.sticky ?? question.spread ?? decisionId;
    const decision = decide(basis, key, question.limit, now);
    const age = now - this.#asOf(basis, decision?.ranked[0] ?? null, heardAt);
    if (question.maxAgeMs !== null && age > question.maxAgeMs) {
      return this.#refuse(503, "stale", `the routing data is ${age} ms old, which exceeds max_age_ms`, {
        data_age_ms: age,
      });
    }
    if (!decision) {
      const detail = noneEligible(basis);
      const extra = {
        decision_id: decisionId,
        catalog_version: catalog.version,
        data_age_ms: age,
        explain: this.#tables.explanation(basis, []),
      };
      const again = { ...given, decisionId, lastResorts: "checked", orLastResorts: false } as const;
      const hasLast = given.orLastResorts && this.basis(again, now)?.ranking.levels.length;
      const last = hasLast ? this.route(again, now, heardAt) : null;
      if (!last?.ok) return this.#refuse(503, NONE_ELIGIBLE, detail, extra);
      return answered({ ...last.value, refusal: refused(503, NONE_ELIGIBLE, detail, extra).problem });
    }
    const outcome = this.#outcome(basis, decision, question.position, key);
    const { chosen, alternatives, path, path_latency_ms, selection, spilled } = outcome;
    const { latitude, longitude, source } = question.position;
    this.#countChosen(chosen.latency_source);
    const answer: Writable<RouteAnswer> = {
      decision_id: decisionId,
      service: question.service,
      chosen,
      alternatives,
      path,
      path_latency_ms,
      catalog_version: catalog.version,
      data_age_ms: age,
      position: { latitude, longitude, source },
      selection,
    };
    if (spilled) answer.spilled = spilled;
    if (question.side && hasShare(question.side))
      answer.split = splitOf(
        question.side,
        basis === asked && !removedBy(basis.table, basis.verdicts, decision.ranked[0] as number),
      );
    if (question.explain) answer.explain = this.#tables.explanation(basis, decision.equal, decision.ranked);
    return answered(answer);
  }

  /** Returns the ranking from which `route` would choose. */
  basis(question: RouteQuestion, now: Millis): Basis | null {
    return orOtherSide(this.#tables, this.#tables.basis(question, now), question, now);
  }

  /** Returns the same object for equal decisions where possible, and then freezes its `chosen`. */
  #outcome(basis: Basis, decision: Decision, position: Position, key: string): Outcome {
    const { ranked, spilled } = decision;
    const cached = this.#outcomes.get(basis.id, decision);
    if (cached) return cached;
    const row = ranked[0] as number;
    // The alternatives have many orders, but the path and the reason follow from the choice alone.
    const alone =
      ranked.length > 1 && hasOneTarget(basis, row)
        ? this.#outcome(basis, { ...decision, ranked: [row] }, position, key)
        : null;
    const { path, path_latency_ms } = alone ?? this.#pathTo(this.#lastHub(basis, row), position);
    const chosen = targetOf(basis, key, row);
    const outcome = {
      chosen,
      alternatives: ranked.slice(1).map((other) => targetOf(basis, key, other)),
      path,
      path_latency_ms,
      selection: alone?.selection ?? selectionOf(basis.table, decision),
      spilled:
        spilled && spilled.from !== row
          ? { from: idAt(basis.table, spilled.from), because: spilled.because }
          : undefined,
    };
    const mayShare = ranked.every((each) => hasOneTarget(basis, each));
    if (mayShare && this.#outcomes.add(basis.id, decision, outcome)) Object.freeze(chosen);
    return outcome;
  }

  /**
   * Returns when the chosen cluster's record was last known to be current. Without a choice, uses the stalest
   * candidate.
   */
  #asOf({ table }: Basis, chosen: number | null, heardAt: Millis): Millis {
    const { catalog, self } = this.#options;
    const candidate = chosen === null ? undefined : table.candidates[chosen];
    if (candidate) return asOf(catalog, self, candidate.cluster, heardAt);
    return table.candidates.reduce((at, { cluster }) => Math.min(at, asOf(catalog, self, cluster, heardAt)), heardAt);
  }

  /**
   * The path ends at the cluster's owner. For an adopted cluster it ends at the nearest hub, because the adopter may be
   * far away.
   */
  #lastHub({ table }: Basis, row: number): HubId {
    const { owner, record } = (table.candidates[row] as CandidateTable["candidates"][number]).cluster;
    if (owner === record.homeHub) return owner;
    return this.#tables.entryHub({ ...record.coordinates, source: "region" }) ?? owner;
  }

  #pathTo(last: HubId, position: Position): { path: readonly HubId[]; path_latency_ms: number | null } {
    const graph = this.#tables.graph();
    const from = graph.indexOf.get(this.#tables.entryHub(position) ?? "");
    const to = graph.indexOf.get(last);
    const path = from === undefined || to === undefined ? null : pathTo(graph.graph, this.#tables.tree(from), to);
    return path ? { path: hubIdsOf(graph, path), path_latency_ms: path.ms } : { path: [], path_latency_ms: null };
  }

  #drawId(): string {
    const { self, random } = this.#options;
    return `${self.hubId}-${hex(random.uint32())}${hex(random.uint32())}`;
  }

  #refuse<Code extends ErrorCode>(
    status: StatusOf<Code>,
    code: Code,
    detail: string,
    extra: Readonly<Record<string, unknown>>,
  ): Reply<never> {
    this.#options.metrics.count("routing_decisions_total", 1, { outcome: code, source: "none" });
    return refused(status, code, detail, extra);
  }
}

function noneEligible({ table, verdicts }: Basis): string {
  const {
    size,
    name: { namespace, service },
  } = table;
  if (size === 0) return `no cluster offers ${service} in the namespace ${namespace}`;
  const fact = `${size === 1 ? "1 cluster offers" : `${size} clusters offer`} ${service}, but none is eligible`;
  // An operator who sees a healthy cluster must learn why it does not help.
  const causes = (["stopped", "no_share"] as const).filter((rule) => verdicts.byTraits.includes(verdict(rule)));
  return causes.length === 0 ? fact : `${fact}. A cluster that ${causes.map(reasonWords).join(" or ")} is no backup`;
}

function hex(value: number): string {
  return value.toString(16).padStart(8, "0");
}

type CountChosen = (source: LatencySource) => void;

/** Counts successful decisions. It finds each series only once, because that takes longer than a cached decision. */
function chosenCounter(metrics: Counters): CountChosen {
  const counters = LATENCY_SOURCES.map((source) =>
    metrics.counter("routing_decisions_total", { outcome: "chosen", source }),
  );
  return (source) => counters[LATENCY_SOURCES.indexOf(source)]?.();
}
