/**
 * Applies the per-client rate limit. Forwarding edges, dialling hubs and site Workers are exempt, because they share IP addresses.
 */
import { type Deployment, type Env, peerKeysOf } from "../../durable-objects/deployment/index.ts";
import { bearerToken } from "../../durable-objects/links/index.ts";
import type { Problem } from "../../hub-core/base/problem.ts";
import { FEED_PATH } from "../../hub-core/sites/store/feed.ts";
import { isFeedToken } from "../../lib/http/feed-token.ts";
import { type Awaitable, andThen } from "../base/awaitable.ts";
import { FROM_CLIENT, type Handover } from "../hub-client/index.ts";
import { isPeer } from "../peers/index.ts";
import { clientRefusal, type HeaderReader } from "../pipeline/http/index.ts";

/** Returns a 429 problem, or null if the request may proceed. `path` excludes the `/hubs/{id}` prefix. */
export function tooManyRequests(
  headers: HeaderReader,
  path: string,
  env: Env,
  deployment: Deployment,
  handover: Handover,
): Awaitable<Problem | null> {
  if (handover !== FROM_CLIENT) return null;
  const refusal = clientRefusal(headers, deployment.federation.settings.limits, env.CLIENT_RATE);
  if (refusal === null) return null;
  return andThen(
    refusal,
    (problem) => problem && isFromHub(headers, path, env, deployment).then((isHub) => (isHub ? null : problem)),
  );
}

async function isFromHub(
  headers: HeaderReader,
  path: string,
  env: Env,
  { federation, region }: Deployment,
): Promise<boolean> {
  const [, dialled] = /^\/peer\/([^/]+)(\/doubts)?$/.exec(path) ?? [];
  const token = bearerToken(headers.get("authorization"));
  if (path.startsWith(FEED_PATH) && (await isFeedToken(token, peerKeysOf(env)))) return true;
  if (dialled === undefined || token === null) return false;
  const gate = { federation: federation.name, region: region.id, keys: peerKeysOf(env) };
  return isPeer(token, dialled, gate);
}
