/** WebSockets between the owners of a simulated platform. Hubs that stay awake have no other links. */
import type { DurationMs } from "../../../hub-core/base/types.ts";
import type { Owner, Scheduler } from "./scheduler.ts";

export interface Network {
  /** The time of one way. Null if the message is lost. */
  wayMs(from: Owner, to: Owner): DurationMs | null;
  /** The time after which both ends give up a connection that has lost a message. */
  readonly givesUpMs: DurationMs;
}

type Data = string | ArrayBuffer;

/** One end of a `WebSocketPair`. It belongs to the owner that accepts it. */
class Socket extends EventTarget {
  readyState: number = WebSocket.OPEN;
  readonly #scheduler: Scheduler;
  readonly #network: Network;
  #peer: Socket = this;
  #owner: Owner | null = null;
  /** Events that were sent before this end was accepted. */
  readonly #early: (() => void)[] = [];
  /** TCP delivers nothing behind a lost message. */
  #isBroken = false;
  #attachment: unknown = null;

  static pair(scheduler: Scheduler, network: Network): [Socket, Socket] {
    const client = new Socket(scheduler, network);
    const server = new Socket(scheduler, network);
    [client.#peer, server.#peer] = [server, client];
    return [client, server];
  }

  private constructor(scheduler: Scheduler, network: Network) {
    super();
    this.#scheduler = scheduler;
    this.#network = network;
  }

  accept(): void {
    this.#owner = this.#scheduler.owner;
    for (const carry of this.#early.splice(0)) carry();
  }

  send(message: string | Uint8Array): void {
    if (this.readyState !== WebSocket.OPEN) throw new TypeError("the socket is closed");
    const data: Data = typeof message === "string" ? message : new Uint8Array(message).buffer;
    this.#carry(() => this.#peer.#received(data));
  }

  close(): void {
    if (this.readyState !== WebSocket.OPEN) return;
    this.readyState = WebSocket.CLOSED;
    this.#carry(() => this.#peer.#ended());
  }

  serializeAttachment(value: unknown): void {
    this.#attachment = structuredClone(value);
  }

  deserializeAttachment(): unknown {
    return this.#attachment;
  }

  #carry(arrive: () => void): void {
    const from = this.#owner as Owner;
    const to = this.#peer.#owner;
    if (!to) return void this.#peer.#early.push(() => this.#carry(arrive));
    if (this.#isBroken) return;
    const wayMs = this.#network.wayMs(from, to);
    if (wayMs !== null) return void this.#scheduler.after(wayMs, to, arrive);
    for (const end of [this, this.#peer]) {
      end.#isBroken = true;
      this.#scheduler.after(this.#network.givesUpMs, end.#owner as Owner, () => end.#ended());
    }
  }

  #received(data: Data): void {
    if (this.readyState === WebSocket.OPEN) this.dispatchEvent(new MessageEvent("message", { data }));
  }

  #ended(): void {
    if (this.readyState !== WebSocket.OPEN) return;
    this.readyState = WebSocket.CLOSED;
    this.dispatchEvent(new Event("close"));
  }
}

/** Node's `Response` knows neither the status 101 nor `webSocket`. */
const UpgradingResponse = new Proxy(Response, {
  construct(Plain, [body, init]: [BodyInit | null, ResponseInit?]) {
    if (!init?.webSocket) return new Plain(body, init);
    const upgrade = { status: { value: 101 }, ok: { value: false }, webSocket: { value: init.webSocket } };
    return Object.defineProperties(new Plain(null, { ...init, status: 200 }), upgrade);
  },
});

export function provideSockets(scheduler: Scheduler, network: Network): void {
  const WebSocketPair = new Proxy(class {}, { construct: () => Socket.pair(scheduler, network) });
  Object.assign(globalThis, { WebSocketPair, Response: UpgradingResponse });
}
