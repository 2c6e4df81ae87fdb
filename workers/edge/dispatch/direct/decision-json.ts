/** Encodes a decision like `JSON.stringify`, but encodes the parts that decisions share only once. */
import type { AnswerTo } from "../../../../hub-core/hub/index.ts";

type Decision = AnswerTo<"route">;

/** The text around a decision's `data_age_ms`. It also contains these two fields, which the router does not share. */
interface SharedJson extends Pick<Decision, "position" | "catalog_version"> {
  readonly beforeAge: string;
  readonly afterAge: string;
}

const byChosen = new WeakMap<Decision["chosen"], SharedJson>();
/** The router returns the same explanation object until the ranking changes. */
const explanations = new WeakMap<object, string>();

export function decisionJson(decision: Decision): string {
  const { split, explain, synced } = decision;
  // The router freezes what it shares.
  if (!explain && !Object.isFrozen(decision.chosen)) return JSON.stringify(decision);
  let json = startOf(decision);
  if (split) json += `,"split":${JSON.stringify(split)}`;
  if (explain) json += `,"explain":${explanationJson(explain)}`;
  return json + (synced === undefined ? "}" : synced ? ',"synced":true}' : ',"synced":false}');
}

/** Encodes the fields before `split`. */
function startOf(decision: Decision): string {
  const { decision_id, chosen, data_age_ms } = decision;
  let shared = byChosen.get(chosen);
  if (!shared || !isAlike(shared, decision)) {
    if (!Object.isFrozen(chosen))
      return JSON.stringify({ ...decision, split: undefined, explain: undefined, synced: undefined }).slice(0, -1);
    shared = sharedJsonOf(decision);
    byChosen.set(chosen, shared);
  }
  // Only the edge's own decisions have shared parts, and their ids need no escaping.
  return `{"decision_id":"${decision_id}${shared.beforeAge}${data_age_ms}${shared.afterAge}`;
}

function isAlike(a: SharedJson, b: Decision): boolean {
  const here = a.position;
  const there = b.position;
  const isSamePoint = here.latitude === there.latitude && here.longitude === there.longitude;
  const isSamePosition = here.source === "place" ? JSON.stringify(here) === JSON.stringify(there) : isSamePoint;
  return isSamePosition && here.source === there.source && a.catalog_version === b.catalog_version;
}

/** Uses `join`, because a flat string is faster to copy than a concatenated one. */
function sharedJsonOf(decision: Decision): SharedJson {
  const { service, chosen, alternatives, path, path_latency_ms, catalog_version, position, selection, spilled } =
    decision;
  const before = fieldsJson({ service, chosen, alternatives, path, path_latency_ms, catalog_version });
  return {
    position,
    catalog_version,
    beforeAge: ['"', before, '"data_age_ms":'].join(),
    afterAge: ["", fieldsJson({ position, selection, spilled })].join(),
  };
}

function fieldsJson(fields: object): string {
  return JSON.stringify(fields).slice(1, -1);
}

function explanationJson(explanation: object): string {
  const known = explanations.get(explanation);
  if (known) return known;
  const json = JSON.stringify(explanation);
  explanations.set(explanation, json);
  return json;
}
