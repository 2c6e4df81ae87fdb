/**
 * The transports of a hub's peer links: accepted WebSockets (which can hibernate), dialled WebSockets (which do not), and
 * links over HTTP POST for hubs that are configured to hibernate.
 */
import type { ErrorCode, StatusOf } from "../../hub-core/base/error-codes.ts";
import type { Metrics } from "../../hub-core/base/telemetry/metrics.ts";
import { type PeerRefusal, refusePeer } from "../../hub-core/base/telemetry/peer-refusal.ts";
import type { DurationMs, HubId, HubIdentity } from "../../hub-core/base/types.ts";
import type { HubEvent, LinkFrame, LinkId, PeerProof } from "../../hub-core/hub/contract.ts";
import { bearerToken } from "../../lib/http/bearer-token.ts";
import type { Log } from "../../lib/logs/index.ts";
import type { AcceptSocket } from "../accept-socket.ts";
import type { AwakeTime } from "../awake-time.ts";
import { type Dialled, type Dialler, dial } from "./dial.ts";
import { PACED, PacedSocket } from "./paced-socket.ts";
import { PEER_TOKEN_HEADER, type PeerClaims, type PeerTokens, type Verified } from "./peer-token.ts";
import { LINK_HEADER, PostedLink, SESSION_HEADER } from "./posted-link.ts";
import type { ReplayGuard } from "./replay-guard.ts";
import { closeQuietly, SocketTable } from "./socket-table.ts";

export interface PeerRoute {
  readonly url: string;
  readonly through: Dialler;
}

export interface PeerLinksOptions {
  readonly accept: AcceptSocket;
  readonly tokens: PeerTokens;
  readonly guard: ReplayGuard;
  /** Persists an accepted token's id, so that it cannot be replayed after a restart. */
  readonly remember: (claims: PeerClaims) => void;
  /** Returns the URL and transport for a peer, or null if its address cannot be dialled. */
  readonly reach: (peer: HubIdentity) => PeerRoute | null;
  /** Like `reach`, but by hub id. Returns null if the hub is not in the federation file. */
  readonly reachNamed: (peer: HubId) => PeerRoute | null;
  /** Use links over HTTP POST with peers that support them. */
  readonly posts: boolean;
  readonly awake: AwakeTime;
  readonly maxSockets: number;
  readonly maxFrameBytes: number;
  readonly metrics: Metrics;
  readonly log: Log;
  readonly emit: (event: HubEvent) => void;
  /** Takes the frames of a WebSocket message, which may wait for others. */
  readonly receive: (frames: readonly LinkFrame[]) => void;
}

/** State stored with the socket, so that it survives hibernation. */
interface Attachment {
  readonly peer: HubId;
  readonly proof: PeerProof;
  readonly isPaced: boolean;
}

type Transport = WebSocket | PacedSocket | PostedLink;

/** The pauses between the attempts to replace a dialled WebSocket with a link over HTTP POST. Each doubles the last. */
const FIRST_RETURN_MS: DurationMs = 1_000;
const LONGEST_RETURN_MS: DurationMs = 30_000;

export class PeerLinks {
  readonly #o: PeerLinksOptions;
  readonly #sockets = new SocketTable<Transport>();
  readonly #paced = new WeakMap<Transport, PacedSocket>();
  /** Links over HTTP POST, by session id. */
  readonly #posted = new Map<string, PostedLink>();
  /** For each dialled socket, the function that stops counting it as awake time, and ends `#returnToPosts`. */
  readonly #dialled = new Map<Transport, () => void>();
  /** Dials in progress, by peer. */
  readonly #dialling = new Map<HubId, AbortController>();

  constructor(options: PeerLinksOptions) {
    this.#o = options;
  }

  /** Returns the peers whose sockets are still open after hibernation. */
  static peersOf(sockets: readonly WebSocket[]): HubId[] {
    return sockets
      .filter(({ readyState }) => readyState === WebSocket.OPEN)
      .flatMap((socket) => (socket.deserializeAttachment() as Partial<Attachment> | null)?.peer ?? []);
  }

