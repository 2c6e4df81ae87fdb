/**
 * Applies the per-client rate limit. Forwarding edges and dialling hubs are exempt, because they share IP addresses.
 */
import { type Deployment, type Env, peerKeysOf } from "../durable-objects/deployment/index.ts";
import { bearerToken } from "../durable-objects/links/index.ts";
import type { Problem } from "../hub-core/common/problem.ts";
import { clientRefusal } from "./http/index.ts";
import { FROM_CLIENT, type Handover } from "./hubs/index.ts";
import { isPeer } from "./peer/index.ts";

/** Returns a 429 problem, or null if the request may proceed. `path` excludes the `/hubs/{id}` prefix. */
export async function tooManyRequests(
  { headers }: Request,
  path: string,
  env: Env,
  { federation, region }: Deployment,
  handover: Handover,
): Promise<Problem | null> {
  if (handover !== FROM_CLIENT) return null;
  const refusal = await clientRefusal(headers, federation.settings.limits, env.CLIENT_RATE);
  if (refusal === null) return null;
  const [, dialled] = /^\/peer\/([^/]+)(\/doubts)?$/.exec(path) ?? [];
  const token = bearerToken(headers.get("authorization"));
  if (dialled === undefined || token === null) return refusal;
  const gate = { federation: federation.name, region: region.id, keys: peerKeysOf(env) };
  return (await isPeer(token, dialled, gate)) ? null : refusal;
}
