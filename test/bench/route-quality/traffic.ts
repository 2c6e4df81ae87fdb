/** Real requests from the callers' places, and the programs through which they go. */
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { until } from "../../planet/local-planet.ts";
import { FIRST } from "./addresses.ts";
import { dice, shuffled } from "./dice.ts";
import { type Question, questionsOf, type Trip } from "./exam.ts";
import { send, slowly } from "./http.ts";
import { type Caller, type Stage, serviceName, urlOf } from "./stage.ts";

export interface Pace {
  /** How many services each caller uses. */
  readonly services: number;
  /** The time between a caller's requests to one service. */
  readonly everyMs: number;
}

interface Entrance {
  readonly url: string;
  readonly token: string | null;
}

const FIRST_PORT = 9_000;

/** Starts each caller's agent, client or edge. */
export function openEntrances(stage: Stage): Promise<Entrance[]> {
  return Promise.all(stage.callers.map((caller, at) => open(stage, caller, at)));
}

async function open(stage: Stage, { way, place, claims = place }: Caller, at: number): Promise<Entrance> {
  // An agent's token allows more than a viewer's, so a faulty agent can do more harm with it.
  const issue = ["token", "issue", "--role", "agent", "--cluster", `caller-${at}`];
  const token = way === "agent" ? await stage.mpreg(...issue) : stage.viewerToken;
  const { product } = stage.job;
  const region = stage.regionNear(claims);
  const edge = stage.edgeOf(at);
  // A region's isolates share one thread here, so the start of one would hold up the requests of all others.
  if (way !== "agent")
    await until(`${edge} is up`, slowly(180_000), async () => (await send(`${edge}/health`, null)).status === 200);
  if (way === "edge") return { url: edge, token };
  const port = String(FIRST_PORT + at);
  const { latitude, longitude } = stage.placeOf(claims);
  const options = { edges: [urlOf(region, FIRST.edge + at)], localRouting: way === "local-client" };
  const words =
    way === "agent"
      ? [product.command, "agent", "--routing", port, `--place=${latitude},${longitude}`, "--url", urlOf(region)]
      : [join(import.meta.dirname, "client-program.ts"), product.client, port, JSON.stringify(options)];
  stage.launch(at, words, token);
  const url = `http://127.0.0.1:${port}`;
  await until(`the ${way} listens at ${url}`, slowly(180_000), async () => (await send(url, null)).status !== 0);
  return { url, token: null };
}

/** The requests begin at once, and continue until the scenario's process ends. */
export class Traffic {
  /** By the index of the caller. A question has the place that the caller claims. */
  readonly questions: readonly (readonly Question[])[];
  /** Requests that no cluster answered. An overloaded machine causes them, so they do not count as choices. */
  failed = 0;
  readonly #trips: Trip[][];
  readonly #stage: Stage;
  readonly #pace: Pace;
  readonly #beganAt = performance.now();

  constructor(stage: Stage, entrances: readonly Entrance[], pace: Pace) {
    this.#stage = stage;
    this.#pace = pace;
    this.questions = stage.callers.map(({ place, claims = place }) =>
      questionsOf(stage.job.exam, [claims], pace.services),
    );
    this.#trips = stage.callers.map(() => []);
    for (const [at, entrance] of entrances.entries()) void this.#call(entrance, at);
  }

  /** Milliseconds since the first request. The times of trips use the same clock. */
  get now(): number {
    return performance.now() - this.#beganAt;
  }

  sleepUntil(ms: number): Promise<void> {
    return sleep(Math.max(0, ms - this.now));
  }

  /** The answered requests that were sent in a period, by the index of the caller. */
  trips(from = 0, to = Infinity): Trip[][] {
    return this.#trips.map((trips) => trips.filter(({ sentAt }) => sentAt >= from && sentAt < to));
  }

  /** Requests leave on schedule, without waiting for earlier answers. */
  async #call({ url, token }: Entrance, at: number): Promise<never> {
    const roll = dice(this.#stage.job.seed, `caller ${at}`);
    const questions = shuffled(this.questions[at] ?? [], roll);
    for (let count = 0; ; count++) {
      await this.sleepUntil(((count + roll()) * this.#pace.everyMs) / questions.length);
      const question = questions[count % questions.length] as Question;
      const path = `/proxy/${serviceName(question.service)}${this.#stage.clusters.issue(question.service)}`;
      const sentAt = this.now;
      void send(url + path, token).then(({ status, text }) => {
        if (status === 200) return this.#trips[at]?.push({ ...question, sentAt, reached: +text - FIRST.cluster });
        this.failed += 1;
        return console.error(`${url}${path}: ${status} ${text}`);
      });
    }
  }
}
