/**
 * One HTTP/1.1 exchange as bytes (RFC 9112). The parser ignores every flaw that it can, because health pages are often
 * written with `echo`. That is safe, because a check has a connection of its own and forwards nothing.
 */

import { inTime } from "../waits.ts";
import type { CheckResponse } from "./response.ts";

const MAX_LINE_BYTES = 131_072;
const MAX_HEADERS = 256;
const LINE_FEED = 10;
const USED_FIELD =
  /^(content-(?:type|length|encoding)|transfer-encoding|location|set-cookie|age|x-cache|(?:cf-|x-)?cache-status):(.*)/i;

export interface RawRequest {
  readonly method: string;
  /** Valid names in lower case, with valid values. */
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string | null;
}

/** The server sent no valid response. */
export class HttpFault extends Error {
  readonly fault: "no_answer" | "not_http";

  constructor(fault: HttpFault["fault"], message: string) {
    super(message);
    this.fault = fault;
  }
}

export function requestBytes(url: string, { method, headers, body }: RawRequest): Uint8Array {
  const { host, pathname, search } = new URL(url);
  const length = new TextEncoder().encode(body ?? "").length;
  const hasLength = length > 0 || ["POST", "PUT", "PATCH"].includes(method);
  const all = { host, ...headers, connection: "close", ...(hasLength && { "content-length": length }) };
  const lines = Object.entries(all).map(([name, value]) => `${name}: ${value}\r\n`);
  return new TextEncoder().encode(`${method} ${pathname}${search} HTTP/1.1\r\n${lines.join("")}\r\n${body ?? ""}`);
}

/** Calls `close` when the body has ended or is cancelled. */
export async function readRawResponse(
  reader: ReadableStreamDefaultReader<Uint8Array>,
  method: string,
  signal: AbortSignal,
  close: () => void,
): Promise<CheckResponse> {
  const input = new Input(reader, signal);
  let head = await readHead(input);
  while (head.status < 200) head = await readHead(input);
  const { status, headers } = head;
  const hasBody = method !== "HEAD" && status !== 204 && status !== 304;
  if (!hasBody) close();
  const body = hasBody ? streamOf(bodyParts(input, headers), close) : null;
  return { status, headers, body, encoding: headers.get("content-encoding") };
}

async function readHead(input: Input): Promise<{ status: number; headers: Headers }> {
  // The greeting of another protocol may have no line feed to wait for.
  const line = /[H\r\n]/.test(await input.peek()) ? (await input.line()) || (await input.line()) : "";
  const status = Number(/^HTTP\/\d\.\d +([1-9]\d\d)\b/.exec(line)?.[1]);
  if (!status) throw new HttpFault("not_http", "not an HTTP response");
  const headers = new Headers();
  for (let count = 0; count < MAX_HEADERS; count++) {
    const field = await input.line();
    if (field === "") return { status, headers };
    const [, name, value] = USED_FIELD.exec(field) ?? [];
    if (name) headers.set(name, (value ?? "").replace(/[^\t -~]+/g, encodeURI));
  }
  throw new HttpFault("not_http", "too many headers");
}

async function* bodyParts(input: Input, headers: Headers): AsyncGenerator<Uint8Array> {
  if (!/chunked/i.test(headers.get("transfer-encoding") ?? "")) {
    return yield* input.bytes(Number(headers.get("content-length") ?? Number.POSITIVE_INFINITY));
  }
  for (;;) {
    const size = Number.parseInt(await input.line(), 16);
    if (size === 0) return;
    yield* input.bytes(size);
    await input.line();
  }
}

function streamOf(parts: AsyncGenerator<Uint8Array>, close: () => void): ReadableStream<Uint8Array> {
  return new ReadableStream({
    async pull(controller) {
      try {
        const { done, value } = await parts.next();
        if (!done) return controller.enqueue(value);
        controller.close();
      } catch (error) {
        controller.error(error);
      }
      close();
    },
    cancel: close,
  });
}

/** The bytes that a socket receives, as lines or in counted parts. */
class Input {
  readonly #reader: ReadableStreamDefaultReader<Uint8Array>;
  readonly #signal: AbortSignal;
  #rest: Uint8Array = new Uint8Array();

  constructor(reader: ReadableStreamDefaultReader<Uint8Array>, signal: AbortSignal) {
    this.#reader = reader;
    this.#signal = signal;
  }

  async peek(): Promise<string> {
    if (!(await this.#hasMore())) throw new HttpFault("no_answer", "the connection ended without a response");
    return String.fromCharCode(this.#rest[0] ?? 0);
  }

  async line(): Promise<string> {
    let line = "";
    while (line.length <= MAX_LINE_BYTES && (await this.#hasMore())) {
      const end = this.#rest.indexOf(LINE_FEED);
      line += new TextDecoder().decode(this.#take(end < 0 ? this.#rest.length : end + 1));
      if (end >= 0) return line.trim();
    }
    throw new HttpFault("no_answer", "a line has no end");
  }

  /** With an infinite `count`, reads until the connection ends. */
  async *bytes(count: number): AsyncGenerator<Uint8Array> {
    let left = count;
    while (left > 0 && (await this.#hasMore())) {
      const part = this.#take(left);
      left -= part.length;
      yield part;
    }
    if (left !== 0 && left !== Number.POSITIVE_INFINITY) throw new Error("the body is not as long as declared");
  }

  async #hasMore(): Promise<boolean> {
    while (this.#rest.length === 0) {
      const { done, value } = await inTime(this.#reader.read(), this.#signal);
      if (done) return false;
      this.#rest = value;
    }
    return true;
  }

  #take(count: number): Uint8Array {
    const part = this.#rest.subarray(0, count);
    this.#rest = this.#rest.subarray(part.length);
    return part;
  }
}
