/** The edge's interface to a hub. */

import { type Deployment, type Env, hubObject } from "../../../durable-objects/deployment/index.ts";
import { type RpcMessage, received, sent } from "../../../durable-objects/rpc-message.ts";
import { callSync } from "../../../durable-objects/sync-call.ts";
import { type CallTimes, checkDelay, timesOf, type Wait } from "../../../durable-objects/waits.ts";
import type { Reply } from "../../../hub-core/base/problem.ts";
import type { Counts } from "../../../hub-core/base/telemetry/metrics.ts";
import type { HubId, HubIdentity } from "../../../hub-core/base/types.ts";
import type { Caller, Question } from "../../../hub-core/hub/index.ts";

export interface HubStub {
  /** With `wait`, the hub drops the request if its caller has given up. */
  ask(question: Question, wait?: Wait): Promise<Reply>;
  /** Sends a batch and returns the replies in request order. */
  askAll(questions: readonly Question[], waits?: CallTimes["waits"]): Promise<Reply[]>;
  /** Delivers the metrics that an edge isolate has accumulated. */
  gather(counts: Counts, depth?: number): Promise<void>;
  introduce(hubs: readonly HubIdentity[]): Promise<Reply>;
  /** Carries HTTP and WebSocket requests of peers and agents. */
  fetch(request: Request): Promise<Response>;
}

/** The raw Durable Object stub, whose arguments and results are structured-cloned. */
interface HubObjectStub extends Omit<HubStub, "ask" | "askAll"> {
  ask(question: RpcMessage<Question>, depth: undefined, times: CallTimes): Promise<RpcMessage<Reply>>;
  askAll(questions: readonly RpcMessage<Question>[], depth: undefined, times: CallTimes): Promise<RpcMessage<Reply>[]>;
}

export type StubOf = (hub: HubId) => HubStub;

export function namespaceStubs(namespace: Env["HUB"], region: Deployment["region"]): StubOf {
  // The cast is needed because the platform's RPC types cannot express our reply types.
  return (hub) => {
    // Created on use, because a session replaces `ask`, and deriving an object's id is expensive.
    const object = (): HubObjectStub => hubObject(namespace, region, hub) as unknown as HubObjectStub;
    return {
      async ask(question, wait) {
        const times = timesOf([wait]);
        if (question.kind === "edge-sync") return checkDelay(times, await callSync(object(), { question, times }));
        return checkDelay(times, received(await object().ask(sent(question), undefined, times)));
      },
      async askAll(questions, waits = []) {
        const times = timesOf(waits);
        const replies = await object().askAll(questions.map(sent), undefined, times);
        return replies.map((reply) => checkDelay(times, received(reply)));
      },
      gather: (counts, depth) => object().gather(counts, depth),
      introduce: (hubs) => object().introduce(hubs),
      fetch: (request) => object().fetch(request),
    };
  };
}

/** Attaches the caller's identity to every request. `caller` is a function, because the stub may be created before the token is verified. */
export function onBehalfOf(stubOf: StubOf, caller: () => Caller): StubOf {
  return (hub) => {
    const stub = stubOf(hub);
    const signed = (question: Question): Question => ({ ...question, caller: caller() });
    return {
      ...stub,
      ask: (question, wait) => stub.ask(signed(question), wait),
      askAll: (questions, waits) => stub.askAll(questions.map(signed), waits),
    };
  };
}
