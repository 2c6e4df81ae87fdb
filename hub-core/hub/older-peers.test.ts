import { expect, test } from "vitest";
import { Metrics } from "../base/telemetry/metrics.ts";
import type { Hub } from "./hub.ts";
import { EMPTY, HubWorld, TWO_REGIONS } from "./hub-world.test-helper.ts";
import { healthOf } from "./reports/health.ts";

const ADVICE = "is older than 0.6.0, and cannot work beside this version. Update through 0.6.0";

test("LINK-3: a hub from before 0.6.0 gets no link, and the log and the health say what to do", () => {
  const world = new HubWorld(TWO_REGIONS);
  world.kill("r-west");
  world.boot("r-west", EMPTY, 7, { protocolVersion: 16 });
  world.run(10_000);
  const global = world.hubs.get("g") as Hub;
  const logged = world.trace.flatMap(({ hub, effects }) =>
    effects.flatMap((each) =>
      hub === "g" && each.kind === "log" && each.event === "peer_refused" ? [each.fields] : [],
    ),
  );
  expect(global.links.connected("r-west")).toBe(false);
  expect(new Set(logged.map(({ reason, detail }) => `${reason}: ${detail}`))).toEqual(
    new Set([`version: r-west ${ADVICE}`]),
  );
  expect(healthOf(global, world.now).checks.membership_protocol).toEqual({
    status: "degraded",
    details: expect.stringContaining(`r-west ${ADVICE}`),
  });

  world.restart("r-west", { protocolVersion: 17 });
  world.run(10_000);
  expect(global.links.connected("r-west")).toBe(true);
});

test("LINK-3: an edge from before 0.6.0 gets a refusal with advice instead of the catalog", () => {
  const world = new HubWorld(TWO_REGIONS);
  const mirror = { standing: null, protocolVersion: 16 };
  world.ask("g", "mirror", { kind: "mirror", ...mirror });
  world.ask("g", "sync", {
    kind: "edge-sync",
    mirror,
    counts: new Metrics().take(),
    decisions: [],
    revokedDigest: null,
  });
  world.run(100);
  const refusal = { problem: { code: "client_too_old", detail: `This edge ${ADVICE}.` } };
  expect(["mirror", "sync"].map((id) => world.replies.get(id))).toMatchObject([refusal, refusal]);
});
