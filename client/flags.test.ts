import { beforeEach, expect, expectTypeOf, test, vi } from "vitest";
import { sleep } from "../lib/waits.ts";
import { type ConnectOptions, connect } from "./worker.ts";

beforeEach(() => {
  vi.useFakeTimers();
  vi.spyOn(console, "warn").mockReset().mockReturnValue();
  return () => vi.useRealTimers();
});

type Reply = (url: string) => Response | Promise<Response>;
const copy =
  (value: unknown, data_age_ms = 0) =>
  () =>
    Response.json({ exists: true, value, data_age_ms });
const problem = (status: number, code: string) => () => Response.json({ code, detail: "" }, { status });
const slow =
  (ms: number, reply: Reply): Reply =>
  (url) =>
    sleep(ms).then(() => reply(url));
const never = (): Promise<never> => new Promise(() => undefined);

/** Returns a value of any type, "fallback", or the error's code. */
function anyFlag({ state }: ReturnType<typeof connect>): Promise<unknown> {
  return state.flag<unknown>("a/k", undefined).then(
    (value) => (value === undefined ? "fallback" : value),
    (error) => error.code,
  );
}

function edgeWith(reply: Reply, options: Pick<ConnectOptions, "token" | "exactNumber"> = {}, isBound = true) {
  const edge = { reply, calls: 0 };
  const fetch = async (url: string): Promise<Response> => {
    edge.calls += 1;
    return edge.reply(url);
  };
  const mpreg = connect({ ...options, ...(isBound ? { binding: { fetch } } : { edges: ["http://edge"], fetch }) });
  /** Returns the value or the error's code, and the virtual time that the call took. It lets `forMs` pass. */
  const visit = async (afterMs = 0, forMs = 1_000): Promise<[unknown, number]> => {
    await vi.advanceTimersByTimeAsync(afterMs);
    const start = Date.now();
    const value = anyFlag(mpreg);
    const timed = value.then((it): [unknown, number] => [it, Date.now() - start]);
    await vi.advanceTimersByTimeAsync(forMs);
    return timed;
  };
  return { edge, mpreg, visit };
}

test("CLIENT-7: calls share a read for a second, and a binding's next call gets the new value", async () => {
  const { edge, mpreg, visit } = edgeWith(copy(true));
  const closed = await mpreg.state.flag("a/k", false);
  expectTypeOf(closed).toEqualTypeOf<boolean>();
  expect([closed, await visit(), edge.calls]).toEqual([true, [true, 0], 1]);
  edge.reply = copy(null);
  expect(await visit()).toEqual([null, 0]);
  edge.reply = () => Response.json({ exists: false, value: null, data_age_ms: 0 });
  expect(await visit()).toEqual(["fallback", 0]);
});

test.each<[unknown, unknown, unknown]>([
  ...["true", "ON", "Yes", "1"].map((text): [string, boolean, boolean] => [text, false, true]),
  ...["False", "off", "NO", "0"].map((text): [string, boolean, boolean] => [text, true, false]),
  ...["disabled", "", null, 2, ["off"], {}].flatMap((other) =>
    [false, true].map((fallback): [unknown, boolean, boolean] => [other, fallback, fallback]),
  ),
  [0, true, false],
  [1, false, true],
  ["off", "on", "off"],
  [2, "1", "2"],
  [false, "on", "false"],
  [{}, "on", "on"],
  ["-2.5", 0, -2.5],
  ...["", "10%", "0x10", true, null, [1]].map((other): [unknown, number, number] => [other, 7, 7]),
  ["ann", ["bob"], ["bob"]],
  [["ann"], {}, {}],
  [{ a: 1 }, {}, { a: 1 }],
  ["any", null, "any"],
])("CLIENT-7: the value %j with the fallback %j is read as %j", async (value, fallback, expected) => {
  for (const { mpreg } of [edgeWith(copy(value)), edgeWith(copy(value), {}, false)])
    expect(await mpreg.state.flag("a/k", fallback)).toEqual(expected);
});

test("a value of another type than the fallback gets one warning", async () => {
  const { mpreg } = edgeWith(copy("disabled"));
  for (let i = 0; i < 3; i++) await mpreg.state.flag("a/k", false);
  expect(vi.mocked(console.warn).mock.calls).toEqual([[expect.stringContaining("a/k")]]);
});

