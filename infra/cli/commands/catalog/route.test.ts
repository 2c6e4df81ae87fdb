import { expect, test } from "vitest";
import { testEdge } from "../edge.test-helper.ts";

const edge = testEdge();

const chosen = {
  cluster_id: "lon-1",
  hub_id: "local-lon",
  region: "eu-west",
  url: "https://lon-1.example",
  expected_latency_ms: 3,
  latency_source: "measured",
  score: 3,
};
const decision = {
  decision_id: "d-1",
  service: "checkout",
  chosen,
  alternatives: [],
  selection: { by: "score", reason: "it has the best score" },
  path: ["local-lon"],
  path_latency_ms: null,
  catalog_version: 7,
  data_age_ms: 1,
  position: { latitude: 51.5, longitude: -0.1, source: "place" },
};

async function printed(more: object, ...command: string[]): Promise<string> {
  edge.says = () => [200, { ...decision, ...more }];
  const { out } = await edge.run(...(command.length > 0 ? command : ["route", "--service", "checkout"]));
  return out.replace(/\s+/g, " ");
}

test("route and replay print why a cluster was chosen that has not the lowest score", async () => {
  const reason = "2 clusters count as equal, because their scores are within 5.3 ms of the best (lon-1, lon-2)";
  const told = { selection: { by: "spread", reason }, made_at: "2026-01-01T00:00:00Z" };
  expect(await printed(told)).toContain(`score 3.0 https://lon-1.example why: ${reason} path`);
  expect(await printed(told, "replay", "d-1")).toContain(`why: ${reason} path`);
});

test("--explain names the evidence of each latency, its source and its age", async () => {
  const observed_at = new Date(Date.now() - 3 * 3_600_000).toISOString();
  const evidence = { kind: "report", source: "London", to: "lon-1", rtt_ms: 3, observed_at };
  const candidates = [
    { cluster_id: "lon-1", eligible: true, score: 3, evidence },
    { cluster_id: "fra-1", eligible: true, score: 14 },
  ];
  expect(await printed({ explain: { candidates, rules: [] } })).toMatch(
    /lon-1: the time from London to lon-1 was reported as 3.0 ms, 3h ago the others: from the map of cables/,
  );
});

test("route names the place that was taken when the name could mean another one", async () => {
  const position = { ...decision.position, place: "Portland, OR, US", other_places: ["Portland, ME, US"] };
  expect(await printed({ position })).toContain(
    'the client is in Portland, OR, US; --from takes "Portland, ME, US" as well',
  );
  expect(await printed({ position: { ...position, other_places: [] } })).not.toContain("the client is in");
});

test("route --explain marks the clusters that counted as equal, and shows how busy each is", async () => {
  const terms = { latency: 3, load: 0, health: 0, cost: 0, policy: 0, tier: 0 };
  const candidate = { cluster_id: "lon-1", eligible: true, score: 3, terms, equal: true, load: 0.42, demand: 0.5 };
  const explain = { candidates: [candidate, { cluster_id: "lon-2", eligible: false, filtered_by: "health" }] };
  const out = await printed({ explain });
  expect(out).toContain("CLUSTER REMOVED BY SCORE LATENCY LOAD HEALTH COST POLICY TIER EQUAL");
  expect(out).toContain("lon-1 3.0 3.0 0.0 0.0 0.0 0.0 0.0 yes");
});

test("route --explain explains the columns that it prints, and no others", async () => {
  const terms = { latency: 3, load: 0, health: 0, cost: 0, policy: 0, tier: 0 };
  const explained = async (more: object): Promise<string[] | null> => {
    const candidates = [{ cluster_id: "a", eligible: true, score: 3, terms, ...more }];
    return (await printed({ explain: { candidates } })).match(/[A-Z]+(?=: )/g);
  };
  expect(await explained({})).toEqual(["SCORE"]);
  expect(await explained({ load: 0.42, demand: 1.5 })).toEqual(["SCORE", "EQUAL", "USED", "ASKED"]);
});

test("route says on which side of a split a client is, and whether it could stay there", async () => {
  expect(await printed({ split: { version: "^2.5", tags: ["gpu"], share: 0.05, kept: true } })).toContain(
    "split: one of the 5 % of clients that belong to version ^2.5, gpu path between hubs: local-lon",
  );
  expect(await printed({ split: { share: 0.95, kept: false } })).toContain(
    "split: one of the 95 % of clients that belong to the others, of which none may be used now",
  );
});

test("--tag keeps a comma within its tag", async () => {
  await printed({}, "route", "--service", "checkout", "--tags", "gpu, gold", "--tag", "zones=a,b", "--tag", "c");
  const asked = new URL(edge.asked.at(-1)?.url ?? "", "http://edge").searchParams;
  expect(asked.get("tags")).toBe("gpu,gold,zones=a\\,b,c");
});
