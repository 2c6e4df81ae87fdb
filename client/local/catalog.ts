/** The caller's slice of the catalog, and the decisions that follow from it. It does no I/O. */

import { usableEndpoints } from "../../hub-core/base/checks/endpoints.ts";
import { covers } from "../../hub-core/base/namespaces.ts";
import type { Problem } from "../../hub-core/base/problem.ts";
import { Random } from "../../hub-core/base/random.ts";
import { Metrics } from "../../hub-core/base/telemetry/metrics.ts";
import { DEFAULT_NAMESPACE, invariant, type Millis } from "../../hub-core/base/types.ts";
import { SliceCopy, type SliceUpdate } from "../../hub-core/catalog/mirror/index.ts";
import { ownPaths } from "../../hub-core/catalog/routing/evidence.ts";
import { onItsSide, type Position, partOf, type RouteAnswer, Router } from "../../hub-core/catalog/routing/index.ts";
import { randomUuid } from "../../lib/http/random-ids.ts";
import type { Slice, SliceRequest } from "../answers.ts";
import { ProblemError } from "../errors.ts";
import type { Decision } from "../typed.ts";
import type { Question } from "./question.ts";

const ROUTER_CONFIG = { maxGraphCacheSize: 1_000 };

export class LocalCatalog {
  /** When the slice was requested, by the caller's clock. */
  readonly askedAt: Millis;
  readonly #answeredAt: Millis;
  readonly #slice: Slice;
  readonly #copy: SliceCopy;
  /** The last complete catalog, for the services that this partial one lacks. */
  readonly #complete: LocalCatalog | null;
  readonly #router: Router;
  /** Keeps the caller on one side of a split if the edge does not know its address. */
  readonly #ownName: string;
  readonly #services: ReadonlySet<string>;
  /** Null for a place that the edge does not know. */
  readonly #places = new Map<string, Slice["places"][number] | null>();

  /** Takes over the sections and the routing tables of `previous`, which must not be used afterwards. */
  constructor(request: SliceRequest, slice: Slice, askedAt: Millis, previous: LocalCatalog | null) {
    this.askedAt = askedAt;
    this.#answeredAt = Date.parse(slice.answered_at);
    this.#slice = slice;
    this.#ownName = previous ? previous.#ownName : randomUuid();
    this.#services = new Set(request.services);
    for (const from of request.places) this.#places.set(from, null);
    for (const place of slice.places) this.#places.set(place.from, place);
    const isKept = previous?.outlasts(slice);
    this.#complete = isKept ? previous : previous && slice.synced === false ? previous.#complete : null;
    this.#copy = previous && !isKept ? previous.#copy : new SliceCopy();
    this.#copy.apply({ ...slice, changed_at: Date.parse(slice.changed_at) });
    const catalog = this.#copy.mirror;
    const self = catalog.hub(slice.hub_id);
    invariant(self !== undefined, "a hub is in its own catalog");
    this.#router =
      previous && !isKept && previous.#slice.hub_id === slice.hub_id
        ? previous.#router
        : new Router({ self, catalog, config: ROUTER_CONFIG, metrics: new Metrics(), random: new Random(0) });
  }

  /** Whether this catalog is kept beside the slice, which then must have all its sections. */
  outlasts(slice: Slice): boolean {
    return slice.synced === false && this.#slice.synced !== false;
  }

  get held(): SliceUpdate | null {
    return this.#copy.held;
  }

  endpointsOf(cluster: string, service?: string): readonly { readonly url: string; readonly weight: number }[] {
    const record = this.#copy.mirror.cluster(cluster)?.record;
    return record ? usableEndpoints(record, service) : (this.#complete?.endpointsOf(cluster, service) ?? []);
  }

  /** Whether the slice was requested with the question's service and place. */
  includes({ constraints, from }: Question): boolean {
    return this.#services.has(constraints.service) && (from === null || this.#places.has(from));
  }

  /** Returns null if the slice lacks what the question needs, such as the lease of a `single_active` service. */
  decide(question: Question, now: Millis, failed?: readonly string[]): Decision | ProblemError | null {
    const { constraints, from, ignored, measured } = question;
    const { caller, splits, single_active, catalog_version, data_age_ms } = this.#slice;
    const place = from === null ? undefined : this.#places.get(from);
    if (!this.includes(question) || place === null) return null;
    const implied = constraints.namespace ?? caller.default_namespace ?? null;
    const namespace = implied ?? DEFAULT_NAMESPACE;
    if (!covers(caller.namespaces, namespace)) return null;
    if (single_active?.some((one) => one.namespace === namespace && one.service === constraints.service)) return null;
    const position: Position = place
      ? { source: "place", place: place.name, ...place.coordinates }
      : (question.position ?? (caller.position as Position));
    const part = partOf(constraints.service, constraints.sticky ?? caller.address ?? this.#ownName);
    const own = measured.length > 0 ? ownPaths(position, measured) : constraints.own;
    const asked = onItsSide(
      { position, part, decisionId: `local-${randomUuid()}`, ...constraints, namespace: implied, own },
      splits,
    );
    // Maintenance windows and ramp-ups are in the federation's time, and the caller's clock may be wrong.
    const edgeNow = this.#answeredAt + Math.max(0, now - this.askedAt);
    const reply = this.#router.route(failed ? { ...asked, failed } : asked, edgeNow, this.#answeredAt - data_age_ms);
    const named = ignored.length > 0 && { ignored_parameters: [...ignored] };
    const { synced = true } = this.#slice;
    if (!synced && !reply.ok && reply.problem.status === 404) {
      const former = this.#complete?.decide(question, now, failed);
      return former && !(former instanceof ProblemError) ? { ...former, synced } : null;
    }
    if (!reply.ok)
      return errorOf({ ...reply.problem, extra: { ...reply.problem.extra, ...named, synced } }, catalog_version);
    const decision = Object.assign(reply.value, ownCopies(reply.value), { catalog_version, synced }, named) as Decision;
    const label = place?.label ?? question.position?.place;
    if (label) decision.position.place = label;
    if (place?.others.length) decision.position.other_places = [...place.others];
    // The explanation refers to the router's own tables, and the caller may change what it receives.
    if (decision.explain)
      decision.explain = { candidates: decision.explain.candidates, rules: [...decision.explain.rules] };
    return decision;
  }
}

/** The router shares these parts between decisions, and the caller may change what it receives. */
function ownCopies({ chosen, alternatives, path, selection, spilled }: RouteAnswer): Partial<RouteAnswer> {
  const { equals } = selection;
  return {
    chosen: { ...chosen },
    alternatives: alternatives.map((target) => ({ ...target })),
    path: [...path],
    selection: { ...selection, ...(equals && { equals: { ...equals, clusters: [...equals.clusters] } }) },
    ...(spilled && { spilled: { ...spilled } }),
  };
}

function errorOf({ status, code, detail, extra = {} }: Problem, catalog_version: number): ProblemError {
  const details = { ...structuredClone(extra), ...("catalog_version" in extra && { catalog_version }) };
  const title = status === 404 ? "Not found" : "Service unavailable";
  return new ProblemError({ ...details, type: `urn:mpreg:problem:${code}`, title, status, detail, code });
}
