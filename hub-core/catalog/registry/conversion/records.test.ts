import { expect, test } from "vitest";
import { NO_DECISIONS } from "../../../base/wire/decisions.ts";
import { storedIn } from "../../../migrations/old-cluster.test-helper.ts";
import { ClusterIndex } from "../merged/cluster-index.ts";
import { decisionsIn, holderOf, stampAfter } from "../model/merge.ts";
import { clusterRecord } from "../records/records.test-helper.ts";
import { decisionsOf, mergeRecords, tombstoneOf, withDecisions } from "./records.ts";

test.each([
  [15, "lab"],
  [30, "shop"],
])(
  "REG-16: against an older hub whose last request was at %i, the id goes to %s, as that hub sees it",
  (directedAt, holder) => {
    const older = clusterRecord({ namespace: "shop", registeredAt: 10, directedAt });
    const newer = withDecisions(clusterRecord({ namespace: "lab", registeredAt: 20 }), NO_DECISIONS);
    expect(
      holderOf(
        mergeRecords([
          { origin: "a", body: older },
          { origin: "b", body: newer },
        ]),
      ),
    ).toBe(holder);
  },
);

test("REG-16: a cluster stays if it has moved to another namespace, and an older hub has moved it back", () => {
  const older = clusterRecord({ namespace: "shop", registeredAt: 10, directedAt: 30 });
  const { clusterId } = older;
  const removal = { namespace: "shop", registration: 20, at: 20, keptUntil: 0, decisions: NO_DECISIONS };
  const moved = decisionsIn(mergeRecords([{ origin: "b", body: tombstoneOf(clusterId, 1, removal, "") }]), "lab");
  const index = new ClusterIndex("c", () => false);
  index.set("b", clusterId, withDecisions(clusterRecord({ namespace: "lab", registeredAt: 20 }), moved));
  const taken = withDecisions({ ...older, incarnation: 9 }, decisionsIn(index.entry(clusterId, older), "shop"));
  index.set("c", clusterId, taken);
  expect([index.winner(clusterId)?.origin, index.unabsorbed(clusterId)]).toEqual(["c", undefined]);
});

test.each([
  [1, "lab"],
  [2, "shop"],
])(
  "REG-38: an expiry in another namespace's record meets the incarnation %i, and %s has the id",
  (incarnation, holder) => {
    const shop = withDecisions(clusterRecord({ namespace: "shop", registeredAt: 10, incarnation }), NO_DECISIONS);
    const removal = { namespace: "shop", registration: 10, at: 15, keptUntil: 0, decisions: NO_DECISIONS };
    const expiry = {
      kind: "tombstone",
      clusterId: shop.clusterId,
      incarnation: 1,
      deletedAt: 10,
      offer: "",
      usedSince: 0,
      removal,
    } as const;
    const decisions = decisionsIn(mergeRecords([{ origin: "a", body: expiry }]), "lab");
    const lab = withDecisions(clusterRecord({ namespace: "lab", registeredAt: 20 }), decisions);
    const entry = mergeRecords([
      { origin: "a", body: lab },
      { origin: "b", body: shop },
    ]);
    expect(holderOf(entry)).toBe(holder);
  },
);

test.each([4, 6])("a hub whose clock is behind removes a cluster that was stored in version %i", (version) => {
  const original = withDecisions(clusterRecord({ registeredAt: 1_000, updatedAt: 3, incarnation: 1 }), NO_DECISIONS);
  const received = storedIn(version, original);
  const adopted = withDecisions({ ...received, incarnation: 2, updatedAt: 4 }, decisionsOf(received));
  const { clusterId, namespace } = original;
  const registration = stampAfter(mergeRecords([{ origin: "b", body: adopted }]), 5);
  const removal = { namespace, registration, at: 5, keptUntil: 0, decisions: NO_DECISIONS };
  const index = new ClusterIndex("c", () => false);
  index.set("b", clusterId, { ...tombstoneOf(clusterId, 2, removal, ""), removal: null });
  index.set("a", clusterId, original);
  expect(index.views.has(clusterId)).toBe(false);
});
