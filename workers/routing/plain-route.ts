/**
 * The fast path of `GET /api/route`. It bypasses Hono and zod, which cost far more than the decision. Unusual requests
 * and all errors fall back to `routes.ts`, and a test checks that both give the same response.
 */

import type { Deployment } from "../../durable-objects/deployment/index.ts";
import type { Caller } from "../../hub-core/hub/index.ts";
import type { Position } from "../../hub-core/routing/index.ts";
import { MAX_HEADER_BYTES, REQUEST_ID_HEADER, usualHeaders } from "../http/index.ts";
import { HUB_HEADER } from "../hubs/index.ts";
import { clientPosition, type PlaceFinder, withPlaceTaken } from "../position/index.ts";
import { SESSION_HEADER, SESSION_VERSION } from "../session/protocol.ts";
import type { HubClient } from "../sync/index.ts";
import { count, type Telemetry, TRACEPARENT } from "../telemetry/index.ts";
import { countDecision } from "./decision.ts";
import type { EdgeRouter } from "./edge-router.ts";
import type { PlainQueries } from "./plain-queries.ts";
import { questionOf } from "./routes.ts";

const PATH = "/api/route";

export interface Surroundings {
  readonly startedAt: number;
  readonly caller: Caller;
  readonly telemetry: Telemetry;
  readonly isolate: {
    readonly deployment: Deployment;
    readonly queries: PlainQueries;
    readonly findPlace: PlaceFinder;
    readonly router: EdgeRouter;
  };
  readonly network: () => Position;
  readonly hubClient: HubClient;
}

/** Returns null if the regular route must handle the request. */
export async function plainRoute(
  request: Request,
  { pathname, search }: Pick<URL, "pathname" | "search">,
  about: Surroundings,
): Promise<Response | null> {
  if (pathname !== PATH || request.method !== "GET") return null;
  const { startedAt, caller, telemetry, isolate, network, hubClient } = about;
  const { deployment, queries, findPlace, router } = isolate;
  const { security } = deployment.federation.settings;
  if (security.method !== "jwt" || !security.open.includes(PATH) || !isPlain(request)) return null;
  const query = queries.read(search);
  if (query === null) return null;
  const found = clientPosition(query, network, findPlace);
  if (!found.ok) return null;
  const question = questionOf(query, found.position, request.headers);
  const own = await router.decide(question, hubClient);
  if (!own?.sure || !own.reply.ok) return null;
  countDecision(telemetry, own.reply);
  const { decisionId } = question;
  count(telemetry, caller, { method: "GET", route: PATH, status: 200, startedAt, decisionId });
  const headers: Record<string, string> = {
    ...usualHeaders(request.url),
    "content-type": "application/json",
    "server-timing": `hub;dur=${Date.now() - startedAt}`,
    [HUB_HEADER]: own.hubId,
    [SESSION_HEADER]: SESSION_VERSION,
    [REQUEST_ID_HEADER]: caller.requestId,
  };
  if (caller.trace) headers[TRACEPARENT] = caller.trace;
  return new Response(JSON.stringify(withPlaceTaken(own.reply.value, found.taken)), { headers });
}

/** Whether the request has no Origin, no Upgrade, no body and no oversized headers. */
function isPlain({ headers, body }: Request): boolean {
  if (body !== null || headers.has("origin") || headers.has("upgrade")) return false;
  let bytes = 0;
  for (const [name, value] of headers) bytes += name.length + value.length;
  return bytes <= MAX_HEADER_BYTES;
}
