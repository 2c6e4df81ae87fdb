/** The HTTP/1.1 connections to one origin, and the rule for reusing them. */
import type { Socket } from "node:net";
import type { DurationMs } from "../../../hub-core/base/types.ts";
import { NO_BYTES } from "./body.ts";
import { MessageReader } from "./message-reader.ts";

const MAX_HEAD_BYTES = 128 * 1_024;
const MAX_IDLE = 512;
export const IDLE_MS: DurationMs = 15_000;
/** A safety margin for scheduling delays in this process and in the origin's. */
const MARGIN_MS: DurationMs = 20;
/** A spare connection stays open this many times as long as it takes to open another. */
const SPARE_FACTOR = 20;
const MIN_SPARE_MS: DurationMs = 100;

/** The exchange that currently uses a connection. */
export interface ConnectionUser {
  received(bytes: Buffer): void;
  drained(): void;
  closed(error: Error | null): void;
}

export class Connection {
  readonly socket: Socket;
  readonly reader: MessageReader;
  user: ConnectionUser | null = null;
  /** 0 until it has been in the pool. */
  idleSince = 0;
  #error: Error | null = null;

  constructor(socket: Socket, pool: Pool | null, reader = new MessageReader("response", MAX_HEAD_BYTES)) {
    const closed = (error?: Error | null): void => {
      socket.destroy();
      if (this.user) this.user.closed(this.#error ?? error ?? null);
      else pool?.lost(this);
    };
    this.socket = socket;
    this.reader = reader;
    socket.allowHalfOpen = true;
    // Bytes that nobody asked for, such as a 408, must not become the next response.
    this.receive = (bytes) => (this.user ? this.user.received(bytes) : closed());
    // Node can report a reset as a normal end, which would make a cut body look complete. A write reveals it.
    this.#onEnd = () => void (this.reader.endsWithConnection ? socket.write(NO_BYTES, closed) : closed());
    socket.on("data", this.receive).on("end", this.#onEnd).on("error", closed);
    socket.on("close", () => closed()).on("drain", () => this.user?.drained());
  }

  /** A socket with the option `onread` emits no data, so its owner must call this. */
  readonly receive: (bytes: Buffer) => void;
  readonly #onEnd: () => void;

  outliveWriteErrors(): void {
    outliveWriteErrors(this.socket, (error) => {
      this.#error ??= error;
    });
  }

  /** Gives up the socket after an upgrade. `rest` has already been read from it. */
  detach(rest: Buffer): Socket {
    this.socket.pause().off("data", this.receive).off("end", this.#onEnd).unshift(rest);
    return this.socket;
  }
}

/**
 * An origin may close an idle connection while a request is on its way, and nobody can then tell whether it was processed.
 * So a request that cannot be repeated takes a connection only if the origin is known to keep one open for much longer.
 */
export class Pool {
  /** The longest idle comes first. */
  readonly #idle: Connection[] = [];
  /** For how long the origin has been seen to keep an idle connection. */
  #keptMs: DurationMs = 0;
  /** The quickest response, which is an upper bound of the round trip. */
  #roundTripMs: DurationMs = Infinity;
  #sweep: NodeJS.Timeout | null = null;
  #spareMs: DurationMs = IDLE_MS;
  #spareSweep: NodeJS.Timeout | null = null;
  #mayReuse = true;

  setReuse(mayReuse: boolean): void {
    this.#mayReuse = mayReuse;
    if (!mayReuse) for (const { socket } of this.#idle.splice(0)) socket.destroy();
  }

  take(isRepeatable: boolean, now: number): Connection | undefined {
    const newest = this.#idle.at(-1);
    if (!newest) return undefined;
    this.#keptMs = Math.max(this.#keptMs, now - (this.#idle[0] as Connection).idleSince);
    if (!isRepeatable && now - newest.idleSince + this.#roundTripMs + MARGIN_MS > this.#keptMs / 2) return undefined;
    newest.socket.ref();
    return this.#idle.pop();
  }

  keep(connection: Connection, tookMs: DurationMs, now: number): void {
    this.#roundTripMs = Math.min(this.#roundTripMs, tookMs);
    if (!this.#mayReuse || this.#idle.length >= MAX_IDLE) return void connection.socket.destroy();
    connection.idleSince = now;
    connection.socket.unref().resume();
    this.#idle.push(connection);
    this.#sweep ??= setTimeout(() => this.#closeOld(), IDLE_MS).unref();
    if (!this.#spareSweep) this.#closeSpare(now);
  }

  noteOpened(tookMs: DurationMs): void {
    this.#spareMs = Math.min(this.#spareMs, Math.max(MIN_SPARE_MS, SPARE_FACTOR * tookMs));
  }

  lost(connection: Connection): void {
    const at = this.#idle.indexOf(connection);
    if (at < 0) return;
    this.#idle.splice(at, 1);
    this.noteClosed(performance.now() - connection.idleSince);
  }

  noteClosed(idleMs: DurationMs): void {
    this.#keptMs = Math.min(this.#keptMs, idleMs);
  }

  /**
   * Apache with PHP and other forking servers give each open connection a worker, so the idle ones after a burst lock out
   * further requests and checks. The oldest stays, because it shows for how long the origin keeps a connection.
   */
  #closeSpare(now: number): void {
    this.#spareSweep = null;
    for (let spare = this.#idle[1]; spare && !this.#spareSweep; spare = this.#idle[1]) {
      const leftMs = Math.ceil(spare.idleSince + this.#spareMs - now);
      if (leftMs > 0) this.#spareSweep = setTimeout(() => this.#closeSpare(performance.now()), leftMs).unref();
      else this.#idle.splice(1, 1)[0]?.socket.destroy();
    }
  }

  #closeOld(): void {
    const now = performance.now();
    while (this.#idle[0] && now - this.#idle[0].idleSince >= IDLE_MS) this.#idle.shift()?.socket.destroy();
    if (this.#idle.length > 0) this.#sweep?.refresh();
    else this.#sweep = null;
  }
}

/** An origin may respond and close during an upload. After the failed write, Node would discard the unread response. */
export function outliveWriteErrors(socket: Socket, failed: (error: Error) => void): void {
  if (Object.hasOwn(socket, "_write")) return;
  const { _write, _writev } = socket;
  const noting = (done: () => void) => (error?: Error | null) => {
    if (error) failed(error);
    done();
  };
  socket._write = (chunk, encoding, done) => _write.call(socket, chunk, encoding, noting(done));
  socket._writev = (chunks, done) => _writev?.call(socket, chunks, noting(done));
}
