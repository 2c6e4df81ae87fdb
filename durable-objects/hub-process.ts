/** Connects a running `Hub` to storage, timers, peer links and health checks. */

import { connect } from "cloudflare:sockets";
import type { AuditFilter, AuditPage } from "../hub-core/admin/audit/index.ts";
import { findAirport, type HubConfig, hubIdentity } from "../hub-core/base/config/index.ts";
import type { Check, CheckOutcome, StoredWrite } from "../hub-core/base/machine/outbox.ts";
import { answered, type Reply } from "../hub-core/base/problem.ts";
import type { Counts } from "../hub-core/base/telemetry/metrics.ts";
import { Beat } from "../hub-core/base/time/beat.ts";
import type { HubId, HubIdentity, Millis } from "../hub-core/base/types.ts";
import { FEATURES, RECORD_KINDS } from "../hub-core/features.ts";
import type { IncomingRequest } from "../hub-core/hub/contract.ts";
import { Hub } from "../hub-core/hub/hub.ts";
import type { Question } from "../hub-core/hub/index.ts";
import { peerKeysOf } from "../lib/env.ts";
import { type Log, recentLinesOf } from "../lib/logs/index.ts";
import { SOFTWARE_VERSION } from "../lib/version.ts";
import { type AcceptSocket, acceptAwake, acceptHibernating } from "./accept-socket.ts";
import { AgentSockets } from "./agents/index.ts";
import { AwakeTime } from "./awake-time.ts";
import { CheckQueue, httpCheck } from "./checks/index.ts";
import { saveCrashReport, takeCrashReport } from "./crash-report.ts";
import { type Deployment, type Env, hubObject } from "./deployment/index.ts";
import { dataCentreOf } from "./diagnostics/index.ts";
import type { RunningFeature, ShellFeature } from "./feature.ts";
import { Inbox } from "./inbox.ts";
import {
  CallBudget,
  MAX_POST_BYTES,
  PeerLinks,
  type PeerRoute,
  PeerTokens,
  peerUrl,
  ReplayGuard,
} from "./links/index.ts";
import { PollSockets } from "./poll-sockets.ts";
import { RequestQueue } from "./request-queue.ts";
import { type RpcMessage, received, sent } from "./rpc-message.ts";
import { Runner, type World } from "./runner.ts";
import { RequestBatcher, type SessionApi, type SessionHost, SessionSockets } from "./sessions/index.ts";
import { FreeSpace, Store } from "./storage/index.ts";
import { type After, HubTimers, ownTimer, SharedTimer } from "./timers/index.ts";
import { UsedTickets, withoutTickets } from "./used-tickets.ts";
import { type Arrival, type CallTimes, checkDelay, SenderClocks, timesOf, type Wait, withDelay } from "./waits.ts";

/** Agent sockets allowed per cluster slot, for an agent, its replacement and the clusters in the hub's reserves. */
const AGENTS_PER_CLUSTER = 3;
/** Sockets allowed per configured connection. The extra ones may be in the handshake, being replaced or closing. */
const SOCKETS_PER_CONNECTION = 4;
/** The wait after an attempt to find the hub's data centre has failed. */
const LOCATE_AGAIN_MS = 600_000;
/** Long enough for the restart or the deployment that follows a shutdown. The time is billed, so it has an end. */
const STAYS_LOADED_MS = 3_600_000;
/** The arrival of a call that has no times. */
const AT_ONCE: Arrival = { delayMs: 0, waits: [] };

export interface HubProcessOptions {
  readonly ctx: DurableObjectState;
  readonly env: Env;
  readonly deployment: Deployment;
  readonly config: HubConfig;
  /** Time of the alarm that was set before this start, if any. */
  readonly alarmAt: Millis | null;
  readonly log: Log;
  readonly feature: ShellFeature;
  readonly sessionApi: (host: SessionHost) => SessionApi;
}

