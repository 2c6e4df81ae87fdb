import { setImmediate as turn } from "node:timers/promises";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { bytesOf, encodeFrames, FRAME } from "./frames.ts";
import { FIRST_WINDOW, MAX_MESSAGE_BYTES, MAX_WINDOW, SPARE_WINDOW } from "./limits.ts";
import { Multiplexer } from "./multiplexer.ts";
import type { RequestHead } from "./protocol.ts";
import { readMessages, type SocketMessage, writeMessage } from "./socket-messages.ts";
import { type Stream, spareWindow } from "./stream.ts";

const HEAD: RequestHead = { endpoint: 0, kind: "body", method: "PUT", host: null, path: "/", headers: [] };

/** An object's and an agent's multiplexer, joined by a wire that delivers in the next turn. */
class Pair {
  readonly spare = spareWindow();
  readonly accepted: Stream[] = [];
  messages = 0;
  readonly object: Multiplexer = new Multiplexer({
    spare: spareWindow(),
    defer: queueMicrotask,
    send: (message) => this.#deliver(this.agent, message),
  });
  readonly agent: Multiplexer = new Multiplexer({
    spare: this.spare,
    defer: queueMicrotask,
    send: (message) => this.#deliver(this.object, message),
    opened: (stream) => this.accepted.push(stream),
  });

  /** Returns the object's and the agent's end. */
  async open(): Promise<[Stream, Stream]> {
    const near = this.object.open(HEAD);
    await this.settle();
    return [near, this.accepted.at(-1) as Stream];
  }

  async settle(): Promise<void> {
    for (let before = -1; before !== this.messages; await turn().then(() => turn())) before = this.messages;
  }

  #deliver(to: Multiplexer, message: Uint8Array): void {
    this.messages += 1;
    setImmediate(() => to.received(message));
  }
}

async function listOf<T>(items: AsyncIterable<T>): Promise<T[]> {
  const list: T[] = [];
  for await (const item of items) list.push(item);
  return list;
}

const all = async (stream: Stream): Promise<Buffer> => Buffer.concat(await listOf(stream));
const filled = (length: number, seed: number): Buffer => Buffer.alloc(length, `${seed} and more`);

test("interleaved streams deliver their bytes unchanged, and give all memory back", async () => {
  const writes = fc.array(fc.tuple(fc.nat(2), fc.nat(3 * FIRST_WINDOW)), { maxLength: 12 });
  const property = fc.property(writes, async (list) => {
    const pair = new Pair();
    const ends = [await pair.open(), await pair.open(), await pair.open()];
    for (const [i, [to, length]] of list.entries()) ends[to]?.[0].write(filled(length, i));
    for (const [near] of ends) void near.end();
    for (const [index, [, far]] of ends.entries()) {
      const expected = Buffer.concat(list.flatMap(([to, length], i) => (to === index ? [filled(length, i)] : [])));
      expect((await all(far)).equals(expected)).toBe(true);
      far.reset();
    }
    await pair.settle();
    expect([pair.object.size, pair.agent.size, pair.spare.bytes]).toEqual([0, 0, SPARE_WINDOW]);
  });
  await fc.assert(property, { numRuns: 20 });
});

test("a stream that nobody reads takes one window, and the next stream is not delayed", async () => {
  const pair = new Pair();
  const [stalled] = await pair.open();
  const [near, far] = await pair.open();
  stalled.write(new Uint8Array(10 * FIRST_WINDOW));
  near.write(filled(5 * FIRST_WINDOW, 1));
  void near.end();
  expect(await all(far)).toHaveLength(5 * FIRST_WINDOW);
  expect(stalled.backlog).toBe(9 * FIRST_WINDOW);
});

test("the window of a fast reader grows up to its limit, and only from the spare memory", async () => {
  for (const [spare, growth] of [
    [SPARE_WINDOW, MAX_WINDOW - FIRST_WINDOW],
    [1_000, 1_000],
  ] as const) {
    const pair = new Pair();
    pair.spare.bytes = spare;
    const [near, far] = await pair.open();
    let least = spare;
    near.write(new Uint8Array(8 * MAX_WINDOW));
    void near.end();
    for await (const _ of far) least = Math.min(least, pair.spare.bytes);
    expect(spare - least).toBe(growth);
  }
});

test("small requests of one turn share a message, and arrive whole", async () => {
  const pair = new Pair();
  for (const stream of [pair.object.open(HEAD), pair.object.open(HEAD)]) {
    stream.write(bytesOf("a cart"));
    void stream.end();
  }
  await pair.settle();
  expect([pair.messages, ...pair.accepted.map((stream) => stream.rest())]).toEqual([
    1,
    bytesOf("a cart"),
    bytesOf("a cart"),
  ]);
});

test("a reset and a lost connection fail readers and writers with their reason", async () => {
  const pair = new Pair();
  const [refused, refusing] = await pair.open();
  const [lost] = await pair.open();
  refusing.reset("refused");
  await expect(refused.head()).rejects.toMatchObject({ fault: "refused" });
  lost.write(new Uint8Array(2 * FIRST_WINDOW));
  const waiting = Promise.allSettled([lost.drained(), all(lost)]);
  pair.object.close();
  expect(await waiting).toMatchObject([{ reason: { fault: "lost" } }, { reason: { fault: "lost" } }]);
});

test("a response that has arrived whole can be read after its connection has ended", async () => {
  const pair = new Pair();
  const [near, far] = await pair.open();
  far.respond({ status: 200, headers: [] });
  far.write(bytesOf("a page"));
  await far.finish();
  await pair.settle();
  pair.object.close();
  expect(String(await all(near))).toBe("a page");
});

test("data beyond the window, a false credit and a cut frame are errors, and an unknown type is not", () => {
  const after =
    (type: number, payload: Uint8Array, cut = 0) =>
    () => {
      const open = { type: FRAME.open, stream: 1, payload: bytesOf(JSON.stringify(HEAD)) };
      const message = encodeFrames([open, { type, stream: 1, payload }]);
      new Pair().agent.received(message.subarray(0, message.length - cut));
    };
  expect(after(FRAME.data, new Uint8Array(FIRST_WINDOW))).not.toThrow();
  expect(after(99, bytesOf("from a later build"))).not.toThrow();
  expect(after(FRAME.data, new Uint8Array(FIRST_WINDOW + 1))).toThrow(RangeError);
  expect(after(FRAME.credit, bytesOf("many"))).toThrow(RangeError);
  for (const cut of [1, 6]) expect(after(FRAME.data, new Uint8Array(2), cut)).toThrow(RangeError);
});

test("the messages of a WebSocket keep their kinds and boundaries, whatever their sizes", async () => {
  const [near, far] = await new Pair().open();
  const sent: SocketMessage[] = [
    ...[0, 1, FIRST_WINDOW - 18, 0, 3 * FIRST_WINDOW, 2].map((length, i) => ({
      kind: i % 2 ? ("text" as const) : ("binary" as const),
      bytes: filled(length, i),
    })),
    { kind: "close", code: 4000, reason: "grüß" },
  ];
  for (const message of sent) writeMessage(near, message);
  const shown = (one: SocketMessage) => (one.kind === "close" ? one : [one.kind, Buffer.from(one.bytes).toString()]);
  expect((await listOf(readMessages(far))).map(shown)).toEqual(sent.map(shown));
});

test("a message beyond the limit is refused at its header", async () => {
  const [near, far] = await new Pair().open();
  writeMessage(near, { kind: "binary", bytes: new Uint8Array(MAX_MESSAGE_BYTES + 1) });
  await expect(readMessages(far).next()).rejects.toThrow("exceeds the limit");
});
