/** Formats routing reasons as sentences. */
import { percent } from "../../parts/meter.tsx";
import type { Decision } from "./ask.ts";

export function sideOf({ version, tags = [], share, kept }: NonNullable<Decision["split"]>): string {
  const wanted = [
    ...(version ? [`version ${version}`] : []),
    ...(tags.length > 0 ? [`the tags ${tags.join(", ")}`] : []),
  ];
  const own = wanted.length > 0 ? `clusters with ${wanted.join(" and ")}` : "the clusters outside every traffic split";
  const side = `This client is one of the ${percent(share)} assigned to ${own}.`;
  return kept ? side : `${side} None of them is available, so it is routed to another cluster.`;
}

export const capitalised = (words: string): string => `${words[0]?.toUpperCase()}${words.slice(1)}`;
