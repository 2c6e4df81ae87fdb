/** Requests the route that the URL describes, or replays a past decision. */
import type { InferResponseType } from "hono/client";
import type { ProblemBody } from "../../../edge/filters/http/index.ts";
import { answer, api, Refused } from "../../api.ts";

export const NAMES = [
  "service",
  "from",
  "lat",
  "lon",
  "strategy",
  "version",
  "tags",
  "exclude",
  "sticky",
  "jurisdiction",
  "namespace",
] as const;
export type Question = Readonly<Partial<Record<(typeof NAMES)[number], string | null>>>;

export type Decision = InferResponseType<typeof api.route.$get, 200>;
export type Explanation = NonNullable<Decision["explain"]>;
type Made = InferResponseType<(typeof api.decisions)[":id"]["$get"], 200>;

export interface Asked {
  /** Null if no cluster was chosen. */
  readonly decision: Decision | null;
  readonly explain: Explanation | null;
  readonly position: { readonly latitude: number; readonly longitude: number } | null;
  readonly refusal: ProblemBody | null;
  /** When the decision was made. Set only for a replay. */
  readonly madeAt: string | null;
  readonly says: string;
}

export async function ask(question: Question, withRanking: boolean): Promise<Asked> {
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
    const [latitude, longitude] = [Number(question.lat ?? Number.NaN), Number(question.lon ?? Number.NaN)];
    const position = Number.isFinite(latitude + longitude) ? { latitude, longitude } : null;
    return { decision: null, explain, position, refusal: problem, madeAt: null, says: problem.detail };
  }
}

export async function replay(id: string): Promise<Asked> {
  const param = { id };
  const made: Made = await answer(api.decisions[":id"].$get({ param }));
  return answered(await answer(api.decisions[":id"].replay.$post({ param })), made.made_at);
}

function answered(decision: Decision, madeAt: string | null): Asked {
  const { chosen, service, position, explain = null } = decision;
  const says = `${service} from ${position.latitude}, ${position.longitude}: ${chosen.cluster_id}, ${Math.round(chosen.expected_latency_ms)} ms`;
  return { decision, explain, position, refusal: null, madeAt, says };
}
