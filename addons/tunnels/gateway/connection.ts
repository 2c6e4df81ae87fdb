/** An agent's WebSocket, as its tunnel object sees it. */
import type { DurationMs, Millis } from "../../../hub-core/base/types.ts";
import { FRAME } from "../protocol/frames.ts";
import { Multiplexer } from "../protocol/multiplexer.ts";
import { MISSED_PINGS, PONG } from "../protocol/protocol.ts";
import type { SpareWindow } from "../protocol/stream.ts";
import type { Credentials } from "./token-check.ts";

/** The state that is stored with the socket, and so survives hibernation. */
export interface Attachment extends Credentials {
  readonly openedAt: Millis;
  readonly isRetired: boolean;
}

/** Any other text could make the call to an edge fail, which would look like an outage instead of a refusal. */
const TOKEN = /^[!-~]{1,8192}$/;

export class Connection {
  readonly socket: WebSocket;
  readonly streams: Multiplexer;
  readonly #ctx: DurableObjectState;
  #attachment: Attachment;
  #receivedAt: Millis;
  /** The last sign of life that `tick` has seen, and the ticks since. */
  #seen: Millis = 0;
  #missed = 0;

  constructor(socket: WebSocket, ctx: DurableObjectState, spare: SpareWindow) {
    this.socket = socket;
    this.#ctx = ctx;
    this.#attachment = socket.deserializeAttachment() as Attachment;
    this.#receivedAt = this.#attachment.openedAt;
    this.streams = new Multiplexer({
      spare,
      send: (message) => this.#send(message),
      defer: (task) => queueMicrotask(task),
      told: (type, text) => {
        if (type === FRAME.retire) this.#attach({ isRetired: true });
        else if (type === FRAME.token) this.#attach({ token: TOKEN.test(text) ? text : null });
      },
    });
  }

  get attachment(): Attachment {
    return this.#attachment;
  }

  /** Throws if the agent breaks the protocol. */
  received(message: ArrayBuffer): void {
    this.#receivedAt = Date.now();
    this.streams.received(new Uint8Array(message));
  }

  /** The number of pings that are overdue by at least half an interval. */
  overduePings(now: Millis): number {
    const { pingMs } = this.#attachment.grant;
    const silentMs: DurationMs = now - (now - this.#receivedAt < pingMs ? this.#receivedAt : this.#heardAt);
    return Math.max(0, Math.floor(silentMs / pingMs - 0.5));
  }

  /**
   * Call once in each interval of pings while streams are open. Returns false if the connection is dead. It counts ticks
   * instead of time, because a pause of this process or a step of its clock is not the agent's silence.
   */
  tick(): boolean {
    // On a slow uplink, the agent's pings wait behind its data. It must not conclude that the connection is dead.
    if (this.streams.size > 0) this.#send(PONG);
    const heardAt = this.#heardAt;
    this.#missed = heardAt === this.#seen ? this.#missed + 1 : 0;
    this.#seen = heardAt;
    return this.#missed < MISSED_PINGS;
  }

  close(code: number, reason: string): void {
    this.streams.close();
    try {
      // The runtime may list a socket until the other side confirms its close, also after hibernation.
      this.#attach({ isRetired: true });
      this.socket.close(code, reason);
    } catch {
      // The socket is already closed.
    }
  }

  get #heardAt(): Millis {
    const pingedAt = this.#ctx.getWebSocketAutoResponseTimestamp(this.socket)?.getTime() ?? 0;
    return Math.max(this.#receivedAt, pingedAt);
  }

  #attach(change: Partial<Attachment>): void {
    const attachment = { ...this.#attachment, ...change };
    this.socket.serializeAttachment(attachment);
    this.#attachment = attachment;
  }

  #send(message: Uint8Array | string): void {
    try {
      this.socket.send(message);
    } catch {
      // The socket is closing, and its event will end the streams.
    }
  }
}
