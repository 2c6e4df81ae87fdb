import { mkdtemp, readdir, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { testEdge } from "./edge.test-helper.ts";

const edge = testEdge();
const hub = (hub_id: string, state = "alive") => {
  const [tier, region] = hub_id.split("-");
  return { hub_id, tier, region, state };
};
const TWO_REGIONS = ["global-us", "regional-us", "regional-eu", "local-eu"].map((id) => hub(id));

interface Federation {
  readonly hubs: readonly object[];
  /** The keys in the scope `eu`. Null if it does not answer. */
  readonly keys?: readonly string[] | null;
  readonly missing_hubs?: readonly string[];
  readonly warnings?: readonly object[];
  /** The pages of the audit log of `local-eu`. */
  readonly audit?: readonly object[];
}

/** Returns the warnings, and whether the command has asked for its change. */
async function outcome({ keys = [], warnings = [], audit = [], ...status }: Federation, ...args: string[]) {
  let isChanged = false;
  edge.says = ({ method, url }) => {
    if (url.startsWith("/api/registry")) return [200, { ...status, removed_regions: [], clusters: { total: 2 } }];
    if (url.startsWith("/admin/audit")) {
      const page = url.includes("local-eu") ? audit[Number(/cursor=(\d)/.exec(url)?.[1] ?? 0)] : undefined;
      return [200, { entries: [], next_cursor: null, reach: { gaps: [] }, ...page }];
    }
    if (url.startsWith("/api/services")) return [200, { services: [{ name: "checkout" }] }];
    if (url.startsWith("/api/clusters")) return [200, { clusters: [{ cluster_id: "web-dublin", ttl_ms: 30_000 }] }];
    if (url.startsWith("/api/simulate")) return [200, { warnings }];
    if (url.startsWith("/api/state") && keys === null) return [503, { code: "no_quorum" }];
    if (method === "GET") return [200, { keys: url.includes("eu") ? keys?.map((key) => ({ key })) : [] }];
    isChanged = true;
    const state = url.includes("proposals") ? "committed" : "left";
    const duties = { clusters: 0, coordinates: [], groups: [], requests: 0, handed_over: true };
    return [200, { hub_id: "hub", proposal_id: "1", state, votes: [], ...duties }];
  };
  const printed = vi.spyOn(process.stderr, "write").mockClear().mockReturnValue(true);
  const { error } = await edge.run(...args);
  expect(error === null).toBe(isChanged);
  return {
    isChanged,
    told: printed.mock.calls
      .flat()
      .filter((line) => String(line).startsWith("warning"))
      .join(""),
  };
}

const HARMLESS = { isChanged: true, told: "" };
const refused = (loss: string) => ({ isChanged: false, told: expect.stringContaining(loss) });

test("shutdown guards the last hubs of the federation, and those of a region with keys", async () => {
  const only = { hubs: TWO_REGIONS.slice(0, 2) };
  expect(await outcome(only, "shutdown", "us")).toEqual(refused("nothing would check 2 clusters of checkout"));
  for (const flag of ["--yes", "--force"]) expect((await outcome(only, "shutdown", "us", flag)).isChanged).toBe(true);
  const withKeys = { hubs: TWO_REGIONS, keys: ["cart/1", "cart/2"] };
  expect(await outcome(withKeys, "shutdown", "eu")).toEqual(refused("2 keys in the scope eu (cart/1, cart/2)"));
  expect(await outcome(withKeys, "shutdown", "local-eu")).toEqual(HARMLESS);
  expect(await outcome({ hubs: TWO_REGIONS }, "shutdown", "eu")).toEqual(HARMLESS);
  expect(await outcome({ hubs: TWO_REGIONS, keys: null }, "shutdown", "eu")).toEqual(refused("any keys in the scope"));
});

test("shutdown guards the last but one region while another has failed", async () => {
  const third = (state: string) => ({ hubs: [...TWO_REGIONS, hub("regional-ap", state)] });
  expect(await outcome(third("failed"), "shutdown", "eu")).toEqual(refused("only the region us would be left"));
  expect(await outcome(third("failed"), "shutdown", "local-eu")).toEqual(HARMLESS);
  expect(await outcome(third("alive"), "shutdown", "eu")).toEqual(HARMLESS);
});

test("drain and shutdown guard clusters for which no other hub has room", async () => {
  const warnings = [{ code: "no_hub_left", message: "no other hub would have room" }];
  for (const verb of ["drain", "shutdown"])
    expect(await outcome({ hubs: TWO_REGIONS, warnings }, verb, "local-eu")).toEqual(refused("no other hub"));
  expect(await outcome({ hubs: TWO_REGIONS }, "drain", "eu")).toEqual(HARMLESS);
});

test("regions remove names the hubs, keys and heartbeats that would be lost", async () => {
  const keys = [..."abcdefg"];
  for (const loss of [
    "2 running hubs (regional-eu, local-eu)",
    "7 keys in the scope eu (a, b, c, d, e and 2 more)",
    "web-dublin would expire",
  ])
    expect(await outcome({ hubs: TWO_REGIONS, keys }, "regions", "remove", "eu")).toEqual(refused(loss));
  const silent = { hubs: TWO_REGIONS, keys: null };
  expect(await outcome(silent, "regions", "remove", "eu")).toEqual(refused("any keys in the scope eu"));
  expect((await outcome(silent, "regions", "remove", "eu", "--force")).isChanged).toBe(true);
  expect(await outcome(silent, "regions", "add", "eu")).toEqual(HARMLESS);
});

test("hubs remove guards data that only the failed hub has", async () => {
  const hubs = [hub("regional-us"), hub("local-us", "failed"), hub("regional-eu", "failed")];
  expect(await outcome({ hubs }, "hubs", "remove", "local-us")).toEqual(HARMLESS);
  expect(await outcome({ hubs }, "hubs", "remove", "regional-eu")).toEqual(refused("the last hub of eu"));
  const lacking = { hubs, missing_hubs: ["local-us"] };
  expect(await outcome(lacking, "hubs", "remove", "local-us")).toEqual(refused("lack records of local-us"));
});

test.each(["shutdown local-eu", "regions remove eu --force"])("%s saves the hub's audit archive", async (line) => {
  const stateDir = await mkdtemp(join(tmpdir(), "mpreg-audit-"));
  onTestFinished(() => rm(stateDir, { recursive: true }));
  const audit = [{ entries: [{ audit_id: "2" }], next_cursor: "1" }, { entries: [{ audit_id: "1" }] }];
  const { isChanged } = await outcome({ hubs: TWO_REGIONS, audit }, ...line.split(" "), "--state-dir", stateDir);
  const files = await readdir(join(stateDir, "audit"));
  expect([isChanged, files]).toEqual([true, [expect.stringMatching(/^local-eu-/)]]);
  const saved: unknown = JSON.parse(await readFile(join(stateDir, "audit", files[0] ?? ""), "utf8"));
  expect(saved).toMatchObject({ entries: [{ audit_id: "2" }, { audit_id: "1" }] });
});

test("hubs remove guards the audit entries that only the failed hub has", async () => {
  const hubs = [hub("regional-eu"), hub("local-eu", "failed")];
  const lacking = (before: string | null) => ({
    hubs,
    audit: [{ reach: { gaps: [{ hub_id: "local-eu", reason: "unreachable", before }] } }],
  });
  expect(await outcome(lacking(null), "hubs", "remove", "local-eu")).toEqual(HARMLESS);
  const older = lacking("2027-01-01T00:00:00.000Z");
  expect(await outcome(older, "hubs", "remove", "local-eu")).toEqual(refused("audit archive of local-eu"));
  expect((await outcome(older, "hubs", "remove", "local-eu", "--yes")).isChanged).toBe(true);
});
