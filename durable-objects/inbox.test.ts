import { expect, test } from "vitest";
import type { HubEvent } from "../hub-core/hub/contract.ts";
import { FULL_BATCH, Inbox, MESSAGES_PER_TURN } from "./inbox.ts";

/** Numbers the frames by their link, and notes those of each step. */
function lab() {
  const steps: (number[] | HubEvent["kind"])[] = [];
  const timers: (() => void)[] = [];
  const inbox = new Inbox({
    after: (_, callback) => timers.push(callback),
    feed: (event) =>
      steps.push(event.kind === "frame" ? [event, ...(event.following ?? [])].map(({ link }) => link) : event.kind),
  });
  let link = 0;
  const receive = (frames: number, size = 1) => {
    for (let i = 0; i < frames; i++) inbox.receive([{ link: link++, bytes: new Uint8Array(size) }]);
  };
  const fireTimers = () => timers.splice(0).map((fire) => fire()).length;
  /** Lets the runtime become idle. Returns how many timers have fired. */
  const turn = (): number => (timers.length === 0 ? 0 : fireTimers() + turn());
  const sizes = () => steps.splice(0).map(({ length }) => length);
  return { inbox, steps, receive, fireTimers, turn, sizes };
}

const SINGLE = Array.from({ length: 2 * MESSAGES_PER_TURN }, () => 1);

test("LOAD-11: a few frames in each turn never wait, and need few timers", () => {
  const { receive, turn, sizes } = lab();
  let timers = 0;
  for (let i = 0; i < 30; i++) {
    receive(3);
    expect(sizes()).toEqual([1, 1, 1]);
    timers += turn();
  }
  // Two for every third turn.
  expect(timers).toBe(2 * 10);
});

test("LOAD-11: a backlog takes two steps in each turn, until a turn has none", () => {
  const { receive, turn, sizes } = lab();
  receive(SINGLE.length + 100);
  expect(sizes()).toEqual(SINGLE);
  turn();
  receive(50);
  turn();
  receive(1);
  turn();
  expect(sizes()).toEqual([100, 1, 49, 1]);
  receive(SINGLE.length);
  expect(sizes()).toEqual(SINGLE);
});

test.each([1, 2, 3, 4, 8, 10])("LOAD-11: a backlog is batched if timers overtake it after every %d steps", (every) => {
  const { steps, receive, fireTimers, turn, sizes } = lab();
  for (let frame = 0, firedAt = 0; frame < 150; frame++) {
    receive(1);
    if (steps.length < firedAt + every) continue;
    fireTimers();
    firedAt = steps.length;
  }
  turn();
  expect(sizes()).toEqual([...SINGLE, 150 - SINGLE.length]);
});

test("LOAD-11: no event overtakes a frame, and each frame arrives once", () => {
  const { inbox, steps, receive, turn } = lab();
  receive(SINGLE.length + 2);
  inbox.feed({ kind: "link-closed", link: 0 });
  receive(1);
  turn();
  expect(steps.slice(SINGLE.length)).toEqual([[16, 17], "link-closed", [18]]);
});

test.each([
  [1, FULL_BATCH.frames],
  [FULL_BATCH.bytes / 16, 16],
])("LOAD-11: of frames with %d bytes, fewer than %d wait", (size, most) => {
  const { receive, sizes } = lab();
  receive(SINGLE.length + 2 * most + 1, size);
  expect(sizes()).toEqual([...SINGLE, most, most]);
});
