/** Encodes a decision like `JSON.stringify`, but encodes each explanation only once. */
import type { AnswerTo } from "../../hub-core/hub/index.ts";

/** The router returns the same explanation object until the ranking changes. */
const explanations = new WeakMap<object, string>();

export function decisionJson(decision: AnswerTo<"route">): string {
  const { explain, synced } = decision;
  if (explain === undefined) return JSON.stringify(decision);
  let text = explanations.get(explain);
  if (text === undefined) {
    text = JSON.stringify(explain);
    explanations.set(explain, text);
  }
  const start = JSON.stringify({ ...decision, explain: undefined, synced: undefined }).slice(0, -1);
  return `${start},"explain":${text}${synced === undefined ? "" : `,"synced":${synced}`}}`;
}
