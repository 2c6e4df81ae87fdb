/** Routes that report the traffic and the uptime of sites, services and clusters. */

import { createRoute } from "@hono/zod-openapi";
import { answered, type Reply, refused } from "../../../../hub-core/base/problem.ts";
import { isoTime } from "../../../../hub-core/base/time/iso-time.ts";
import type { DurationMs, Millis } from "../../../../hub-core/base/types.ts";
import type { RecentRequests, Traffic } from "../../../../hub-core/services/traffic/answers.ts";
import { trafficOf } from "../../../../hub-core/services/traffic/answers.ts";
import { KEPT_MS, STEP_MS, STEPS, type Step, startOf } from "../../../../hub-core/services/traffic/figures.ts";
import type { TrafficPart, TrafficQuery } from "../../../../hub-core/services/traffic/parts.ts";
import type { RequestsPart } from "../../../../hub-core/services/traffic/request-list.ts";
import { requires } from "../../filters/auth/index.ts";
import { jsonOf, problems, sendProblem } from "../../filters/http/index.ts";
import type { HubContext } from "../../hub-client/index.ts";
import { newRoutes, reading, sendReply } from "../route-parts.ts";
import { useRoutes } from "./cluster-use.ts";
import {
  aboutRequests,
  aboutTraffic,
  gather,
  gatherParts,
  hostedPart,
  PART_PATH,
  REQUESTS_PART_PATH,
} from "./gather.ts";
import {
  partQuerySchema,
  partSchema,
  requestsPartQuerySchema,
  requestsQuerySchema,
  requestsSchema,
  trafficQuerySchema,
  trafficSchema,
} from "./schemas.ts";

const getTraffic = createRoute({
  ...reading,
  operationId: "getTraffic",
  path: "/api/traffic",
  summary: "Get the requests, errors, latency and uptime of sites, services and clusters, from all regions",
  request: { query: trafficQuerySchema },
  responses: { 200: jsonOf<Traffic>()(trafficSchema, "The figures of the period"), ...problems },
});

const getPart = createRoute({
  operationId: "getTrafficPart",
  method: "get",
  path: PART_PATH,
  tags: ["Peering"],
  summary: "Get the raw traffic of this edge's hubs, for the edge that adds up all regions",
  middleware: requires("viewer"),
  request: { query: partQuerySchema },
  responses: { 200: jsonOf<TrafficPart>()(partSchema, "Counts that can be added to those of other hubs"), ...problems },
});

const getRequests = createRoute({
  ...reading,
  operationId: "listRequests",
  path: "/api/requests",
  summary: "List recent requests that failed, were retried or were slow, from all regions",
  request: { query: requestsQuerySchema },
  responses: { 200: jsonOf<RecentRequests>()(requestsSchema, "The newest requests first"), ...problems },
});

const getRequestsPart = createRoute({
  operationId: "getRequestsPart",
  method: "get",
  path: REQUESTS_PART_PATH,
  tags: ["Peering"],
  summary: "Get the recent requests of this edge's hubs, for the edge that lists those of all regions",
  middleware: requires("viewer"),
  request: { query: requestsPartQuerySchema },
  responses: { 200: jsonOf<RequestsPart>()(partSchema, "The requests, and the hubs that have answered"), ...problems },
});

export const trafficRoutes = newRoutes()
  .openapi(getTraffic, async (c) => {
    const now = Date.now();
    const { until = now, since = Math.max(0, until - STEP_MS.hour), step, ...selection } = c.req.valid("query");
    const windows = windowsOf(since, until, step, now);
    if (!windows.ok) return sendProblem(c, windows.problem);
    const queries = windows.value.map((window) => ({ ...selection, ...window }));
    return sendReply(c, finestAnswer(c, queries));
  })
  .openapi(getRequests, async (c) => {
    const reply = await gather(c, aboutRequests(c.req.valid("query")));
    if (!reply.ok) return sendProblem(c, reply.problem);
    return c.json({ requests: reply.value.all.requests, missing: reply.value.missing }, 200);
  })
  .openapi(getRequestsPart, (c) => sendReply(c, hostedPart(c, aboutRequests(c.req.valid("query")))))
  .openapi(getPart, (c) => sendReply(c, hostedPart(c, aboutTraffic(c.req.valid("query")))))
  .route("/", useRoutes);

async function finestAnswer(c: HubContext, [query, ...coarser]: readonly TrafficQuery[]): Promise<Reply<Traffic>> {
  const reply = await gatherParts(c, query as TrafficQuery);
  if (reply.ok) return answered(trafficOf(query as TrafficQuery, reply.value.all, reply.value.missing));
  return reply.problem.code === "too_many_rows" && coarser.length > 0 ? finestAnswer(c, coarser) : reply;
}

type Window = Pick<TrafficQuery, "since" | "until" | "step">;

/** The longest period for which each step is the default. A client's `3h` is a little longer when it arrives. */
const DEFAULT_UP_TO_MS: Readonly<Record<Step, DurationMs>> = {
  minute: 3 * STEP_MS.hour + STEP_MS.minute,
  hour: 7 * STEP_MS.day + STEP_MS.hour,
  day: Infinity,
};

/** Returns the windows to try, finest first. Each consists of whole steps, and covers what is kept of the period. */
export function windowsOf(since: Millis, until: Millis, step: Step | undefined, now: Millis): Reply<Window[]> {
  if (since > until) {
    const detail = `since (${isoTime(since)}) is after until (${isoTime(until)}). Give the earlier time as since.`;
    return refused(400, "invalid_period", detail);
  }
  const oldest = (of: Step): Millis => startOf(of, now - KEPT_MS[of]);
  const fits = (of: Step): boolean => until - since <= DEFAULT_UP_TO_MS[of] && (of === "day" || since >= oldest(of));
  const windows = (step === undefined ? STEPS.filter(fits) : [step]).map((of) => {
    const first = Math.max(startOf(of, since), oldest(of));
    // A period that ends now includes the running step, even at its very start.
    const end = startOf(of, until >= now ? now : until - 1) + STEP_MS[of];
    return { since: first, until: Math.max(first, end), step: of };
  });
  return answered(windows);
}