test.each([true, false])("CLIENT-7: the first call waits for a slow edge's value (bound: %s)", async (isBound) => {
  const { visit } = edgeWith(slow(3_000, copy("closed")), {}, isBound);
  expect(await visit(0, 5_000)).toEqual(["closed", 3_000]);
});

test("CLIENT-7: if the edge hangs, only one call waits 5 s for a first value", async () => {
  const { mpreg, visit } = edgeWith(never);
  expect([await visit(0, 5_000), await visit()]).toEqual([
    ["fallback", 5_000],
    ["fallback", 0],
  ]);
  const other = Promise.race([mpreg.state.flag("a/other", "fallback"), sleep(901)]);
  await vi.advanceTimersByTimeAsync(1_000);
  expect(await other).toBe("fallback");
  expect((await visit(60_000))[1]).toBeLessThanOrEqual(900);
});

test("CLIENT-7: a call waits for a distant edge only if the value's total age nears a minute", async () => {
  const { edge, visit } = edgeWith(slow(200, copy(1)), {}, false);
  expect(await visit()).toEqual([1, 200]);
  edge.reply = slow(200, copy(2, 40_000));
  expect([await visit(45_000), await visit()]).toEqual([
    [1, 0],
    [2, 0],
  ]);
  edge.reply = slow(200, copy(3));
  expect(await visit(15_000)).toEqual([3, 200]);
});

test.each<[string, Reply]>([
  ["hangs", never],
  ["throws", () => Promise.reject(new Error("internal error"))],
  ["has no hub", problem(503, "hub_unreachable")],
  ["limits the rate", problem(429, "rate_limited")],
  ["is behind a firewall's page", () => new Response("blocked", { status: 403 })],
  ["is replaced by another server", () => Response.json({})],
  ["waits for hubs and has an older copy", slow(800, copy("older", 900_000))],
])("CLIENT-7: if the edge %s, the last value stays and at most one call waits", async (_, reply) => {
  const { edge, mpreg, visit } = edgeWith(copy("last"));
  await visit();
  await mpreg.state.transaction({ writes: [{ op: "delete_prefix", prefix: "" }] });
  edge.reply = reply;
  for (let i = 0; i < 8; i++) {
    const [value, waitedMs] = await visit(i === 0 ? 120_000 : 2_000);
    expect(value).toBe("last");
    expect(waitedMs).toBeLessThanOrEqual(i === 0 ? 900 : 20);
  }
});

test("a flag that was never read has its fallback and one warning, until an edge answers", async () => {
  const { edge, visit } = edgeWith(problem(500, "misconfigured"));
  expect([(await visit())[0], (await visit())[0]]).toEqual(["fallback", "fallback"]);
  expect(console.warn).toHaveBeenCalledOnce();
  edge.reply = copy(1);
  expect(await visit()).toEqual([1, 0]);
});

test("CLIENT-7: a refusal throws until an edge accepts the caller, also during an outage", async () => {
  const { edge, mpreg, visit } = edgeWith(copy(1));
  const seen = [];
  for (edge.reply of [
    copy(1),
    problem(401, "token_revoked"),
    problem(500, "internal"),
    problem(403, "forbidden"),
    copy(2),
  ])
    seen.push((await visit())[0]);
  expect(seen).toEqual([1, "token_revoked", "token_revoked", "forbidden", 2]);
  await expect(mpreg.state.flag("..", 0)).rejects.toThrow("cannot be a key");
});

test("a replica with an older version is ignored", async () => {
  let stale: Reply = () => Response.json({ exists: false, value: null });
  const { visit } = edgeWith((url) => stale(url));
  const seen = [(await visit())[0]];
  for (const version of [7, 5, 8]) {
    stale = () => Response.json({ value: version, version });
    await visit(5_000);
    seen.push((await visit())[0]);
  }
  expect(seen).toEqual(["fallback", 7, 7, 8]);
});

test("the value outlasts a token that is renewed or hangs during an outage, but a new token is checked", async () => {
  let token: string | Promise<string> = "a";
  const { edge, visit } = edgeWith(copy(1), { token: () => token });
  await visit();
  edge.reply = problem(500, "internal");
  for (token of ["b", never()]) expect((await visit())[0]).toBe(1);
  [token, edge.reply] = ["c", slow(100, problem(403, "forbidden"))];
  expect(await visit(40_000)).toEqual(["forbidden", 100]);
});

