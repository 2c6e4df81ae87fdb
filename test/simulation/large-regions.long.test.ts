/** Counts the work of a large region's hubs while it starts, while another region joins, and afterwards. */
import { beforeAll, expect, test } from "vitest";
import type { Rumor } from "../../hub-core/base/wire/catalog.ts";
import { decodeFrame } from "../../hub-core/base/wire/frame.ts";
import type { Message } from "../../hub-core/base/wire/messages.ts";
import { RECORD_KINDS } from "../../hub-core/features.ts";
import type { HubEvent } from "../../hub-core/hub/contract.ts";
import { realHubs } from "./hub-kind.ts";
import type { SimHub } from "./sim-hub.ts";
import { federation } from "./topology.ts";
import { World } from "./world.ts";

const HOME = "us-east";
const ABROAD = "eu-west";
const LOCALS = 16;
const world = new World({ seed: 1, topology: federation(3 + 2 * LOCALS, "economy", 2), kind: realHubs });
const hubsOf = (region: string): SimHub[] => world.hubs.filter(({ identity }) => identity.region === region);
const lean = hubsOf(HOME).slice(2 - LOCALS);
/** The events of those lean hubs. */
const during: Record<"start" | "settling" | "join" | "idle", HubEvent[]> = {
  start: [],
  settling: [],
  join: [],
  idle: [],
};
/** The events of their regional hub. */
const atParent: HubEvent[] = [];
let knownAfterJoin: number[] = [];

const messagesIn = (event: HubEvent): Message[] =>
  event.kind === "frame" ? (decodeFrame(event.bytes, 1e6, RECORD_KINDS) as Message[]) : [];
const rumorsIn = (event: HubEvent): Rumor[] =>
  messagesIn(event).flatMap((message) => ("rumors" in message ? message.rumors.map(({ rumor }) => rumor) : []));
const isForeign = ({ origin }: Rumor): boolean => origin.includes(ABROAD);
const perHub = ({ length }: readonly unknown[]): number => length / lean.length;

function start(region: string, spacingMs = 0): void {
  for (const hub of hubsOf(region)) {
    world.start(hub);
    world.run(spacingMs);
  }
  world.run(10_000);
}

beforeAll(() => {
  let events = during.start;
  world.watchers.push((hub, event) => void (lean.includes(hub) && events.push(event)));
  world.watchers.push((hub, event) => void (hub.id === lean[0]?.identity.parent && atParent.push(event)));
  start(HOME);
  events = during.settling;
  world.run(200_000);
  events = during.join;
  start(ABROAD, 100);
  knownAfterJoin = lean.map((hub) => [...(world.inspect(hub)?.catalog.hubs() ?? [])].length);
  world.run(110_000);
  events = during.idle;
  world.run(90_000);
});

test("RING-4: the hubs of a region that starts open no more links than they keep", () => {
  expect(perHub(during.start.filter(({ kind }) => kind === "link-opened"))).toBeLessThanOrEqual(8);
});

test("REG-25: a hibernating hub publishes the links of its start together", () => {
  const records = during.settling
    .flatMap(rumorsIn)
    .filter(({ origin, key }) => origin === lean[0]?.id && key === "links");
  expect(new Set(records.map(({ seq }) => seq)).size).toBe(1);
  expect(records.at(-1)?.body).toHaveProperty("links.4");
});

test("LEAN-12: a lean hub learns of a whole region in a few frames, and gets few records twice", () => {
  expect(knownAfterJoin).toEqual(lean.map(() => world.hubs.length));
  expect(perHub(during.join.filter((event) => rumorsIn(event).some(isForeign)))).toBeLessThan(8);
  const rumors = during.join.flatMap(rumorsIn).filter(isForeign);
  expect(perHub(rumors) / new Set(rumors.map(({ origin, seq }) => `${origin} ${seq}`)).size).toBeLessThan(1.5);
});

test("LEAN-12: the records of lean hubs leave their region in batches", () => {
  const isOfLeanHub = (rumor: Rumor): boolean => isForeign(rumor) && rumor.body.kind === "hub" && rumor.body.isLean;
  expect(atParent.filter((event) => rumorsIn(event).some(isOfLeanHub)).length).toBeLessThan(12);
});

test("LEAN-2: the measurements of another region's links reach the full hubs, and wake no lean hub", () => {
  const measured = [...(world.inspect(hubsOf(HOME)[2] as SimHub)?.catalog.links() ?? [])];
  expect(measured.filter(({ record }) => record.links.length > 0)).toHaveLength(world.hubs.length);
  const kinds = during.join.flatMap(rumorsIn).flatMap((rumor) => (isForeign(rumor) ? rumor.body.kind : []));
  expect(new Set(kinds)).toEqual(new Set(["hub", "hub-state"]));
  expect(during.idle.flatMap(rumorsIn).filter(isForeign)).toHaveLength(0);
});
