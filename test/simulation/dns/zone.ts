/** A DNS provider, the servers that its records name, and the rules that every call of a hub must keep. */

import { cluster, service } from "../../../hub-core/apply/sites.test-helper.ts";
import type { DurationMs, Millis } from "../../../hub-core/base/types.ts";
import type { Declaration } from "../../../hub-core/services/declaration/declaration.ts";
import type { DnsRequest } from "../../../hub-core/sites/dns/answers.ts";
import type { DnsCall, DnsChange, DnsOutcome } from "../../../hub-core/sites/dns/calls.ts";
import { Violation } from "../failure.ts";
import type { SimHub } from "../sim-hub.ts";
import type { World } from "../world.ts";

/** The records of `FILES` name its clusters, and those of `WWW` name the nodes. */
export const FILES = "files.shop.test";
export const WWW = "www.shop.test";
export const COPIES = ["198.51.100.1", "198.51.100.2"] as const;
export const STANDBY = "198.51.100.3";
export const FALLBACK = "203.0.113.9";
export const FOREIGN = "203.0.113.1";
export const TTL_MS: DurationMs = 10_000;

/** A failure or a drain may still cause a removal for this long, because hubs can be frozen or slow. */
const EVIDENCE_MS: DurationMs = 120_000;
/** The age of an answered ping, a read, and the second between two rounds of this zone. */
const ALONE_MS: DurationMs = 6_000;
/** Half of Cloudflare's limit. */
const RATE = { calls: 600, withinMs: 300_000 };

export const entranceOf = ({ index }: SimHub): string => `192.0.2.${index + 1}`;
export const clusterAt = (address: string): string => `files-${address.at(-1)}`;

export class Zone {
  readonly records = new Map<string, readonly string[]>([FILES, WWW].map((host) => [host, [FOREIGN]]));
  /** Addresses that answer nobody. */
  readonly dead = new Set<string>();
  /** By region, an address that only this region cannot reach. */
  readonly blindSpots = new Map<string, string>();
  readonly drainedUntil = new Map<string, Millis>();
  readonly leaving = new Set<SimHub>();
  readonly changes: { readonly host: string; readonly by: SimHub }[] = [];
  readonly calls: Millis[] = [];
  readonly messages: string[] = [];
  readonly nodes: readonly SimHub[];
  readonly file: Declaration;
  hasCertificates = true;
  refusal: (call: DnsCall, from: SimHub) => DnsOutcome | null = () => null;
  /** A change that takes longer than its call may is still made. */
  writeMs: DurationMs = 200;
  readonly #world: World;
  /** When each hub last failed to reach each address. Infinity if it has not reached it since. */
  readonly #failedUntil = new Map<string, Millis>();
  readonly #inTouchAt = new Map<SimHub, Millis>();
  readonly #regions: number;

  /** Only the first `serving` hubs above the local tier serve sites. */
  constructor(world: World, serving?: number) {
    this.#world = world;
    this.nodes = world.hubs.filter(({ identity }) => identity.tier !== "local").slice(0, serving);
    this.#regions = regionsOf(this.nodes);
    this.file = fileFor(this.nodes);
    const { answerCheck } = world;
    world.answerCheck = (hub, check) => {
      if (!check.clusterId.startsWith("files-")) return answerCheck(hub, check);
      return this.#reaches(hub, new URL(check.url).hostname)
        ? { after: 100, outcome: { kind: "answered", status: 200, latencyMs: 100 } }
        : { after: check.timeoutMs, outcome: { kind: "timeout" } };
    };
    world.answerOutside = (hub, { url, at }) => {
      if (!at) return { after: 50, results: [] };
      const isPlain = url.startsWith("http:");
      const works = this.#reaches(hub, at.address) && (isPlain || this.hasCertificates);
      const state = works ? (isPlain ? "other" : "served") : "failing";
      return {
        after: works ? 300 : at.timeoutMs,
        results: [{ address: at.address, state, detail: "no answer", certificate: null }],
      };
    };
    world.answerPost = ({ body }) => {
      const { event_action = "change", payload } = JSON.parse(body);
      this.messages.push(`${event_action}: ${payload.summary}`);
      return { after: 50, outcome: { kind: "answered", status: 202, retryAfterMs: 0, text: "" } };
    };
    world.answerDns = (hub, call, done) => this.#answer(hub, call, done);
    world.watchers.push((hub, event) => {
      const kinds = event.kind === "requests" ? event.asked.map(({ request }) => request.kind) : [];
      if (kinds.includes("drain") || kinds.includes("shutdown"))
        this.drainedUntil.set(entranceOf(hub), Number.POSITIVE_INFINITY);
    });
    this.#round();
  }

  entranceRequest(hub: SimHub): Extract<DnsRequest, { kind: "dns-entrance" }> {
    const ready = this.hasCertificates ? [WWW] : [];
    return { kind: "dns-entrance", addresses: [entranceOf(hub)], ready, leaving: this.leaving.has(hub) };
  }

