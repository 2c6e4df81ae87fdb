/** Sends the hubs' checks from the site's zone, because `resolveOverride` works only there. */
import type { CheckFault } from "../../hub-core/base/checks/outcome.ts";
import { hostName } from "../../hub-core/services/declaration/hosts.ts";
import { peerKeysOf } from "../../lib/env.ts";
import { unseal } from "../../lib/http/seal.ts";
import { isInZone, overridden, overridesOf } from "../../lib/proxy/overrides.ts";
import { CALL_PURPOSE, FAULT_HEADER, PARTS_HEADER, RELAYED_HEADER, type ZoneCall } from "../../lib/proxy/relays.ts";
import type { SiteEnv } from "./env.ts";

const MAX_CALL_BYTES = 65_536;
const MAX_PARTS = 4;

export async function relayCheck(request: Request, env: SiteEnv): Promise<Response> {
  const call = await callIn(request, peerKeysOf(env));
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

async function callIn(request: Request, keys: readonly string[]): Promise<ZoneCall | null> {
  const parts = Number(request.headers.get(PARTS_HEADER));
  if (!(parts >= 1 && parts <= MAX_PARTS) || !request.body) return null;
  const body = new Uint8Array(parts * MAX_CALL_BYTES);
  let length = 0;
  for await (const bytes of request.body) {
    if (length + bytes.length > body.length) return null;
    body.set(bytes, length);
    length += bytes.length;
  }
  for (let at = 0; at < length; at += length / parts) {
    const call = await unseal(body.buffer.slice(at, at + length / parts), CALL_PURPOSE, keys);
    if (call) return call as ZoneCall;
  }
  return null;
}
