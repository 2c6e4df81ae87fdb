/** The Durable Object that hosts one hub. It only forwards platform events to its `HubProcess`. */

import { connect } from "cloudflare:sockets";
import { DurableObject } from "cloudflare:workers";
import type { CheckOutcome, HttpCheck } from "../hub-core/base/checks/outcome.ts";
import { type Reply, refused } from "../hub-core/base/problem.ts";
import type { LogLevel } from "../hub-core/base/telemetry/log-events.ts";
import type { Counts } from "../hub-core/base/telemetry/metrics.ts";
import type { HubIdentity, Millis, Tier } from "../hub-core/base/types.ts";
import type { Question } from "../hub-core/hub/index.ts";
import { consoleLog, type Log, logLevelOf, recentLinesOf } from "../lib/logs/index.ts";
import type { Env, HubMethods, Redemption } from "./deployment/index.ts";
import type { ScratchObject } from "./diagnostics/index.ts";
import type { HubProcess, HubProcessOptions } from "./hub-process.ts";
import { type RpcMessage, received, sent } from "./rpc-message.ts";
import type { CallTimes } from "./waits.ts";

/** Set before the first event, because the constructor blocks events until then. */
let code: typeof import("./hub-code.ts");

export class HubObject extends DurableObject<Env> implements HubMethods {
  /** Null if the object is not a hub of this deployment. It then stores nothing and serves only diagnostics and checks. */
  #process: HubProcess | null = null;
  #scratch!: ScratchObject;

  constructor(ctx: DurableObjectState, env: Env, loadSessionApi: () => Promise<HubProcessOptions["sessionApi"]>) {
    super(ctx, env);
    ctx
      .blockConcurrencyWhile(async () => {
        code ??= await import("./hub-code.ts");
        this.#scratch = new code.ScratchObject(ctx, env);
        await code.loadParserFor(env);
        const deployment = code.readDeployment(env);
        // Compare ids, because an object opened by id (for example from the dashboard) does not know its name.
        const hubId = deployment.hosted.find((id) => code.hubObject(env.HUB, deployment.region, id).id.equals(ctx.id));
        const config = hubId === undefined ? null : deployment.hubConfig(hubId);
        if (!config) return;
        const { settings } = deployment.federation;
        const log = logFor(config.hub.hubId, env, config.hub.tier, settings.monitoring.logLevel);
        const sessionApi = await loadSessionApi();
        const alarmAt = await ctx.storage.getAlarm();
        const { feature } = code;
        this.#process = new code.HubProcess({ ctx, env, deployment, config, alarmAt, log, feature, sessionApi });
        this.#process.start();
      })
      // Log the error here, because the platform resets the object without recording the cause.
      .catch((error: unknown) => logFor(ctx.id.name, env)("error", "hub_not_started", { error: String(error) }));
  }

  async ask(question: RpcMessage<Question>, depth?: number, times?: CallTimes): Promise<RpcMessage<Reply>> {
    const [reply] = await this.askAll([question], depth, times);
    return reply as RpcMessage<Reply>;
  }

  async askAll(
    questions: readonly RpcMessage<Question>[],
    depth?: number,
    times?: CallTimes,
  ): Promise<RpcMessage<Reply>[]> {
    this.#process?.calls.invokedByEdge(depth);
    return (await this.#answer(questions.map(received<Question>), times)).map(sent);
  }

  introduce(hubs: readonly HubIdentity[]): Reply {
    if (!this.#process) return this.#unknown();
    this.#process.calls.invokedByEdge();
    this.#process.introduce(hubs);
    return { ok: true, status: 202, value: { introduced: hubs.length } };
  }

  redeemTicket(id: string, expiresAt: Millis): Redemption {
    this.#process?.calls.invokedByEdge();
    return this.#process?.tickets.redeem(id, expiresAt, Date.now()) ?? "expired";
  }

  gather(counts: Counts, depth?: number): void {
    this.#process?.calls.invokedByEdge(depth);
    this.#process?.gather(counts);
  }

  check(check: HttpCheck): Promise<CheckOutcome> {
    return code.httpCheck(check, connect, this.env);
  }

  /** Handles syncs, WebSocket upgrades and POSTs from peers. All other requests arrive through `ask`. */
  override async fetch(request: Request): Promise<Response> {
    if (code.isSyncCall(request)) return this.#sync(request);
    if (!this.#process) return this.#scratch.fetch(request);
    if (code.isPollRequest(request)) {
      this.#process.calls.invokedByEdge();
      return this.#process.polls.accept(request);
    }
    this.#process.calls.invokedByFetch(request.headers);
    if (code.isDiagnostic(request, "location"))
      return Response.json(await code.dataCentreOf(code.readDeployment(this.env)));
    const { sessions, agents, links } = this.#process;
    return sessions.accept(request) ?? agents.accept(request) ?? links.accept(request);
  }

  override webSocketMessage(socket: WebSocket, data: ArrayBuffer | string): void {
    this.#process?.calls.invokedBySocket();
    this.#process?.received(socket, data);
  }

  override webSocketClose(socket: WebSocket): void {
    if (!this.#process) code.closeQuietly(socket, 1000, "done");
    this.#process?.calls.invokedBySocket();
    this.#process?.ended(socket);
  }

  override webSocketError(socket: WebSocket): void {
    this.webSocketClose(socket);
  }

  override alarm(): void {
    (this.#process ?? this.#scratch).alarm();
  }

  /** The invocation begins before the body is read. By then another event may have replaced it. */
  #sync(request: Request): Promise<Response> {
    this.#process?.calls.invokedByEdge();
    return code.answerSync(request, async ({ question, times }) => (await this.#answer([question], times))[0] as Reply);
  }

  async #answer(questions: readonly Question[], times?: CallTimes): Promise<Reply[]> {
    return this.#process?.ask(questions, times) ?? questions.map(() => this.#unknown());
  }

  #unknown(): Reply {
    return refused(404, "hub_unknown", `no hub named ${this.ctx.id.name ?? "(unnamed)"} lives in this region`);
  }
}

/** Creates a hub's logger. The tier is "unknown" until the deployment has been read. */
function logFor(hubId = "(unnamed)", env: Env, tier: Tier | "unknown" = "unknown", level?: LogLevel): Log {
  const context = { node_id: hubId, region: env.MPREG_REGION, hub_tier: tier };
  return consoleLog(logLevelOf(env.MPREG_LOG_LEVEL, level), context, recentLinesOf(hubId));
}
