import { expect, test } from "vitest";
import { testEdge } from "../edge.test-helper.ts";

const edge = testEdge();

const NO_SHEDDING = { shedding: [] };
const hub = (hub_id: string, tier: string, region: string, state = "alive") => ({
  hub_id,
  tier,
  region,
  state,
  parent: null,
  clusters: 0,
  capacity: 100,
  load: 0,
});
const REGISTRY = {
  hubs: [
    hub("g", "global", "us"),
    hub("r-us", "regional", "us"),
    hub("r-eu", "regional", "eu"),
    hub("r-ap", "regional", "ap", "failed"),
  ],
  clusters: { total: 0, healthy: 0, draining: 0 },
  services: 0,
  catalog_version: 1,
};
const group = (more: object) => ({
  role: "follower",
  term: 3,
  leader: "g",
  voters: ["g", "r-us", "r-eu"],
  learners: [],
  required_votes: 2,
  commit_index: 40,
  survives: { may_lose: 1, regions_at_risk: ["us"] },
  ...more,
});

const IS_LIST = /^\/api\/(incidents|canaries|active|clusters\?(agent_token|endpoints))/;
const NOTHING_LISTED = [200, { clusters: [], canaries: [], services: [], incidents: [], next_cursor: null }] as const;

const CONSENSUS: Record<string, unknown> = {
  "r-us": {
    global: group({ term: 2, leader: "r-us", commit_index: 90 }),
    us: group({ survives: { may_lose: 0, regions_at_risk: null } }),
  },
  "r-eu": { global: group({}), eu: group({ leader: null, survives: undefined }) },
};

/** Returns the group table as printed in a terminal of this width. */
async function groupsShown(columns: number, consensus = CONSENSUS): Promise<string[][]> {
  edge.says = ({ url }) => {
    if (IS_LIST.test(url)) return NOTHING_LISTED;
    if (url === "/api/registry/status") return [200, REGISTRY];
    const [, id = ""] = /^\/hubs\/(.+)\/api\/status$/.exec(url) ?? [];
    return [200, { ...NO_SHEDDING, consensus: consensus[id] }];
  };
  process.env.COLUMNS = String(columns);
  const { out } = await edge.run("status");
  delete process.env.COLUMNS;
  const [, lines = ""] = /(GROUP [\s\S]*)$/.exec(out) ?? [];
  return lines
    .trim()
    .split("\n")
    .map((line) => line.split(/ {2,}/));
}

test("status shows each group once, from the most current hub, including unreachable groups", async () => {
  const shown = await groupsShown(120);
  expect(edge.asked.map(({ url }) => url)).not.toContain("/hubs/r-ap/api/status");
  expect(shown).toEqual([
    ["GROUP", "LEADER", "TERM", "COMMIT", "VOTERS", "NEEDED", "LEARNERS", "CAN LOSE"],
    ["global", "g", expect.anything(), "40", "3", "2", "0", "1"],
    ["ap", "no answer", "-", "-", "-", "-", "-", "-"],
    ["eu", "none", expect.anything(), "40", "3", "2", "0", "no quorum"],
    ["us", "g", expect.anything(), "40", "3", "2", "0", "0"],
    ["global would lose its quorum if us failed"],
  ]);
});

test("regions at risk are shown even in narrow terminals, except for groups without a quorum", async () => {
  const risk = { may_lose: 0, regions_at_risk: ["us", "eu"] };
  const at = (more: object) => groupsShown(60, { "r-us": { global: group({ survives: risk, ...more }) } });
  const said = (await at({})).flat().join(" ").replace(/ +/g, " ");
  expect(said).toContain("global would lose its quorum if any one of us, eu failed");
  const shown = await at({ quorum: { have: 1, need: 2 } });
  expect(shown.flat().join(" ")).not.toContain("would lose");
  expect(shown[1]?.at(-1)).toBe("no quorum");
  expect((await at({ leader: null, quorum: { have: 2, need: 2 } }))[1]?.at(-1)).toBe("no leader");
});

test("status names regions that fail together", async () => {
  const survives = { may_lose: 1, regions_at_risk: [], colocated_at_risk: [["sa", "us"]] };
  const shown = await groupsShown(120, { "r-us": { global: group({ survives }) } });
  expect(shown.at(-1)?.[0]).toContain("global would lose its quorum if sa and us failed together");
});

test("cluster health is unknown for a region without a live hub", async () => {
  const told = (region: string) => ({ region, hubs: 1, clusters: 8, healthy: 8, services: [], updated_at: "12:00" });
  edge.says = ({ url }) => {
    if (IS_LIST.test(url)) return NOTHING_LISTED;
    return [200, url === "/api/registry/status" ? { ...REGISTRY, summaries: [told("eu"), told("ap")] } : NO_SHEDDING];
  };
  const { out } = await edge.run("status");
  expect(out).toMatch(/^REGION +HUBS ALIVE +HEALTHY/m);
  expect(out).toMatch(/^eu +1\/1 +8\/8/m);
  expect(out).toMatch(/^ap +0\/1 +unknown/m);
});

