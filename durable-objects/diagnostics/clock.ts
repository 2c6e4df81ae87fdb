import { SharedTimer } from "../timers/index.ts";

export const BUSY_TURNS = 20;
/** Filling this much takes a few milliseconds. */
const WORK_BYTES = 4 * 2 ** 20;

/** Works in turns, as a hub with a backlog does. Returns the number of turns after which the clock had moved. */
export async function countClockMoves(): Promise<number> {
  const { after } = new SharedTimer();
  const work = new Uint8Array(WORK_BYTES);
  let moves = 0;
  for (let turn = 0; turn < BUSY_TURNS; turn++) {
    const before = Date.now();
    for (let at = 1; at < work.length; at++) work[at] = 31 * (work[at - 1] ?? 0) + at;
    await new Promise<void>((resolve) => after(0, resolve));
    if (Date.now() > before) moves += 1;
  }
  return moves;
}
