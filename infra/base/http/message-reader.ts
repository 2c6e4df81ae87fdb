/**
 * Parses HTTP/1.1 (RFC 9112). Node's own parser knows only a fixed list of methods, and its `http` module refuses to write
 * some headers that it can read. Any request whose length two servers could read differently is refused.
 */
import { NO_BYTES } from "./body.ts";
import { HeaderList } from "./header-list.ts";

export class MalformedMessage extends Error {
  readonly isHeadTooLarge: boolean;

  constructor(reason: string, isHeadTooLarge = false) {
    super(reason);
    this.isHeadTooLarge = isHeadTooLarge;
  }
}

/** A request has no status and no reason, and a response has no method and no target. */
export interface Head {
  readonly method: string;
  readonly target: string;
  readonly status: number;
  readonly reason: string;
  readonly isHttp10: boolean;
  readonly headers: HeaderList;
  readonly hasBody: boolean;
  /** All of it as it came, including the empty line. */
  readonly text: string;
}

export interface MessageReceiver {
  head(head: Head): void;
  body(bytes: Buffer): void;
  /** The lines around chunks, and the trailers, as they came. */
  framing?(text: string): void;
}

type Stage = "head" | "sized" | "until-close" | "chunk-size" | "chunk" | "chunk-end" | "trailers" | "done";

