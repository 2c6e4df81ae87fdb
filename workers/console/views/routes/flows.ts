/** Draws a thick line to the chosen cluster, and thin lines for the hub path and the alternatives. */
import type { Flow } from "../../parts/planet/flows.tsx";
import type { RouteResult } from "./ask.ts";

export function flowsOf(asked: RouteResult | null): Flow[] {
  if (!asked?.decision || !asked.position) return [];
  const from = [asked.position.longitude, asked.position.latitude] as const;
  const { chosen, alternatives, path } = asked.decision;
  const others = alternatives.map(({ cluster_id: to }) => ({ key: to, from, to, weight: 0, isChosen: false }));
  const known = { key: "path", from, to: chosen.cluster_id, path, weight: 0, isChosen: false };
  return [...others, known, { key: chosen.cluster_id, from, to: chosen.cluster_id, weight: 0.3 }];
}
