/** The Durable Object: one hub. All it does itself is to hand what the platform brings to its `HubProcess`. */
import { DurableObject } from "cloudflare:workers";
import type { LogLevel } from "../hub-core/common/log-events.ts";
import type { Counts } from "../hub-core/common/metrics.ts";
import { type Reply, refused } from "../hub-core/common/problem.ts";
import type { HubIdentity, Tier } from "../hub-core/common/types.ts";
import type { Question } from "../hub-core/hub/index.ts";
import { received, type Sent, sent } from "./clones.ts";
import { type Env, hubObject, readDeployment } from "./deployment/index.ts";
import { HubProcess } from "./hub-process.ts";
import { consoleLog, type Log, logLevelOf, recentLinesOf } from "./logs/index.ts";

export class HubObject extends DurableObject<Env> {
  /** Null when the object's name is no hub of this deployment: it then keeps nothing and answers nothing. */
  #process: HubProcess | null = null;

  constructor(ctx: DurableObjectState, env: Env) {
    super(ctx, env);
    ctx
      .blockConcurrencyWhile(async () => {
        const deployment = readDeployment(env);
        // By its id: an object that was opened by that, as from the dashboard, is not told its name.
        const hubId = deployment.hosted.find((id) => hubObject(env.HUB, deployment.region, id).id.equals(ctx.id));
        const config = hubId === undefined ? null : deployment.hubConfig(hubId);
        if (!config) return;
        const { settings } = deployment.federation;
        const log = logFor(config.hub.hubId, env, config.hub.tier, settings.monitoring.logLevel);
        const alarmAt = await ctx.storage.getAlarm();
        this.#process = new HubProcess({ ctx, env, deployment, config, alarmAt, log });
        this.#process.start();
      })
      // The platform resets the object and fails its callers; the reason would be lost.
      .catch((error: unknown) => logFor(ctx.id.name, env)("error", "hub_not_started", { error: String(error) }));
  }

  /** Not named after anything that the platform owns (`fetch`, `connect`, `queue`). */
  async ask(question: Sent<Question>): Promise<Sent<Reply>> {
    const [reply] = await this.askAll([question]);
    return reply as Sent<Reply>;
  }

  /** Many clients' questions in one call: a reply to each, in their order, when all are answered. */
  async askAll(questions: readonly Sent<Question>[]): Promise<Sent<Reply>[]> {
    if (!this.#process) return questions.map(() => this.#unknown());
    return (await this.#process.ask(questions.map(received<Question>))).map(sent);
  }

  introduce(hubs: readonly HubIdentity[]): Reply {
    if (!this.#process) return this.#unknown();
    this.#process.introduce(hubs);
    return { ok: true, status: 202, value: { introduced: hubs.length } };
  }

  /** What an isolate of the edge has counted since it last said so. */
  gather(counts: Counts): void {
    this.#process?.gather(counts);
  }

  /** Sockets, and what peers post: everything else comes by `ask`. */
  override async fetch(request: Request): Promise<Response> {
    if (!this.#process) return Response.json({ code: "hub_unknown" }, { status: 404 });
    return this.#process.agents.accept(request) ?? this.#process.links.accept(request);
  }

  override webSocketMessage(socket: WebSocket, data: ArrayBuffer | string): void {
    if (!this.#process?.agents.received(socket, data)) this.#process?.links.received(socket, data);
  }

  override webSocketClose(socket: WebSocket): void {
    if (!this.#process?.agents.ended(socket)) this.#process?.links.ended(socket);
  }

  override webSocketError(socket: WebSocket): void {
    this.webSocketClose(socket);
  }

  override alarm(): void {
    this.#process?.alarm();
  }

  #unknown(): Reply {
    return refused(404, "hub_unknown", `no hub named ${this.ctx.id.name ?? "(unnamed)"} lives in this region`);
  }
}

/** Before the deployment is read, the tier is not known. */
function logFor(hubId = "(unnamed)", env: Env, tier: Tier | "unknown" = "unknown", level?: LogLevel): Log {
  const context = { node_id: hubId, region: env.MPREG_REGION, hub_tier: tier };
  return consoleLog(logLevelOf(env.MPREG_LOG_LEVEL, level), context, recentLinesOf(hubId));
}