const REQUEST_LINE = /^([\w!#$%&'*+.^`|~-]+) ([!-~\x80-\xff]+) HTTP\/1\.([01])\r\n/;
const STATUS_LINE = /^HTTP\/1\.([01]) +([1-9]\d\d)(?: ([^\r\n]*))?\r\n/;
const FIELD = /([\w!#$%&'*+.^`|~-]+):[ \t]*(?![ \t])([^\r\n]*)\r\n/y;
const MAX_FIELDS = 1_000;
const ALL_FIELDS = new RegExp(`(?:[\\w!#$%&'*+.^\`|~-]+:[^\\r\\n\\0]*\\r\\n){0,${MAX_FIELDS}}\\r\\n$`, "y");
const CHUNK_SIZE = /^([\da-f]{1,16})[ \t]*(;[^\r\n\0]*)?\r\n$/i;
const EMPTY_LINE = /\n\r?\n/;
const HEAD_END = Buffer.from("\r\n\r\n");
const SHORT_BYTES = 2_048;
const FRAMING = ["content-length", "transfer-encoding"];
const TAB = 9;
const LF = 10;
const CR = 13;
const SPACE = 32;

/** Finds a few headers and those of the framing. That is much faster than listing all, for a head that passes unchanged. */
export class WantedFields {
  readonly #field: RegExp;

  constructor(names: readonly string[]) {
    this.#field = new RegExp(`\\n(${[...names, ...FRAMING, "connection"].join("|")}):[ \\t]*([^\\r]*)`, "gi");
  }

  /** Returns null unless valid lines lead from `from` to the final empty line. */
  of(text: string, from: number): HeaderList | null {
    ALL_FIELDS.lastIndex = from;
    if (!ALL_FIELDS.test(text)) return null;
    const headers = new HeaderList();
    this.#field.lastIndex = from - 1;
    for (let field = this.#field.exec(text); field; field = this.#field.exec(text)) append(headers, field);
    return headers;
  }
}

export class MessageReader {
  /** Whether the connection can be reused after the latest message. */
  keepAlive = false;
  trailers: HeaderList | null = null;
  /** Set this before reading the response to a HEAD request, which has no body despite its headers. */
  hasNoBody = false;
  readonly #isRequest: boolean;
  readonly #maxHeadBytes: number;
  readonly #wanted: WantedFields | undefined;
  #stage: Stage = "head";
  /** An incomplete head or line. */
  #text = "";
  /** The last two characters of an incomplete head, so that it is not searched again for each piece. */
  #tail = "";
  #trailerText = "";
  /** The missing bytes of the body or the chunk. */
  #left = 0;

  /** With `wanted`, a response's `headers` may lack all others. */
  constructor(kind: "request" | "response", maxHeadBytes: number, wanted?: WantedFields) {
    this.#wanted = wanted;
    this.#isRequest = kind === "request";
    this.#maxHeadBytes = maxHeadBytes;
  }

  /** Whether the current message has no stated length. */
  get endsWithConnection(): boolean {
    return this.#stage === "until-close";
  }

  /** The size of an incomplete head. */
  get headBytes(): number {
    return this.#stage === "head" ? this.#text.length : 0;
  }

  /** Parses up to the end of one message. Returns the bytes after it, or null if it is incomplete. */
  read(bytes: Buffer, receiver: MessageReceiver): Buffer | null {
    let at = 0;
    while (this.#stage !== "done") {
      if (at === bytes.length) return null;
      if (this.#stage === "head") at = this.#readHead(bytes, at, receiver);
      else at = this.#left > 0 ? this.#readContent(bytes, at, receiver) : this.#readLine(bytes, at, receiver);
    }
    this.#stage = "head";
    return at === bytes.length ? NO_BYTES : bytes.subarray(at);
  }

  #readHead(bytes: Buffer, at: number, receiver: MessageReceiver): number {
    if (this.#text === "") {
      // RFC 9112 §2.2: empty lines before a message are ignored.
      if (bytes[at] === CR || bytes[at] === LF) return at + 1;
      // A client that speaks TLS would otherwise wait for the timeout.
      if ((bytes[at] as number) <= SPACE) throw new MalformedMessage("it does not begin with text");
    }
    // Copying a short body along with its head is cheaper than a search in the buffer.
    const found = bytes.length - at <= SHORT_BYTES ? -1 : bytes.indexOf(HEAD_END, at);
    const piece = bytes.toString("latin1", at, found < 0 ? bytes.length : found + HEAD_END.length);
    const end = EMPTY_LINE.exec(this.#tail + piece);
    const length = end ? end.index + end[0].length - this.#tail.length : piece.length;
    const text = this.#bounded(this.#text + piece.slice(0, length));
    this.#text = end ? "" : text;
    this.#tail = end ? "" : (this.#tail + piece).slice(-2);
    if (end) receiver.head(this.#isRequest ? this.#request(text) : this.#response(text));
    return at + length;
  }

  #request(text: string): Head {
    const line = REQUEST_LINE.exec(text);
    if (!line) throw new MalformedMessage("expected a method, a target and a version in the first line");
    const headers = fieldsOf(text, line[0].length);
    if (!headers) throw new MalformedMessage("a header is invalid");
    const isHttp10 = line[3] === "0";
    if (headers.has("transfer-encoding") && (isHttp10 || headers.has("content-length")))
      throw new MalformedMessage("Transfer-Encoding needs HTTP/1.1, and excludes Content-Length");
    const hasBody = this.#frame(headers, isHttp10, true);
    return {
      method: line[1] as string,
      target: line[2] as string,
      status: 0,
      reason: "",
      isHttp10,
      headers,
      hasBody,
      text,
    };
  }

  #response(text: string, mayRepair = true): Head {
    const line = STATUS_LINE.exec(text);
    const headers = line && (this.#wanted?.of(text, line[0].length) ?? fieldsOf(text, line[0].length));
    if (!headers && mayRepair) return this.#response(repaired(text), false);
    if (!line || !headers) throw new MalformedMessage(line ? "a header is invalid" : "the status line is invalid");
    const status = Number(line[2]);
    const isHttp10 = line[1] === "0";
    simplifyFraming(headers);
    // Frameworks send 204 with a body, whose length is a protocol error in HTTP/2. Its bytes may still come.
    const hasStrayBody = status === 204 && Number(headers.get("content-length")) > 0;
    if (hasStrayBody) headers.delete("content-length");
    const hasBody = this.#frame(headers, isHttp10, !this.hasNoBody && allowsBody(status));
    this.keepAlive &&= !hasStrayBody;
    return { method: "", target: "", status, reason: line[3] ?? "", isHttp10, headers, hasBody, text };
  }

  /** Finds the body's length (RFC 9112 §6.3), and returns whether there is a body. */
  #frame(headers: HeaderList, isHttp10: boolean, mayHaveBody: boolean): boolean {
    const connection = headers.get("connection") ?? "";
    this.keepAlive = !/\bclose\b/i.test(connection) && (!isHttp10 || /\bkeep-alive\b/i.test(connection));
    this.trailers = null;
    this.#stage = "done";
    if (!mayHaveBody) return false;
    const coding = headers.get("transfer-encoding");
    const length = headers.get("content-length");
    if (coding !== null) {
      if (coding.toLowerCase() !== "chunked") throw new MalformedMessage("Transfer-Encoding must be chunked");
      this.keepAlive &&= length === null;
      headers.delete("content-length");
      this.#stage = "chunk-size";
    } else if (length !== null) {
      if (!/^\d{1,15}$/.test(length)) throw new MalformedMessage("Content-Length must be one number");
      this.#left = Number(length);
      if (this.#left > 0) this.#stage = "sized";
    } else if (!this.#isRequest) {
      this.keepAlive = false;
      this.#left = Infinity;
      this.#stage = "until-close";
    }
    return this.#stage !== "done";
  }

  #readContent(bytes: Buffer, at: number, receiver: MessageReceiver): number {
    const length = Math.min(this.#left, bytes.length - at);
    this.#left -= length;
    if (this.#left === 0) this.#stage = this.#stage === "chunk" ? "chunk-end" : "done";
    receiver.body(length === bytes.length ? bytes : bytes.subarray(at, at + length));
    return at + length;
  }

  #readLine(bytes: Buffer, at: number, receiver: MessageReceiver): number {
    const end = bytes.indexOf(LF, at) + 1;
    const line = this.#bounded(this.#text + bytes.toString("latin1", at, end || bytes.length));
    this.#text = end ? "" : line;
    if (!end) return bytes.length;
    if (this.#stage === "chunk-size") {
      this.#left = Number.parseInt(CHUNK_SIZE.exec(line)?.[1] ?? "", 16);
      if (!Number.isSafeInteger(this.#left)) throw new MalformedMessage("a chunk's size is invalid");
      this.#stage = this.#left > 0 ? "chunk" : "trailers";
    } else if (this.#stage === "chunk-end") {
      if (line !== "\r\n") throw new MalformedMessage("a chunk is longer than its size");
      this.#stage = "chunk-size";
    } else if (line === "\r\n") {
      this.trailers = this.#trailerText === "" ? null : fieldsOf(this.#trailerText + line, 0);
      this.#trailerText = "";
      this.#stage = "done";
    } else {
      if (!fieldsOf(`${line}\r\n`, 0)) throw new MalformedMessage("a trailer is invalid");
      this.#trailerText = this.#bounded(this.#trailerText + line);
    }
    receiver.framing?.(line);
    return end;
  }

  #bounded(text: string): string {
    if (text.length <= this.#maxHeadBytes) return text;
    throw new MalformedMessage(`the headers exceed ${this.#maxHeadBytes} bytes`, true);
  }
}

export function allowsBody(status: number): boolean {
  return status >= 200 && status !== 204 && status !== 304;
}

/** Returns null unless valid lines lead from `from` to the final empty line. */
function fieldsOf(lines: string, from: number): HeaderList | null {
  // RFC 9110 §5.5
  const text = lines.replaceAll("\0", " ");
  const headers = new HeaderList();
  FIELD.lastIndex = from;
  while (FIELD.lastIndex !== text.length - 2) {
    const field = FIELD.exec(text);
    if (!field) return null;
    append(headers, field);
    if (headers.names.length > MAX_FIELDS) throw new MalformedMessage(`there are over ${MAX_FIELDS} headers`, true);
  }
  return headers;
}

function append(headers: HeaderList, field: RegExpExecArray): void {
  const value = field[2] as string;
  let end = value.length;
  // `trimEnd` would also remove the byte A0, with which UTF-8 characters can end.
  while (end > 0 && (value.charCodeAt(end - 1) === SPACE || value.charCodeAt(end - 1) === TAB)) end -= 1;
  headers.appendParsed(field[1] as string, value.slice(0, end));
}

/** An application that copies another server's headers repeats those that its own server adds. Browsers accept that. */
function simplifyFraming(headers: HeaderList): void {
  for (const name of FRAMING) {
    const value = headers.get(name);
    if (!value?.includes(",")) continue;
    const [first = "", ...others] = value.split(",").map((each) => each.trim().toLowerCase());
    if (others.every((other) => other === first)) headers.set(name, first);
  }
  // RFC 2616 had this name for no coding.
  if (headers.get("transfer-encoding")?.toLowerCase() === "identity") headers.delete("transfer-encoding");
}

/**
 * Old servers end lines with LF alone, fold them, or put a space before the colon (RFC 9112 §2.2, §5.1 and §5.2).
 * A line without a valid name is left out, as in a browser.
 */
function repaired(head: string): string {
  return head
    .replace(/\r?\n[ \t]+/g, " ")
    .replace(/\r?\n/g, "\r\n")
    .replace(/(\n[^\s:]+)[ \t]+:/g, "$1:")
    .replace(/\r\n(?![\w!#$%&'*+.^`|~-]+:)[^\r\n]+(?=\r\n)/g, "");
}
