/**
 * Runs a service's promotion command when the hubs choose this cluster as the active one. The hubs only say when. The
 * command comes from the agent's own file, and the names reach it as environment variables.
 */
import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";
import { Edges } from "../../client/edges.ts";
import { ProblemError, problemOf, reasonOf } from "../../client/errors.ts";
import { steadyNow } from "../../client/steady-clock.ts";
import { DEFAULT_NAMESPACE, type DurationMs } from "../../hub-core/base/types.ts";
import type {
  ActiveChange,
  ActiveList,
  ActiveService,
  PromotionResult,
} from "../../hub-core/services/active/answers.ts";
import type { ClusterFile } from "../../hub-core/services/files/cluster-file.ts";
import { within } from "../../lib/waits.ts";
import { Job } from "../base/job.ts";
import type { AgentContext, AgentPart } from "./part.ts";
import { shellLine } from "./shell-line.ts";

/** A silent edge must not use up the time that the promotion has. */
const EDGE_TIMEOUT_MS: DurationMs = 1_500;
const RETRY_MS: DurationMs = 1_000;
/** The time between SIGTERM and SIGKILL. */
const GRACE_MS: DurationMs = 1_000;
/** The length of the output's end that the agent logs after a failure. */
const TAIL_CHARS = 240;
/** Matches the output in a result of `failureOf`. */
const OUTPUT = /(?<=^the command [^:]*): .*/s;

export class Promotions implements AgentPart {
  readonly isReady = true;
  readonly #context: AgentContext;
  readonly #file: ClusterFile;
  readonly #namespace: string;
  readonly #agent: Pick<AgentContext, "edges">;
  #known: { readonly urls: string; readonly edges: Edges } | null = null;
  /** The latest attempt of each service, and its run. */
  readonly #runs = new Map<string, { readonly attempt: string; readonly done: Promise<void> }>();
  /** When readiness was last reported, by service. */
  readonly #readyAt = new Map<string, number>();

  constructor(context: AgentContext, file: ClusterFile, agent: Pick<AgentContext, "edges">) {
    this.#context = context;
    this.#file = file;
    this.#namespace = file.registration.namespace ?? DEFAULT_NAMESPACE;
    this.#agent = agent;
  }

  /** A cluster that stays healthy through a spare edge must also be able to promote through it. */
  get #edges(): Edges {
    const { edges } = this.#agent;
    if (this.#known?.urls !== edges.join()) {
      const options = { ...this.#context, edges, timeoutMs: EDGE_TIMEOUT_MS, attempts: edges.length };
      this.#known = { urls: edges.join(), edges: new Edges(options) };
    }
    return this.#known.edges;
  }

