import { expect, onTestFinished, test, vi } from "vitest";
import { connect } from "./connect.ts";
import { readJson } from "./numbers.ts";

const STORED = "[9007199254740991,9007199254740992,-9223372036854775807,0.30000000000000004,1e+21]";
const VALUE = [9007199254740991, 9007199254740992n, -9223372036854775807n, 0.30000000000000004, 1e21];

function clientWithBodies() {
  const bodies: unknown[] = [];
  const entry = `"key":"k","version":1,"value":${STORED}`;
  const fetch = async (_: string, { body }: RequestInit): Promise<Response> => {
    if (body) bodies.push(body);
    return new Response(`{${entry},"keys":[{${entry}}],"next_cursor":null}`);
  };
  return { mpreg: connect({ edges: ["http://edge"], fetch }), bodies };
}

test("every read returns an integer beyond 2^53 as a bigint", async () => {
  const { mpreg } = clientWithBodies();
  const { state } = mpreg;
  const entries = [await state.get("k"), await state.get("k", { maxAgeMs: 1 }), (await state.list().next()).value];
  expect([...entries.map((entry) => entry?.value), await state.flag("k", [])]).toEqual(Array(4).fill(VALUE));
});

test("every write sends a bigint with all its digits", async () => {
  const { mpreg, bodies } = clientWithBodies();
  const { state } = mpreg;
  const value = (await state.get("k"))?.value as never;
  await state.put("k", value);
  await state.put("k", value, { consistency: "eventual" });
  await state.apply("k", { type: "mv", op: "set", value });
  await state.update("k", (same) => same);
  await state.transaction({ writes: [{ op: "put", key: "k", value }] });
  await mpreg.call(({ api }) =>
    api.consensus.proposals.$post({ json: { kind: "write", key: "k", value }, header: {} }),
  );
  expect(bodies).toEqual(Array(6).fill(expect.stringContaining(STORED)));
});

test.each([Number.NaN, Number.POSITIVE_INFINITY, { rates: [Number.NEGATIVE_INFINITY] }, new Date("no date")])(
  "no write turns %s into null",
  async (given) => {
    const { mpreg, bodies } = clientWithBodies();
    const { state } = mpreg;
    const value = given as never;
    for (const write of [
      () => state.put("k", value),
      () => state.put("k", value, { consistency: "eventual" }),
      () => state.apply("k", { type: "mv", op: "set", value }),
      () => state.update("k", () => value),
      () => state.transaction({ writes: [{ op: "put", key: "k", value }] }),
    ])
      await expect(write()).rejects.toThrow(TypeError);
    expect(bodies).toEqual([]);
  },
);

test("a browser that gives a reviver no source text reads ordinary numbers, and never rounds a large one", () => {
  const { parse } = JSON;
  const spy = vi
    .spyOn(JSON, "parse")
    .mockImplementation((text, reviver) =>
      parse(text, reviver && ((name, value) => Reflect.apply(reviver, null, [name, value]))),
    );
  onTestFinished(() => spy.mockRestore());
  expect(readJson('{"id":"1234567890123456","version":9007199254740991}')).toEqual({
    id: "1234567890123456",
    version: 9007199254740991,
  });
  expect(() => readJson("9007199254740993")).toThrow(TypeError);
});
