/**
 * Applies the per-client rate limit. Forwarding edges, dialling hubs and a feature's peers are exempt, because they share IP addresses.
 */

import { bearerToken } from "../../../durable-objects/links/index.ts";
import type { Problem } from "../../../hub-core/base/problem.ts";
import { type Awaitable, andThen } from "../../base/awaitable.ts";
import { clientRefusal, type HeaderReader, type RequestHead } from "../filters/http/index.ts";
import type { RequestScope } from "../filters/request-scope.ts";
import { isPeer } from "../handlers/peers/pass-on.ts";
import { type Handover, isForwarded } from "../hub-client/index.ts";
import type { EdgeFeature } from "./feature.ts";

/** Returns a 429 problem, or null if the request may proceed. `path` excludes the `/hubs/{id}` prefix. */
export function tooManyRequests(
  head: RequestHead,
  path: string,
  { env, isolate }: RequestScope,
  handover: Handover,
  feature: EdgeFeature | null,
): Awaitable<Problem | null> {
  if (isForwarded(handover)) return null;
  const refusal = clientRefusal(head, isolate.deployment.federation.settings.limits, env.CLIENT_RATE);
  if (refusal === null) return null;
  return andThen(
    refusal,
    (problem) => problem && isFromHub(head.headers, path, isolate, feature).then((isHub) => (isHub ? null : problem)),
  );
}

async function isFromHub(
  headers: HeaderReader,
  path: string,
  isolate: RequestScope["isolate"],
  feature: EdgeFeature | null,
): Promise<boolean> {
  const [, dialled] = /^\/peer\/([^/]+)(\/(?:doubts|sync|copy))?$/.exec(path) ?? [];
  const authorization = headers.get("authorization");
  if (await feature?.isPeer(path, bearerToken(authorization), isolate.peerKeys)) return true;
  return dialled !== undefined && isPeer(authorization, dialled, isolate);
}
