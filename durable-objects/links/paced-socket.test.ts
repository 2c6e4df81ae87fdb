import { expect, test } from "vitest";
import { Random } from "../../hub-core/base/random.ts";
import { packBatch, unpackBatch } from "./batch.ts";
import { FIRST_WINDOW, MAX_HELD_BYTES, PacedSocket, PROMPT_WINDOW } from "./paced-socket.ts";

interface Scenario {
  /** Frames that each end sends in a second. */
  readonly rates: readonly [number, number];
  readonly oneWayMs: number;
  /** The time between two reads of the second end, which takes one message in each. */
  readonly turnMs: (now: number) => number;
}

interface End {
  readonly rate: number;
  readonly socket: PacedSocket;
  readonly wire: { at: number; message: ArrayBuffer }[];
  /** When each frame was sent, for this end's frames and for those that it has got. */
  readonly sent: number[];
  readonly got: number[];
  /** How long each received frame has waited, beyond the network's delay. */
  readonly lags: number[];
  messages: number;
  readsAt: number;
}

const SENDS_FOR_MS = 30_000;

/** Connects two ends on virtual time. Each frame carries the time at which it was sent. */
function run({ rates, oneWayMs, turnMs }: Scenario) {
  let now = 0;
  const random = new Random(7);
  const ends = rates.map((rate) => {
    const send = ({ buffer }: Uint8Array<ArrayBuffer>) => {
      end.messages += 1;
      end.wire.push({ at: now + oneWayMs, message: buffer });
    };
    const socket = new PacedSocket({ send, close: () => {} }, () => now);
    const end: End = { rate, socket, wire: [], sent: [], got: [], lags: [], messages: 0, readsAt: 0 };
    return end;
  }) as [End, End];
  for (; now < 2 * SENDS_FOR_MS; now++) {
    for (const [end, peer] of [ends, ends.toReversed()] as [End, End][]) {
      if (now < SENDS_FOR_MS && random.below(1_000) < end.rate) {
        end.sent.push(now);
        end.socket.send(new TextEncoder().encode(String(now)));
      }
      while (now >= end.readsAt && (peer.wire[0]?.at ?? Infinity) <= now) {
        const frames = end.socket.receive(peer.wire.shift()?.message as ArrayBuffer) ?? [];
        for (const sentAt of frames.map((frame) => Number(new TextDecoder().decode(frame)))) {
          end.got.push(sentAt);
          end.lags.push(now - sentAt - oneWayMs);
        }
        if (end === ends[1]) end.readsAt = now + turnMs(now);
      }
    }
  }
  const [first, second] = ends;
  expect([second.got, first.got]).toEqual([first.sent, second.sent]);
  return { first, second };
}

test.each([0, 30, 110, 300])("LOAD-12: a slow reader %i ms away stays a few turns behind a leader", (oneWayMs) => {
  const { second } = run({ rates: [70, 20], oneWayMs, turnMs: () => 300 });
  // With a message for each frame, the last one would wait for ten minutes.
  expect(Math.max(...second.lags)).toBeLessThan(8 * 300);
});

test("LOAD-12: a reader that becomes slow is soon only a few turns behind", () => {
  const { second } = run({ rates: [70, 20], oneWayMs: 110, turnMs: (now) => (now < 5_000 ? 0 : 100) });
  expect(Math.max(...second.lags.slice(-1_000))).toBeLessThan(1_500);
});

test.each([
  [2, 110],
  [70, 0],
  [70, 110],
  [900, 30],
  [900, 150],
])("LOAD-12: at %i frames a second and %i ms, a prompt reader costs no delay and few receipts", (rate, oneWayMs) => {
  const { first, second } = run({ rates: [rate, 0], oneWayMs, turnMs: () => 0 });
  const later = second.lags.slice(second.lags.length / 2);
  expect(later.filter((ms) => ms > 0).length).toBeLessThanOrEqual(later.length / 100);
  expect(second.messages).toBeLessThanOrEqual(first.sent.length / PROMPT_WINDOW + 4);
});

function unanswered() {
  const wire: (number | "closed")[] = [];
  const socket = {
    send: ({ buffer }: Uint8Array<ArrayBuffer>) => void wire.push(unpackBatch(buffer)?.frames.length ?? -1),
    close: () => void wire.push("closed"),
  };
  const paced = new PacedSocket(socket, () => 0);
  for (let n = 0; n < 2 * FIRST_WINDOW; n++) paced.send(Uint8Array.of(1));
  wire.length = 0;
  return { paced, socket, wire };
}

test("LOAD-12: the frames that wait for a receipt are bounded, and are sent before the socket closes", () => {
  const { paced, wire } = unanswered();
  for (let n = 0; n < 6; n++) paced.send(new Uint8Array(MAX_HELD_BYTES / 4));
  expect(wire).toEqual([4]);
  paced.close(1000, "");
  expect(wire).toEqual([4, 2, "closed"]);
});

test("a socket that breaks while frames wait fails the next send", () => {
  const { paced, socket } = unanswered();
  paced.send(Uint8Array.of(1));
  socket.send = () => {
    throw new Error("closing");
  };
  expect(paced.receive(packBatch({ number: 1, frames: [Uint8Array.of(9)] }).buffer)).toEqual([Uint8Array.of(9)]);
  expect(() => paced.send(Uint8Array.of(1))).toThrow("closing");
});

test("a malformed message has no frames", () => {
  expect(unanswered().paced.receive(Uint8Array.of(1, 2).buffer)).toBeNull();
});
