/** The work of `GET /api/route`. It is apart from the route's description, which a first route does not load. */
import type { Binding } from "../../../../../hub-core/base/caller.ts";
import { impliedNamespace } from "../../../../../hub-core/base/namespaces.ts";
import { answered, type Reply, refused } from "../../../../../hub-core/base/problem.ts";
import { ownPaths } from "../../../../../hub-core/catalog/routing/evidence.ts";
import { partOf, type RouteQuestion } from "../../../../../hub-core/catalog/routing/index.ts";
import { invalid } from "../../../../../lib/http/problem.ts";
import { randomUuid } from "../../../../../lib/http/random-ids.ts";
import { constraintsIn, ignoredIn, misspeltFilter, type RouteQuery } from "../../../../../lib/http/route-query.ts";
import { type Awaitable, andThen } from "../../../../base/awaitable.ts";
import { clientPosition, withPlaceTaken } from "../../../../base/position/index.ts";
import { opens } from "../../../filters/auth/index.ts";
import type { Call } from "../../../filters/edge-env.ts";
import { decisionOf, ROUTE_PATH } from "./decision.ts";
import type { Decision } from "./schemas.ts";

export const ROUTE_PERMISSION = opens(ROUTE_PATH);

export function answerRoute(c: Call, query: RouteQuery): Awaitable<Reply<Decision>> {
  const startedAt = Date.now();
  const found = clientPosition(query, () => c.env.network, c.env.findPlace);
  if (!found.ok) return found;
  const ignored = ignoredIn(c.req.url);
  const misspelt = ignored && misspeltFilter(ignored);
  if (misspelt) return { ok: false, problem: invalid([misspelt]) };
  return andThen(decisionOf(c, questionOf(query, found.position, c.env)), (reply) => {
    c.header("server-timing", `hub;dur=${Date.now() - startedAt}`);
    if (!reply.ok) {
      const { status, code, detail, extra } = reply.problem;
      return ignored ? refused(status, code, detail, { ...extra, ignored_parameters: ignored }) : reply;
    }
    const decision = withPlaceTaken(reply.value, found.taken) as Decision;
    return answered(ignored ? { ...decision, ignored_parameters: ignored } : decision);
  });
}

export function questionOf(
  query: RouteQuery,
  position: RouteQuestion["position"],
  client: { readonly clientAddress: string | null; readonly binding?: Binding | undefined },
): RouteQuestion {
  return Object.assign(constraintsIn(query), {
    position,
    namespace: query.namespace ?? impliedNamespace(client.binding?.namespaces) ?? null,
    part: partOf(query.service, query.sticky ?? client.clientAddress),
    own: query.measured?.length ? ownPaths(position, query.measured) : undefined,
    decisionId: randomUuid(),
  });
}
