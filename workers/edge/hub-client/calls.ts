/**
 * Batches the requests of many clients into one RPC per hub, because an RPC costs far more than a request. A request
 * waits for a batch only while other RPCs are in flight.
 *
 * The first request makes the RPC with its own stub. The others await a promise, which works across requests under the
 * compatibility flag `handle_cross_request_promise_resolution`.
 */
import type { Wait } from "../../../durable-objects/waits.ts";
import { BoundedMap } from "../../../hub-core/base/bounded-map.ts";
import type { Reply } from "../../../hub-core/base/problem.ts";
import type { DurationMs, Millis } from "../../../hub-core/base/types.ts";
import type { Question } from "../../../hub-core/hub/index.ts";
import { sleep } from "../../../lib/waits.ts";
import type { HubStub, StubOf } from "./hub-stub.ts";

/** Maximum batching delay. The delay is also capped at a fraction of the last RPC's duration. */
export const GATHER_MS: DurationMs = 4;
const GATHER_PART = 1 / 4;
export const MAX_QUESTIONS = 128;
/** Bounds the batch queues, because clients can send arbitrary group names. */
const MAX_LANES = 256;

/** Keeps an RPC running after its client disconnects (`waitUntil`). */
export type Keep = (call: Promise<unknown>) => void;

interface Lane {
  gathering: Batch | null;
  underWay: number;
  calledAt: Millis;
  /** Duration of the last RPC. */
  tookMs: DurationMs;
}

/** Abandon a batch after this long, because the platform may silently cancel the request that was to send it. */
const LOST_AFTER_MS: DurationMs = 1_000;

class Batch {
  readonly begunAt: Millis = Date.now();
  readonly questions: Question[] = [];
  readonly waits: (Wait | undefined)[] = [];
  /** Replies in request order. Rejects if the RPC fails. */
  readonly replies = Promise.withResolvers<readonly Reply[]>();

  async add(question: Question, wait: Wait | undefined): Promise<Reply> {
    this.waits.push(wait);
    const at = this.questions.push(question) - 1;
    return (await this.replies.promise)[at] as Reply;
  }
}

/** Batches one isolate's requests to hubs. */
export class Calls {
  readonly #lanes = new BoundedMap<string, Lane>(MAX_LANES);

  /** Wraps stubs so that they batch requests. */
  through(stubOf: StubOf, keep: Keep): StubOf {
    return (hub) => {
      const stub = stubOf(hub);
      return {
        ...stub,
        ask: (question, wait) => {
          const lane = laneOf(question);
          return lane === null ? stub.ask(question, wait) : this.#ask(`${hub} ${lane}`, question, wait, stub, keep);
        },
      };
    };
  }

  #ask(name: string, question: Question, wait: Wait | undefined, stub: HubStub, keep: Keep): Promise<Reply> {
    const lane = this.#lane(name);
    if (lane.gathering !== null && Date.now() - lane.gathering.begunAt < LOST_AFTER_MS) {
      const { gathering } = lane;
      if (gathering.questions.length + 1 === MAX_QUESTIONS) lane.gathering = null;
      return gathering.add(question, wait);
    }
    const batch = new Batch();
    const reply = batch.add(question, wait);
    const waitMs =
      lane.underWay === 0 ? 0 : lane.calledAt + Math.min(GATHER_MS, lane.tookMs * GATHER_PART) - Date.now();
    if (waitMs > 0) lane.gathering = batch;
    keep(call(lane, batch, stub, waitMs));
    return reply;
  }

  #lane(name: string): Lane {
    const lane = this.#lanes.get(name) ?? {
      gathering: null,
      underWay: 0,
      calledAt: 0,
      tookMs: GATHER_MS / GATHER_PART,
    };
    this.#lanes.renew(name, lane);
    return lane;
  }
}

async function call(lane: Lane, batch: Batch, stub: HubStub, waitMs: DurationMs): Promise<void> {
  if (waitMs > 0) await sleep(waitMs);
  if (lane.gathering === batch) lane.gathering = null;
  const calledAt = Date.now();
  lane.calledAt = calledAt;
  lane.underWay += 1;
  await stub.askAll(batch.questions, batch.waits).then(batch.replies.resolve, batch.replies.reject);
  lane.underWay -= 1;
  // With 0, each of the next concurrent requests would make its own call.
  lane.tookMs = Math.max(1, Date.now() - calledAt);
}

/** The batching key: requests with similar latency share an RPC. Null means that the request is not batched. */
function laneOf(question: Question): string | null {
  switch (question.kind) {
    case "state-put":
    case "state-transaction":
    case "state-delete":
      return `write ${question.group}`;
    case "lease-renew":
      return `renew ${question.group}`;
    case "cluster-heartbeat":
      return "heartbeat";
    case "cluster-register":
      return question.restored ? "restore" : null;
    case "cluster-remove":
      return question.isRestored ? "restore" : null;
    case "state-get":
      return question.consistency === "linearizable" ? `read ${question.group}` : "at once";
    case "locate":
    case "route":
    case "state-eventual-put":
    case "state-eventual-delete":
    case "state-eventual-restore":
      return "at once";
    default:
      return null;
  }
}