test("hubs without consensus, and hubs that do not answer, leave the table out", async () => {
  edge.says = ({ url }) => (url === "/api/registry/status" ? [200, REGISTRY] : [503, { code: "hub_unreachable" }]);
  const { out } = await edge.run("status");
  expect(out).not.toContain("LEADER");
});

test("a draining hub is marked, and a stopped hub shows no clusters", async () => {
  const drained = { ...hub("r-us", "regional", "us"), draining: true, clusters: 2 };
  const gone = { ...hub("r-eu", "regional", "eu", "left"), clusters: 2 };
  edge.says = ({ url }) => {
    if (IS_LIST.test(url)) return NOTHING_LISTED;
    return [200, url === "/api/registry/status" ? { ...REGISTRY, hubs: [drained, gone] } : NO_SHEDDING];
  };
  const { out } = await edge.run("status");
  expect(out).toMatch(/r-us .* draining .* 2\/100 /);
  expect(out).toMatch(/r-eu .* left .* - +-\n/);
});

test("status names the critical clusters, with the reason that their hub gives", async () => {
  const reason = "check: HTTP 503 from http://shop.example/health";
  edge.says = ({ url }) => {
    if (IS_LIST.test(url)) return NOTHING_LISTED;
    if (url === "/api/registry/status") return [200, { ...REGISTRY, clusters: { total: 2, healthy: 1, draining: 0 } }];
    if (url.startsWith("/api/clusters?state=critical"))
      return [200, { clusters: [{ cluster_id: "shop-1", region: "us", reason, services: [] }], next_cursor: null }];
    return [200, { ...NO_SHEDDING, consensus: {} }];
  };
  expect((await edge.run("status")).out).toContain(`critical clusters\nshop-1 in us: ${reason}`);
  const { critical } = JSON.parse((await edge.run("status", "--json")).out);
  expect(critical).toEqual([{ cluster_id: "shop-1", region: "us", reason }]);
});

test("status names the agents whose tokens expire, the earliest first", async () => {
  const clusters = [
    { cluster_id: "a", token_expires_at: "2999-01-01T00:00:00.000Z" },
    { cluster_id: "b", token_expires_at: "2001-01-01T00:00:00.000Z" },
  ];
  edge.says = ({ url }) => {
    if (url === "/api/clusters?agent_token=expiring") return [200, { clusters, next_cursor: null }];
    if (IS_LIST.test(url)) return NOTHING_LISTED;
    return [200, url === "/api/registry/status" ? REGISTRY : { ...NO_SHEDDING, consensus: {} }];
  };
  expect((await edge.run("status")).out).toMatch(/\nb: its token expired at 2001.*\na: its token expires at 2999/);
});

test("LAT-5: status names the hubs that run far from their declared place", async () => {
  const [hub] = REGISTRY.hubs;
  const hubs = [
    { ...hub, hub_id: "near", data_centre: { code: "IAD", distance_km: 12 } },
    { ...hub, hub_id: "far", data_centre: { code: "MIA", distance_km: 6_570 } },
  ];
  edge.says = ({ url }) => {
    if (IS_LIST.test(url)) return NOTHING_LISTED;
    return [200, url === "/api/registry/status" ? { ...REGISTRY, hubs } : { ...NO_SHEDDING, consensus: {} }];
  };
  const { out } = await edge.run("status");
  expect(out.match(/.* runs in .*/g)).toEqual(["far runs in MIA, 6570 km from its coordinates"]);
});

test("https is suggested when the port answers with a TLS alert", async () => {
  edge.says = (_, response) => void response.socket?.end(Buffer.from("15030100020246", "hex"));
  const { error } = await edge.run("status");
  expect(error?.message).toContain("If it serves TLS, use https://127.0.0.1:");
});

test("LOAD-9: status says once what each hub sheds", async () => {
  const shed = {
    hub_id: "r-us",
    refused_by: "gate",
    priority: "write",
    requests: 812,
    since_at: "2027-01-05T10:00:00Z",
  };
  edge.says = ({ url }) => {
    if (IS_LIST.test(url)) return NOTHING_LISTED;
    if (url === "/api/registry/status") return [200, REGISTRY];
    if (url === "/api/status")
      return [200, { shedding: [shed, { ...shed, hub_id: "l-us", refused_by: "hub", priority: "listing" }] }];
    return [200, url.startsWith("/hubs/r-us/") ? { shedding: [shed] } : NO_SHEDDING];
  };
  const { out } = await edge.run("status");
  expect(out.split("shedding load\n")[1]?.split("\n").slice(0, 3)).toEqual([
    "r-us: the gate has refused writes since 2027-01-05T10:00:00Z, 812 in all",
    "l-us: the hub has refused listings since 2027-01-05T10:00:00Z, 812 in all",
    "",
  ]);
});

