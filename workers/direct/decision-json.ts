/** Encodes a decision like `JSON.stringify`, but encodes the parts that decisions share only once. */
import type { AnswerTo } from "../../hub-core/hub/index.ts";

type Decision = AnswerTo<"route">;

/** The shared fields of a decision, before and after those that differ. */
interface SharedJson {
  readonly before: string;
  readonly after: string;
}

const byChosen = new WeakMap<Decision["chosen"], SharedJson>();
/** The router returns the same explanation object until the ranking changes. */
const explanations = new WeakMap<object, string>();

export function decisionJson(decision: Decision): string {
  const shared = sharedJsonOf(decision);
  if (shared === null) return JSON.stringify(decision);
  const { decision_id, catalog_version, data_age_ms, position, split, explain, synced } = decision;
  // Only the edge's own decisions have shared parts, and their ids need no escaping.
  let json = `{"decision_id":"${decision_id}",${shared.before},"catalog_version":${catalog_version}`;
  json += `,"data_age_ms":${data_age_ms},"position":${positionJson(position)},${shared.after}`;
  if (split) json += `,"split":${JSON.stringify(split)}`;
  if (explain) json += `,"explain":${explanationJson(explain)}`;
  return synced === undefined ? `${json}}` : `${json},"synced":${synced}}`;
}

function sharedJsonOf(decision: Decision): SharedJson | null {
  const known = byChosen.get(decision.chosen);
  if (known) return known;
  // The router freezes what it shares.
  if (!Object.isFrozen(decision.chosen)) return null;
  const { service, chosen, alternatives, path, path_latency_ms, selection, spilled } = decision;
  const before = fieldsJson({ service, chosen, alternatives, path, path_latency_ms });
  const shared = { before, after: fieldsJson({ selection, spilled }) };
  byChosen.set(chosen, shared);
  return shared;
}

function positionJson(position: Decision["position"]): string {
  if ("place" in position) return JSON.stringify(position);
  return `{"latitude":${position.latitude},"longitude":${position.longitude},"source":"${position.source}"}`;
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
