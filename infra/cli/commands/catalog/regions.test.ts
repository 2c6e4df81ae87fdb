import { expect, test } from "vitest";
import { testEdge } from "../edge.test-helper.ts";

const edge = testEdge();

const ballot = (state: string, votes: readonly object[] = []) => ({ proposal_id: "ballot-1", state, votes });

test("regions are listed as the hubs have decided, those without a decision as active", async () => {
  edge.says = ({ url }) =>
    url.startsWith("/api/registry")
      ? [
          200,
          {
            hubs: [
              { region: "west", state: "alive" },
              { region: "east", state: "left" },
            ],
          },
        ]
      : [200, { keys: [{ key: "mpreg/regions/east", value: { state: "removed" } }] }];
  const { out } = await edge.run("regions", "--token", "t");
  expect(out).toBe("REGION  STATE    HUBS  ALIVE\neast    removed     1      0\nwest    active      1      1\n");
});

test("remove waits for the ballot and prints how to undo it", async () => {
  edge.says = ({ method }) =>
    method === "POST" ? [202, ballot("pending")] : [200, ballot("committed", [{ hub_id: "a", vote: "yes" }])];
  const { out } = await edge.run("regions", "remove", "east", "--force", "--token", "t");
  expect(edge.asked.find(({ method }) => method === "POST")?.body).toEqual({
    group: "global",
    kind: "ballot",
    timeout_ms: 10_000,
    key: "mpreg/regions/east",
    value: { state: "removed", force: true },
  });
  expect(out).toMatch(/^east is removed, by 1 vote\n.*regions add east/);
});

test("a rejected ballot fails with the hubs' reasons", async () => {
  edge.says = ({ method }) =>
    method === "POST"
      ? [202, ballot("pending")]
      : [200, ballot("rejected", [{ hub_id: "a", vote: "no", reason: "2 clusters of east are in service" }])];
  const { error } = await edge.run("regions", "remove", "east", "--token", "t", "--yes");
  expect(error?.message).toContain("did not agree (rejected); east is unchanged");
  expect(error?.message).toContain("a: 2 clusters of east are in service");
});
