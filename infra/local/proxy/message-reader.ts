/**
 * Finds HTTP/1.1 message boundaries, so that the proxy can forward bytes unchanged. It uses llhttp, in undici's
 * WebAssembly build. Node's `http` module is unsuitable, because it refuses to write some headers that it can read.
 */
import { createRequire } from "node:module";

interface Llhttp {
  readonly memory: WebAssembly.Memory;
  _initialize(): void;
  malloc(bytes: number): number;
  llhttp_alloc(kind: number): number;
  llhttp_free(parser: number): void;
  llhttp_execute(parser: number, from: number, length: number): number;
  llhttp_resume(parser: number): void;
  llhttp_resume_after_upgrade(parser: number): void;
  llhttp_get_error_pos(parser: number): number;
  llhttp_get_error_reason(parser: number): number;
  llhttp_set_lenient_headers(parser: number, isLenient: number): void;
  llhttp_message_needs_eof(parser: number): number;
  llhttp_should_keep_alive(parser: number): number;
}

const KINDS = { request: 1, response: 2 } as const;
const CONTINUE = 0;
const SKIP_BODY = 1;
/** Values of `llhttp_errno`. The parser pauses when a callback returns PAUSED, and after an upgrade request. */
const ERRNO = { OK: 0, PAUSED: 21, PAUSED_UPGRADE: 22 } as const;
/** Size of the parser's input buffer, equal to Node's socket read size. */
const WINDOW_BYTES = 65_536;
const [CR, LF, LETTER] = [13, 10, 120];

export class MalformedMessage extends Error {
  readonly isHeadTooLarge: boolean;

  constructor(reason: string, isHeadTooLarge = false) {
    super(reason);
    this.isHeadTooLarge = isHeadTooLarge;
  }
}

/** Receives the parts of a message as they are parsed. */
export interface MessageReceiver {
  /** The first line and all headers, up to and including the empty line. */
  head(bytes: Buffer): void;
  /** Raw body bytes, including chunk framing and trailers. */
  body(bytes: Buffer): void;
}

/** The reader that is currently parsing. One variable suffices, because llhttp calls back synchronously. */
let reading: MessageReader | null = null;
const llhttp = load();
const window = llhttp.malloc(WINDOW_BYTES);

function load(): Llhttp {
  const require = createRequire(import.meta.url);
  const code = require("undici/lib/llhttp/llhttp-wasm.js") as Buffer;
  const env = {
    wasm_on_message_begin: () => CONTINUE,
    wasm_on_url: () => CONTINUE,
    wasm_on_status: () => CONTINUE,
    wasm_on_header_field: () => CONTINUE,
    wasm_on_header_value: () => CONTINUE,
    wasm_on_body: () => CONTINUE,
    wasm_on_headers_complete: (_: number, status: number) => reading?.headCompleted(status),
    wasm_on_message_complete: () => reading?.messageCompleted(),
  };
  // The Workers types omit this constructor, because Workers cannot compile WebAssembly at run time.
  const Module = WebAssembly.Module as unknown as new (code: Buffer) => WebAssembly.Module;
  const { exports } = new WebAssembly.Instance(new Module(code), { env });
  const loaded = exports as unknown as Llhttp;
  loaded._initialize();
  return loaded;
}

export class MessageReader {
  /** Status code of the latest response. */
  status = 0;
  /** Whether the connection can be reused after the latest message. */
  keepAlive = false;
  /** Set this before reading the response to a HEAD request, which has no body despite its headers. */
  hasNoBody = false;
  readonly #parser: number;
  readonly #maxHeadBytes: number;
  /** Null once the head is complete. */
  #head: Buffer[] | null = [];
  #headBytes = 0;
  #isHeadCompleted = false;
  #isMessageCompleted = false;

