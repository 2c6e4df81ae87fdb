import { describe, expect, test } from "vitest";
import type { HubIdentity } from "../../../base/types.ts";
import { type RecordBody, recordKeys } from "../../../base/wire/catalog.ts";
import { clusterRecord, hubRecord } from "../records/records.test-helper.ts";
import { Catalog } from "./catalog.ts";

const SELF: HubIdentity = {
  hubId: "p",
  tier: "regional",
  region: "r",
  coordinates: { latitude: 0, longitude: 0 },
  parent: null,
  address: "https://p.example",
};

function catalogOf(): Catalog {
  const catalog = new Catalog(SELF, 1);
  catalog.changed("h", recordKeys.hub, hubRecord(), 0);
  catalog.changed("h", recordKeys.cluster("c"), clusterRecord(), 0);
  return catalog;
}

/** Returns how the catalog reports `change`. */
function effectOf(catalog: Catalog, change: () => void): { clusters: readonly string[] | null; network: boolean } {
  const { version, networkVersion } = catalog;
  change();
  expect(catalog.version).toBeGreaterThan(version);
  return { clusters: catalog.changedSince(version), network: catalog.networkVersion !== networkVersion };
}

describe("what changed", () => {
  test("REG-49: a change of a cluster names that cluster, and leaves the network version alone", () => {
    const catalog = catalogOf();
    const put = (more: Parameters<typeof clusterRecord>[0]) => () =>
      catalog.changed("h", recordKeys.cluster("c"), clusterRecord(more), 1);
    expect(effectOf(catalog, put({ load: 0.5 }))).toEqual({ clusters: ["c"], network: false });
    expect(effectOf(catalog, put({ load: 0.5, checkRttMs: 3 }))).toEqual({ clusters: ["c"], network: false });
    const moved = { load: 0.5, checkRttMs: 3, coordinates: { latitude: 1, longitude: 1 } };
    expect(effectOf(catalog, put(moved))).toEqual({ clusters: ["c"], network: false });
    const withdraw = () => catalog.changed("h", recordKeys.cluster("c"), null, 1);
    expect(effectOf(catalog, withdraw)).toEqual({ clusters: ["c"], network: false });
  });

  test("REG-49: a hub's failure changes the network version and lists its clusters, but its load does not", () => {
    const catalog = catalogOf();
    const busy = () => catalog.changed("h", recordKeys.hub, hubRecord({ load: 0.9, clusters: 1 }), 1);
    expect(effectOf(catalog, busy)).toEqual({ clusters: [], network: false });
    const identity = { ...SELF, hubId: "h", tier: "local" as const, parent: "p" };
    const fail = () => catalog.directory.setMember(identity, 1, "failed", 2);
    expect(effectOf(catalog, fail)).toEqual({ clusters: ["c"], network: true });
    expect(catalog.cluster("c")?.vouched).toBe(false);
  });

  test("REG-49: adding or removing links and latency reports changes the network version", () => {
    const catalog = catalogOf();
    const links: RecordBody = { kind: "links", links: [], updatedAt: 1, areBounds: false };
    const latency: RecordBody = {
      kind: "latency",
      callers: 0,
      from: "x",
      coordinates: null,
      to: "c",
      rttMs: 5,
      observedAt: 1,
    };
    for (const [key, body] of [
      [recordKeys.links, links],
      [recordKeys.latency("x", "c"), latency],
    ] as const) {
      for (const value of [body, null]) {
        const change = () => catalog.changed("h", key, value, 1);
        expect(effectOf(catalog, change)).toEqual({ clusters: [], network: true });
      }
    }
  });

  test("REG-49: recent changes are always listed, and an old version is reported as unavailable", () => {
    const catalog = catalogOf();
    const { version } = catalog;
    for (let i = 0; i < 5_000; i++) catalog.changed("h", recordKeys.cluster("c"), clusterRecord({ inFlight: i }), i);
    expect(catalog.changedSince(version)).toBeNull();
    const beforeLast = catalog.version;
    catalog.changed("h", recordKeys.cluster("c"), clusterRecord({ load: 1 }), 1);
    expect(catalog.changedSince(beforeLast)).toEqual(["c"]);
    expect(catalog.changedSince(catalog.version)).toEqual([]);
  });
});
