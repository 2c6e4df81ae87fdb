/** Sends the hubs' checks from the site's zone, because `resolveOverride` works only there. */
import { peerKeysOf } from "../../durable-objects/deployment/env.ts";
import type { CheckFault } from "../../hub-core/base/checks/outcome.ts";
import { hostName } from "../../hub-core/sites/declaration/hosts.ts";
import { isInZone, overridden, overridesOf } from "../../lib/proxy/overrides.ts";
import { FAULT_HEADER, RELAYED_HEADER, SIGNATURE_HEADER, signaturesOf, type ZoneCall } from "../../lib/proxy/relays.ts";
import type { SiteEnv } from "./env.ts";

const MAX_CALL_BYTES = 65_536;
const MAX_SIGNATURES = 4;

export async function relayCheck(request: Request, env: SiteEnv): Promise<Response> {
  const call = await signedCall(request, peerKeysOf(env));
  if (!call) return new Response(null, { status: 401 });
  const { host, ...headers } = call.headers;
  const to = host === undefined ? call : destinationOf(call.url, host, new URL(request.url).hostname, env);
  if (to === "unattached") return new Response(null, { status: 404 });
  if (to === null) return unsent("unrecorded");
  const { url, resolveOverride } = to;
  const cf = resolveOverride === undefined ? {} : { resolveOverride };
  const answer = await fetch(url, { method: call.method, headers, cf, redirect: "manual", cache: "no-store" }).catch(
    () => null,
  );
  if (!answer) return unsent("failed");
  const ours = new Response(answer.body, answer);
  if (call.method === "HEAD") ours.headers.delete("content-length");
  ours.headers.set(RELAYED_HEADER, "1");
  return ours;
}

function unsent(fault: CheckFault): Response {
  return new Response(null, { status: 530, headers: { [RELAYED_HEADER]: "1", [FAULT_HEADER]: fault } });
}

function destinationOf(
  url: string,
  host: string,
  relayHost: string,
  env: SiteEnv,
): ReturnType<typeof overridden> | "unattached" {
  const overrides = overridesOf(env);
  const { table, substitutes } = overrides;
  const site = relayHost.slice(relayHost.indexOf(".") + 1);
  // The relay's own name matches a wildcard.
  const zone = table.find(substitutes[site] ?? site) ?? table.find(relayHost);
  if (zone === undefined || !isInZone(relayHost, zone) || !isInZone(hostName(host), zone)) return "unattached";
  return overridden(overrides, zone, url, substitutes[host] ?? host);
}

async function signedCall(request: Request, keys: readonly string[]): Promise<ZoneCall | null> {
  const given = request.headers.get(SIGNATURE_HEADER)?.split(" ", MAX_SIGNATURES);
  if (!given || !request.body) return null;
  const decoder = new TextDecoder();
  let body = "";
  for await (const part of request.body) {
    body += decoder.decode(part, { stream: true });
    if (body.length > MAX_CALL_BYTES) return null;
  }
  // Comparing digests keeps the comparison's duration from revealing a signature.
  const digests = async (all: string[]): Promise<string[]> =>
    (await Promise.all(all.map((each) => signaturesOf(each, keys)))).flat();
  const expected = await digests(await signaturesOf(body, keys));
  return (await digests(given)).some((digest) => expected.includes(digest)) ? JSON.parse(body) : null;
}
