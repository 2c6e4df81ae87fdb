/** Decides from the reports of all hubs whether a running canary must stop, and whether it may take its next step. */
import { type CatalogView, isLean } from "../../base/machine/catalog-view.ts";
import type { HubId } from "../../base/types.ts";
import { isGone } from "../../base/wire/catalog.ts";
import { isConclusive } from "../traffic/evidence.ts";
import { addFindings, type Findings, NO_FINDINGS } from "./comparison.ts";
import type { CanaryRecord, Run } from "./records.ts";
import { clustersOn, isDeployed, isSameRun, isSameStep } from "./run.ts";

/** The copies of one service's canary, by the hub that has published them. */
export type Copies = ReadonlyMap<HubId, Pick<CanaryRecord, "run" | "report">>;

export const WAIT_REASONS = ["clusters", "hubs", "traffic", "time"] as const;

export interface Wait {
  readonly reason: (typeof WAIT_REASONS)[number];
  readonly detail: string;
}

/** The sum over all hubs for the current step. Each step starts again, because a version may fail only under load. */
export function findingsIn(run: Run, copies: Copies): Findings {
  let sum = NO_FINDINGS;
  for (const copy of copies.values()) if (isSameStep(copy.run, run)) sum = addFindings(sum, copy.report);
  return sum;
}

export function causeToStop(run: Run, { errors, latency }: Findings): "errors" | "latency" | null {
  // Each step has two tests, except the last one, which leaves no requests to compare with.
  const tests = 2 * (run.steps.length - 1);
  if (isConclusive(errors, tests)) return "errors";
  return isConclusive(latency, tests) ? "latency" : null;
}

export function fewestCompared(run: Run, copies: Copies): number {
  const { compared } = findingsIn(run, copies);
  return Math.min(compared.old.requests, compared.new.requests);
}

/** Returns null if nothing is missing for the next step (CANARY-5). With `isOneSided`, no comparison is awaited. */
export function waitOf(run: Run, copies: Copies, catalog: CatalogView, self: HubId, isOneSided = false): Wait | null {
  const { version, minRequests } = run;
  const clusters = clustersOn("new", run, catalog);
  const failing = clusters.find(({ record }) => record.state === "critical")?.record.clusterId;
  if (failing) return { reason: "clusters", detail: `the cluster ${failing} of version ${version} is failing` };
  if (!isDeployed(run, catalog)) return { reason: "clusters", detail: `no healthy cluster has version ${version}` };

  const hubs = [...catalog.hubs()].filter(({ state }) => state !== "left");
  const live = hubs.filter(({ state }) => !isGone(state));
  // Edges turn to another hub of their region, so counts are missing only if a whole region is.
  const lost = hubs.find(({ hubId, region }) => {
    const copy = copies.get(hubId);
    return copy?.report.hasTraffic && isSameRun(copy.run, run) && !live.some((hub) => hub.region === region);
  });
  if (lost) return { reason: "hubs", detail: `the counts of the region ${lost.region} are missing` };

  const fewest = fewestCompared(run, copies);
  if (fewest < minRequests && !isOneSided) {
    const detail = `too little traffic, ${fewest} of ${minRequests} requests for each version have been compared`;
    return { reason: "traffic", detail };
  }

  const isComplete = (hubId: HubId): boolean => {
    const copy = copies.get(hubId);
    return copy !== undefined && isSameStep(copy.run, run) && copy.report.isComplete;
  };
  if (!isComplete(self)) return { reason: "time", detail: "the step has not lasted long enough" };
  // A lean hub gets no traffic, and may not see that the version is deployed.
  const late = live.find((hub) => !isLean(hub) && !isComplete(hub.hubId));
  return late ? { reason: "hubs", detail: `the hub ${late.hubId} has not finished this step` } : null;
}
