/**
 * The requests that an edge makes for `apply`, `backup` and `restore`. They are generators, because a run must not use
 * promises.
 */

import type { Plan, PlanRequest, SavedDeclaration } from "../../../hub-core/apply/plan.ts";
import type { DurationMs } from "../../../hub-core/base/types.ts";
import { GLOBAL_GROUP } from "../../../hub-core/base/wire/log.ts";
import type { AnswerTo, Request, RequestOf } from "../../../hub-core/hub/index.ts";
import { ACTIVE_PREFIX, savedDecisionSchema } from "../../../hub-core/services/active/decision.ts";
import type { Receipt } from "../lost-disks.ts";
import type { SimHub } from "../sim-hub.ts";
import { type Answer, converse } from "../workload/conversation.ts";
import type { World } from "../world.ts";
import { NAMESPACE, type Server, serverOf } from "./sites-file.ts";

/** Yields functions that call back when the script may continue. */
export type Script<T = void> = Generator<(resume: (value?: unknown) => void) => void, T, unknown>;

export interface Backup {
  readonly sites: SavedDeclaration;
  /** Restored before the sites. */
  readonly decisions: readonly Request[];
}

export function perform(script: Script, value?: unknown): void {
  const step = script.next(value);
  if (!step.done) step.value((result) => perform(script, result));
}

export class Commands {
  readonly #world: World;
  readonly #failing: ReadonlySet<Server>;
  readonly #pickHub: () => SimHub | undefined;
  #calls = 0;

  constructor(world: World, failing: ReadonlySet<Server>) {
    const random = world.random("commands");
    this.#world = world;
    this.#failing = failing;
    this.#pickHub = () => random.pick(world.hubs.filter(({ alive, identity }) => alive && identity.tier !== "local"));
  }

  *wait(spanMs: DurationMs): Script {
    yield (resume) => this.#world.clock.after(spanMs, resume);
  }

  /** Returns undefined after a refusal or without an answer. The request may then still take effect. */
  *ask<K extends Request["kind"]>(request: RequestOf<K>, hub = this.#pickHub()): Script<AnswerTo<K> | undefined> {
    const { reply } = yield* this.#send(request, hub);
    return reply?.ok ? (reply.value as AnswerTo<K>) : undefined;
  }

  *drain(clusterId: string): Script<Receipt | undefined> {
    const { hub, reply } = yield* this.#send({ kind: "cluster-drain", clusterId }, this.#pickHub());
    return hub && reply?.ok ? this.#world.lostDisks.track(hub, clusterId, "drain", NAMESPACE) : undefined;
  }

  *#send(request: Request, hub: SimHub | undefined): Script<Answer> {
    if (!hub?.alive) return { hub: null, reply: null };
    const sent = (redirects: number): Request => ({ ...request, ...(redirects > 0 && { assigned: true, redirects }) });
    const answer = (yield (resume) => converse(this.#world, hub, sent, resume)) as Answer;
    if (!answer.reply?.ok) this.#world.note("operator", `${request.kind} fails`, answer.reply?.problem.detail);
    return answer;
  }

  *apply(wanted: PlanRequest["wanted"], force = false, allow: readonly string[] = []): Script<boolean> {
    const plan = yield* this.#plan(wanted, force, allow);
    if (!plan?.write) return plan !== undefined;
    const idempotencyKey = `write ${++this.#calls}`;
    return (yield* this.ask({ kind: "sites-write", action: wanted.kind, idempotencyKey, ...plan.write })) !== undefined;
  }

  /** Returns only a plan that the edge would carry out. Without `force`, the operator also heeds a warning about a host. */
  *#plan(wanted: PlanRequest["wanted"], force: boolean, allow: readonly string[]): Script<Plan | undefined> {
    const asked = { namespace: NAMESPACE, wanted, allow, edges: [], cookieKey: "", request: `plan ${++this.#calls}` };
    const plan = yield* this.ask({ kind: "sites-plan", ...asked });
    if (!plan) return undefined;
    const tried = wanted.kind === "restore" ? [] : plan.risks;
    const broken = tried.filter(({ untried }) => untried.every((each) => this.#failing.has(serverOf(each))));
    const revived = [...plan.revived, ...broken.flatMap(({ fallback }) => fallback)].filter(({ allowed }) => !allowed);
    const objections = [
      ...revived.map(({ cluster_id, reason }) => `${cluster_id}: ${reason}`),
      ...(force ? [] : [...broken.map(({ reasons }) => reasons.join()), ...plan.droppedHosts]),
    ];
    if (objections.length === 0) return plan;
    this.#world.note("operator", "gives up", objections.join("; "));
    this.#world.marks.reach("operator:objection");
    return undefined;
  }

  *backUp(): Script<Backup | undefined> {
    const page = { group: GLOBAL_GROUP, consistency: "linearizable", prefix: ACTIVE_PREFIX, limit: 1_000 } as const;
    const listed = yield* this.ask({ kind: "state-list", ...page });
    const sites = listed && (yield* this.ask({ kind: "sites-backup" }))?.declarations[0];
    const canaries = sites && (yield* this.ask({ kind: "canary-export" }));
    if (!listed || !sites || !canaries) return undefined;
    const decisions = listed.keys.map(({ key, value }): Request => {
      const service = key.slice(key.lastIndexOf("/") + 1);
      return { kind: "active-restore", namespace: NAMESPACE, service, saved: savedDecisionSchema.parse(value) };
    });
    for (const saved of canaries.runs)
      decisions.push({ kind: "canary-restore", namespace: NAMESPACE, service: saved.service, saved });
    return { sites, decisions };
  }

  *restore({ sites, decisions }: Backup): Script<boolean> {
    const dryRun = yield* this.#plan({ kind: "restore", ...sites }, true, []);
    if (!dryRun) return false;
    for (const request of decisions) if ((yield* this.ask(request)) === undefined) return false;
    return yield* this.apply({ kind: "restore", ...sites }, true);
  }
}