  /** Restores the link of a socket that survived hibernation. */
  adopt(socket: WebSocket): void {
    const attachment = socket.deserializeAttachment() as Attachment | null;
    if (attachment)
      this.#opened(this.#transportOf(socket, attachment.isPaced), attachment.peer, "in", attachment.proof);
    else closeQuietly(socket, 1011, "unknown peer");
  }

  /** True while a dialled WebSocket prevents the object from hibernating. */
  get pinned(): boolean {
    return this.#dialled.size > 0;
  }

  /** Handles a peer's request to open a link or to deliver frames. An unauthenticated dial gets 401. */
  accept(request: Request): Promise<Response> {
    this.#o.metrics.count("federation_peer_requests_total");
    const purpose = request.headers.get(LINK_HEADER);
    const isOpening = request.method === "POST" ? purpose === "open" : purpose !== "burst";
    return this.#o.awake.during(isOpening ? this.#acceptLink(request) : this.#acceptFrames(request));
  }

  async #acceptFrames(request: Request): Promise<Response> {
    const link = this.#posted.get(bearerToken(request.headers.get("authorization")) ?? "");
    if (!link) return refusal(410, "link_unknown", {});
    if (request.method !== "POST") return acceptBurst(link, request);
    return link.posted(await request.arrayBuffer(), request.headers) ?? refusal(400, "invalid_frames", {});
  }

  async #acceptLink(request: Request): Promise<Response> {
    const authenticated = await this.#authenticate(request);
    if (!authenticated.ok) {
      this.#refuse(authenticated.reason, null);
      return refusal(401, "unauthenticated", { "www-authenticate": 'Bearer realm="mpreg-peer"' });
    }
    const route = request.method === "POST" ? this.#o.reachNamed(authenticated.claims.from) : null;
    if (!route && !isUpgrade(request)) return upgradeRequired();
    if (this.#sockets.size >= this.#o.maxSockets) {
      this.#o.metrics.count("federation_links_refused_total", 1, { reason: "flood" });
      return refusal(503, "too_many_links", { "retry-after": "5" });
    }
    const { from, jti, region, tier } = authenticated.claims;
    const answer = await this.#o.tokens.issue(from, crypto.randomUUID(), Date.now(), jti);
    const proof = { region, tier };
    if (route) {
      const session = crypto.randomUUID();
      const link = this.#openPosted(session, route, "them");
      const response = link.opened(() => this.#opened(link, from, "in", proof));
      response.headers.set(PEER_TOKEN_HEADER, answer.token);
      response.headers.set(SESSION_HEADER, session);
      return response;
    }
    const { 0: client, 1: server } = new WebSocketPair();
    this.#o.accept(server);
    const isPaced = request.headers.get(LINK_HEADER) === PACED;
    server.serializeAttachment({ peer: from, proof, isPaced } satisfies Attachment);
    this.#opened(this.#transportOf(server, isPaced), from, "in", proof);
    const headers = { [PEER_TOKEN_HEADER]: answer.token, ...(isPaced && { [LINK_HEADER]: PACED }) };
    return new Response(null, { status: 101, webSocket: client, headers });
  }

  /** A hub of 0.6.0 sends and expects one frame in each message. */
  #transportOf(socket: WebSocket, isPaced: boolean): Transport {
    if (!isPaced) return socket;
    const paced = new PacedSocket(socket, Date.now);
    this.#paced.set(socket, paced);
    return paced;
  }

  #openPosted(session: string, route: PeerRoute, dialler: "us" | "them"): PostedLink {
    const link: PostedLink = new PostedLink(
      {
        ...route,
        session,
        awake: this.#o.awake,
        received: (frames, mayWait) => {
          const open = this.#sockets.find(link);
          if (open) this.#receivedFrames(open.link, frames, mayWait);
        },
        countSocketMessage: () => this.#o.metrics.count("federation_socket_messages_total"),
        over: () => {
          this.#posted.delete(session);
          this.ended(link);
        },
      },
      dialler,
    );
    this.#posted.set(session, link);
    return link;
  }

  /**
   * Emits exactly one `link-opened` or `dial-failed` event, unless a later dial to the same peer supersedes this one.
   * The hub redials when an attempt may be stuck in a partition that has since healed.
   */
  async dial(peer: HubIdentity, timeoutMs: DurationMs): Promise<void> {
    const route = this.#o.reach(peer);
    if (!route) {
      this.#o.log("warn", "peer_address_invalid", { peer: peer.hubId, address: peer.address });
      this.#o.emit({ kind: "dial-failed", peer: peer.hubId, reason: "unreachable" });
      return;
    }
    this.#dialling.get(peer.hubId)?.abort();
    const attempt = new AbortController();
    this.#dialling.set(peer.hubId, attempt);
    const { tokens, posts, awake } = this.#o;
    const outcome = await awake.during(dial({ peer: peer.hubId, timeoutMs, tokens, attempt, posts, ...route }));
    if (this.#dialling.get(peer.hubId) !== attempt) {
      if (outcome.kind === "open") closeQuietly(outcome.socket, 1000, "superseded by a newer dial");
      if (outcome.kind === "posted") this.#openPosted(outcome.session, route, "us").close();
      return;
    }
    this.#dialling.delete(peer.hubId);
    if (outcome.kind === "refused") {
      this.#refuse(outcome.reason, peer.hubId);
      this.#o.emit({ kind: "dial-failed", peer: peer.hubId, reason: "unauthorized" });
      return;
    }
    if (outcome.kind === "failed") {
      this.#o.log("debug", "dial_failed", { peer: peer.hubId, reason: outcome.reason, detail: outcome.detail });
      this.#o.emit({ kind: "dial-failed", peer: peer.hubId, reason: outcome.reason });
      return;
    }
    if (outcome.kind === "posted") return this.#adoptPosted(outcome, peer.hubId, route);
    const { socket, proof } = outcome;
    const transport = this.#transportOf(socket, outcome.isPaced);
    const release = awake.hold();
    const stopReturning = posts ? this.#returnToPosts(peer.hubId, route, timeoutMs) : null;
    this.#dialled.set(transport, () => {
      stopReturning?.();
      release();
    });
    socket.addEventListener("message", (event) => this.received(socket, event.data));
    socket.addEventListener("close", () => this.ended(socket));
    socket.addEventListener("error", () => this.ended(socket));
    this.#opened(transport, peer.hubId, "out", proof);
  }

  #adoptPosted({ session, proof, firstBatch }: Dialled & { kind: "posted" }, peer: HubId, route: PeerRoute): void {
    const link = this.#openPosted(session, route, "us");
    this.#opened(link, peer, "out", proof);
    link.deliver(firstBatch);
  }

  /**
   * Tries to open a link over HTTP POST beside a dialled WebSocket, until the returned function is called. The hub then
   * keeps the newer link and closes the socket (LINK-4). The timer costs nothing, because the socket keeps the object awake.
   */
  #returnToPosts(peer: HubId, route: PeerRoute, timeoutMs: DurationMs): () => void {
    const { tokens, awake } = this.#o;
    let timer: ReturnType<typeof setTimeout>;
    let isOver = false;
    const tryAfter = (pauseMs: DurationMs): void => {
      timer = setTimeout(async () => {
        const attempt = new AbortController();
        const outcome = await awake.during(dial({ peer, timeoutMs, tokens, attempt, posts: "only", ...route }));
        // A link that fails its handshake leaves the socket in use, so only the socket's end stops the attempts.
        if (!isOver) tryAfter(outcome.kind === "posted" ? LONGEST_RETURN_MS : Math.min(2 * pauseMs, LONGEST_RETURN_MS));
        if (outcome.kind !== "posted") return;
        if (isOver) this.#openPosted(outcome.session, route, "us").close();
        else this.#adoptPosted(outcome, peer, route);
      }, pauseMs);
    };
    tryAfter(FIRST_RETURN_MS);
    return () => {
      isOver = true;
      clearTimeout(timer);
    };
  }

  send(link: LinkId, bytes: Uint8Array<ArrayBuffer>): void {
    if (!this.#sockets.send(link, bytes)) this.#lost(link);
  }

  close(link: LinkId, code: number, reason: string): void {
    this.#release(this.#sockets.close(link, code, reason));
  }

  /**
   * Handles a WebSocket message from a peer. Closes the link if the peer sends a text message or an oversized frame.
   */
  received(socket: WebSocket, data: unknown): void {
    this.#o.metrics.count("federation_socket_messages_total");
    const paced = this.#paced.get(socket);
    const open = this.#sockets.find(paced ?? socket);
    if (!open) return;
    if (!(data instanceof ArrayBuffer)) return this.#expel(open.link, "text", 1003, "binary frames only");
    const frames = paced ? paced.receive(data) : [new Uint8Array(data)];
    if (!frames) this.#expel(open.link, "undecodable", 1002, "not a batch of frames");
    else if (frames.length > 0) this.#receivedFrames(open.link, frames, true);
  }

  #receivedFrames(link: LinkId, all: readonly Uint8Array[], mayWait: boolean): void {
    const frames = all.map((bytes) => ({ link, bytes }));
    if (all.some(({ length }) => length > this.#o.maxFrameBytes))
      this.#expel(link, "oversize", 1009, "frame over the limit");
    else if (mayWait) this.#o.receive(frames);
    else if (frames[0]) this.#o.emit({ kind: "frame", ...frames[0], following: frames.slice(1) });
  }

  ended(socket: WebSocket | PostedLink): void {
    const transport = this.#paced.get(socket) ?? socket;
    const open = this.#sockets.ended(transport);
    this.#release(transport);
    // Close our side too, because the platform does not always complete the closing handshake.
    closeQuietly(socket, 1000, "");
    if (open) this.#o.emit({ kind: "link-closed", link: open.link });
  }

  #release(socket: Transport | undefined): void {
    if (!socket) return;
    this.#dialled.get(socket)?.();
    this.#dialled.delete(socket);
  }

  #opened(socket: Transport, peer: HubId, direction: "out" | "in", proof: PeerProof): void {
    const { link } = this.#sockets.add(socket, peer, direction);
    this.#o.emit({ kind: "link-opened", link, peer, direction, ...(proof && { proof }) });
  }

  #expel(link: LinkId, reason: string, code: number, closeReason: string): void {
    this.#o.metrics.count("federation_frames_rejected_total", 1, { reason });
    this.close(link, code, closeReason);
    this.#o.emit({ kind: "link-closed", link });
  }

  #lost(link: LinkId): void {
    this.close(link, 1011, "cannot send");
    this.#o.emit({ kind: "link-closed", link });
  }

  async #authenticate(request: Request): Promise<Verified> {
    const token = bearerToken(request.headers.get("authorization"));
    if (token === null) return { ok: false, reason: "unauthenticated" };
    const now = Date.now();
    const verified = await this.#o.tokens.verify(token, now);
    if (!verified.ok) return verified;
    const { claims } = verified;
    // A response token cannot open a link, and a dial token is valid only once.
    const isFresh = claims.answers === null && this.#o.guard.accept(claims.jti, claims.acceptableUntil, now);
    if (!isFresh) return { ok: false, reason: "replayed" };
    this.#o.remember(claims);
    return verified;
  }

  /** `peer` is null if the caller could not be identified. */
  #refuse(reason: PeerRefusal, peer: HubId | null): void {
    refusePeer(reason, { peer }, this.#o.metrics, this.#o.log);
  }
}

/**
 * Accepts a temporary WebSocket for a busy HTTP link. The socket must not hibernate, because the link's state exists
 * only in memory.
 */
function acceptBurst(link: PostedLink, request: Request): Response {
  if (!isUpgrade(request)) return upgradeRequired();
  const { 0: client, 1: server } = new WebSocketPair();
  link.attach(server);
  return new Response(null, { status: 101, webSocket: client });
}

function isUpgrade({ headers }: Request): boolean {
  return headers.get("upgrade")?.toLowerCase() === "websocket";
}

function upgradeRequired(): Response {
  return refusal(426, "upgrade_required", { upgrade: "websocket" });
}

function refusal<Code extends ErrorCode>(
  status: StatusOf<Code>,
  code: Code,
  headers: Record<string, string>,
): Response {
  return Response.json({ code }, { status, headers });
}
