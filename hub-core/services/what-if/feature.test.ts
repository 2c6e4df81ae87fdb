import { expect, test } from "vitest";
import { Applier, answerOf, cluster, declaration, service } from "../../apply/sites.test-helper.ts";
import { HubWorld } from "../../hub/hub-world.test-helper.ts";

test("WHATIF-9: hubs send a weak spot once without a quorum, and not again after a restart", () => {
  const world = new HubWorld([
    { id: "east", region: "east", tier: "global", parent: null },
    { id: "west", region: "west", tier: "regional", parent: "east" },
  ]);
  const api = new Applier(world);
  const texts: string[] = [];
  world.receive = ({ body }) => {
    if (body.includes("weak-spot")) texts.push(JSON.parse(body).data.text);
    return { kind: "answered", status: 200, retryAfterMs: 0, text: "" };
  };
  const pass = (periods: number): void => {
    for (let period = 0; period < periods; period++) {
      world.stepClock(29_000);
      world.run(1_500);
    }
  };
  world.run(4_000);
  const web = service("web", [cluster("web-east", "east"), cluster("web-west", "west")]);
  const hook = { name: "hook", type: "webhook", url: "https://hook.example/", secret: "hush".repeat(8) } as const;
  api.apply("east", { ...declaration([web]), notifications: [hook] });
  pass(4);
  answerOf(api.ask("east", { kind: "cluster-drain", clusterId: "web-east" }));
  world.run(500);
  world.kill("east");
  world.run(6_000);
  // Until then, the drain may belong to a release.
  world.stepClock(30 * 60_000);
  pass(4);
  expect(texts).toEqual([
    "web would not survive the loss of web-west: no other cluster is left. This is a prediction.",
  ]);
  for (const id of ["east", "west"]) world.restart(id);
  world.run(5_000);
  pass(4);
  expect(texts).toHaveLength(1);
});
