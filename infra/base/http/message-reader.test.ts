import { createServer } from "node:http";
import { Duplex } from "node:stream";
import { setImmediate as turn } from "node:timers/promises";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { MalformedMessage, MessageReader, WantedFields } from "./message-reader.ts";

/** Reads one message in pieces of `size` bytes. */
function parsed(kind: "request" | "response", text: string, size = text.length): object | null {
  const reader = new MessageReader(kind, 200);
  const seen = { headers: [] as string[], body: "" };
  for (let at = 0; at < text.length; at += size) {
    const rest = reader.read(Buffer.from(text.slice(at, at + size), "latin1"), {
      head: ({ headers }) => seen.headers.push(...headers.raw),
      body(bytes) {
        seen.body += bytes.toString("latin1");
      },
    });
    if (rest) return { ...seen, trailers: reader.trailers?.raw, rest: rest + text.slice(at + size) };
  }
  return null;
}

const POST = "POST / HTTP/1.1\r\n";
const CHUNKED = `${POST}Transfer-Encoding: chunked\r\n\r\n`;

test.each([
  [
    "request",
    `\r\n${POST}A: \xc3\xa0 \r\na:\r\nContent-Length: 2\r\n\r\nhi`,
    { headers: ["A", "\xc3\xa0", "a", "", "Content-Length", "2"], body: "hi" },
  ],
  ["request", `${CHUNKED}1;a=b\r\nh\r\n01\r\ni\r\n0\r\nSum: 1\r\n\r\n`, { body: "hi", trailers: ["Sum", "1"] }],
  [
    "response",
    "HTTP/1.0 200\nA : b\n c\0d\nContent-Length: 2\n\nhi",
    { headers: ["A", "b c d", "Content-Length", "2"], body: "hi" },
  ],
  [
    "response",
    "HTTP/1.1 200 OK\r\nContent-Length: 2\r\nno colon\r\nA (b): c\r\n: d\r\ncontent-length: 2\r\n\r\nhi",
    { headers: ["Content-Length", "2"], body: "hi" },
  ],
  [
    "response",
    `HTTP/1.1 200 OK\r\n${"Transfer-Encoding: chunked\r\n".repeat(2)}\r\n2\r\nhi\r\n0\r\n\r\n`,
    { body: "hi" },
  ],
  ["response", "HTTP/1.1 200 OK\r\nTransfer-Encoding: identity\r\nContent-Length: 2\r\n\r\nhi", { body: "hi" }],
  ["response", "HTTP/1.1 204 x\r\nContent-Length: 4\r\n\r\n", { headers: [], body: "" }],
  ["response", "HTTP/1.1 304 x\r\nContent-Length: 2\r\n\r\n", { body: "" }],
] as const)("the %s %j is the same in pieces of any size", (kind, text, expected) => {
  for (let size = 1; size < text.length + 5; size++)
    expect(parsed(kind, `${text}next`, size)).toMatchObject({ ...expected, rest: "next" });
});

test.each([
  `${POST}Content-Length: 1\r\nContent-Length: 2\r\n\r\n`,
  `${POST}Transfer-Encoding: chunked, chunked\r\n\r\n`,
  `${POST}Content-Length: +1\r\n\r\n`,
  `${POST}Content-Length : 1\r\n\r\n`,
  `${POST}Content-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n`,
  `${POST}Transfer-Encoding: chunked, gzip\r\n\r\n`,
  `${POST}A: b\nContent-Length: 1\r\n\r\n`,
  `${POST}A: b\rContent-Length: 1\r\n\r\n`,
  `${POST}A: b\r\n c\r\n\r\n`,
  `${POST}A: b\r\n\n`,
  `${POST}A: ${"b".repeat(200)}`,
  CHUNKED.replace("1.1", "1.0"),
  `${CHUNKED}1\nh\r\n`,
  `${CHUNKED}0x1\r\n`,
  `${CHUNKED}ffffffffffffffff\r\n`,
  `${CHUNKED}1\r\nhi\r\n`,
  `${CHUNKED}0\r\nGET / HTTP/1.1\r\n`,
  `${CHUNKED}0\r\n${"A: b\r\n".repeat(40)}`,
])("the request %j is refused", (text) => {
  for (const size of [1, text.length]) expect(() => parsed("request", text, size)).toThrow(MalformedMessage);
});