/** A Worker that reads a flag and then forwards its visitor. `edge.header` makes the response's header from the proof. */
function shopWith(header: (proof: string) => string | null) {
  const edge = { header, direct: copy("read") as Reply, originMs: 0, reads: 0, asked: [] as string[][] };
  const fetch = async (url: string, { cf }: { cf?: { mpregFlags?: string[] } }): Promise<Response> => {
    if (url.includes("/api/flags/")) {
      edge.reads += 1;
      return edge.direct(url);
    }
    const [proof, ...keys] = cf?.mpregFlags ?? [];
    if (proof) edge.asked.push(keys);
    const value = proof && edge.header(proof);
    if (edge.originMs) await sleep(edge.originMs);
    return new Response(null, { headers: value ? { "x-mpreg-flags": value } : {} });
  };
  const mpreg = connect({ binding: { fetch } });
  const forward = () => mpreg.fetch("shop", new Request("https://shop.example/"));
  const visit = async (afterMs = 3_000): Promise<unknown> => {
    await vi.advanceTimersByTimeAsync(afterMs);
    const value = await anyFlag(mpreg);
    await Promise.all([forward(), vi.advanceTimersByTimeAsync(edge.originMs)]);
    return value;
  };
  return { edge, visit, forward };
}

const bodyOf = (value: unknown, data_age_ms = 0): string =>
  encodeURIComponent(JSON.stringify({ exists: true, value, data_age_ms }));

test("CLIENT-8: a visit renews the flag for the next one, unless that comes 5 s later", async () => {
  let value = 0;
  const { edge, visit } = shopWith((proof) => `${proof} ${bodyOf(++value)}`);
  const seen = [];
  for (const afterMs of [0, 3_000, 3_000, 4_999, 5_000, 1_000]) seen.push(await visit(afterMs));
  expect([seen, edge.reads]).toEqual([["read", "read", 1, 2, "read", 4], 3]);
});

test("CLIENT-8: visits ask for a flag once a second, and only after a call has used it", async () => {
  const { edge, visit, forward } = shopWith((proof) => `${proof} ${bodyOf(1)}`);
  for (let i = 0; i < 41; i++) await visit(100);
  for (let i = 0; i < 3; i++) await vi.advanceTimersByTimeAsync(2_000).then(forward);
  await visit(60_000);
  expect([edge.asked, edge.reads]).toEqual([Array(4).fill(["a/k"]), 2]);
});

test.each<[string, (proof: string) => string | null, number]>([
  ["an edge that carries no flags", () => null, 0],
  ["a cluster's header behind such an edge", () => `guess ${bodyOf("forged")}`, 0],
  ["an edge that leaves the flag out", (proof) => proof, 0],
  ["a slow cluster", (proof) => `${proof} ${bodyOf("late")}`, 900],
])("CLIENT-8: with %s, each call reads the flag itself", async (_, header, originMs) => {
  const { edge, visit } = shopWith(header);
  edge.originMs = originMs;
  expect([await visit(), await visit(), await visit(), edge.reads]).toEqual(["read", "read", "read", 3]);
});

test("CLIENT-8: a carried value is not used beyond its greatest age, nor after a visit without it", async () => {
  const { edge, visit } = shopWith((proof) => `${proof} ${bodyOf("old", 49_000)}`);
  edge.direct = copy("old", 49_000);
  await visit();
  await visit();
  edge.header = (proof) => `${proof} ${bodyOf("old", 53_000)}`;
  await visit(4_000);
  edge.direct = copy("new");
  expect([edge.reads, await visit(2_000), edge.reads]).toEqual([2, "new", 3]);
  [edge.header, edge.direct] = [() => null, problem(401, "token_revoked")];
  expect([await visit(1_000), await visit(1_000)]).toEqual(["new", "token_revoked"]);
});

test.each<[string, unknown, unknown]>([
  ["1234567890123456789", 0, 1234567890123456789n],
  ['"1234567890123456789"', 0n, 1234567890123456789n],
  ["5", 0n, 5n],
  ["2.10", "", "2.10"],
])("the flag %s with the fallback %s keeps its digits", async (json, fallback, expected) => {
  const { mpreg } = edgeWith(() => new Response(`{"value":${json}}`));
  expect(await mpreg.state.flag("a/k", fallback)).toBe(expected);
});

test("exactNumber converts the numbers of a flag", async () => {
  const { mpreg } = edgeWith(() => new Response('{"value":1234567890123456789}'), { exactNumber: String });
  expect(await mpreg.state.flag("a/k", 0)).toBe("1234567890123456789");
});