  #round(): void {
    const world = this.#world;
    const { clock, network } = world;
    for (const hub of this.nodes) {
      if (hub.alive) world.ask(hub, this.entranceRequest(hub), () => undefined);
      const hears = world.hubs.some((other) => regionsOf([hub, other]) === 2 && !network.paths.isCut(other, hub));
      if (hears || hub.frozenUntil > clock.now)
        for (const each of this.nodes) if (regionsOf([hub, each]) === 1) this.#inTouchAt.set(each, clock.now);
    }
    clock.after(1_000, () => this.#round());
  }

  #reaches(hub: SimHub, address: string): boolean {
    const { clock, network } = this.#world;
    const node = this.nodes.find((each) => entranceOf(each) === address);
    const isAway = node && (!node.alive || network.paths.isCut(hub, node) || network.paths.isCut(node, hub));
    const fails = isAway || this.dead.has(address) || this.blindSpots.get(hub.identity.region) === address;
    const key = `${hub.id} ${address}`;
    this.#failedUntil.set(key, fails ? Number.POSITIVE_INFINITY : Math.min(clock.now, this.#failedUntil.get(key) ?? 0));
    return !fails;
  }

  #answer(hub: SimHub, call: DnsCall, done: (outcome: DnsOutcome) => void): void {
    const { clock } = this.#world;
    const { host, change, timeoutMs } = call;
    this.calls.push(clock.now);
    if (clock.now - (this.calls.at(-RATE.calls) ?? 0) < RATE.withinMs)
      throw new Violation("dns-calls-are-few", `${RATE.calls} calls within five minutes`);
    const present = this.records.get(host);
    if (!present) throw new Violation("dns-keeps-to-its-hosts", `${hub.id} asks about ${host}`);
    if (change) this.#judge(hub, host, change);
    const refusal = this.refusal(call, hub);
    const records = present.map((value) => ({ type: "A", value, ttl: TTL_MS / 1_000 }) as const);
    if (refusal || !change) return void clock.after(200, () => done(refusal ?? { kind: "read", records }));
    const isLate = this.writeMs > timeoutMs;
    if (isLate) clock.after(timeoutMs, () => done({ kind: "failed", detail: "no answer in time" }));
    clock.after(this.writeMs, () => {
      this.#write(hub, host, change);
      if (!isLate) done({ kind: "changed" });
    });
  }

  #write(by: SimHub, host: string, { keep, add, remove }: DnsChange): void {
    const before = this.records.get(host) ?? [];
    const rest = before.filter((each) => !remove.some(({ value }) => value === each));
    const after = [...new Set([...rest, ...[...keep, ...add].map(({ value }) => value)])].sort();
    if (after.length === 0) throw new Violation("dns-is-never-empty", `${by.id} has emptied ${host}`);
    if (after.join() === before.join()) return;
    this.records.set(host, after);
    this.changes.push({ host, by });
    this.#world.note(by.id, `sets ${host}`, after.join());
  }

  #judge(hub: SimHub, host: string, { remove, reason }: DnsChange): void {
    const { now } = this.#world.clock;
    const aloneMs = now - (this.#inTouchAt.get(hub) ?? now);
    if (this.#regions > 2 && aloneMs > ALONE_MS)
      throw new Violation("cut-off-hub-leaves-dns", `${hub.id} writes ${host} after ${aloneMs} ms alone: ${reason}`);
    for (const { value } of remove) {
      const node = this.nodes.find((each) => entranceOf(each) === value);
      if (!node && !COPIES.some((each) => each === value)) continue;
      const isRecent = (until = 0): boolean => now - until < EVIDENCE_MS;
      const witnesses = this.#world.hubs.filter(({ id }) => isRecent(this.#failedUntil.get(`${id} ${value}`)));
      const isDrained = isRecent(this.drainedUntil.get(value)) || (node && this.leaving.has(node));
      if (!isDrained && regionsOf(witnesses) < (this.#regions > 2 ? 2 : 1))
        throw new Violation("dns-removal-is-agreed", `${hub.id} removes ${value} from ${host}: ${reason}`);
    }
  }
}

const regionsOf = (hubs: readonly SimHub[]): number => new Set(hubs.map(({ identity }) => identity.region)).size;

function fileFor(nodes: readonly SimHub[]): Declaration {
  const clusters = [...COPIES, STANDBY].map((address, i) =>
    cluster(clusterAt(address), nodes[i % nodes.length]?.identity.region as string, {
      endpoints: [{ url: `https://${address}` }],
      priority: Number(address === STANDBY),
    }),
  );
  return {
    namespace: "default",
    dns: {
      provider: "webhook",
      zone: "shop.test",
      url: "https://dns.test/hook",
      secret: "TopSecret".repeat(4),
      ttl_ms: TTL_MS,
    },
    sites: [
      { hosts: [FILES], service: "files", paths: [], delivery: "dns", fallback: FALLBACK },
      { hosts: [WWW, "www.elsewhere.test"], service: "files", paths: [] },
    ],
    services: [service("files", clusters, { check: { path: "/health" } })],
    pages: {},
    notifications: [{ name: "pager", type: "pagerduty", secret: "k".repeat(32) }],
  };
}