  async run(): Promise<void> {
    const { stop, log } = this.#context;
    for (let hasFailed = false; !stop.aborted;) {
      const list = await this.#list().catch((error: unknown) => {
        if (!hasFailed && !stop.aborted) log("promotion_unknown", `cannot ask for promotions: ${reasonOf(error)}`);
      });
      hasFailed = !list;
      for (const service of list?.services ?? []) this.#consider(service);
      await sleep(list?.poll_ms ?? RETRY_MS, null, { signal: stop }).catch(() => null);
    }
    await Promise.all(Array.from(this.#runs.values(), ({ done }) => done));
  }

  async #list(): Promise<ActiveList> {
    // This agent reports its readiness itself, and only for its own cluster.
    const query = new URLSearchParams({ namespace: this.#namespace, promotes: "false" });
    const response = await this.#edges.send(`/api/active?${query}`, { signal: this.#context.stop });
    if (!response.ok) throw new ProblemError(await problemOf(response));
    return (await response.json()) as ActiveList;
  }

  /** Runs each attempt once, and never next to an earlier one. */
  #consider(active: ActiveService): void {
    const { service, epoch, change, promotion } = active;
    if (promotion?.type !== "agent" || change?.to !== this.#file.clusterId) return;
    if (change.phase === "waiting" && active.cluster_id !== null) this.#reportReadiness(active, change);
    if (change.phase !== "promoting") return;
    const attempt = `${epoch}/${change.attempt}`;
    const earlier = this.#runs.get(service);
    if (earlier?.attempt === attempt) return;
    const run = (): Promise<void> => this.#promote(active, change, promotion.timeout_ms);
    this.#runs.set(service, { attempt, done: earlier ? earlier.done.then(run) : run() });
  }

  /** The hubs keep the old cluster unless this arrives. It is repeated, because the hubs may ask again. */
  #reportReadiness({ service, epoch }: ActiveService, { to }: ActiveChange): void {
    const now = steadyNow();
    if (!this.#commandOf(service) || now - (this.#readyAt.get(service) ?? -Infinity) < RETRY_MS) return;
    this.#readyAt.set(service, now);
    this.#send(this.#edges, service, { cluster_id: to, epoch, attempt: 0, error: null }).catch(() => null);
  }

  #commandOf(service: string): string | undefined {
    return this.#file.services.find(({ name }) => name === service)?.promote;
  }

  async #promote(active: ActiveService, { to, attempt }: ActiveChange, timeoutMs: DurationMs): Promise<void> {
    const { log, stop } = this.#context;
    const { service, epoch, previous } = active;
    const command = this.#commandOf(service);
    const fields = { service, epoch, attempt };
    log("promoting", `promoting ${service} for epoch ${epoch}, attempt ${attempt}`, fields);
    const env = {
      MPREG_NAMESPACE: this.#namespace,
      MPREG_SERVICE: service,
      MPREG_CLUSTER: to,
      MPREG_PREVIOUS_CLUSTER: previous ?? "",
      MPREG_EPOCH: String(epoch),
    };
    const error = command
      ? await failureOf(command, env, timeoutMs, stop).catch(reasonOf)
      : `the agent's file of ${to} has no promote command for ${service}`;
    if (error === null) log("promoted", `${service} is promoted`, fields);
    else log("promotion_failed", `the promotion of ${service} failed: ${error}`, { ...fields, error });
    // If the report is lost, the hubs start another attempt.
    await this.#send(new Edges({ ...this.#context, edges: this.#agent.edges }), service, {
      cluster_id: to,
      epoch,
      attempt,
      // Every viewer can read the report, and the output may contain a password.
      error: error?.replace(OUTPUT, ". The agent's log has its output") ?? null,
    }).catch((fault: unknown) =>
      log("promotion_unreported", `the hubs did not take the result: ${reasonOf(fault)}`, { service }),
    );
  }

  async #send(edges: Edges, service: string, result: PromotionResult): Promise<void> {
    const headers = { "content-type": "application/json", "idempotency-key": crypto.randomUUID() };
    const init = { method: "POST", headers, body: JSON.stringify({ namespace: this.#namespace, ...result }) };
    const response = await edges.send(`/api/services/${encodeURIComponent(service)}/promotion`, init);
    if (!response.ok) throw new ProblemError(await problemOf(response));
    await response.body?.cancel();
  }
}

/** Runs a line of shell. Returns null if it succeeds, and otherwise the reason with the end of its output. */
export async function failureOf(
  command: string,
  env: Readonly<Record<string, string>>,
  timeoutMs: DurationMs,
  stop: AbortSignal,
): Promise<string | null> {
  let tail = "";
  const job = await Job.start(["/bin/sh", "-c", shellLine(command)], env, (text) => {
    tail = (tail + text).slice(-TAIL_CHARS);
  });
  const code = await within(timeoutMs, job.exited, stop);
  if (code === 0) {
    // The command may have started a server, which must keep running.
    job.release();
    return null;
  }
  await job.stop(GRACE_MS);
  // The exit can be noticed before the output that preceded it. Two turns include a whole poll of the pipes.
  await nextTurn();
  await nextTurn();
  const stopped = stop.aborted ? "was stopped with the agent" : `did not end within ${timeoutMs / 1_000} s`;
  const reason = `the command ${code === null ? stopped : `ended with status ${code}`}`;
  return tail.trim() === "" ? reason : `${reason}: ${tail.trim()}`;
}
