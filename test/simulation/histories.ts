/** Runs the workload of `test/histories` on simulated hubs. */
import type { Caller } from "../../hub-core/base/caller.ts";
import { MAX_PAGE } from "../../hub-core/base/page-size.ts";
import type { Reply } from "../../hub-core/base/problem.ts";
import type { Random } from "../../hub-core/base/random.ts";
import { type DurationMs, unreachable } from "../../hub-core/base/types.ts";
import { plainQuestion } from "../../hub-core/catalog/routing/testing/question.ts";
import type { Request as HubRequest } from "../../hub-core/hub/requests/requests.ts";
import type { Answer, Call, Request } from "../histories/history.ts";
import {
  answerOf,
  type ClusterBody,
  type ClusterPage,
  type Finding,
  hubNextTo,
  NAMESPACES,
  NOTHING_THERE,
  REQUESTS_PER_ID,
  type Reading,
  type RouteBody,
  type Separation,
  type Subject,
  Workload,
} from "../histories/workload.ts";
import { Groups } from "./consensus/groups.ts";
import { membersDiffer } from "./convergence.ts";
import { Violation } from "./failure.ts";
import { Theatre } from "./faults/fault.ts";
import { type FaultPlan, unleash } from "./faults/plan.ts";
import { Liveness } from "./liveness/liveness.ts";
import type { Receipt, Register } from "./lost-disks.ts";
import { CLEAN } from "./network/paths.ts";
import type { SimHub } from "./sim-hub.ts";
import type { World } from "./world.ts";

/** The faults that may strike besides the separations. None of them moves a clock. */
export const HISTORY_FAULTS: readonly string[] = [
  ...["crash", "silent-death", "coordinator-loss", "eviction", "pause", "freeze", "late-timers", "repeated-timers"],
  ...["slow-hub", "slow-disk", "slow-links", "one-way-partition", "bridge-partition", "isolation", "leader-road"],
  ...["storage-loss", "old-version", "drain", "loss", "duplication", "reordering"],
];

export interface HistoryOptions {
  readonly ids: number;
  readonly instances: boolean;
  /** The requests pass the real edges, and slow hubs are the only fault. */
  readonly slow?: boolean;
}

/** Requests come in bursts, because hubs then gossip them in few frames. It also makes some of them race. */
const BURST_EVERY_MS: DurationMs = 2_500;
const PATIENCE_MS: DurationMs = 5_000;
const SPREAD_MS: DurationMs = 5_000;
const MAX_REDIRECTS = 3;
/** The largest differences between clocks. Most seeds have a small one, because it leaves fewer orders open. */
const SKEWS_MS: readonly DurationMs[] = [0, 0, 0, 200, 2_000, 20_000];
/** A hybrid clock may count a few milliseconds ahead of the wall clock. */
const TICKS_MS: DurationMs = 10;

export class Histories {
  readonly workload: Workload;
  readonly #world: World;
  readonly #random: Random;
  readonly #boundMs: DurationMs;
  readonly #skewMs: DurationMs;
  readonly #groups: Groups;
  readonly #receipts = new Map<Call, readonly Receipt[]>();

