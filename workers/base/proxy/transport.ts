/** The transport of a Worker, on `fetch`. The edge's proxy and the site Worker share it. */

import { sendThroughTunnel, type Tunnels } from "../../../addons/tunnels/edge/send.ts";
import { isTunnel } from "../../../hub-core/base/network/endpoint-address.ts";
import type { Log } from "../../../hub-core/base/telemetry/log-events.ts";
import type { DurationMs } from "../../../hub-core/base/types.ts";
import { withDeadline } from "../../../lib/deadline.ts";
import { UNCACHED } from "../../../lib/http/uncached.ts";
import type { Target } from "../../../lib/proxy/candidates.ts";
import { type Ending, endingOf, isOfCloudflare } from "../../../lib/proxy/ending.ts";
import { endpointOf } from "../../../lib/proxy/endpoint.ts";
import type { PrivateNetworks } from "../../../lib/proxy/private-networks.ts";
import type { RequestedPath } from "../../../lib/proxy/requested-path.ts";
import {
  type BodyEnd,
  PROBE_HEADERS,
  PROBE_PATH,
  PROBE_TIMEOUT_MS,
  type Sending,
  type Transport,
  Unsent,
  type Watch,
} from "../../../lib/proxy/transport.ts";
import { upstreamUrl } from "../../../lib/proxy/upstream-request.ts";
import type { Fence } from "../../../lib/single-active/fence.ts";
import { USER_AGENT } from "../../../lib/version.ts";
import { discardBody } from "../discard-body.ts";
import { fenced } from "./fenced.ts";
import { followed } from "./followed.ts";

/** Cloudflare gives up connecting after 19 s. A later 522 means that a request was sent and not acknowledged for 90 s. */
const CONNECTS_WITHIN_MS: DurationMs = 30_000;

export interface Outgoing {
  readonly request: Request;
  readonly method: string;
  readonly path: Pick<RequestedPath, "rest" | "search">;
  readonly headers: Headers;
  /** The network of a self-hosted Worker. Null means the global `fetch`. */
  readonly clusters: Fetcher | null;
  /** Null if the request may not use tunnels. */
  readonly tunnels: Tunnels | null;
  readonly networks: PrivateNetworks;
  /** Settings for Cloudflare's cache. Without them, the request bypasses it. */
  readonly caching?: RequestInitCfProperties | undefined;
  /** Sends a request to an endpoint in another way than through `clusters`. Returns null if it has none. */
  readonly direct?: (
    address: string,
    url: string,
    init: RequestInit,
    cf: RequestInitCfProperties,
  ) => Promise<Response> | null;
  /** Asks for a listener even if the cluster has just answered. See `findListener`. */
  readonly provesAlways?: boolean;
  readonly log: Log;
}

export class FetchTransport implements Transport<Response> {
  readonly #outgoing: Outgoing;
  #hasBroken = false;
  #isTied = false;

  constructor(outgoing: Outgoing) {
    this.#outgoing = outgoing;
  }

  send(target: Target, signal: AbortSignal, sending: Sending): Promise<Response> {
    const { payload } = sending;
    const sent = this.#send(target, signal, sending);
    if (payload.kind !== "stream" || !payload.rewind) return sent;
    return sent.then(
      (answer) => {
        if (endingOf(answer) === "unsent") payload.rewind?.();
        return answer;
      },
      (error: unknown) => {
        if (error instanceof Unsent) payload.rewind?.();
        throw error;
      },
    );
  }

