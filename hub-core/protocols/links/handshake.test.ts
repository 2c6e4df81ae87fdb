import { beforeEach, expect, test } from "vitest";
import { profileValues } from "../../base/config/resolve-settings.ts";
import { contextAt } from "../../base/machine/context.test-helper.ts";
import { Random } from "../../base/random.ts";
import { Metrics } from "../../base/telemetry/metrics.ts";
import type { HubId, HubIdentity, Tier } from "../../base/types.ts";
import type { Leadership } from "../../base/wire/catalog.ts";
import { decodeFrame, encodeFrames } from "../../base/wire/frame.ts";
import type { Message } from "../../base/wire/messages.ts";
import { HELLO_VERSION, NEWEST_VERSION, OLDEST_VERSION } from "../../base/wire/versions.ts";
import type { PeerProof } from "../../hub/contract.ts";
import type { LinkEvent, LinksOptions } from "./link-types.ts";
import { Links } from "./links.ts";

const MAX_BYTES = 65_536;
const LEADERSHIP: Leadership = { group: "east", parent: "r-east", above: "g", term: 3, since: 1_000 };

let news: LinkEvent[];
let sent: { readonly version: number; readonly messages: readonly Message[] }[];
let closed: string[];

const out = {
  openLink: () => {},
  closeLink: (_: number, __: number, reason: string) => closed.push(reason),
  sendFrame: (_: number, bytes: Uint8Array) => {
    const messages = decodeFrame(bytes, MAX_BYTES);
    if (messages instanceof Error) throw messages;
    sent.push({ version: bytes[1] as number, messages });
  },
  log: () => {},
};

beforeEach(() => {
  news = [];
  sent = [];
  closed = [];
});

function identity(hubId: HubId, tier: Tier, parent: HubId | null): HubIdentity {
  return { hubId, tier, region: "east", coordinates: { latitude: 0, longitude: 0 }, parent, address: "" };
}

function linksOf(self: HubIdentity, more: Partial<LinksOptions>): Links {
  return new Links({
    records: [],
    self,
    incarnation: () => 1,
    instance: 99,
    versions: { oldest: OLDEST_VERSION, newest: NEWEST_VERSION },
    dialTimeoutMs: 5_000,
    pauseToleranceMs: 3_000,
    network: profileValues(null).network,
    frames: { maxBytes: MAX_BYTES, compression: false },
    random: new Random(1),
    metrics: new Metrics(),
    countBytes: () => {},
    rttMs: () => undefined,
    related: (hub, standsIn) => hub.parent === "g" || standsIn?.above === "g",
    mayStandIn: (hub) => hub.parent === "r-east",
    standsIn: () => null,
    find: () => undefined,
    ...more,
  });
}

/** Opens an incoming link and delivers each message in its own frame. */
function hear(links: Links, peer: HubIdentity, messages: readonly Message[], proof: PeerProof | null = null): void {
  links.opened({ link: 1, peer: peer.hubId, direction: "in", ...(proof && { proof }) }, contextAt(0, out));
  const hello: Message = {
    kind: "hello",
    oldestVersion: 1,
    newestVersion: NEWEST_VERSION,
    hub: peer,
    incarnation: 4,
    instance: 7,
  };
  for (const message of [hello, ...messages]) {
    const options = {
      version: message === hello ? HELLO_VERSION : NEWEST_VERSION,
      maxBytes: MAX_BYTES,
      compression: false,
    };
    for (const bytes of encodeFrames([message], options).frames) links.received(1, bytes, news, contextAt(0, out));
  }
  links.flush(out);
}

const G = identity("g", "global", null);
const STAND_IN = identity("l-east-1", "local", "r-east");
const CLAIM: Message = { kind: "stand-in", leadership: LEADERSHIP };

test("COORD-1: a hub outside the group is accepted after its acting coordinator claim", () => {
  hear(linksOf(G, {}), STAND_IN, [CLAIM]);
  expect(news).toEqual([
    { kind: "up", hub: STAND_IN, incarnation: 4, instance: 7, version: NEWEST_VERSION, standsIn: LEADERSHIP },
  ]);
  expect(closed).toEqual([]);
});

test("COORD-1: a hub outside the group is not accepted without a claim", () => {
  hear(linksOf(G, {}), STAND_IN, [{ kind: "ping", seq: 1, coordinate: null, updates: [] }]);
  expect(news).toEqual([]);
});

test("COORD-4: a superseded acting coordinator is rejected", () => {
  hear(linksOf(G, { related: (hub) => hub.parent === "g" }), STAND_IN, [CLAIM]);
  expect(news).toEqual([]);
  expect(closed).toEqual(["not-in-group"]);
});

test("COORD-1: a hub that cannot be an acting coordinator is rejected at its hello", () => {
  hear(linksOf(G, {}), identity("x", "local", "r-unknown"), []);
  expect(closed).toEqual(["not-in-group"]);
});

test("LINK-12: a peer without a shared group is not redialled immediately, whichever end refused", () => {
  const goodbye: Message = { kind: "goodbye", reason: "not-in-group" };
  const ends = [
    [linksOf(G, { mayStandIn: () => false }), []],
    [linksOf(G, { related: () => true }), [goodbye]],
  ] as const;
  for (const [links, said] of ends) {
    links.want([STAND_IN.hubId], -10_000);
    hear(links, STAND_IN, said);
    expect(closed.splice(0)).toEqual(["not-in-group"]);
    expect(links.nextDeadline()).toBeGreaterThanOrEqual(2_500);
  }
});

test("COORD-1: an acting coordinator sends its claim first after the peer's hello", () => {
  const links = linksOf(STAND_IN, { related: () => true, standsIn: () => LEADERSHIP });
  hear(links, G, []);
  links.queue("g", { kind: "ping", seq: 1, coordinate: null, updates: [] }, 0);
  links.flush(out);
  const said = sent.flatMap(({ version, messages }) => messages.map(({ kind }) => `${kind} in ${version}`));
  expect(said).toEqual(["hello in 1", `stand-in in ${NEWEST_VERSION}`, `ping in ${NEWEST_VERSION}`]);
});

test.each([
  ["its region", { region: "west", tier: "regional" }, "wrong_region"],
  ["its tier", { region: "east", tier: "local" }, "wrong_tier"],
] as const)("LINK-20: a hello that contradicts its token in %s closes the link", (_, proof, reason) => {
  const metrics = new Metrics();
  hear(linksOf(G, { metrics }), identity("r-east", "regional", "g"), [], proof);
  expect({ closed, news }).toEqual({ closed: ["protocol"], news: [] });
  expect(metrics.value("federation_peers_refused_total", { reason })).toBe(1);
});
