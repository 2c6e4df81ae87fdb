import { expect, test } from "vitest";
import { testEdge } from "../edge.test-helper.ts";

const edge = testEdge();

const HUBS = ["local-lon", "regional-eu", "local-nyc"].map((hub_id) => ({
  hub_id,
  region: hub_id === "local-nyc" ? "us-east" : "eu-west",
  tier: hub_id.split("-")[0],
  state: "alive",
}));

const verbs = () => edge.asked.map(({ url }) => url).filter((url) => url.includes("/admin/"));

test("drain takes the hubs of a region and follows them until others have taken over what they can", async () => {
  let clusters = 2;
  edge.says = ({ method, url }) => {
    if (url === "/api/simulate") return [200, { warnings: [] }];
    if (method === "GET") return [200, { hubs: HUBS }];
    const hub_id = url.split("/")[2];
    const rest = hub_id === "local-lon" ? clusters-- : 0;
    return [200, { hub_id, draining: true, clusters: rest, coordinates: [], groups: [], handed_over: rest === 0 }];
  };
  const { out, error } = await edge.run("drain", "eu-west", "--wait", "--json");
  expect(error).toBeNull();
  expect(JSON.parse(out)).toMatchObject({ handed_over: true, hubs: [{ hub_id: "local-lon", clusters: 0 }, {}] });
  expect(new Set(verbs())).toEqual(new Set(["/hubs/local-lon/admin/drain", "/hubs/regional-eu/admin/drain"]));
});

test("shutdown passes the timeout and prints the notified hubs", async () => {
  edge.says = ({ method, url }) =>
    method === "GET" || url === "/api/simulate"
      ? [200, { hubs: HUBS, keys: [], warnings: [] }]
      : [202, { hub_id: "local-nyc", state: "left", clusters: 0, groups: [], requests: 0, told: ["regional-us"] }];
  const { out } = await edge.run("shutdown", "local-nyc", "--wait", "--timeout", "5s");
  expect(out).toBe("local-nyc left; told regional-us\n\nnpx --no-install mpreg undrain local-nyc brings it back\n");
  expect(edge.asked.at(-1)?.body).toEqual({ timeout_ms: 5_000 });
});

test("a name that is neither hub nor region is a usage error that lists the regions", async () => {
  edge.says = () => [200, { hubs: HUBS }];
  const { error } = await edge.run("undrain", "mars");
  expect([error?.exitCode, error?.message]).toEqual([2, expect.stringContaining("regions: eu-west, us-east")]);
  expect((await edge.run("drain", "local-lom")).error?.message).toContain("did you mean local-lon?");
});

test("for a hub that left, other commands suggest undrain", async () => {
  edge.says = ({ method }) =>
    method === "GET"
      ? [200, { hubs: [{ ...HUBS[0], state: "left" }] }]
      : [200, { hub_id: "local-lon", draining: false, clusters: 0, coordinates: [], groups: [], handed_over: false }];
  const { error } = await edge.run("drain", "local-lon", "--state-dir", "elsewhere");
  expect(error?.message).toContain("npx --no-install mpreg undrain local-lon --state-dir elsewhere");
  expect((await edge.run("undrain", "local-lon")).error).toBeNull();
  expect(verbs()).toEqual(["/hubs/local-lon/admin/undrain"]);
});

test.each(["drain", "undrain"])("%s with the name of a cluster leads to the command for clusters", async (verb) => {
  edge.says = () => [200, { hubs: HUBS, clusters: [{ cluster_id: "web-london" }], next_cursor: null }];
  expect((await edge.run(verb, "Web-London")).error?.message).toContain(`mpreg clusters ${verb} web-london`);
  expect(verbs()).toEqual([]);
});
