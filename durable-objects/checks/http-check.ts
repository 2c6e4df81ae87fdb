/** Runs one HTTP health check. Redirects are not followed, because that would check a different endpoint. */

import {
  type CheckFault,
  type CheckOutcome,
  type HttpCheck,
  isCheckFault,
} from "../../hub-core/base/checks/outcome.ts";
import { isNodeEndpoint } from "../../hub-core/base/network/endpoint-address.ts";
import { type CheckAttempt, pastCaches } from "../../lib/checks/past-caches.ts";
import { readRawResponse, requestBytes } from "../../lib/checks/raw-http.ts";
import { type CheckRequest, requestOf } from "../../lib/checks/request.ts";
import { type CheckResponse, isTimeout, readResponse } from "../../lib/checks/response.ts";
import { withDeadline } from "../../lib/deadline.ts";
import { peerKeysOf } from "../../lib/env.ts";
import { endpointOf } from "../../lib/proxy/endpoint.ts";
import { privateNetworksOf } from "../../lib/proxy/private-networks.ts";
import { callInZone, FAULT_HEADER, relayed, relayHostOf } from "../../lib/proxy/relays.ts";
import { USER_AGENT } from "../../lib/version.ts";
import { inTime } from "../../lib/waits.ts";
import type { Env } from "../deployment/env.ts";
import { type Connect, faultInNetwork, faultOf, socketAddressOf } from "./connection-fault.ts";
import { grpcHealth, mayBeGrpc } from "./grpc-health.ts";

/** The Worker's own `env`, which also has the bindings of private networks. */
export type CheckEnv = Partial<Pick<Env, "CLUSTERS" | "ORIGINS" | "MPREG_PEER_KEY" | "MPREG_PEER_KEY_PREVIOUS">>;

/** Never rejects; failures are returned as outcomes. The check's timeout includes diagnosing a failure. */
export async function httpCheck(
  check: HttpCheck,
  connect: Connect,
  env: CheckEnv = {},
  onHeaders?: (headers: CheckResponse["headers"]) => void,
): Promise<CheckOutcome> {
  const deadline = Date.now() + check.timeoutMs;
  const outcome = await overHttp1(check, connect, env, onHeaders);
  const relay = env.ORIGINS;
  if (!relay || !mayBeGrpc(outcome, check)) return outcome;
  const health = withDeadline(Math.max(1, deadline - Date.now()), (signal) => grpcHealth(check, relay, signal));
  return (await health.catch(() => null)) ?? outcome;
}

async function overHttp1(
  check: HttpCheck,
  connect: Connect,
  env: CheckEnv,
  onHeaders?: (headers: CheckResponse["headers"]) => void,
): Promise<CheckOutcome> {
  const { url, timeoutMs } = check;
  const network = privateNetworksOf(env).of(url);
  const startedAt = Date.now();
  const ask = async (asked: HttpCheck, signal: AbortSignal): Promise<CheckAttempt> => {
    const askedAt = Date.now();
    const response = await send(asked, connect, env, signal);
    if (typeof response === "string") return { outcome: { kind: "refused", fault: response } };
    onHeaders?.(response.headers);
    return readResponse(response, asked, Date.now() - askedAt);
  };
  try {
    return (await withDeadline(timeoutMs, (signal) => pastCaches(check, (asked) => ask(asked, signal)))).outcome;
  } catch (error) {
    if (isTimeout(error)) return { kind: "timeout" };
    const leftMs = timeoutMs - (Date.now() - startedAt);
    const fault = network ? faultInNetwork(error) : await faultOf({ url, error }, connect, leftMs);
    return { kind: "refused", ...(fault && { fault }) };
  }
}

