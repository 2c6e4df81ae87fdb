/** A client's HTTP/1.1 connection. Its requests are handled one after the other. */
import type { Socket } from "node:net";
import { Body, NO_BYTES } from "./body.ts";
import { breakOff } from "./break-off.ts";
import { type Channel, type Handler, Incoming, STATUS_CODES } from "./incoming.ts";
import { allowsBody, type Head, MalformedMessage, MessageReader, type MessageReceiver } from "./message-reader.ts";
import { batchWrites, writeStreamed, writeWhole } from "./message-writer.ts";
import { type AnswerHead, EARLY_HEADER, type OriginAnswer } from "./messages.ts";
import { UnreadOutput } from "./sweep.ts";
import { splice } from "./upgraded.ts";

export const MAX_HEAD_BYTES = 128 * 1_024;
/** Buffer limit for pipelined requests. */
const MAX_EARLY_BYTES = 65_536;
/** Longer than the idle time of Caddy and of common clients, so that they close a connection first. */
export const KEEP_ALIVE_MS = 180_000;
/** For a whole head, for a pause in a body, and for an upload that continues after its response. */
const SLOW_MS = 60_000;
/** When the server closes, a request may already be on its way. */
const LAST_CALL_MS = 250;

export class Http1Channel implements Channel, MessageReceiver {
  readonly address: string;
  readonly #socket: Socket;
  readonly #handler: Handler;
  readonly #reader = new MessageReader("request", MAX_HEAD_BYTES);
  readonly #onData = (bytes: Buffer): void => this.#received(bytes);
  /** The request whose response is not complete yet. */
  #incoming: Incoming | null = null;
  #upload: Body | null = null;
  #download: Body | null = null;
  /** Bytes that wait for the end of the current response. */
  #early = NO_BYTES;
  #isReading = false;
  #isHttp10 = false;
  #isLast = false;
  #isUpgraded = false;
  /** Sweeps of the server add to this, so that a request needs no timer. */
  #waitedMs = 0;
  readonly #unread = new UnreadOutput();

  constructor(socket: Socket, address: string, handler: Handler) {
    this.address = address;
    this.#socket = socket;
    this.#handler = handler;
  }

