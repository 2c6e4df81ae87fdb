/** Whatever a message contains, each of its bytes arrives as it was sent, and the next message finds its place. */
import * as fc from "fast-check";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { type End, type Lab, lab, passed, upstream } from "./lab.test-helper.ts";

interface Exchange {
  readonly request: Buffer;
  readonly answer: Buffer;
  readonly cuts: readonly number[];
}

let door: Lab;
/** The request that the edge expects, and its answer. */
let script: Exchange[] = [];
let arrived: Buffer[] = [];

const arriving = ({ request }: Exchange): Buffer => Buffer.from(passed(request.toString("latin1")), "latin1");

beforeAll(async () => {
  // On a slow machine, the gate would add to a request how long it has waited.
  vi.spyOn(performance, "now").mockReturnValue(performance.now());
  const edge = await upstream("here", async (end) => {
    while ((await end.until(({ received, ending }) => received.length > 0 || ending !== "open")).received.length > 0) {
      const next = script.shift();
      if (!next) return end.socket.destroy();
      arrived.push(await end.take(arriving(next).length));
      await sendInPieces(end, next.answer, next.cuts);
    }
  });
  door = await lab([edge]);
});
afterAll(() => {
  vi.restoreAllMocks();
  return door.close();
});

async function sendInPieces(end: End, whole: Buffer, cuts: readonly number[]): Promise<void> {
  let from = 0;
  for (const cut of [...cuts.toSorted((a, b) => a - b), whole.length]) {
    end.send(whole.subarray(from, cut));
    from = cut;
    await new Promise(setImmediate);
  }
}

const CR = 13;
const LF = 10;
const latin1 = (text: string): Buffer => Buffer.from(text, "latin1");
const bytes = (maxLength: number) => fc.uint8Array({ maxLength }).map((values) => Buffer.from(values));
/** The value of a header, or a reason phrase. */
const line = (maxLength: number) =>
  bytes(maxLength).map((values) => values.filter((value: number) => value !== CR && value !== LF) as Buffer);

/** Headers that do not say where the message ends. */
const fields = fc
  .array(fc.tuple(fc.stringMatching(/^[Xx]-[A-Za-z0-9!#$%&'*+.^_`|~-]{0,12}$/), line(40)), { maxLength: 6 })
  .map((all) => Buffer.concat(all.flatMap(([name, value]) => [latin1(`${name}: `), value, latin1("\r\n")])));

const sized = bytes(3_000).map((body) => ({ framing: `Content-Length: ${body.length}\r\n`, body }));
const chunks = fc.array(
  bytes(900).filter(({ length }) => length > 0),
  { maxLength: 4 },
);
const chunked = fc.tuple(chunks, fields).map(([pieces, trailers]) => ({
  framing: "Trailer: X-T\r\ntransfer-encoding: Chunked\r\n",
  body: Buffer.concat([
    ...pieces.flatMap((piece) => [latin1(`${piece.length.toString(16)};x=1\r\n`), piece, latin1("\r\n")]),
    latin1("0\r\n"),
    trailers,
    latin1("\r\n"),
  ]),
}));
const message = (first: fc.Arbitrary<Buffer>) =>
  fc
    .tuple(first, fields, fc.oneof(sized, chunked), fields)
    .map(([start, before, { framing, body }, after]) =>
      Buffer.concat([start, latin1("\r\n"), before, latin1(framing), after, latin1("\r\n"), body]),
    );

/** Addresses without the bytes that are escaped on the way. */
const request = message(
  fc
    .tuple(fc.constantFrom("POST", "PUT", "PATCH", "DELETE", "GET"), fc.stringMatching(/^\/[!#-;=?-_a-~]{0,20}$/))
    .map(([method, path]) => latin1(`${method} ${path} HTTP/1.1`)),
);
const final = message(
  fc
    .tuple(
      fc.integer({ min: 200, max: 599 }).filter((status) => status !== 204 && status !== 304),
      line(20),
    )
    .map(([status, reason]) => Buffer.concat([latin1(`HTTP/1.1 ${status} `), reason])),
);
const interim = fc.constantFrom("", "HTTP/1.1 103 Early Hints\r\nLink: <\xe9>\r\n\r\n").map(latin1);
const exchange = fc
  .tuple(request, interim, final, fc.array(fc.nat(4_000), { maxLength: 3 }))
  .map(([sent, first, last, cuts]): Exchange => ({ request: sent, answer: Buffer.concat([first, last]), cuts }));

test("requests and answers of any content pass unchanged, one after the other and in any pieces", async () => {
  await fc.assert(
    fc.property(fc.array(exchange, { minLength: 1, maxLength: 4 }), fc.boolean(), async (all, isPipelined) => {
      script = [...all];
      arrived = [];
      const client = await door.client();
      const requests = Buffer.concat(all.map((each) => each.request));
      if (isPipelined) void sendInPieces(client, requests, [1_000]);
      for (const each of all) {
        if (!isPipelined) void sendInPieces(client, each.request, each.cuts);
        expect((await client.take(each.answer.length)).equals(each.answer)).toBe(true);
      }
      client.socket.destroy();
      expect(Buffer.concat(arrived).equals(Buffer.concat(all.map(arriving)))).toBe(true);
    }),
    { seed: 13, numRuns: 150 },
  );
});
