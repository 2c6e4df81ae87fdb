/** The events that can happen to a service's copies, and the settings in which its visitors come. */
import type { Random } from "../../../../hub-core/base/random.ts";
import type { DurationMs } from "../../../../hub-core/base/types.ts";
import { sleep } from "../../../../lib/waits.ts";
import {
  type Application,
  failingOrder,
  failingSearch,
  LINKS,
  longWork,
  MCP,
  PLAIN_SHOP,
  SLOW_SEARCH,
  tabs,
} from "./applications.ts";
import type { Copy, Fault } from "./copy.ts";

export interface Setting {
  readonly front: "worker" | "site" | "caddy" | "haproxy";
  /** Visits a second near the first copy, or in all data centres together if there are 100. */
  readonly rps: number;
  readonly dataCentres: number;
  /** In each data centre. A single isolate lives for ever. */
  readonly isolates: number;
  readonly isJudged?: boolean;
}

const QUIET = { front: "worker", rps: 2, dataCentres: 10, isolates: 3 } as const;
const BUSY = { ...QUIET, dataCentres: 1, isolates: 1 } as const;
export const WORLD = 100;

const settings = {
  quiet: { ...QUIET, isJudged: true },
  busy: { ...BUSY, isJudged: true },
  site: { ...QUIET, front: "site", isJudged: true },
  "world-1": { ...QUIET, dataCentres: WORLD, rps: 1 },
  "world-10": { ...QUIET, dataCentres: WORLD, rps: 10 },
  "world-100": { ...QUIET, dataCentres: WORLD, rps: 100 },
  caddy: { ...BUSY, front: "caddy" },
  haproxy: { ...BUSY, front: "haproxy" },
} satisfies Record<string, Setting>;
export type SettingName = keyof typeof settings;
export const SETTINGS: Readonly<Record<SettingName, Setting>> = settings;

/** aims.ts has the limits for each promise. */
export type Promised =
  | "avoided"
  | "left"
  | "served"
  | "spread"
  | "back"
  | "calm"
  | "no-worse"
  | "unmoved"
  | "unnoticed"
  | "contained"
  | "unamplified";

export interface Event {
  readonly promised: Promised;
  /** The visits are counted for this long after the event has begun. */
  readonly seconds: number;
  /** The first copy works again after this time. */
  readonly repairedMs?: DurationMs;
  readonly isOnlyCopy?: boolean;
  /** The visits near the first copy, as a multiple of its capacity. */
  readonly surge?: number;
  /** A share of the reads that take long by nature, also before the event. */
  readonly slowReads?: { readonly kind: "report" | "poll"; readonly share: number };
  /** The share of the visits that go to one page, which fails at every copy. */
  readonly badPage?: number;
  /** Further requests, which are not counted as visits. */
  readonly intruder?: "visitor" | "anonymous" | "namespace";
  /** It replaces the shop, and its clients return. */
  readonly application?: Application;
  /** A canary begins with the event, and its copy is beside the first one. */
  readonly isRelease?: boolean;
  /** The Worker sets it for each visit. A jurisdiction or a tag excludes the last city. Sites have no filters. */
  readonly filter?: "jurisdiction" | "tags" | "sticky";
  /** Further copies near the first one. A single one is in the same city. */
  readonly neighbours?: number;
  /** The following three describe each copy. */
  readonly workers?: number;
  readonly endpoints?: number;
  readonly services?: number;
  /** The size of each write's body. */
  readonly uploadBytes?: number;
  readonly hasOnlyReads?: boolean;
  /** The fault that all copies have from the first visit on, until `happen` replaces it. */
  readonly usual?: Fault;
  /** `first` is the copy near the counted visitors. `all` has its neighbours last. */
  happen?(first: Copy, all: readonly Copy[], random: Random): unknown;
}

const lasting = (promised: Promised, fault: Fault): Event => ({
  promised,
  seconds: promised === "left" ? 90 : 180,
  happen: (first) => first.suffer(fault),
});

const passing = (promised: "back" | "served", seconds: number, fault: Fault): Event => ({
  promised,
  seconds: seconds + (promised === "back" ? 90 : 40),
  repairedMs: seconds * 1_000,
  isOnlyCopy: promised === "served",
  happen: (first) => first.sufferFor(seconds * 1_000, fault),
});

const everywhere = (promised: Promised, fault: Fault): Event => ({
  promised,
  seconds: 120,
  happen: (_, all) => all.map((copy) => copy.suffer(fault)),
});

async function freezeOften(copy: Copy, frozenMs: () => DurationMs, awakeMs: () => DurationMs): Promise<never> {
  for (; ; await sleep(awakeMs())) await copy.sufferFor(frozenMs(), { isFrozen: true });
}

function pauseOften(copy: Copy, random: Random): Promise<never> {
  const awakeMs = (): DurationMs => 10_000 + random.below(20_000);
  return sleep(random.below(20_000)).then(() => freezeOften(copy, () => 200 + random.below(1_300), awakeMs));
}

const TEN_SECONDS = (): DurationMs => 10_000;
const CALM = { promised: "calm", seconds: 120 } as const;
const UNMOVED = { promised: "unmoved", seconds: 120 } as const;
const ANSWERS_500 = { ...lasting("avoided", { pageStatus: 500 }), seconds: 120 } as const;

