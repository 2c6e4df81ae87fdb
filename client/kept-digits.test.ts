import { expect, test } from "vitest";
import type { ExactNumber } from "./numbers.ts";
import { connect } from "./worker.ts";

/** JavaScript reads both as the same number. */
const A = "1234567890123456789";
const B = "1234567890123456788";
const exact: ExactNumber = (digits) => (/^-?\d+$/.test(digits) ? BigInt(digits) : digits);

/** Returns the text that the update has written. */
async function updated(stored: string, change: (value: never) => unknown, exactNumber?: ExactNumber): Promise<unknown> {
  const fetch = async (_: string, { body }: RequestInit) =>
    body ? Response.json({ value: body }) : new Response(`{"version":1,"value":${stored}}`);
  const { state } = connect({ binding: { fetch }, ...(exactNumber && { exactNumber }) });
  return (await state.update("k", change as never)).value;
}

test.each<[string, (value: never) => unknown, string]>([
  [A, (same) => same, A],
  [
    `{"a":${A},"b":${B},"c":[${A},${B}],"n":1}`,
    (v: object) => ({ ...v, n: 2 }),
    `{"a":${A},"b":${B},"c":[${A},${B}],"n":2}`,
  ],
  [
    '{"a":1.0,"b":"1.0","c":1e400,"d":2.10}',
    (v: object) => ({ ...v, d: 3, e: 1, f: "1.0" }),
    '{"a":1.0,"b":"1.0","c":1e400,"d":3,"e":1,"f":"1.0"}',
  ],
  [`[{"id":${A}},{"id":${B}}]`, (v: object[]) => v.toReversed(), `[{"id":${B}},{"id":${A}}]`],
  [`[7,${A}]`, (v: number[]) => v.slice(1), `[${A}]`],
  [`{"old":${A}}`, (v: { old: number }) => ({ new: v.old }), `{"new":${A}}`],
  [`{"a":{"b":${A}}}`, (v) => structuredClone(v), `{"a":{"b":${A}}}`],
])("an update of %s keeps the digits that it passes through", async (stored, change, written) => {
  for (const exactNumber of [undefined, Number, exact])
    expect(await updated(stored, change, exactNumber)).toBe(written);
});

test("an update that moves numbers which it cannot tell apart fails, which needs an exactNumber that rounds", async () => {
  const shift = (ids: unknown[]) => ids.shift() && ids;
  await expect(updated(`[${A},${B}]`, shift, Number)).rejects.toThrow("exactNumber");
  expect(await updated(`[${A},${B}]`, shift)).toBe(`[${B}]`);
  expect(await updated(B, (id: bigint) => id + 1n)).toBe(A);
});
