/**
 * The Durable Object in which an agent's connections end. It gives each request to one of them. Without an open stream it
 * has no timer, so it hibernates.
 */
import { DurableObject } from "cloudflare:workers";
import type { Log } from "../../../hub-core/base/telemetry/log-events.ts";
import type { DurationMs, Millis } from "../../../hub-core/base/types.ts";
import { consoleLog, logLevelOf } from "../../../lib/logs/log.ts";
import { within } from "../../../lib/waits.ts";
import { MAX_CONNECTIONS, MAX_STREAMS, SPARE_WINDOW } from "../protocol/limits.ts";
import { type Fault, MISSED_PINGS, PING, PONG, TOKEN_REFUSED } from "../protocol/protocol.ts";
import { spareWindow } from "../protocol/stream.ts";
import { ANY_ENDPOINT, CALL_HEADER, callOf, faultResponse } from "./calls.ts";
import { type Attachment, Connection } from "./connection.ts";
import type { TunnelEnv } from "./env.ts";
import { exchange } from "./exchange.ts";
import { type Notes, notesOf } from "./notes.ts";
import { ReturnWait } from "./return-wait.ts";
import { acceptSiteLink } from "./site-link.ts";
import { type Credentials, checkToken, type TokenVerdict } from "./token-check.ts";
import { TICKET_HEADER, VisitorSockets } from "./visitor-sockets.ts";

const CREDENTIALS_HEADER = "x-mpreg-credentials";
/** While requests arrive, tokens are checked in the background at this interval. */
const CHECK_EVERY_MS: DurationMs = 4_000;
/** After this time, a request waits for the check, so that a revoked agent gets none. */
const TRUSTED_MS: DurationMs = 5_000;
const CHECK_WAIT_MS: DurationMs = 1_000;
/** The key of the time of the latest grant whose token was refused. */
const REFUSED_UP_TO = "refused-up-to";
/** The key that is set while the object has connections. If it has none at its start, a restart has closed them. */
const CONNECTED = "connected";
/** Close codes from the IANA registry. */
const CLOSE = { normal: 1000, goingAway: 1001, protocolError: 1002 };

const returnWait = new ReturnWait();

/** A visitor's request always has `CALL_HEADER`, so it cannot pose as this one. */
export function dialRequest(credentials: Credentials): Request {
  const headers = { upgrade: "websocket", [CREDENTIALS_HEADER]: encodeURIComponent(JSON.stringify(credentials)) };
  return new Request("https://tunnel/", { headers });
}