  /** `first` has shown that the client speaks HTTP/1.1. */
  start(first: Buffer): void {
    const socket = this.#socket;
    socket.allowHalfOpen = true;
    socket.on("data", this.#onData);
    socket.on("drain", () => (this.#download ? this.#download.resume() : this.#readEarly()));
    // As in nginx, a client that closes its side has left.
    socket.on("end", () => this.#isUpgraded || (this.#incoming ? socket.destroy() : socket.end()));
    socket.on("close", () => this.#incoming?.finish(this.#isUpgraded));
    this.#received(first);
  }

  #received(bytes: Buffer): void {
    if (this.#socket.writableEnded) return;
    if (this.#upload ? this.#incoming : this.#reader.headBytes === 0) this.#waitedMs = 0;
    this.#early = this.#early.length === 0 ? bytes : Buffer.concat([this.#early, bytes]);
    this.#readEarly();
  }

  #readEarly(): void {
    if (this.#isReading || this.#isUpgraded) return;
    const socket = this.#socket;
    this.#isReading = true;
    try {
      while (
        this.#early.length > 0 &&
        socket.writable &&
        (this.#upload || !(this.#incoming || socket.writableNeedDrain))
      ) {
        const before = this.#incoming;
        const rest = this.#reader.read(this.#early, this);
        const upload = this.#upload;
        this.#early = rest ?? NO_BYTES;
        if (rest) {
          this.#upload = null;
          upload?.end(this.#reader.trailers);
        }
        if (!before) void this.#incoming?.runWith(this.#handler);
      }
    } catch (error) {
      this.#refuse(error instanceof MalformedMessage && error.isHeadTooLarge ? 431 : 400, (error as Error).message);
    }
    this.#isReading = false;
    if (this.#early.length > MAX_EARLY_BYTES) socket.pause();
    else if (socket.isPaused() && !this.#upload?.isPaused) socket.resume();
  }

  head(head: Head): void {
    this.#isHttp10 = head.isHttp10;
    this.#upload = head.hasBody ? new Body(this.#socket) : null;
    this.#incoming = new Incoming(head, this.#upload, this);
  }

  body(bytes: Buffer): void {
    this.#upload?.push(bytes);
  }

  interim(head: AnswerHead): void {
    if (!this.#isHttp10 && !this.#socket.writableNeedDrain) this.#socket.write(`${linesOf(head)}\r\n`, "latin1");
  }

  respond(answer: OriginAnswer): void {
    const { status, headers, body } = answer;
    const { method, awaitsContinue } = this.#incoming as Incoming;
    const socket = this.#socket;
    if (answer.socket) {
      this.#isUpgraded = true;
      socket.write(`${linesOf(answer)}\r\n`, "latin1");
      socket.pause().off("data", this.#onData).unshift(this.#early);
      this.#early = NO_BYTES;
      return splice(socket, answer.socket);
    }
    const hasBody = method !== "HEAD" && allowsBody(status);
    const length = hasBody ? headers.get("content-length") : "0";
    const framing = length !== null ? Number(length) : this.#isHttp10 ? "until-close" : "chunked";
    // Without `100 Continue`, the next bytes could be either the body or another request.
    const isLast =
      this.#isLast || !this.#reader.keepAlive || framing === "until-close" || (awaitsContinue && this.#upload !== null);
    const connection = isLast ? "Connection: close\r\n" : this.#isHttp10 ? "Connection: keep-alive\r\n" : "";
    const head = `${linesOf(answer)}${framing === "chunked" ? "Transfer-Encoding: chunked\r\n" : ""}${connection}\r\n`;
    const whole = hasBody ? body.whole : NO_BYTES;
    if (whole?.length === framing) {
      batchWrites(socket);
      writeWhole(socket, head, whole);
      return this.#answered(isLast);
    }
    this.#download = body;
    writeStreamed(socket, head, body, framing, (error) => {
      if (!error) return this.#answered(isLast);
      // Only a reset shows that a body without framing is incomplete.
      if (framing === "until-close") breakOff(socket);
      else this.breakOff();
    });
  }

  #answered(isLast: boolean): void {
    this.#finish(true);
    if (!isLast) this.#readEarly();
    else if (this.#upload || this.#early.length > 0) this.#linger();
    else this.#socket.destroySoon();
  }

  #finish(isComplete: boolean): void {
    const incoming = this.#incoming;
    this.#incoming = null;
    this.#download = null;
    this.#waitedMs = 0;
    incoming?.finish(isComplete);
  }

  /** Keeps discarding input, because a reset could destroy a response that the client has not read. */
  #linger(): void {
    this.#early = NO_BYTES;
    this.#socket.end().resume();
  }

  breakOff(): void {
    this.#socket.destroySoon();
    this.#finish(false);
  }

  #refuse(status: number, reason: string): void {
    if (this.#incoming ? this.#incoming.isAnswered : this.#upload) return this.breakOff();
    const text = `${STATUS_CODES[status]}: ${reason}\n`;
    const mark = status === 408 ? `${EARLY_HEADER}: 1\r\n` : "";
    const fields = `${mark}Connection: close\r\nContent-Type: text/plain\r\nContent-Length: ${text.length}`;
    this.#socket.write(`HTTP/1.1 ${status} ${STATUS_CODES[status]}\r\n${fields}\r\n\r\n${text}`, "latin1");
    this.#linger();
    this.#finish(false);
  }

  /** Closes the connection after the current response. */
  close(): void {
    this.#isLast = true;
  }

  /** Enforces the timeouts. There is none while the origin is slow. */
  sweep(passedMs: number): void {
    const socket = this.#socket;
    if (this.#unread.isOverdue(socket, passedMs)) return breakOff(socket);
    const isBusy = this.#incoming && (this.#incoming.isAnswered || !this.#upload || this.#upload.isPaused);
    this.#waitedMs = isBusy || socket.writableLength > 0 ? 0 : this.#waitedMs + passedMs;
    if (!socket.writableEnded && (this.#upload || this.#reader.headBytes > 0)) {
      if (this.#waitedMs > SLOW_MS) this.#refuse(408, "the request was not completed in time");
    } else if (this.#waitedMs > (this.#isLast ? LAST_CALL_MS : socket.writableEnded ? SLOW_MS : KEEP_ALIVE_MS))
      socket.destroy();
  }
}

function linesOf({ status, reason, headers }: AnswerHead): string {
  return `HTTP/1.1 ${status} ${reason}\r\n${headers.toLines()}`;
}