/** The complete requests before the first error, each as its target, its headers and its body. */
function ours(bytes: Buffer): string[] {
  const reader = new MessageReader("request", 16_384);
  const requests: string[] = [];
  try {
    for (let rest: Buffer | null = bytes; rest;) {
      const parts: unknown[] = [];
      rest = reader.read(rest, {
        head: ({ target, headers }) => parts.push(target, headers.raw),
        body: (piece) => parts.push(piece),
      });
      if (rest) requests.push(parts.join(""));
    }
  } catch (error) {
    if (!(error instanceof MalformedMessage)) throw error;
  }
  return requests;
}

async function nodes(bytes: Buffer): Promise<string[]> {
  const requests: string[] = [];
  const socket = new Duplex({ read: () => undefined, write: (_, __, done) => done() });
  const server = createServer({ requireHostHeader: false }, (request) => {
    const parts: unknown[] = [request.url, request.rawHeaders];
    request.on("data", (piece) => parts.push(piece)).on("end", () => requests.push(parts.join("")));
  });
  server.on("clientError", () => undefined).emit("connection", socket);
  socket.push(bytes);
  await turn();
  socket.destroy();
  return requests;
}

test("node:http finds the same requests in any input, as far as both accept it", async () => {
  const inner = "GET /inner HTTP/1.1\r\n\r\n";
  const request = fc.constantFrom(
    "GET /a HTTP/1.1\r\nA: b\r\n\r\n",
    `${POST}Content-Length: ${inner.length}\r\n\r\n${inner}`,
    `${CHUNKED}${inner.length.toString(16)};a=b\r\n${inner}\r\n0\r\nA: b\r\n\r\n`,
  );
  const noise = fc.constantFrom(
    "",
    ..."\r\n\t :,;01",
    "\r\n",
    "\r\nContent-Length: 3",
    "\r\nTransfer-Encoding: chunked",
  );
  const changes = fc.array(fc.tuple(fc.noBias(fc.nat(300)), fc.nat(1), noise), { maxLength: 2 });
  let compared = 0;
  const agree = fc.property(fc.array(request, { minLength: 3, maxLength: 3 }), changes, async (parts, edits) => {
    const text = edits.reduce((all, [at, cut, put]) => all.slice(0, at) + put + all.slice(at + cut), parts.join(""));
    const own = ours(Buffer.from(text));
    const other = await nodes(Buffer.from(text));
    expect(own.slice(0, other.length)).toEqual(other.slice(0, own.length));
    compared += Math.min(own.length, other.length);
  });
  await fc.assert(agree, { numRuns: 500 });
  expect(compared).toBeGreaterThan(500);
});

test("a reader that wants only some headers frames and refuses responses like one that lists all", async () => {
  const outcome = (text: string, wanted?: WantedFields): unknown => {
    const reader = new MessageReader("response", 1_000, wanted);
    const seen: unknown[] = [];
    try {
      const rest = reader.read(Buffer.from(text, "latin1"), {
        head: ({ headers, hasBody }) => seen.push(headers.all("a"), hasBody),
        body: (bytes) => seen.push(bytes.toString()),
      });
      return [seen, rest?.toString(), reader.keepAlive];
    } catch (error) {
      return String(error);
    }
  };
  const line = fc.tuple(
    fc.constantFrom("a", "A", "ab", "b-a", "Content-Length", "transfer-encoding", "Connection", " a", "(", ""),
    fc.constantFrom(":", ": ", ":\t ", " : "),
    fc.constantFrom("2", "3 ", "2, 2", "chunked", "close", "a: 1", "\0", "\xa0", ""),
    fc.constantFrom("\r\n", "\r\n", "\r\n", "\n", "\r"),
  );
  await fc.assert(
    fc.property(fc.array(line, { maxLength: 4 }), (lines) => {
      const text = `HTTP/1.1 200 OK\r\n${lines.flat().join("")}\r\n0\r\n\r\n`;
      expect(outcome(text, new WantedFields(["a"]))).toEqual(outcome(text));
    }),
    { numRuns: 1_000 },
  );
});