export class TunnelObject extends DurableObject<TunnelEnv> {
  readonly #connections = new Map<WebSocket, Connection>();
  readonly #spare = spareWindow();
  readonly #log: Log;
  readonly #notes: Notes;
  readonly #sockets = new VisitorSockets(
    () => this.env.TUNNEL.get(this.ctx.id),
    (reason) => {
      const [first] = this.#connections.values();
      this.#log("warn", "websocket_cut", { cluster_id: first?.attachment.grant.clusterId ?? "", reason });
    },
  );
  #refusedUpTo: Millis = 0;
  #watch: ReturnType<typeof setInterval> | null = null;
  #check: Promise<void> | null = null;
  #checkedAt: Millis = 0;
  /** True if no edge has answered the last check. Visitors then do not wait for the next. */
  #isCutOff = false;
  /** Set while the agent is expected back after a restart. */
  #returning: { readonly over: Promise<unknown>; readonly end: () => void } | null = null;

  constructor(ctx: DurableObjectState, env: TunnelEnv) {
    super(ctx, env);
    this.#log = consoleLog(logLevelOf(env.MPREG_LOG_LEVEL), { node_id: "tunnel", region: "-", hub_tier: "tunnel" });
    ctx.setWebSocketAutoResponse(new WebSocketRequestResponsePair(PING, PONG));
    for (const socket of ctx.getWebSockets()) this.#adopt(socket);
    const [first] = this.#connections.values();
    if (first) this.#log("debug", "tunnel_woken", { cluster_id: first.attachment.grant.clusterId });
    this.#notes = notesOf(ctx, env.DISK);
    void ctx.blockConcurrencyWhile(async () => {
      this.#refusedUpTo = await this.#notes.get(REFUSED_UP_TO);
      if (first || (await this.#notes.get(CONNECTED)) === 0) return;
      this.#notes.set(CONNECTED, 0);
      this.#expectReturn();
    });
  }

  override async fetch(request: Request): Promise<Response> {
    const { headers } = request;
    const text = headers.get(CALL_HEADER);
    if (text === null) {
      const ticket = headers.get(TICKET_HEADER);
      if (ticket !== null) return this.#sockets.redeem(ticket);
      return this.#accept(JSON.parse(decodeURIComponent(headers.get(CREDENTIALS_HEADER) ?? "")));
    }
    const call = callOf(text);
    if (call.endpoint === ANY_ENDPOINT) return acceptSiteLink(this.#spare, (use) => this.#admit(use));
    const answer = await this.#admit(({ streams }) => exchange(request, call, streams, this.#sockets));
    return typeof answer === "string" ? faultResponse(answer) : answer;
  }

  /** `use` must open its stream at once, or several requests could take the last place. */
  async #admit<T>(use: (connection: Connection) => T | Promise<T>): Promise<T | Fault> {
    if (this.#returning) await this.#returning.over;
    const check = this.#checkIfDue();
    if (check && !this.#isCutOff && this.#sinceCheckMs >= TRUSTED_MS)
      this.#isCutOff = (await within(CHECK_WAIT_MS, check)) === null || this.#isCutOff;
    const connection = this.#choose();
    if (!connection) return "closed";
    if (this.#streams >= MAX_STREAMS) {
      this.#log("warn", "tunnel_full", { cluster_id: connection.attachment.grant.clusterId, limit: MAX_STREAMS });
      return "full";
    }
    this.#watch ??= setInterval(() => this.#tick(), connection.attachment.grant.pingMs);
    return use(connection);
  }

  override webSocketMessage(socket: WebSocket, message: ArrayBuffer | string): void {
    try {
      if (typeof message !== "string") this.#connections.get(socket)?.received(message);
    } catch (error) {
      this.#close(socket, CLOSE.protocolError, `the agent broke the protocol: ${(error as Error).name}`);
    }
  }

  override webSocketClose(socket: WebSocket): void {
    this.#close(socket, CLOSE.normal, "");
  }

  override webSocketError(socket: WebSocket): void {
    this.#close(socket, CLOSE.normal, "");
  }

  async #accept(credentials: Credentials): Promise<Response> {
    const verdict = await checkToken(credentials);
    if (verdict === "refused") this.#remember(credentials);
    // Without an edge the grant is enough, unless it may belong to a token that an edge has refused before.
    const isOutdated = verdict === "unknown" && credentials.grant.grantedAt <= this.#refusedUpTo;
    if (verdict === "refused" || isOutdated) return new Response("The token was refused.\n", { status: 401 });
    const now = Date.now();
    if (this.#connections.size >= MAX_CONNECTIONS)
      for (const [socket, connection] of this.#connections)
        if (connection.overduePings(now) >= MISSED_PINGS) this.#close(socket, CLOSE.goingAway, "the agent is silent");
    if (this.#connections.size >= MAX_CONNECTIONS)
      return new Response(`A tunnel object has at most ${MAX_CONNECTIONS} connections.\n`, { status: 429 });
    const { 0: client, 1: server } = new WebSocketPair();
    this.ctx.acceptWebSocket(server);
    server.serializeAttachment({ ...credentials, openedAt: now, isRetired: false } satisfies Attachment);
    this.#adopt(server);
    if (this.#connections.size === 1) this.#notes.set(CONNECTED, 1);
    this.#returning?.end();
    return new Response(null, { status: 101, webSocket: client });
  }

  #expectReturn(): void {
    const { promise, resolve } = Promise.withResolvers<void>();
    const waitMs = returnWait.lengthAt(Date.now(), Boolean(this.env.MPREG_SELF_HOSTED));
    this.#returning = { over: within(waitMs, promise).then(() => (this.#returning = null)), end: resolve };
  }

  #adopt(socket: WebSocket): void {
    this.#connections.set(socket, new Connection(socket, this.ctx, this.#spare));
  }

  /**
   * Prefers connections whose pings are on time, and then the one with the least bulk data, so that small requests do not
   * queue behind a download. They otherwise share one connection, and with it their messages.
   */
  #choose(): Connection | null {
    const now = Date.now();
    let best: Connection | null = null;
    let least = Infinity;
    for (const connection of this.#connections.values()) {
      const overdue = connection.overduePings(now);
      if (connection.attachment.isRetired || overdue >= MISSED_PINGS - 1) continue;
      const cost = overdue * (SPARE_WINDOW + 1) + connection.streams.bulk;
      if (cost === 0) return connection;
      if (cost < least) [best, least] = [connection, cost];
    }
    return best;
  }

  get #streams(): number {
    let count = 0;
    for (const { streams } of this.#connections.values()) count += streams.size;
    return count;
  }

  #tick(): void {
    for (const [socket, connection] of this.#connections)
      if (!connection.tick()) this.#close(socket, CLOSE.goingAway, "the agent is silent");
    if (this.#streams > 0) return void this.#checkIfDue();
    if (this.#watch !== null) clearInterval(this.#watch);
    this.#watch = null;
  }

  /** A clock that was set back also makes a check due. */
  get #sinceCheckMs(): DurationMs {
    return Math.abs(Date.now() - this.#checkedAt);
  }

  /** Returns the check that is running, if any. */
  #checkIfDue(): Promise<void> | null {
    if (this.#sinceCheckMs >= CHECK_EVERY_MS) this.#check ??= this.#checkTokens().finally(() => (this.#check = null));
    return this.#check;
  }

  async #checkTokens(): Promise<void> {
    const all = await this.#verdicts([...this.#connections.values()]);
    // The agent may have renewed its token meanwhile. It gets only one more check, or it could escape by renewing forever.
    const again = await this.#verdicts([...all].flatMap(([one, verdict]) => (verdict === "refused" ? [one] : [])));
    for (const [{ socket, attachment }, verdict] of again) {
      if (verdict === "accepted") continue;
      this.#remember(attachment);
      this.#close(socket, TOKEN_REFUSED, "the token was refused");
    }
    this.#isCutOff = [...all.values()].includes("unknown");
    this.#checkedAt = Date.now();
  }

  /** Connections with the same token share one call. */
  async #verdicts(connections: readonly Connection[]): Promise<Map<Connection, TokenVerdict>> {
    const verdicts = new Map<Connection, TokenVerdict>();
    const checks = Array.from(Map.groupBy(connections, ({ attachment }) => attachment.token).values(), async (same) => {
      const verdict = await checkToken((same.at(-1) as Connection).attachment);
      for (const connection of same) verdicts.set(connection, verdict);
    });
    await Promise.all(checks);
    return verdicts;
  }

  #remember({ grant }: Credentials): void {
    if (grant.grantedAt <= this.#refusedUpTo) return;
    this.#refusedUpTo = grant.grantedAt;
    this.#notes.set(REFUSED_UP_TO, grant.grantedAt);
  }

  #close(socket: WebSocket, code: number, reason: string): void {
    const connection = this.#connections.get(socket);
    if (!connection) return;
    this.#connections.delete(socket);
    if (this.#connections.size === 0) this.#notes.set(CONNECTED, 0);
    connection.close(code, reason);
    if (reason !== "")
      this.#log("warn", "tunnel_closed", { cluster_id: connection.attachment.grant.clusterId, reason });
  }
}
