/** The compiler demands every field in the sample, so this test notices a new one that the stored copy would miss. */
import { expect, test } from "vitest";
import type { ClusterView } from "../../hub-core/base/machine/catalog-view.ts";
import { essenceOf } from "../../workers/base/following/essence.ts";
import { RECORDS } from "./wire-samples.ts";

const metadata = {
  routing: { priority: 1, cost_ms: 2, policy_ms: 3 },
  consul: { port: 80, meta: { output: "json" }, checks: [{ status: "passing", output: "took 3 ms" }] },
};
const CLUSTER: ClusterView = {
  owner: "hub",
  vouched: true,
  record: { kind: "cluster", ...RECORDS.cluster.sample, metadata },
};

const essence = (clusters: ClusterView[]): string => essenceOf({ clusters: () => clusters });

/** Yields a copy of `value` for each of its leaves, in which only that leaf differs. */
function* changesOf(value: unknown, path: string[] = []): Generator<[string, unknown]> {
  if (value === null || typeof value !== "object") {
    yield [path.join("."), typeof value === "boolean" ? !value : typeof value === "number" ? value + 1 : `${value}x`];
    return;
  }
  for (const [key, inner] of Object.entries(value))
    for (const [leaf, changed] of changesOf(inner, [...path, key]))
      yield [leaf, Object.assign(structuredClone(value), { [key]: changed })];
}

test("ROUTE-85: every change of a cluster is worth storing, except those of loads and single checks", () => {
  const unnoticed = [...changesOf(CLUSTER)]
    .filter(([, changed]) => essence([changed as ClusterView]) === essence([CLUSTER]))
    .map(([leaf]) => leaf.replace("record.", ""));
  expect(unnoticed).toEqual([
    "services.0.load",
    "services.0.demand",
    "metadata.consul.checks.0.output",
    "reason",
    "load",
    "inFlight",
    "checkRttMs",
    "updatedAt",
    "failingEndpoints.0.reason",
    "checkFailure",
    "extension.healthInWindow.reason",
    "extension.healthInWindow.failure",
  ]);
});

test("ROUTE-85: the order of the clusters is no change, because hubs list them differently", () => {
  const other = { ...CLUSTER, record: { ...CLUSTER.record, clusterId: "other" } };
  expect(essence([CLUSTER, other])).toBe(essence([other, CLUSTER]));
  expect(essence([CLUSTER, other])).not.toBe(essence([CLUSTER]));
});

test.each([null, "text", { consul: null }, { consul: { checks: 1 } }, { consul: { checks: [null, "a"] } }])(
  "ROUTE-85: the metadata %j counts like any other",
  (other) => {
    expect(essence([{ ...CLUSTER, record: { ...CLUSTER.record, metadata: other } }])).not.toBe(essence([CLUSTER]));
  },
);
