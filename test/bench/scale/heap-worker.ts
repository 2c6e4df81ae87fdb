/** Runs one region in the simulator, inside workerd. */

import { memoryOf } from "../../../hub-core/hub/reports/limits.ts";
import type { Size } from "./population.ts";
import { Region } from "./region.ts";

export type Step = "start" | "addForeignClusters" | "addOwnClusters" | "addForeignAudits";

export interface Reading {
  readonly hubs: number;
  readonly clusters: number;
  /** The hubs' estimate, without the code. */
  readonly estimate: number;
}

let region: Region | undefined;

export default {
  async fetch(request: Request): Promise<Response> {
    if (request.method === "GET") return new Response();
    const { step, size } = (await request.json()) as { step: Step; size: Size };
    region ??= new Region(size);
    region[step]();
    const estimates = region.running.map(memoryOf);
    const shared = Math.max(0, ...estimates.map((each) => each.shared));
    const estimate = estimates.reduce((sum, { own }) => sum + own, shared);
    return Response.json({ hubs: estimates.length, clusters: region.clusters, estimate } satisfies Reading);
  },
};