  async #send(
    target: Target,
    signal: AbortSignal,
    { payload, fence, needsProof, isFollowed, hasNext }: Sending,
  ): Promise<Response> {
    const { method, path, headers, clusters, tunnels, networks, provesAlways = false } = this.#outgoing;
    const { url: address } = target;
    const network = networks.of(address);
    const mustProve = clusters !== null && (needsProof || provesAlways || this.#hasBroken);
    if (mustProve && !isTunnel(address)) await findListener(network ?? clusters, address, signal).catch(rethrow);
    // The site Worker of a local planet rehearses Cloudflare.
    const getsStatuses = (clusters === null || this.#outgoing.direct) && !network && !isTunnel(address);
    if (payload.kind === "stream" && hasNext && getsStatuses) await this.#expectConnection(address, signal);
    if (fence && !(await fence.mayLeave())) throw new Unsent();
    fence?.stamp(headers);
    const body =
      payload.kind === "none" ? null : payload.kind === "kept" ? payload.bytes : (payload.stream as ReadableStream);
    // A tunnel is reached through a service binding, which passes the headers unchanged and adds no `content-length`.
    const length = payload.kind === "none" ? null : payload.kind === "kept" ? payload.bytes.byteLength : payload.length;
    if (length !== null && isTunnel(address)) headers.set("content-length", String(length));
    const plain = { method, headers, body, signal, redirect: "manual" } as const;
    const init = fence || isFollowed ? ({ ...plain, encodeResponseBody: "manual" } as const) : plain;
    try {
      if (isTunnel(address)) return await sendThroughTunnel(tunnels, target, path, init, mustProve, fence);
      return await this.#fetch(address, path, init);
    } catch (error) {
      this.#hasBroken ||= !signal.aborted;
      return rethrow(error);
    }
  }

  async #fetch(address: string, path: Outgoing["path"], init: RequestInit): Promise<Response> {
    const { clusters, caching, direct, networks } = this.#outgoing;
    const to = upstreamUrl(address, path);
    const network = networks.of(address);
    if (network) return network.fetch(to, init);
    // The cache would fetch the whole file for a `HEAD`, and would answer a probe for a dead cluster.
    const cf = (init.method !== "HEAD" && caching) || UNCACHED;
    const startedAt = Date.now();
    const answer = await (direct?.(address, to, init, cf) ??
      (clusters ? clusters.fetch(to, init) : fetch(to, { ...init, cf })));
    if (answer.status !== 522 || Date.now() - startedAt > CONNECTS_WITHIN_MS) return answer;
    this.discard(answer);
    throw new Unsent();
  }

  /** Cloudflare reports a failed connection only after `fetch` has taken the body, and a large one cannot be rewound. */
  async #expectConnection(address: string, signal: AbortSignal): Promise<void> {
    const withinMs = this.#outgoing.clusters ? PATIENCE_MS : CONNECTS_WITHIN_MS;
    const isUnsent = await withDeadline(withinMs, async (late) => {
      const answer = await this.#fetch(address, PROBE_PATH, {
        ...this.#probeInit(),
        signal: AbortSignal.any([signal, late]),
      });
      this.discard(answer);
      return endingOf(answer) === "unsent";
    }).catch((error: unknown) => error instanceof Unsent);
    if (isUnsent) throw new Unsent();
  }

  probe(target: Target): Promise<boolean> {
    return withDeadline(PROBE_TIMEOUT_MS, async (signal) => {
      const init = { ...this.#probeInit(), body: null, signal };
      const answer = await (isTunnel(target.url)
        ? sendThroughTunnel(this.#outgoing.tunnels, target, PROBE_PATH, init, false, undefined)
        : this.#fetch(target.url, PROBE_PATH, init));
      this.discard(answer);
      return !isOfCloudflare(answer);
    }).catch(() => false);
  }

  #probeInit(): { readonly method: string; readonly headers: Headers; readonly redirect: "manual" } {
    const headers = new Headers([...this.#outgoing.headers].filter(([name]) => PROBE_HEADERS.includes(name)));
    headers.set("user-agent", USER_AGENT);
    return { method: "HEAD", headers, redirect: "manual" };
  }

  tie(answer: Response, watch: Watch, fence: Fence): Response {
    this.#isTied = true;
    return fenced(answer, watch, fence, this.#outgoing.log);
  }

  follow(answer: Response, ended: (end: BodyEnd) => void): Response {
    return followed(answer, ended, this.#isTied);
  }

  discard({ body }: Response): void {
    // Cancelling rejects if the response was already aborted.
    body?.cancel().catch(() => undefined);
  }

  async discardUpload(): Promise<void> {
    const { request, log } = this.#outgoing;
    if (request.body) await discardBody(request.body.getReader(), log);
  }
}

function rethrow(error: unknown): never {
  throw endingOfError(error) === "unsent" ? new Unsent() : error;
}

/** A private network's binding names a failure as RFC 9209 §2.3 does. These occur before a connection exists. */
const NOT_CONNECTED =
  /\b(dns_(error|timeout)|destination_\w+|connection_(timeout|limit_reached)|tls_certificate_error)\b/;

/** Classifies a `fetch` error by its message, because the runtime provides no error codes. */
export function endingOfError(error: unknown): Ending {
  const text = describe(error);
  return /refused|ECONNREFUSED|resolve|ENOTFOUND|cannot connect/i.test(text) || NOT_CONNECTED.test(text)
    ? "unsent"
    : "broken";
}

function describe(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return error.cause === undefined ? error.message : `${error.message} ${describe(error.cause)}`;
}

const PATIENCE_MS: DurationMs = 3_000;

/**
 * Throws unless the cluster accepts a TCP connection. workerd reports a refused connection and a broken one with the same
 * error, but a write may fail over only after the former. Cloudflare has distinct statuses for them.
 */
async function findListener(network: Fetcher, address: string, signal: AbortSignal): Promise<void> {
  const socket = network.connect(endpointOf(address).authority);
  // `closed` rejects together with `opened`, which is awaited below.
  socket.closed.catch(() => undefined);
  let clock: ReturnType<typeof setTimeout> | undefined;
  const late = new Promise<never>((_, reject) => {
    clock = setTimeout(() => reject(new Error(`cannot connect within ${PATIENCE_MS} ms`)), PATIENCE_MS);
    signal.addEventListener("abort", () => reject(signal.reason), { once: true });
  });
  try {
    await Promise.race([socket.opened, late]);
  } finally {
    clearTimeout(clock);
    socket.close().catch(() => undefined);
  }
}