test("ROUTE-100: status says what a region's stored copy leaves out, and nothing about a complete one", async () => {
  const whole = { services: null, flags: { used: 3, max: 128 }, left_out_services: [], left_out_flags: [] };
  const statusWith = async (stored_copy: object) => {
    edge.says = ({ url }) => {
      if (IS_LIST.test(url)) return NOTHING_LISTED;
      return [200, url === "/api/registry/status" ? REGISTRY : { ...NO_SHEDDING, region: "us", stored_copy }];
    };
    return (await edge.run("status")).out;
  };
  expect(await statusWith(whole)).not.toContain("stored catalog");
  const part = { services: { used: 2, max: 1_024 }, flags: { used: 128, max: 128 } };
  const out = await statusWith({ ...part, left_out_services: ["fleet"], left_out_flags: ["long"] });
  expect(out.split("while no hub answers)\n")[1]?.split("\n").slice(0, 5)).toEqual([
    "us: services with too many clusters to fit: fleet",
    "us: all but 2 services, because the catalog is too large to store whole",
    "us: flags whose values are too long: long",
    "us: all but the 128 most used flags",
    "",
  ]);
});

test("211 hubs fit on a screen as a tree that shows the faulty ones, and --all lists each below its parent", async () => {
  const regions = Array.from({ length: 10 }, (_, r) => [
    ...Array.from({ length: 20 }, (_, i) => {
      const state = r === 3 ? "failed" : r === 5 && i === 7 ? "suspect" : "alive";
      return { ...hub(`l${r}-${i}`, "local", `area${r}`, state), parent: `r${r}` };
    }),
    hub(`r${r}`, "regional", `area${r}`, r === 3 ? "failed" : "alive"),
  ]);
  const summaries = [3, 5].map((r) => ({ region: `area${r}`, clusters: 2_000, healthy: 1_990, services: [] }));
  const registry = { ...REGISTRY, hubs: [...regions.flat(), hub("g", "global", "area9")], summaries };
  edge.says = ({ url }) => {
    if (IS_LIST.test(url)) return NOTHING_LISTED;
    return [200, url === "/api/registry/status" ? registry : { ...NO_SHEDDING, consensus: { global: group({}) } }];
  };
  const { out } = await edge.run("status");
  expect(out.split("\n").length).toBeLessThanOrEqual(24);
  expect(out).toMatch(/^g +area9 +alive +9\/10 +- +g +1\n {2}r0 /m);
  expect(out).toMatch(/^ {2}r3 +area3 +failed +0\/20 +unknown .* no answer\n {4}20 hubs +area3 +failed$/m);
  expect(out).toMatch(/^ {2}r5 +area5 +alive +19\/20 +1990\/2000 .*\n {4}l5-7 +area5 +suspect$/m);
  expect(out).toContain("global would lose its quorum if us failed");
  expect((await edge.run("status", "--all")).out).toMatch(/^g .*\n( {2}r(\d) .*\n( {4}l\2-.*\n){20}){10}/m);
});

test.each([
  ["active", 1],
  ["removed", undefined],
])("a hub that has left a region that is %s gives the exit code %s", async (state, exitCode) => {
  edge.says = ({ url }) => {
    if (IS_LIST.test(url)) return NOTHING_LISTED;
    if (url.startsWith("/api/state")) return [200, { keys: [{ key: "mpreg/regions/ap", value: { state } }] }];
    if (url !== "/api/registry/status") return [200, { ...NO_SHEDDING, consensus: {} }];
    return [200, { ...REGISTRY, hubs: [hub("g", "global", "us"), hub("r-ap", "regional", "ap", "left")] }];
  };
  expect((await edge.run("status")).error).toBeNull();
  expect(process.exitCode).toBe(exitCode);
});

test("status warns from 80 % of a limit at which registrations are refused", async () => {
  const limits = { catalog_space: { used: 26 * 2 ** 20, max: 32 * 2 ** 20 }, cluster_slots: { used: 79, max: 100 } };
  edge.says = ({ url }) =>
    IS_LIST.test(url)
      ? NOTHING_LISTED
      : [200, url === "/api/registry/status" ? REGISTRY : { ...NO_SHEDDING, consensus: {}, limits }];
  const { out } = await edge.run("status");
  expect(out).toContain("catalog_space: 81 % used (26.0 of 32.0 MiB). Remove clusters");
  expect(out).not.toContain("cluster_slots");
});

test("status names a copy that has lost its visitors, although all clusters pass their checks", async () => {
  const since_at = "2027-05-01T12:00:00.000Z";
  const sick_endpoints = [{ service: "web", url: "http://a", ejected: true, since_at, reason: "7 of 7 failed" }];
  edge.says = ({ url }) => {
    if (url.endsWith("endpoints=sick")) return [200, { clusters: [{ cluster_id: "a", sick_endpoints }] }];
    if (IS_LIST.test(url)) return NOTHING_LISTED;
    return [200, url === "/api/registry/status" ? REGISTRY : NO_SHEDDING];
  };
  const text = (await edge.run("status")).out.replace(/\s+/g, " ");
  expect(text).toContain("1 with sick endpoints");
  expect(text).toContain(`a: http://a has lost the visitors of web: 7 of 7 failed, since ${since_at}`);
  expect(JSON.parse((await edge.run("status", "--json")).out).sick).toEqual([{ cluster_id: "a", sick_endpoints }]);
});