async function send(
  check: HttpCheck,
  connect: Connect,
  env: CheckEnv,
  signal: AbortSignal,
): Promise<CheckResponse | CheckFault> {
  const { url, visitor } = check;
  const { origin, host: own, protocol } = new URL(url);
  const request = requestOf(check, `${USER_AGENT} mpreg-health-check`);
  const { host = own } = request.headers;
  // Without `no-store`, Cloudflare's cache may answer for two hours. The cache of another zone does so anyway.
  const init = { ...request, signal, redirect: "manual", cache: "no-store" } as const;
  const network = privateNetworksOf(env).of(url);
  if (network) return decoded(await network.fetch(url, init));
  if (env.ORIGINS && isNodeEndpoint(url)) {
    // Without a site, the application gets a name that it accepts on loopback.
    const to = { origin, host: host === own ? own.replace(/^[^:]+/, "localhost") : host, servername: null };
    // `faultOf` could not reach this endpoint. The relay breaks off only after the request was sent.
    return relayed(env.ORIGINS, url, to, init).then(fromRelay, (error) =>
      signal.aborted ? Promise.reject(error) : "no_answer",
    );
  }
  if (env.ORIGINS && protocol === "https:" && (visitor?.servername || visitor?.ca))
    return fromRelay(await relayed(env.ORIGINS, url, { ...visitor, origin, host }, init));
  // Cloudflare asks for these codings anyway. It would decode one that we do not accept, and fail on an empty body.
  const fetchInit = env.CLUSTERS ? init : { ...init, headers: { "accept-encoding": "gzip, br", ...request.headers } };
  const byFetch = async (): Promise<CheckResponse | null> => {
    const response = await fetch(url, fetchInit);
    if (!isAddressRefused(url, response, env)) return decoded(response);
    response.body?.cancel().catch(() => undefined);
    return null;
  };
  const bySocket = (): Promise<CheckResponse | null> => requestOverSocket(url, request, connect, signal);
  if (host === own) return (await byFetch()) ?? (await bySocket()) ?? "address_closed";
  if (!env.CLUSTERS && visitor?.servername && endpointOf(url).isPublic) {
    const answer = await callInZone(relayHostOf(visitor.site), { url, ...request }, peerKeysOf(env), signal);
    const result = answer && fromRelay(answer);
    // No Worker needs to reach this server, so a socket will do. With TLS, it could not name the site.
    if (visitor.direct && protocol === "http:" && (result === null || result === "unrecorded"))
      return (await bySocket()) ?? "not_listening";
    if (result) return result;
    // Until `deploy` has attached the site as a route, visitors reach no bare address, and a name gets itself as `Host`.
    if (endpointOf(url).isBare) return "unrelayed";
    if (!check.options?.host) return decoded(await fetch(url, fetchInit));
  }
  // Cloudflare opens no socket to its own addresses. `fetch` reaches them, with the host of the URL.
  return (await bySocket()) ?? (await byFetch()) ?? "address_closed";
}

/** Cloudflare itself answers a `fetch` to an IP address, with error 1003. Only self-hosted Workers have `CLUSTERS`. */
function isAddressRefused(url: string, { status, headers }: Response, env: CheckEnv): boolean {
  return status === 403 && endpointOf(url).isBare && (!env.CLUSTERS || headers.get("server") === "cloudflare");
}

function fromRelay(response: Response): CheckResponse | CheckFault {
  const fault = response.headers.get(FAULT_HEADER);
  if (!isCheckFault(fault)) return decoded(response);
  response.body?.cancel().catch(() => undefined);
  return fault;
}

function decoded({ status, headers, body }: Response): CheckResponse {
  const encoding = headers.get("content-encoding");
  // The runtime decodes exactly these two spellings, and keeps the header.
  return { status, headers, body, encoding: encoding === "gzip" || encoding === "br" ? null : encoding };
}

/**
 * One HTTP/1.1 request over a socket (RFC 9112), because `fetch` replaces `Host` with the host of the URL. Returns null
 * if the socket does not open. The certificate must be valid for the host of the URL.
 */
async function requestOverSocket(
  url: string,
  request: CheckRequest,
  connect: Connect,
  signal: AbortSignal,
): Promise<CheckResponse | null> {
  const { address, isSecure } = socketAddressOf(url);
  const socket = connect(address, { secureTransport: isSecure ? "on" : "off", allowHalfOpen: false });
  const close = (): void => void socket.close().catch(() => undefined);
  // Avoid an unhandled rejection: `closed` also rejects when the connection fails.
  socket.closed.catch(() => undefined);
  signal.addEventListener("abort", close);
  try {
    await inTime(socket.opened, signal);
  } catch {
    signal.throwIfAborted();
    return null;
  }
  try {
    await inTime(socket.writable.getWriter().write(requestBytes(url, request)), signal);
    return await readRawResponse(socket.readable.getReader(), request.method, signal, close);
  } catch (error) {
    close();
    throw error;
  }
}
