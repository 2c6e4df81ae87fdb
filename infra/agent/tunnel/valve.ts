/**
 * Pauses a response before undici reads it. undici's own pause is unsafe: if the connection ends meanwhile, an assertion
 * fails in an event handler, which ends the process.
 */
import type { Socket } from "node:net";

export class Valve {
  /** undici parses what it has read at once, so its callbacks belong to the connection that was read last. */
  static current: Valve;
  readonly #socket: Socket;
  #holder: object | null = null;

  constructor(socket: Socket) {
    this.#socket = socket;
    const read = socket.read.bind(socket);
    socket.read = (size) => {
      // With a size of 0, Node only fills the socket's buffer up to its limit.
      if (size === 0) return read(0);
      Valve.current = this;
      return this.#holder ? null : read(size);
    };
  }

  /** True if the connection broke during a pause, which drops the bytes that were waiting. */
  get hasLostBytes(): boolean {
    return this.#holder !== null && this.#socket.errored !== null;
  }

  close(holder: object): void {
    this.#holder = holder;
  }

  /** Does nothing if the connection already carries another response. */
  open(holder: object): void {
    if (this.#holder !== holder) return;
    this.#holder = null;
    process.nextTick(() => this.#socket.destroyed || this.#socket.emit("readable"));
  }
}
