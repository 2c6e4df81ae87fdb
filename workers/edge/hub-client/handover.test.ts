import { expect, test } from "vitest";
import { PeerTokens } from "../../../durable-objects/links/index.ts";
import { FROM_CLIENT, HANDOVER_HEADER, type Handover, Handovers, isForwarded } from "./handover.ts";

const KEY = "a key that only the edges of one federation know";
const NOW = Date.UTC(2026, 0, 1);
const SAID: Handover = { passed: ["us-east/global-hub"], redirects: 1, client: { latitude: -1.29, longitude: 36.82 } };
const ours = new Handovers("planet", [KEY]);

async function written(by = ours, to = "hub-paris"): Promise<Headers> {
  const headers = new Headers();
  await by.write(headers, to, SAID, NOW);
  return headers;
}

test("a handover is valid for its target hub for one minute", async () => {
  const headers = await written();
  expect(await ours.read(headers, "hub-paris", NOW + 59_000)).toEqual(SAID);
  expect(await ours.read(headers, "hub-paris", NOW + 71_000)).toEqual(FROM_CLIENT);
  expect(await ours.read(headers, "hub-tokyo", NOW)).toEqual(FROM_CLIENT);
  expect(await ours.read(headers, null, NOW)).toEqual(FROM_CLIENT);
});

test("REG-29: an expired handover keeps its deadline, and gives no trust", async () => {
  const headers = new Headers();
  await ours.write(headers, "hub-paris", { ...SAID, until: NOW + 3_000 }, NOW);
  const late = await ours.read(headers, "hub-paris", NOW + 80_000);
  expect(late).toEqual({ ...FROM_CLIENT, until: NOW + 3_000 });
  expect([late, SAID].map(isForwarded)).toEqual([false, true]);
});

test("forwarded request details with a wrong key, federation, type or format are ignored", async () => {
  const others = [
    await written(new Handovers("planet", [`${KEY}!`])),
    await written(new Handovers("elsewhere", [KEY])),
    ...["", "garbage", "a.b.c", "x".repeat(100_000)].map((text) => new Headers({ [HANDOVER_HEADER]: text })),
  ];
  const peer = new PeerTokens({
    federation: "planet",
    keys: [KEY],
    self: "hub-ohio",
    region: "us-east",
    tier: "local",
  });
  const { token } = await peer.issue("hub-paris", "jti-1", NOW);
  others.push(new Headers({ [HANDOVER_HEADER]: token }));
  for (const headers of others) expect(await ours.read(headers, "hub-paris", NOW)).toEqual(FROM_CLIENT);
});

test("a handover token is not accepted as a peer token", async () => {
  const paris = new PeerTokens({
    federation: "planet",
    keys: [KEY],
    self: "hub-paris",
    region: "eu-west",
    tier: "local",
  });
  expect((await paris.verify((await written()).get(HANDOVER_HEADER) ?? "", NOW)).ok).toBe(false);
});

test("without a key, the handover header is removed and never trusted", async () => {
  const keyless = new Handovers("planet", []);
  const headers = new Headers({ [HANDOVER_HEADER]: "the client's own words" });
  await keyless.write(headers, "hub-paris", SAID, NOW);
  expect(headers.has(HANDOVER_HEADER)).toBe(false);
  expect(await keyless.read(await written(), "hub-paris", NOW)).toEqual(FROM_CLIENT);
});