  /** Call before the hubs start. `boundMs` is the time that hubs may need to agree after a fault. */
  constructor(world: World, options: HistoryOptions, boundMs: DurationMs) {
    this.#world = world;
    this.#random = world.random("histories");
    this.#boundMs = boundMs;
    this.#groups = new Groups(world);
    world.watchers.push((hub, _event, _effects, durable) => this.#groups.record(hub, durable));
    this.#skewMs = options.slow ? 0 : (this.#random.pick(SKEWS_MS) ?? 0);
    // In the other seeds, the hubs that remain during a fault have no room for all clusters.
    const maxClusters = this.#random.below(6) > 0 ? options.ids : Math.ceil((2 * options.ids) / world.hubs.length);
    for (const hub of world.hubs) {
      hub.skewMs = this.#random.below(this.#skewMs + 1);
      hub.config = { ...hub.config, limits: { ...hub.config.limits, maxClusters } };
    }
    world.answerCheck = () => ({ after: 5, outcome: { kind: "answered", status: 200, latencyMs: 5 } });
    const regions = [...new Set(world.hubs.map(({ identity }) => identity.region))];
    const now = Math.floor(world.clock.now);
    this.workload = new Workload(world.random("requests"), {
      ...options,
      // An edge remembers the owners of ids beyond the end of a run.
      prefix: options.slow ? `web${world.seed}` : "web",
      hasTokens: !options.slow,
      origin: "https://app.example",
      regions,
      now,
    });
  }

  run(plan: FaultPlan, spanMs: DurationMs): void {
    const world = this.#world;
    const { workload } = this;
    for (const subject of workload.subjects.filter(({ isEarly }) => isEarly))
      this.#send(subject, workload.first(subject));
    world.run(1_000);
    this.#settle();

    const theatre = new Theatre(world, world.random("faults"), (hub) => this.#groups.mayLose(hub));
    unleash(theatre, plan, spanMs);
    this.#separate(theatre, world.clock.now + spanMs);
    for (const subject of workload.subjects)
      for (let count = 0; count < REQUESTS_PER_ID; count++) {
        const burst = this.#random.below(Math.ceil(spanMs / BURST_EVERY_MS));
        world.clock.after(burst * BURST_EVERY_MS, () => this.#send(subject, workload.next(subject)));
      }
    world.run(spanMs);
    world.note("world", "heals");
    theatre.healAll();
    world.network.paths.frames = CLEAN;
    const liveness = new Liveness(world, "healing");
    this.#settle();
    liveness.finish();

    for (const subject of workload.subjects) this.#send(subject, workload.last(subject));
    world.run(1_000);
    this.conclude();
  }

  /** Lets the hubs agree, and throws if any history is wrong. */
  conclude(): void {
    this.#settle();
    const [first, ...others] = this.workload.tally().wrong;
    if (first)
      throw new Violation("decisions-hold", `${first.id} (${first.kinds.join(", ")}) and ${others.length} more`);
  }

  /** Separates some hubs from the others, again and again until `until`. */
  #separate(theatre: Theatre, until: number): void {
    const { world, random } = theatre;
    const kind = random.pick<Separation["kind"]>(["partition", "partition", "partition", "pause", "kill"]) ?? "kill";
    const region = random.pick(world.hubs)?.identity.region;
    const byRegion = random.below(4) > 0;
    const away = byRegion
      ? world.hubs.filter(({ identity }) => identity.region === region)
      : random.sample(world.hubs, Math.ceil(world.hubs.length / 3));
    const start = world.clock.now;
    const spanMs = Math.min(until - start, theatre.between(8_000, 45_000));
    const ids = away.map(({ id }) => id);
    world.note("world", kind, ids.join());
    world.marks.reach(`histories:${kind}`);
    this.workload.separations.push({ kind, away: ids, start, end: start + spanMs });
    theatre.endAfter(spanMs, strike(world, kind, away, spanMs, random.below(2) === 0));
    const nextAt = start + spanMs + theatre.between(100, 5_000);
    if (nextAt < until) world.clock.at(nextAt, () => this.#separate(theatre, until));
  }

  /** Acts as an edge next to a random hub. It follows a redirect only if the network lets it. */
  #send(subject: Subject, request: Request): void {
    const world = this.#world;
    const { paths } = world.network;
    const awake = world.hubs.filter(({ alive, frozenUntil }) => alive && frozenUntil <= world.clock.now);
    // A few requests wait at a paused hub, and take effect long after their callers have given up.
    const entry = this.#random.pick(this.#random.below(10) === 0 ? world.hubs.filter(({ alive }) => alive) : awake);
    if (!entry) return;
    const start = world.clock.now;
    let isOpen = true;
    const finish = (hub: SimHub, answer: Answer): void => {
      if (!isOpen) return;
      isOpen = false;
      const call = { ...request, ...answer, hub: hub.id, start, end: world.clock.now };
      subject.calls.push(call);
      const track = (register: Register): Receipt =>
        world.lostDisks.track(hub.id, subject.id, register, call.namespace);
      if (call.outcome === "acknowledged") this.#receipts.set(call, registersOf(call).map(track));
    };
    const asking = { caller: callerIn(request.namespace) };
    const ask = (hub: SimHub, redirects: number, onlyIfSynced: boolean): void => {
      const options = { assigned: redirects > 0, redirects, onlyIfSynced };
      const answered = (reply: Reply): void => {
        if (reply.ok) return finish(hub, answerOf(reply.status, reply.value));
        const { status, code, extra } = reply.problem;
        if (code === "hub_starting" && onlyIfSynced) return ask(hub, redirects, false);
        if (extra?.reached === false) return finish(hub, { outcome: "refused", code });
        if (code !== "redirect") return finish(hub, answerOf(status, { code }));
        const target = world.hub(String(extra?.hub_id));
        if (!target?.alive || paths.isCut(entry, target) || redirects === MAX_REDIRECTS)
          return finish(hub, { outcome: "refused", code });
        world.clock.after(paths.oneWayMs(entry, target), () => ask(target, redirects + 1, false));
      };
      world.ask(hub, { ...this.#hubRequest(subject, request), ...options } as HubRequest, answered, asking);
    };
    world.clock.after(PATIENCE_MS, () => finish(entry, { outcome: "unknown" }));
    ask(entry, 0, true);
  }

  #hubRequest({ id: clusterId, region, service, ttlMs }: Subject, request: Request): HubRequest {
    const { kind, namespace, instance, address = "", metadata = "", window = 0 } = request;
    const condition = instance === undefined ? {} : { ifRegistration: instance };
    switch (kind) {
      case "register": {
        const hubs = this.#world.hubs.filter(({ identity }) => identity.region === region);
        const coordinates = hubNextTo(request, hubs)?.identity.coordinates;
        const offer = { endpoints: [{ url: address }], services: [{ name: service }], metadata: { release: metadata } };
        const cluster = { clusterId, namespace, region, coordinates, ttlMs, deregisterAfterMs: 0, ...offer };
        return { kind: "cluster-register", cluster, ...condition };
      }
      case "window":
        return {
          kind: "cluster-maintenance",
          clusterId,
          startsAt: this.workload.startOf(window),
          endsAt: window,
          replaces: true,
        };
      case "end-window":
        return { kind: "cluster-maintenance-end", clusterId };
      case "heartbeat":
      case "drain":
      case "undrain":
      case "remove":
        return { kind: `cluster-${kind}`, clusterId, ...condition };
      default:
        return unreachable(kind);
    }
  }

  /** Waits until all answers are right, or until the hubs have had all the time that they may need. */
  #settle(): void {
    const world = this.#world;
    const { workload } = this;
    const deadline = world.clock.now + this.#boundMs;
    while (membersDiffer(world) !== null && world.clock.now < deadline) world.run(500);
    for (let waitMs = SPREAD_MS; ; waitMs *= 2) {
      world.run(waitMs);
      const isLast = world.clock.now >= deadline;
      const findings = this.#judge(isLast);
      if (findings && (isLast || !findings.some((finding) => workload.isNew(finding))))
        return workload.conclude(findings, world.clock.now);
    }
  }

  /** Returns null if a hub cannot answer yet. */
  #judge(mustAnswer: boolean): Finding[] | null {
    const world = this.#world;
    const missing = new Set<string>();
    const readings = world.hubs.map((hub) => this.#read(hub, missing));
    for (let waited = 0; missing.size > 0 && waited < PATIENCE_MS; waited += 50) world.run(50);
    const [unanswered] = missing;
    if (unanswered !== undefined && mustAnswer) throw new Violation("hubs-answer", `no answer from ${unanswered}`);
    if (unanswered !== undefined) return null;
    const losers = this.workload.callsOfLosers(readings[0] as Reading);
    for (const [subject, request] of losers) this.#send(subject, request);
    if (losers.length > 0) world.run(1_000);
    for (const [call, receipts] of this.#receipts)
      if (receipts.some(({ mayBeLost }) => mayBeLost)) call.mayBeLost = true;
    return this.workload.judge(readings, this.#skewMs + TICKS_MS);
  }

  /** The reading fills as the replies arrive. `missing` names the questions that have no usable reply yet. */
  #read(hub: SimHub, missing: Set<string>): Reading {
    const clusters = new Map<string, ClusterBody>();
    const routes: RouteBody[] = [];
    const ask = <T>(about: string, request: HubRequest, use: (value: T) => void): void => {
      const name = `${hub.id} about ${about}`;
      missing.add(name);
      this.#world.ask(hub, request, (reply) => {
        if (reply.ok) use(reply.value as T);
        if (reply.ok || NOTHING_THERE.includes(reply.problem.code)) missing.delete(name);
      });
    };
    const list = (cursor?: string): void =>
      ask<ClusterPage>(
        `the clusters after "${cursor ?? ""}"`,
        { kind: "cluster-list", cursor, limit: MAX_PAGE },
        (page) => {
          for (const cluster of page.clusters) clusters.set(cluster.cluster_id, cluster);
          if (page.next_cursor !== null) list(page.next_cursor);
        },
      );
    // A lean hub refers a list to a full hub, but answers for a single cluster itself.
    if (!this.#world.inspect(hub)?.isLean) list();
    else
      for (const { id } of this.workload.subjects)
        ask<ClusterBody>(id, { kind: "cluster-get", clusterId: id }, (cluster) => clusters.set(id, cluster));
    for (const service of this.workload.services)
      for (const namespace of NAMESPACES) {
        const question = { ...plainQuestion(service, hub.identity.coordinates), namespace, limit: 50 };
        ask<RouteBody>(`${namespace}/${service}`, { kind: "route", question }, (route) => routes.push(route));
      }
    return { hub: hub.id, clusters, routes };
  }
}

/** Returns the function that ends the fault. An `abrupt` fault closes or resets sockets, and the others are silent. */
export function strike(
  world: World,
  kind: Separation["kind"],
  away: readonly SimHub[],
  spanMs: DurationMs,
  abrupt: boolean,
): () => void {
  const { paths } = world.network;
  if (kind === "pause") {
    for (const hub of away) world.freeze(hub, spanMs);
    return () => undefined;
  }
  if (kind === "kill") {
    for (const hub of away) world.kill(hub, abrupt ? "process" : "silent");
    return () => {
      for (const hub of away) if (!hub.alive) world.start(hub);
    };
  }
  const pairs = world.hubs.flatMap((from) =>
    world.hubs.filter((to) => away.includes(from) !== away.includes(to)).map((to) => [from, to] as const),
  );
  for (const [from, to] of pairs) paths.cut(from, to);
  return () => {
    for (const [from, to] of pairs) paths.heal(from, to);
    if (abrupt) for (const [from, to] of pairs) if (!paths.isCut(from, to)) world.network.reset(from, to);
  };
}

function registersOf({ kind, instance }: Request): Register[] {
  if (kind === "heartbeat") return [];
  if (kind === "window" || kind === "end-window") return ["window"];
  if (kind === "drain" || kind === "undrain") return [instance === undefined ? "drain" : "instanceDrain"];
  return kind === "remove" && instance === undefined ? ["claim", "drain", "window"] : ["claim"];
}

function callerIn(namespace: string): Caller {
  const anonymous = { tokenId: null, issuedAt: null, requestId: "", trace: null };
  return { ...anonymous, subject: namespace, role: "operator", namespaces: [namespace] };
}