  constructor(kind: keyof typeof KINDS, maxHeadBytes: number) {
    this.#parser = llhttp.llhttp_alloc(KINDS[kind]);
    this.#maxHeadBytes = maxHeadBytes;
    // Accept any byte in header values, and leave validation to the receiver.
    llhttp.llhttp_set_lenient_headers(this.#parser, 1);
  }

  /** Must be called, because WebAssembly memory is not garbage-collected. */
  free(): void {
    llhttp.llhttp_free(this.#parser);
  }

  /** Whether the current message has no stated length and ends when the connection closes. */
  get endsWithConnection(): boolean {
    return this.#head === null && llhttp.llhttp_message_needs_eof(this.#parser) === 1;
  }

  /** Number of header bytes received so far, while the headers are incomplete. */
  get headBytes(): number {
    return this.#headBytes;
  }

  /** Parses up to the end of one message. Returns the bytes after it, or null if it is incomplete. */
  read(bytes: Buffer, receiver: MessageReceiver): Buffer | null {
    let rest = bytes;
    do {
      this.#isHeadCompleted = false;
      this.#isMessageCompleted = false;
      const length = this.#execute(rest.subarray(0, WINDOW_BYTES));
      const isMessageCompleted = this.#isMessageCompleted;
      if (length > 0) this.#pass(rest.subarray(0, length), receiver);
      rest = rest.subarray(length);
      if (isMessageCompleted) {
        this.#head = [];
        return rest;
      }
      // Run once more after the headers, so that llhttp completes a message without a body.
    } while (rest.length > 0 || this.#isHeadCompleted);
    return null;
  }

  #pass(piece: Buffer, receiver: MessageReceiver): void {
    if (!this.#head) return receiver.body(piece);
    this.#head.push(piece);
    this.#headBytes += piece.length;
    if (this.#headBytes > this.#maxHeadBytes)
      throw new MalformedMessage(`the headers exceed ${this.#maxHeadBytes} bytes`, true);
    if (!this.#isHeadCompleted) return;
    const head = this.#head.length === 1 ? piece : Buffer.concat(this.#head);
    this.#head = null;
    this.#headBytes = 0;
    // RFC 9112 §2.2: empty lines before a request are ignored.
    receiver.head(head.subarray(head.findIndex((byte: number) => byte !== CR && byte !== LF)));
  }

  /** Returns the number of bytes consumed. Parsing pauses at the end of the headers and of the message. */
  #execute(bytes: Buffer): number {
    const copy = new Uint8Array(llhttp.memory.buffer, window);
    // llhttp rejects unescaped paths such as /Köln, which many clients send. Mask non-ASCII bytes in its copy.
    copy.set(bytes);
    if (this.#head) for (let i = 0; i < bytes.length; i++) if ((copy[i] ?? 0) >= 0x80) copy[i] = LETTER;
    reading = this;
    let errno = llhttp.llhttp_execute(this.#parser, window, bytes.length);
    if (errno === ERRNO.PAUSED_UPGRADE) {
      // The previous request asked for an upgrade that was not granted, so continue parsing HTTP.
      llhttp.llhttp_resume_after_upgrade(this.#parser);
      errno = llhttp.llhttp_execute(this.#parser, window, bytes.length);
    }
    reading = null;
    if (errno === ERRNO.OK) return bytes.length;
    if (errno !== ERRNO.PAUSED) throw new MalformedMessage(this.#reason());
    const length = llhttp.llhttp_get_error_pos(this.#parser) - window;
    llhttp.llhttp_resume(this.#parser);
    return length;
  }

  #reason(): string {
    const text = Buffer.from(llhttp.memory.buffer, llhttp.llhttp_get_error_reason(this.#parser));
    return text.toString("latin1", 0, text.indexOf(0));
  }

  /** This method and `messageCompleted` are llhttp callbacks. */
  headCompleted(status: number): number {
    this.status = status;
    this.#isHeadCompleted = true;
    return this.hasNoBody ? SKIP_BODY : ERRNO.PAUSED;
  }

  messageCompleted(): number {
    this.keepAlive = llhttp.llhttp_should_keep_alive(this.#parser) === 1;
    this.#isMessageCompleted = true;
    return ERRNO.PAUSED;
  }
}
