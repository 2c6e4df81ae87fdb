/** Requests the route that the URL describes, or replays a past decision. */

import type { InferResponseType } from "hono/client";
import { byLabel, CLUSTER_LABELS } from "../../../../hub-core/base/cluster-labels.ts";
import type { ParameterName } from "../../../../lib/http/route-query.ts";
import type { ProblemBody } from "../../../edge/filters/http/index.ts";
import { answer, api, Refused } from "../../api.ts";

const MAIN_FIELDS = ["service", "from", "lat", "lon", "strategy"] as const;
type WithoutField = "tag" | "measured" | "limit" | "max_age_ms" | "explain";
type FilterName = Exclude<ParameterName, (typeof MAIN_FIELDS)[number] | WithoutField>;

/** The optional parameters of the form. */
export const FILTER_FIELDS: Readonly<Record<FilterName, { readonly title: string; readonly example: string }>> = {
  version: { title: "Version", example: "^2.0" },
  tags: { title: "Tags", example: "gpu,gold" },
  exclude: { title: "Exclude clusters", example: "london-1" },
  sticky: { title: "Sticky key", example: "user-7" },
  ...byLabel((name) => ({
    title: name.charAt(0).toUpperCase() + name.slice(1),
    example: CLUSTER_LABELS[name].example,
  })),
  namespace: { title: "Namespace", example: "default" },
};

export const FILTER_NAMES = Object.keys(FILTER_FIELDS) as readonly FilterName[];
export const NAMES = [...MAIN_FIELDS, ...FILTER_NAMES];
export type Question = Readonly<Partial<Record<(typeof NAMES)[number], string | null>>>;

export type Decision = InferResponseType<typeof api.route.$get, 200>;
export type Explanation = NonNullable<Decision["explain"]>;
type Made = InferResponseType<(typeof api.decisions)[":id"]["$get"], 200>;

export interface RouteResult {
  /** Null if no cluster was chosen. */
  readonly decision: Decision | null;
  readonly explain: Explanation | null;
  readonly position: { readonly latitude: number; readonly longitude: number } | null;
  readonly refusal: ProblemBody | null;
  /** When the decision was made. Set only for a replay. */
  readonly madeAt: string | null;
  readonly says: string;
}

export async function ask(question: Question, withRanking: boolean): Promise<RouteResult> {
  const given = Object.entries(question).filter(([, value]) => value !== null && value !== "");
  const query = { ...Object.fromEntries(given), explain: withRanking ? "1" : "0" } as Parameters<
    typeof api.route.$get
  >[0]["query"];
  try {
    return answered(await answer(api.route.$get({ query })), null);
  } catch (error) {
    if (!(error instanceof Refused)) throw error;
    const { problem } = error;
    const explain = (problem.explain as Explanation | undefined) ?? null;
    const latitude = Number(question.lat ?? Number.NaN);
    const longitude = Number(question.lon ?? Number.NaN);
    const position = Number.isFinite(latitude + longitude) ? { latitude, longitude } : null;
    return { decision: null, explain, position, refusal: problem, madeAt: null, says: problem.detail };
  }
}

export async function replay(id: string): Promise<RouteResult> {
  const param = { id };
  const made: Made = await answer(api.decisions[":id"].$get({ param }));
  return answered(await answer(api.decisions[":id"].replay.$post({ param })), made.made_at);
}

function answered(decision: Decision, madeAt: string | null): RouteResult {
  const { chosen, service, position, explain = null } = decision;
  const says = `${service} from ${position.latitude}, ${position.longitude}: ${chosen.cluster_id}, ${Math.round(chosen.expected_latency_ms)} ms`;
  return { decision, explain, position, refusal: null, madeAt, says };
}