export class HubProcess {
  readonly links: PeerLinks;
  readonly tickets: UsedTickets;
  readonly agents: AgentSockets;
  readonly sessions: SessionSockets;
  readonly polls: PollSockets;
  readonly calls = new CallBudget(() => this.#timers.ringSoon());
  readonly #after: After;
  readonly #timers: HubTimers;
  readonly #o: HubProcessOptions;
  readonly #store: Store;
  readonly #hub: Hub;
  readonly #inbox: Inbox;
  readonly #checks: CheckQueue;
  readonly #awake: AwakeTime;
  readonly #freeSpace: FreeSpace;
  readonly #feature: RunningFeature;
  #shortage: string | null = null;
  /** Resolvers of unanswered requests, by request id. Long polls and consensus requests are answered later. */
  readonly #pending = new Map<string, (reply: Reply) => void>();
  readonly #queue = new RequestQueue({
    now: () => Date.now(),
    after: (delayMs, callback) => void this.#after(delayMs, callback),
    answerBytes: (request) => this.#hub.answerBytes(request),
    feed: (event) => this.#inbox.feed(event),
    reply: (id, reply) => this.#reply(id, reply),
  });
  readonly #senders = new SenderClocks();
  #locateAt: Millis = 0;
  #lastRequest = 0;
  #storageFailed = false;
  #staysLoaded = false;

  constructor(options: HubProcessOptions) {
    const { ctx, env, deployment, config, log, feature } = options;
    const now = Date.now();
    this.#o = options;
    this.#after = env.MPREG_SELF_HOSTED ? ownTimer : new SharedTimer().after;
    this.#store = new Store(ctx.storage, now, feature.openTables);
    const before = takeCrashReport(config.hub.hubId);
    const isLost = env.MPREG_LOST_HUBS?.split(",").includes(config.hub.hubId) ?? false;
    const stored = { ...this.#store.load(RECORD_KINDS), isLost, ...(before && { counts: before.counts }) };
    const databaseBytes = (): number => ctx.storage.sql.databaseSize;
    this.#freeSpace = new FreeSpace({ disk: env.DISK, databaseBytes, now: Date.now });
    const { protocolVersion } = deployment;
    const seed = freshSeed();
    const software = { softwareVersion: SOFTWARE_VERSION, build: env.MPREG_BUILD, protocolVersion };
    this.#hub = new Hub(
      {
        features: FEATURES,
        relays: [],
        config,
        stored,
        seed,
        crashed: before?.crash ?? null,
        ...feature.hubOptions(env, deployment),
        ...software,
      },
      now,
    );
    const { metrics } = this.#hub;
    this.#store.rowsWritten.onWrite((rows) => metrics.count("storage_rows_written_total", rows));
    this.#awake = new AwakeTime(
      Date.now,
      (ms) => metrics.count("federation_awake_seconds_total", ms / 1_000),
      () => this.#timers.replan(),
    );
    this.#feature = feature.open(
      {
        hubId: config.hub.hubId,
        env,
        deployment,
        awake: this.#awake,
        calls: this.calls,
        freeSpace: this.#freeSpace,
        feed: (event) => this.#inbox.feed(event),
      },
      this.#store.added,
    );
    const runner = new Runner(this.#hub, this.#world());
    this.#inbox = new Inbox({ after: this.#after, feed: (event) => runner.feed(event) });
    const mayHibernate = config.network.restMs > 0;
    const accept = env.MPREG_SELF_HOSTED && !mayHibernate ? acceptAwake(this) : acceptHibernating(ctx);
    this.links = this.#openLinks(accept, now);
    this.tickets = new UsedTickets(this.#store.usedTokens(now), (...use) => this.#store.rememberToken(...use));
    this.agents = new AgentSockets({
      accept,
      maxAgents: AGENTS_PER_CLUSTER * config.limits.maxClusters,
      edgeFreshnessMs: deployment.federation.settings.proxy.edgeFreshnessMs,
      metrics,
      ask: async (question) => (await this.ask([question]))[0] as Reply,
      addresses: () => this.#hub.known().map(({ address }) => address),
    });
    this.sessions = this.#openSessions(accept, mayHibernate);
    this.polls = new PollSockets({
      accept,
      beat: new Beat(config.network.restMs),
      ask: (poll, replied) => {
        const asked = this.#numbered(poll);
        this.#pending.set(asked.id, replied);
        this.#queue.submit([[asked, { since: Date.now(), deadline: Number.POSITIVE_INFINITY }]]);
      },
    });
    this.#timers = this.#openTimers();
    this.#checks = new CheckQueue(
      (check, done, object) => void this.#awake.during(this.#check(check, object)).then(done),
      ({ clusterId, token }, outcome) => this.#inbox.feed({ kind: "checked", clusterId, token, outcome }),
    );
    log("debug", "hub_loaded", { records: stored.records.size, peers: stored.peers.length });
  }

  start(): void {
    // Take over the sockets that survived hibernation.
    const sockets = this.#o.ctx.getWebSockets();
    this.#inbox.feed({ kind: "start", kept: PeerLinks.peersOf(sockets) });
    for (const socket of sockets)
      this.polls.end(socket) || this.sessions.adopt(socket) || this.agents.adopt(socket) || this.links.adopt(socket);
    void this.#locate();
  }

  /** An object can move only when it restarts, so one answer is enough. A server stays where its file says. */
  async #locate(): Promise<void> {
    const { deployment, env } = this.#o;
    if (env.OUTSIDE || Date.now() < this.#locateAt) return;
    this.#locateAt = env.MPREG_SELF_HOSTED ? Infinity : Date.now() + LOCATE_AGAIN_MS;
    const code = await this.#awake.during(this.calls.check(() => dataCentreOf(deployment)));
    const place = code === null ? undefined : findAirport(code);
    if (code === null || !place) return;
    this.#locateAt = Infinity;
    this.#inbox.feed({ kind: "located", dataCentre: { code, coordinates: place.coordinates } });
  }

  /** Returns one reply per request, in request order. */
  ask(questions: readonly Question[], times?: CallTimes): Promise<Reply[]> {
    const arrival = times ? this.#senders.arrived(times, Date.now()) : AT_ONCE;
    return this.#askEach(questions, arrival, (_at, reply) => withDelay(reply, arrival));
  }

  /** `replied` gets each reply at once. Only its result is kept while a long poll of the same batch waits. */
  async #askEach<T>(
    questions: readonly Question[],
    { delayMs, waits }: Arrival,
    replied: (at: number, reply: Reply) => T,
  ): Promise<T[]> {
    if (questions.some((question) => question.kind === "health" || this.#hub.requests.of(question)?.needsRoom))
      await this.#checkFreeSpace();
    if (this.#hub.departure.state === "left" && questions.some((each) => this.#restartsHub(each))) this.#restart();
    const asked = questions.map((question) => this.#numbered(question));
    // Update the awake-time metric first, because one of the requests may read it.
    this.#awake.settle();
    const replies = asked.map(({ id, request }) => {
      const reply = new Promise<Reply>((resolve) => this.#pending.set(id, resolve));
      if (request.kind === "audit-list") return reply.then((listed) => this.#withArchive(listed, request));
      if (request.kind !== "log-read") return this.#feature.completed(request, reply);
      return reply.then((allowed) =>
        allowed.ok ? answered(recentLinesOf(this.#hub.self.hubId).read(request)) : allowed,
      );
    });
    // A pending request keeps the object awake.
    const all = this.#awake.during(Promise.all(replies.map((reply, at) => reply.then((it) => replied(at, it)))));
    const untimed = { since: Date.now(), deadline: Number.POSITIVE_INFINITY };
    this.#queue.submit(
      asked.map((each, at) => [each, waits[at] ?? untimed]),
      delayMs,
    );
    // Disconnect the agents once the hub has left. A shutdown is polled until it completes, so a request always gets
    // here afterwards.
    if (this.#hub.departure.state === "left") {
      this.agents.dismiss();
      this.sessions.dismiss();
    }
    return all;
  }

  #numbered({ caller, ...request }: Question): IncomingRequest {
    this.#lastRequest += 1;
    return { id: String(this.#lastRequest), request, ...(caller && { caller }) };
  }

  #withArchive(reply: Reply, filter: AuditFilter): Reply {
    if (!reply.ok) return reply;
    return { ...reply, value: this.#store.archive.completed(reply.value as AuditPage, this.#hub.self.hubId, filter) };
  }

  async #checkFreeSpace(): Promise<void> {
    const shortage = await this.#awake.during(this.#freeSpace.shortage());
    if (shortage === this.#shortage) return;
    this.#shortage = shortage;
    this.#inbox.feed({ kind: "storage", shortage });
  }

  received(socket: WebSocket, data: ArrayBuffer | string): void {
    if (!this.sessions.received(socket, data) && !this.agents.received(socket, data)) this.links.received(socket, data);
  }

  ended(socket: WebSocket): void {
    if (!this.sessions.ended(socket) && !this.agents.ended(socket) && !this.polls.end(socket)) this.links.ended(socket);
  }

  alarm(): void {
    this.#hub.metrics.count("storage_alarms_rung_total");
    this.#timers.rang();
    // This must follow `rang()`, which sets the next alarm and would overwrite one that the call budget requests.
    this.calls.invokedByAlarm();
    void this.#locate();
    this.#store.archive.expire(Date.now(), this.#o.deployment.federation.settings.monitoring.auditRetentionMs);
  }

  introduce(hubs: readonly HubIdentity[]): void {
    this.#inbox.feed({ kind: "introduce", hubs });
  }

  #openSessions(accept: AcceptSocket, mayHibernate: boolean): SessionSockets {
    const { env, config, sessionApi } = this.#o;
    const { hubId } = config.hub;
    const { metrics } = this.#hub;
    const batcher = new RequestBatcher(
      (questions, waits, replied) => void this.#askEach(questions, { delayMs: 0, waits }, replied),
      this.#after,
    );
    const ask: SessionHost["ask"] = (hub, question, wait) =>
      hub === hubId ? batcher.ask(question, wait) : this.#askSibling(hub, question, wait);
    const api = sessionApi({ env, hubId, metrics, ask, answerBytes: (question) => this.#hub.answerBytes(question) });
    return new SessionSockets({ accept, mayHibernate, metrics, api });
  }

  async #askSibling(hub: HubId, question: Question, wait?: Wait): Promise<Reply> {
    // The cast is needed because the platform's RPC types cannot express our reply types.
    const sibling = hubObject(this.#o.env.HUB, this.#o.deployment.region, hub) as unknown as {
      ask(question: RpcMessage<Question>, depth: number, times: CallTimes): Promise<RpcMessage<Reply>>;
    };
    let times = timesOf([wait]);
    const reply = this.calls.run("stub", null, (depth) => {
      // The call may have waited for its turn.
      times = timesOf([wait]);
      return sibling.ask(sent(question), depth, times);
    });
    return this.#awake.during(reply).then((answer) => checkDelay(times, received(answer)));
  }

  #openLinks(accept: AcceptSocket, now: Millis): PeerLinks {
    const { env, deployment, config, log } = this.#o;
    const { hubId: self, region, tier } = config.hub;
    const { name: federation, hubs } = deployment.federation;
    const named = (peer: HubId) => hubs.find(({ id }) => id === peer);
    return new PeerLinks({
      accept,
      tokens: new PeerTokens({ federation, keys: peerKeysOf(env), self, region, tier, named }),
      guard: new ReplayGuard(withoutTickets(this.#store.usedTokens(now))),
      remember: ({ jti, acceptableUntil }) => this.#store.rememberToken(jti, acceptableUntil, Date.now()),
      reach: (peer) => this.#reach(peer),
      reachNamed: (peer) => this.#reachNamed(peer),
      posts: config.network.restMs > 0 && config.gossip.maxMessageBytes <= MAX_POST_BYTES,
      awake: this.#awake,
      maxSockets: SOCKETS_PER_CONNECTION * config.network.maxConnections,
      maxFrameBytes: config.gossip.maxMessageBytes,
      metrics: this.#hub.metrics,
      log,
      emit: (event) => this.#inbox.feed(event),
      receive: (frames) => this.#inbox.receive(frames),
    });
  }

  /**
   * Returns the URL and transport for calling `peer`. Hubs of the same deployment are reached through their stubs,
   * because a Worker cannot fetch its own URL.
   */
  #reach(peer: HubIdentity): PeerRoute | null {
    const { env, deployment } = this.#o;
    if (deployment.hosted.includes(peer.hubId)) {
      const hub = hubObject(env.HUB, deployment.region, peer.hubId);
      return {
        url: `https://hub/peer/${encodeURIComponent(peer.hubId)}`,
        through: this.calls.limit("stub", (request) => hub.fetch(request)),
      };
    }
    // Hubs in the federation file are behind their region's edge. A hub that joined later has its own edge.
    const named = deployment.federation.hubs.some(({ id }) => id === peer.hubId);
    const url = peerUrl(peer.hubId, (named ? deployment.regionUrls.get(peer.region) : undefined) ?? peer.address);
    return url === null ? null : { url, through: this.calls.limit("network", (request) => fetch(request)) };
  }

  #reachNamed(id: HubId): PeerRoute | null {
    const { federation, regionUrls } = this.#o.deployment;
    const named = federation.hubs.find((hub) => hub.id === id);
    return named ? this.#reach(hubIdentity(named, (region) => regionUrls.get(region) ?? "")) : null;
  }

  #openTimers(): HubTimers {
    const { ctx, config, log } = this.#o;
    return new HubTimers(
      {
        now: () => Date.now(),
        setAlarm: (at) => {
          this.#hub.metrics.count("storage_alarms_set_total");
          ctx.storage.setAlarm(at).catch((error: unknown) => {
            this.#hub.metrics.count("storage_errors_total", 1, { operation: "alarm" });
            log("error", "alarm_not_set", { error: String(error) });
          });
        },
        after: (delayMs, callback) => {
          const release = this.#awake.hold();
          const cancel = this.#after(delayMs, () => {
            release();
            callback();
          });
          return () => {
            release();
            cancel();
          };
        },
        isWorking: () => this.#awake.isWorking,
        restMs: () => (this.links.pinned ? 0 : config.network.restMs),
      },
      this.#o.alarmAt,
      (due) => {
        for (const { timer, token } of due) this.#inbox.feed({ kind: "timer", timer, token });
        this.#feature.timerFired();
      },
    );
  }

  #world(): World {
    const { log } = this.#o;
    return {
      now: () => Date.now(),
      persist: (writes) => this.#persist(writes),
      send: (link, bytes) => this.links.send(link, bytes),
      openLink: (peer, timeoutMs) => void this.links.dial(peer, timeoutMs),
      closeLink: (link, code, reason) => this.links.close(link, code, reason),
      setTimer: (timer, at, token) => this.#timers.set(timer, at, token),
      stepped: () => {
        this.#timers.replan();
        if (this.#hub.departure.state === "left") this.#stayLoaded();
      },
      check: (check) => this.#checks.submit(check),
      performAdded: (effect) => void this.#feature.perform(effect),
      recallAgent: (clusterId) => this.agents.recall(clusterId),
      reply: (id, reply) => this.#reply(id, reply),
      log,
      crash: (cause) => this.#crash(cause),
    };
  }

  #check(check: Check, object: number): Promise<CheckOutcome> {
    const { env, deployment, config } = this.#o;
    const run = (): Promise<CheckOutcome> => httpCheck(check, connect, env);
    if (object === 0) return this.calls.check(run);
    // Only Cloudflare limits the connections of an object.
    if (env.MPREG_SELF_HOSTED) return run();
    // Without a location hint, the platform creates the object near this hub.
    const other = hubObject(
      env.HUB,
      { ...deployment.region, locationHint: null },
      `${config.hub.hubId}/checks/${object}`,
    );
    // A failure of that object says nothing about the cluster.
    return this.calls.run<CheckOutcome>("stub", null, () => other.check(check)).catch(() => this.calls.check(run));
  }

  #persist(writes: readonly StoredWrite[]): void {
    try {
      this.#store.write(writes);
    } catch (error) {
      this.#storageFailed = true;
      throw error;
    }
  }

  #crash(error: unknown): void {
    const { ctx, config, log } = this.#o;
    const { metrics } = this.#hub;
    const at = Date.now();
    const cause = this.#storageFailed ? "storage" : "defect";
    log("error", "hub_crashed", {
      cause,
      error: error instanceof Error ? (error.stack ?? error.message) : String(error),
    });
    if (cause === "storage") metrics.count("storage_errors_total", 1, { operation: "write" });
    metrics.count("federation_crashes_total", 1, { cause });
    saveCrashReport(config.hub.hubId, { crash: { cause, at }, counts: { at, counts: metrics.counts() } });
    ctx.abort("the hub violated an invariant or failed to write to storage");
  }

  /** A hub that has left is idle. The platform would soon unload it, and the next request would make it rejoin. */
  #stayLoaded(): void {
    if (this.#staysLoaded) return;
    this.#staysLoaded = true;
    setTimeout(this.#awake.hold(), STAYS_LOADED_MS);
  }

  #restartsHub({ kind, caller }: Question): boolean {
    return kind === "undrain" && !(caller && this.#hub.decisions.revocations.refusal(caller, Date.now()));
  }

  /** Resets the object. The caller retries its request, and the restarted hub answers it. */
  #restart(): void {
    const { ctx, log } = this.#o;
    log("info", "hub_started_again");
    ctx.abort("the hub is restarting to rejoin the federation");
  }

  /** Adds metric counts from the edge in front of this hub. */
  gather(counts: Counts): void {
    this.#hub.shedding.absorb(counts, Date.now());
  }

  #reply(id: string, reply: Reply): void {
    this.#pending.get(id)?.(reply);
    this.#pending.delete(id);
    this.#queue.answered(id);
  }
}

/** Returns 48 random bits, which fit exactly in a double. */
function freshSeed(): number {
  const [high, low] = crypto.getRandomValues(new Uint32Array(2));
  return ((high ?? 0) & 0xffff) * 0x1_0000_0000 + (low ?? 0);
}