const healthy = (application: Application, rest?: Partial<Event>): Event => ({
  promised: "unnoticed",
  seconds: 90,
  application,
  ...rest,
});

const regionFails = (copies: number): Event => ({
  ...ANSWERS_500,
  neighbours: copies - 1,
  happen: (first, all) => [first, ...all.slice(1 - copies)].map((copy) => copy.suffer({ pageStatus: 500 })),
});

const events = {
  "answers-500": lasting("avoided", { pageStatus: 500 }),
  "answers-503": lasting("avoided", { pageStatus: 503 }),
  slow: lasting("avoided", { slowdown: 10 }),
  freezes: { promised: "avoided", seconds: 180, happen: (first) => freezeOften(first, TEN_SECONDS, TEN_SECONDS) },
  "pages-hang": lasting("avoided", { doPagesHang: true }),
  "crowded-500": { ...lasting("avoided", { pageStatus: 500 }), seconds: 120, intruder: "namespace" },
  hangs: lasting("left", { isFrozen: true }),
  drops: lasting("left", { link: "drops" }),
  "checks-fail": everywhere("served", { checkStatus: 500 }),
  "only-restarts": passing("served", 10, { link: "refuses" }),
  "only-returns": passing("served", 70, { link: "refuses" }),
  "only-wakes": passing("served", 40, { isFrozen: true }),
  surge: { promised: "spread", seconds: 90, surge: 2 },
  repaired: passing("back", 30, { pageStatus: 500 }),
  "repaired-late": passing("back", 300, { pageStatus: 500 }),
  "repaired-slow": passing("back", 60, { slowdown: 10 }),
  restarts: passing("back", 40, { link: "refuses" }),
  nothing: CALM,
  "slow-pages": { ...CALM, slowReads: { kind: "report", share: 0.05 } },
  "long-polls": { ...CALM, slowReads: { kind: "poll", share: 0.15 } },
  pauses: { ...CALM, happen: (_, all, random) => all.map((copy) => pauseOften(copy, random)) },
  "all-slow": everywhere("no-worse", { slowdown: 10 }),
  "bad-page": { ...UNMOVED, badPage: 0.15 },
  "bad-visitor": { ...UNMOVED, intruder: "visitor" },
  anonymous: { ...UNMOVED, intruder: "anonymous" },
  "bad-namespace": { ...UNMOVED, intruder: "namespace" },
  "slow-tool": healthy(MCP),
  "slow-tool-twins": healthy(MCP, { neighbours: 1 }),
  "slow-tool-local": healthy({ ...MCP, isLocal: true }),
  "slow-tool-sticky": healthy(MCP, { neighbours: 1, filter: "sticky" }),
  "slow-route": healthy(SLOW_SEARCH),
  "slow-route-twins": healthy(SLOW_SEARCH, { neighbours: 1 }),
  "link-one-worker": healthy(LINKS, { workers: 1 }),
  "link-probe-closed": healthy(LINKS, { usual: { unknownPaths: "closed" } }),
  "link-probe-ignored": healthy(LINKS, { usual: { unknownPaths: "ignored" } }),
  "export-20": healthy(longWork("/export/*", 20_000), { seconds: 60 }),
  "export-probe-ignored": healthy(longWork("/export/*", 20_000), { seconds: 60, usual: { unknownPaths: "ignored" } }),
  "export-90": healthy(longWork("/export/*", 90_000), { seconds: 120 }),
  "write-35": healthy(longWork("/api/completions", 35_000, true), { seconds: 70 }),
  "read-route-500": healthy(failingSearch(500), { neighbours: 1 }),
  "read-route-503": healthy(failingSearch(503)),
  "write-route-500": healthy(failingOrder(500)),
  "write-route-503": healthy(failingOrder(503)),
  "open-tabs": healthy(tabs("private"), { isRelease: true, seconds: 150 }),
  "open-tabs-public": healthy(tabs("public, max-age=0, must-revalidate"), { isRelease: true, seconds: 150 }),
  "release-sticky": healthy(PLAIN_SHOP, { isRelease: true, seconds: 150, filter: "sticky" }),
  "jurisdiction-500": { ...ANSWERS_500, filter: "jurisdiction" },
  "tags-500": { ...ANSWERS_500, filter: "tags" },
  "sticky-500": { ...ANSWERS_500, filter: "sticky" },
  "full-disk": { ...lasting("avoided", { writeStatus: 500 }), seconds: 120, uploadBytes: 100_000 },
  "peers-unchecked": { ...ANSWERS_500, usual: { checkStatus: 500 } },
  "near-12": regionFails(12),
  "near-40": regionFails(40),
  "endpoints-24": { ...ANSWERS_500, promised: "contained", endpoints: 24 },
  "services-30": { ...ANSWERS_500, promised: "contained", services: 30 },
  "all-503": { ...everywhere("unamplified", { pageStatus: 503 }), hasOnlyReads: true },
} satisfies Record<string, Event>;
export type EventName = keyof typeof events;
export const EVENTS: Readonly<Record<EventName, Event>> = events;

export const isPossible = (event: EventName, setting: SettingName): boolean =>
  !EVENTS[event].filter || SETTINGS[setting].front === "worker";

export interface Run {
  readonly event: EventName;
  readonly setting: SettingName;
  readonly seed: number;
  readonly seconds: number;
}
