/** The pipeline's transport on Node. Site processes and the agent's proxy share it. */
import type { Target } from "../../../lib/proxy/candidates.ts";
import { endpointOf } from "../../../lib/proxy/endpoint.ts";
import { NO_BODY, type Payload } from "../../../lib/proxy/payload.ts";
import {
  type BodyEnd,
  PROBE_HEADERS,
  PROBE_TIMEOUT_MS,
  type ProbePath,
  type Sending,
  type Signal,
  STALL_BYTES,
  STALL_MS,
  type Transport,
  Unsent,
  type Watch,
} from "../../../lib/proxy/transport.ts";
import { isWebSocket, upstreamUrl } from "../../../lib/proxy/upstream-request.ts";
import type { Fence } from "../../../lib/single-active/fence.ts";
import { USER_AGENT } from "../../../lib/version.ts";
import { Abortable } from "./abortable.ts";
import type { Body } from "./body.ts";
import { HeaderList } from "./header-list.ts";
import type { Incoming } from "./incoming.ts";
import { type Exchange, isGrpc, type OriginAnswer, type OriginRequest, type Sender } from "./messages.ts";
import { fenced } from "./upgraded.ts";

/** How one attempt reaches its endpoint. */
export interface Route {
  readonly sender: Sender;
  readonly host: string;
  readonly path: string;
}

export class ClusterAnswer implements OriginAnswer {
  readonly status: number;
  readonly reason: string;
  readonly headers: HeaderList;
  readonly body: Body;
  socket: OriginAnswer["socket"];
  isCancelled = false;
  isOwn = false;
  endsWithStatus = false;
  readonly #exchange: Exchange;

  constructor({ status, reason, headers, body, socket }: OriginAnswer, exchange: Exchange) {
    this.status = status;
    this.reason = reason;
    this.headers = headers;
    this.body = body;
    this.socket = socket;
    this.#exchange = exchange;
  }

  get trailers(): HeaderList | null {
    return this.body.trailers;
  }

  cancel(): void {
    this.isCancelled = true;
    this.#exchange.cancel();
    this.socket?.destroy();
  }

  /** `rewrite` changes the headers that remain after the hop-by-hop ones. */
  deliver(incoming: Incoming, rewrite?: (headers: HeaderList) => void): void {
    const { headers, socket } = this;
    if (incoming.aborted) return this.cancel();
    const upgrade = socket && (headers.get("upgrade") ?? incoming.upgrade);
    headers.deleteHopByHop();
    rewrite?.(headers);
    if (upgrade) setUpgrade(headers, upgrade);
    else if (!this.body.isOver) incoming.whenDone(() => this.cancel());
    incoming.respond(this);
  }
}

/** A body is looked at this often within `STALL_MS`, which is cheaper than a timer for each piece. */
const STALL_SAMPLES = 8;

export class NodeTransport implements Transport<ClusterAnswer> {
  readonly followsAll = true;
  readonly #incoming: Incoming;
  readonly #headers: HeaderList;
  readonly #routeTo: (target: Target, sending: Sending) => Route;

  /** `headers` are those for the cluster, without hop-by-hop ones. */
  constructor(incoming: Incoming, headers: HeaderList, routeTo: (target: Target, sending: Sending) => Route) {
    const { upgrade, body, headers: given } = incoming;
    const trailer = body && given.get("trailer");
    if (upgrade) setUpgrade(headers, upgrade);
    if (trailer) headers.set("Trailer", trailer);
    if (given.get("te")?.includes("trailers")) headers.set("TE", "trailers");
    this.#incoming = incoming;
    this.#headers = headers;
    this.#routeTo = routeTo;
  }

