import { setImmediate as nextTurn } from "node:timers/promises";
import { expect, onTestFinished, test, vi } from "vitest";
import { HeaderList } from "./header-list.ts";
import { Incoming } from "./incoming.ts";
import { ACCEPTING_TURNS, RequestTurns, STARTS_PER_TURN } from "./request-turns.ts";

function visit(host: string): Incoming {
  const channel = { address: "192.0.2.1", interim() {}, respond() {}, breakOff() {} };
  return new Incoming({ method: "GET", target: "/", headers: new HeaderList(["host", host]) }, null, channel);
}

function crowded(): { turns: RequestTurns; started: Incoming[]; crowd: Incoming[] } {
  const started: Incoming[] = [];
  const turns = new RequestTurns((incoming) => void started.push(incoming));
  const crowd = Array.from({ length: 1_000 }, () => visit("busy.example"));
  for (const incoming of crowd) turns.submit(incoming);
  return { turns, started, crowd };
}

test("a turn starts few requests, and none while connections arrive", async () => {
  const { turns, started } = crowded();
  expect(started.length).toBe(STARTS_PER_TURN);
  turns.accepted();
  await nextTurn();
  expect(started.length).toBe(STARTS_PER_TURN);
  await expect.poll(() => started.length).toBe(1_000);
});

test("LOAD-2: a quiet site does not wait for a busy one, and a visitor who has left is not served", async () => {
  const { turns, started, crowd } = crowded();
  const quiet = visit("quiet.example");
  turns.submit(quiet);
  crowd.at(-1)?.finish(false);
  await expect.poll(() => started.length).toBe(1_000);
  expect([started.indexOf(quiet), started.includes(crowd.at(-1) as Incoming)]).toEqual([STARTS_PER_TURN + 1, false]);
});

test("a visitor who has waited too long gets 503 with Retry-After", async () => {
  const { crowd } = crowded();
  const clock = vi.spyOn(performance, "now").mockReturnValue(performance.now() + 60_000);
  await nextTurn();
  clock.mockRestore();
  expect([crowd.at(-1)?.answer?.status, crowd.at(-1)?.answer?.headers.get("retry-after")]).toEqual([503, "1"]);
});

test("refusals wait while connections arrive, and a flood of connections does not stop the service", async () => {
  const { turns, started, crowd } = crowded();
  const clock = vi.spyOn(performance, "now").mockReturnValue(performance.now() + 60_000);
  onTestFinished(() => clock.mockRestore());
  const late = visit("quiet.example");
  turns.submit(late);
  let accepted = 0;
  for (; !crowd.at(-1)?.answer && accepted < 2 * ACCEPTING_TURNS.most; accepted++) {
    turns.accepted();
    await nextTurn();
  }
  expect([accepted, started.at(-1) === late]).toEqual([ACCEPTING_TURNS.most + 1, true]);
});

test("a thousand visitors who wait for a second are all served", async () => {
  const { turns, started } = crowded();
  const start = performance.now();
  const clock = vi.spyOn(performance, "now");
  for (let ms = 100; ms <= 1_000; ms += 100) {
    clock.mockReturnValue(start + ms);
    turns.submit(visit("busy.example"));
  }
  await nextTurn();
  clock.mockRestore();
  await expect.poll(() => started.length).toBe(1_010);
});
