import { Hono } from "hono";
import { expect, test } from "vitest";
import { answered, type Reply, refused } from "../../../../../hub-core/base/problem.ts";
import type { RouteQuestion } from "../../../../../hub-core/catalog/routing/index.ts";
import { quiet } from "../../../../base/telemetry/quiet.test-helper.ts";
import { anyone } from "../../../filters/auth/index.ts";
import type { EdgeBindings, EdgeEnv } from "../../../filters/edge-env.ts";
import { FROM_CLIENT, OtherRegions } from "../../../hub-client/index.ts";
import type { Decided } from "../../../isolate/edge-router.ts";
import { decisionOf } from "./decision.ts";

const revoked = refused(401, "token_revoked", "this token was revoked");
const MEMORY = { chosen: { latency_source: "measured" } };
const away = refused(503, "hub_unreachable", "no answer");

test("a hub decides only if the edge has a doubt, and the edge's decision is the fallback", async () => {
  const decide = async (doubt: Decided["doubt"], hub: Reply) => {
    const env = {
      caller: anyone("1", ""),
      addressed: null,
      telemetry: quiet(),
      decider: async () => ({ reply: answered(MEMORY), hubId: "h", doubt }),
      deployment: { hosted: ["h"] },
      otherRegions: new OtherRegions(),
      handover: FROM_CLIENT,
      hubs: { ask: async () => ({ hubId: "h", reply: hub }) },
    };
    const app = new Hono<EdgeEnv>().get("/api/route", async (c) =>
      c.text(JSON.stringify(await decisionOf(c, {} as RouteQuestion))),
    );
    const answer = await app.request("/api/route", {}, env as unknown as EdgeBindings);
    return JSON.parse(await answer.text());
  };
  expect(await decide("none", revoked)).toMatchObject({ value: MEMORY });
  for (const doubt of ["own-write", "needs-hub"] as const) {
    expect(await decide(doubt, revoked)).toMatchObject({ problem: { code: "token_revoked" } });
    expect(await decide(doubt, away)).toMatchObject({ value: MEMORY });
  }
});
