/** The transport of a Worker, on `fetch`. The edge's proxy and the site Worker share it. */

import { sendThroughTunnel, type Tunnels } from "../../../addons/tunnels/edge/send.ts";
import { isTunnel } from "../../../hub-core/base/network/endpoint-address.ts";
import type { Log } from "../../../hub-core/base/telemetry/log-events.ts";
import type { DurationMs } from "../../../hub-core/base/types.ts";
import { withDeadline } from "../../../lib/deadline.ts";
import { isUndecodableRange, limitCodings } from "../../../lib/http/codings.ts";
import { UNCACHED } from "../../../lib/http/uncached.ts";
import type { Target } from "../../../lib/proxy/candidates.ts";
import { type Ending, endingOf, isOfCloudflare } from "../../../lib/proxy/ending.ts";
import { endpointOf } from "../../../lib/proxy/endpoint.ts";
import type { Payload } from "../../../lib/proxy/payload.ts";
import type { PrivateNetworks } from "../../../lib/proxy/private-networks.ts";
import type { RequestedPath } from "../../../lib/proxy/requested-path.ts";
import {
  type BodyEnd,
  PROBE_HEADERS,
  PROBE_PATH,
  PROBE_TIMEOUT_MS,
  type ProbePath,
  type Sending,
  type Transport,
  Unsent,
  type Watch,
} from "../../../lib/proxy/transport.ts";
import { upstreamUrl } from "../../../lib/proxy/upstream-request.ts";
import type { Fence } from "../../../lib/single-active/fence.ts";
import { USER_AGENT } from "../../../lib/version.ts";
import { within } from "../../../lib/waits.ts";
import { discardBody } from "../discard-body.ts";
import { fenced } from "./fenced.ts";
import { followed } from "./followed.ts";