  async send(target: Target, signal: Signal, sending: Sending): Promise<ClusterAnswer> {
    if (signal.aborted) throw new Unsent();
    const { payload, fence } = sending;
    const incoming = this.#incoming;
    const { sender, host, path } = this.#routeTo(target, sending);
    const headers = this.#headers.clone();
    headers.set("Host", host);
    const length = payload.kind === "none" ? null : payload.kind === "kept" ? payload.bytes.byteLength : payload.length;
    if (length !== null) headers.set("Content-Length", String(length));
    fence?.stamp(headers);
    const exchange = sender.send({
      method: incoming.method,
      path,
      headers,
      body: bodyOf(payload),
      isHttp2: incoming.body !== null && isGrpc(headers),
      mayLeave: fence && (() => fence.isOpen),
      interim(head) {
        head.headers.deleteHopByHop();
        incoming.interim(head);
      },
    });
    let answer: ClusterAnswer | undefined;
    signal.addEventListener("abort", () => (answer ?? exchange).cancel());
    answer = new ClusterAnswer(await exchange.answer, exchange);
    answer.isOwn = answer.status >= 500 && !(endpointOf(target.url).isPublic && answer.headers.has("cf-ray"));
    answer.endsWithStatus = answer.status === 200 && isGrpc(answer.headers) && !answer.headers.has("grpc-status");
    return answer;
  }

  async probe(target: Target, asked: ProbePath): Promise<boolean> {
    const headers = new HeaderList();
    let clock: NodeJS.Timeout | undefined;
    let isLate = false;
    try {
      const { sender, host } = this.#routeTo(target, { payload: NO_BODY, fence: undefined, needsProof: false });
      headers.set("Host", host);
      headers.set("User-Agent", USER_AGENT);
      for (const name of PROBE_HEADERS) for (const value of this.#headers.all(name)) headers.append(name, value);
      const path = upstreamUrl(target.url, asked).slice(endpointOf(target.url).origin.length);
      const exchange = sender.send({ method: "HEAD", path, headers, body: null });
      clock = setTimeout(() => {
        isLate = true;
        exchange.cancel();
      }, PROBE_TIMEOUT_MS);
      await exchange.answer;
      return true;
    } catch (error) {
      return !isLate && !(error instanceof Unsent);
    } finally {
      clearTimeout(clock);
    }
  }

  /** The pipeline and `send` use only the members of `Signal`. */
  control(): AbortController {
    return new Abortable() as unknown as AbortController;
  }

  discard(answer: ClusterAnswer): void {
    answer.cancel();
  }

  tie(answer: ClusterAnswer, watch: Watch, fence: Fence): ClusterAnswer {
    if (answer.socket) answer.socket = fenced(answer.socket, isWebSocket(answer.headers), watch, fence);
    else if (!answer.body.isOver) this.#incoming.whenDone(watch(() => answer.cancel()));
    return answer;
  }

  follow(answer: ClusterAnswer, ended: (end: BodyEnd) => void): ClusterAnswer {
    const { body } = answer;
    if (body.isOver) {
      ended(endOf(answer));
      return answer;
    }
    const report = (end: BodyEnd): void => {
      clearInterval(timer);
      body.onOver = null;
      ended(end);
    };
    let { bytes } = body;
    let silent = 0;
    const least = answer.headers.get("content-length") ? STALL_BYTES : 1;
    const first = bytes;
    // While the client still sends, the cluster may be waiting for it.
    const isSilent = (): boolean =>
      body.bytes < bytes + least && !body.isPaused && this.#incoming.body?.isOver !== false;
    const look = (): void => {
      silent = isSilent() ? silent + 1 : 0;
      if (silent === 0) bytes = body.bytes;
      if (silent >= STALL_SAMPLES) report("stalled");
    };
    // A gRPC stream may pause for any time after its first message.
    const timer = answer.endsWithStatus ? undefined : setInterval(look, STALL_MS / STALL_SAMPLES);
    body.onOver = () => {
      const end = endOf(answer);
      const hasWaited = end === "left" && isSilent() && (timer ? silent > 0 || bytes === first : bytes === 0);
      report(hasWaited ? "abandoned" : end);
    };
    return answer;
  }
}

function endOf({ body, isCancelled }: ClusterAnswer): BodyEnd {
  return !body.error ? "complete" : isCancelled ? "left" : "cut";
}

function bodyOf(payload: Payload): OriginRequest["body"] {
  return payload.kind === "none"
    ? null
    : payload.kind === "kept"
      ? (payload.bytes as Buffer)
      : (payload.stream as Body);
}

function setUpgrade(headers: HeaderList, protocol: string): void {
  headers.set("Connection", "Upgrade");
  headers.set("Upgrade", protocol);
}
