import { expect, test } from "vitest";
import { allocatePorts, HIGHEST_PORT, type Machine, UnusablePort } from "./ports.ts";

const HANDED_OUT = { first: 32_768, last: 60_999 };
const machine = (...taken: number[]): Machine => ({
  faultOf: (port) => Promise.resolve(taken.includes(port) ? "is in use" : null),
  handedOut: HANDED_OUT,
});
/** The ports that a planet with ten regions requests. */
const followers = (port: number) =>
  Array.from({ length: 112 }, (_, i) => ({ name: `p${i}`, preferred: port + (i < 22 ? i + 1 : 1_000 + i) }));

test("a name keeps the port that it had", async () => {
  expect(await allocatePorts([{ name: "a", preferred: 10_000 }], { a: 10_077 }, machine())).toEqual({ a: 10_077 });
});

test("a taken port gives way to the next that is free, and no two names share one", async () => {
  const requests = [
    { name: "a", preferred: 20_010 },
    { name: "b", preferred: 20_010 },
  ];
  expect(await allocatePorts(requests, {}, machine(20_010))).toEqual({ a: 20_011, b: 20_012 });
  expect(await allocatePorts(requests, { a: 20_099 }, machine(20_099))).toEqual({ a: 20_010, b: 20_011 });
});

test("a port that a user chose is that port, or an error that names it", async () => {
  const request = { name: "front", preferred: 40_000, required: true };
  expect(await allocatePorts([request], { front: 20_099 }, machine())).toEqual({ front: 40_000 });
  await expect(allocatePorts([request], {}, machine(40_000))).rejects.toThrow(new UnusablePort(40_000, "is in use"));
  await expect(allocatePorts([{ ...request, preferred: 6_000 }], {}, machine())).rejects.toThrow(
    "port 6000 is one that",
  );
});

test.each([8_080, 30_999, 31_000, 32_768, 40_000, 60_999, 65_000, 65_530, HIGHEST_PORT])(
  "no port that follows %d is handed out by the operating system, blocked by browsers or beyond the highest",
  async (port) => {
    const given = await allocatePorts(
      [{ name: "front", preferred: port, required: true }, ...followers(port)],
      {},
      machine(),
    );
    const { front, ...others } = given;
    expect(front).toBe(port);
    expect(new Set(Object.values(given)).size).toBe(113);
    for (const other of Object.values(others)) {
      expect(other >= HANDED_OUT.first && other <= HANDED_OUT.last).toBe(false);
      expect(other).toBeGreaterThan(1_024);
      expect(other).toBeLessThanOrEqual(HIGHEST_PORT);
      expect(other).not.toBe(10_080);
    }
  },
);

test("a remembered port that the operating system hands out is given up", async () => {
  expect(await allocatePorts([{ name: "a", preferred: 20_000 }], { a: 33_000 }, machine())).toEqual({ a: 20_000 });
});

test("an ephemeral port is used if there is no other", async () => {
  const all = { ...machine(20_000), handedOut: { first: 1_024, last: HIGHEST_PORT } };
  expect(await allocatePorts([{ name: "a", preferred: 20_000 }], {}, all)).toEqual({ a: 20_001 });
});