/** Cloudflare gives up connecting after 19 s. A later 522 means that a request was sent and not acknowledged for 90 s. */
const CONNECTS_WITHIN_MS: DurationMs = 30_000;
/** Cloudflare's status for an origin that has closed the connection without a response. */
const ORIGIN_CLOSED = 520;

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
  /** Returns the settings for Cloudflare's cache. Without them, the attempt bypasses it. */
  readonly caching?: (target: Target) => RequestInitCfProperties | undefined;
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
    // Other requests keep the codings under which Cloudflare caches their responses.
    if (outgoing.headers.has("range")) limitCodings(outgoing.headers, outgoing.request);
  }

  send(target: Target, signal: AbortSignal, sending: Sending): Promise<Response> {
    const { payload } = sending;
    const sent = this.#send(target, signal, sending);
    if (payload.kind !== "stream") return sent;
    return sent.finally(async () => {
      if (await isUnsent(sent)) payload.rewind?.();
    });
  }

  async #send(target: Target, signal: AbortSignal, sending: Sending): Promise<Response> {
    const { payload, fence, needsProof, isFollowed, hasNext } = sending;
    const { method, path, headers, clusters, tunnels, networks, provesAlways } = this.#outgoing;
    const { url: address } = target;
    const network = networks.of(address);
    const isTunnelled = isTunnel(address);
    const mustProve = clusters !== null && (provesAlways || needsProof || this.#hasBroken);
    if (mustProve && !isTunnelled) await findListener(network ?? clusters, address, signal).catch(rethrow);
    // The site Worker of a local planet rehearses Cloudflare.
    const getsStatuses = (clusters === null || this.#outgoing.direct) && !network && !isTunnelled;
    if (payload.kind === "stream" && hasNext && getsStatuses) await this.#expectConnection(target, signal);
    if (fence && !(await fence.mayLeave())) throw new Unsent();
    fence?.stamp(headers);
    const [body, length] = contentOf(payload, isFollowed);
    // A tunnel is reached through a service binding, which passes the headers unchanged and adds no `content-length`.
    if (length !== null && isTunnelled) headers.set("content-length", String(length));
    const plain = { method, headers, body, signal, redirect: "manual" } as const;
    const init = fence || isFollowed ? ({ ...plain, encodeResponseBody: "manual" } as const) : plain;
    // The cache would fetch the whole file for a `HEAD`.
    const caching = method === "HEAD" ? undefined : this.#outgoing.caching?.(target);
    try {
      if (isTunnelled) return await sendThroughTunnel(tunnels, target, path, init, mustProve, fence);
      const answer = await this.#fetch(address, path, init, caching);
      if (method !== "GET" || !isUndecodableRange(answer, headers)) return answer;
      // A proxy may answer with the whole file (RFC 9110 §14.2), which can be decoded. Later attempts keep the range.
      this.discard(answer);
      const whole = new Headers([...headers].filter(([name]) => !/^(if-)?range$/.test(name)));
      return new FetchTransport({ ...this.#outgoing, headers: whole }).send(target, signal, sending);
    } catch (error) {
      this.#hasBroken ||= !signal.aborted;
      return rethrow(error);
    }
  }

  async #fetch(
    address: string,
    path: Outgoing["path"],
    init: RequestInit,
    cf: RequestInitCfProperties = UNCACHED,
  ): Promise<Response> {
    const { clusters, direct, networks } = this.#outgoing;
    const to = upstreamUrl(address, path);
    const network = networks.of(address);
    if (network) return network.fetch(to, init);
    const startedAt = Date.now();
    const answer = await (direct?.(address, to, init, cf) ??
      (clusters ? clusters.fetch(to, init) : fetch(to, { ...init, cf })));
    if (answer.status !== 522 || Date.now() - startedAt > CONNECTS_WITHIN_MS) return answer;
    this.discard(answer);
    throw new Unsent();
  }

  /** Cloudflare reports a failed connection only after `fetch` has taken the body, and a large one cannot be rewound. */
  async #expectConnection(target: Target, signal: AbortSignal): Promise<void> {
    const withinMs = this.#outgoing.clusters ? PATIENCE_MS : CONNECTS_WITHIN_MS;
    const sent = withDeadline(withinMs, (late) => this.#sendProbe(target, PROBE_PATH, AbortSignal.any([signal, late])));
    if (await isUnsent(sent)) throw new Unsent();
  }

  probe(target: Target, path: ProbePath): Promise<boolean> {
    return withDeadline(PROBE_TIMEOUT_MS, (late) =>
      this.#sendProbe(target, path, late).then(
        (answer) => answer.status === ORIGIN_CLOSED || !isOfCloudflare(answer),
        (error: unknown) => !late.aborted && !(error instanceof Unsent) && endingOfError(error) === "broken",
      ),
    );
  }

  /** Returns a response whose body is discarded. */
  async #sendProbe(target: Target, path: ProbePath, signal: AbortSignal): Promise<Response> {
    const headers = new Headers([...this.#outgoing.headers].filter(([name]) => PROBE_HEADERS.includes(name)));
    headers.set("user-agent", USER_AGENT);
    const init = { method: "HEAD", headers, redirect: "manual", signal } as const;
    const answer = await (isTunnel(target.url)
      ? sendThroughTunnel(this.#outgoing.tunnels, target, path, init, false)
      : this.#fetch(target.url, path, init));
    this.discard(answer);
    return answer;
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

function contentOf(payload: Payload, isFollowed: boolean | undefined): [body: BodyInit | null, length: number | null] {
  if (payload.kind === "none") return [null, null];
  if (payload.kind === "kept") return [payload.bytes, payload.bytes.byteLength];
  if (isFollowed) payload.watch?.();
  return [payload.stream as ReadableStream, payload.length];
}

function isUnsent(sent: Promise<Response>): Promise<boolean> {
  return sent.then(
    (answer) => endingOf(answer) === "unsent",
    (error: unknown) => error instanceof Unsent,
  );
}

function rethrow(error: unknown): never {
  throw endingOfError(error) === "unsent" ? new Unsent() : error;
}

/** Failures before a connection exists. The names with underscores are those of a private network (RFC 9209 §2.3). */
const NOT_CONNECTED =
  /refused|resolve|ENOTFOUND|cannot connect|\b(dns_(error|timeout)|destination_\w+|connection_(timeout|limit_reached)|tls_certificate_error)\b/i;

/** Classifies a `fetch` error by its message, because the runtime provides no error codes. */
export function endingOfError(error: unknown): Ending {
  return NOT_CONNECTED.test(describe(error)) ? "unsent" : "broken";
}

function describe(error: unknown): string {
  return error instanceof Error ? `${error.message} ${describe(error.cause)}` : String(error ?? "");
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
  try {
    if ((await within(PATIENCE_MS, socket.opened, signal)) === null) throw signal.reason ?? new Unsent();
  } finally {
    socket.close().catch(() => undefined);
  }
}
