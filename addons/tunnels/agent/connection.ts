/** One WebSocket from the agent to a tunnel object. It uses `ws`, which needs much less CPU time than Node's own class. */
import type { IncomingMessage } from "node:http";
import WebSocket from "ws";
import { reasonOf } from "../../../client/errors.ts";
import { USER_AGENT } from "../../../client/user-agent.ts";
import type { DurationMs } from "../../../hub-core/base/types.ts";
import { upgradePool } from "../../../infra/agent/outgoing-request.ts";
import { Multiplexer } from "../protocol/multiplexer.ts";
import { DIAL_PATH, GRANT_HEADER, MISSED_PINGS, PING, type TunnelAccess } from "../protocol/protocol.ts";
import type { Application } from "./application.ts";
import { SOCKET_OPTIONS } from "./websocket.ts";

interface Dial {
  readonly access: TunnelAccess;
  readonly token: string | null;
  readonly object: number;
}

/** Longer than the calls with which an object checks the token. */
const OPEN_WITHIN_MS: DurationMs = 10_000;
const FINISH_WITHIN_MS: DurationMs = 2_000;
const MAX_REASON_CHARS = 200;

function dial({ access, token, object }: Dial, query: string): WebSocket {
  const url = `${access.gateway}${DIAL_PATH}?object=${object}&${query}`;
  const authorization = token === null ? {} : { authorization: `Bearer ${token}` };
  return new WebSocket(url, {
    ...SOCKET_OPTIONS,
    headers: { "user-agent": USER_AGENT, [GRANT_HEADER]: access.grant, ...authorization },
    agent: upgradePool(url),
    handshakeTimeout: OPEN_WITHIN_MS,
  });
}

export class Connection {
  readonly streams: Multiplexer;
  /** Resolves to false if the connection ends before it is open. */
  readonly opened: Promise<boolean>;
  /** Resolves with the reason. */
  readonly ended: Promise<string>;
  readonly #socket: WebSocket;
  #pings: NodeJS.Timeout | undefined;
  #end: (reason: string) => void = () => undefined;
  #missed = 0;

  /** Throws if a variable of the forward proxy is invalid. */
  constructor(latest: () => Dial, application: Application) {
    const { access } = latest();
    const socket = dial(latest(), "verbatim");
    const redeem = (ticket: string): WebSocket => dial(latest(), `ticket=${encodeURIComponent(ticket)}`);
    this.#socket = socket;
    this.ended = new Promise((resolve) => (this.#end = resolve));
    this.opened = new Promise((resolve) => {
      socket.once("open", () => resolve(true));
      void this.ended.then(() => resolve(false));
    });
    this.streams = new Multiplexer({
      spare: application.spare,
      send: (message) => socket.send(message),
      defer: setImmediate,
      opened: (stream, head) => application.serve(stream, head, redeem),
    });
    socket.on("open", () => (this.#pings = setInterval(() => this.#ping(), access.ping_ms)));
    socket.on("message", (data, isBinary) => this.#received(data as Buffer, isBinary));
    socket.on("unexpected-response", (_, answer) => this.#refused(answer));
    socket.on("error", (error) => this.close(reasonOf(error)));
    socket.on("close", (_, reason) => this.close(String(reason) || "the connection broke"));
  }

  close(reason: string): void {
    clearInterval(this.#pings);
    this.streams.close();
    this.#end(reason);
    this.#socket.terminate();
  }

  /** Closes after everything that was sent has arrived, because the end of a response may still be on its way. */
  async finish(reason: string): Promise<void> {
    const timer = setTimeout(() => this.close(reason), FINISH_WITHIN_MS);
    this.#socket.close(1000);
    await this.ended;
    clearTimeout(timer);
  }

  /** A half-open connection never fires a close event. */
  #ping(): void {
    if (++this.#missed > MISSED_PINGS) this.close("the gateway stopped responding");
    else this.#socket.send(PING);
  }

  #received({ buffer, byteOffset, length }: Buffer, isBinary: boolean): void {
    this.#missed = 0;
    // After a silence, late requests may still arrive. Their visitors have been sent elsewhere.
    if (!isBinary || this.#socket.readyState !== WebSocket.OPEN) return;
    try {
      this.streams.received(new Uint8Array(buffer, byteOffset, length));
    } catch (error) {
      this.close(`the gateway broke the protocol: ${reasonOf(error)}`);
    }
  }

  /** The gateway says why in one line. Anything else comes from a proxy. */
  #refused(answer: IncomingMessage): void {
    const close = (body: Buffer | undefined): void => {
      const [line = ""] = String(body ?? "").split("\n");
      this.close(`${answer.statusCode} ${line.slice(0, MAX_REASON_CHARS)}`.trim());
    };
    answer.once("data", close).once("close", close);
  }
}
