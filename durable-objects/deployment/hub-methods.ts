/** The methods that edges and hubs call on a hub's Durable Object by RPC. `HubObject` implements them. */
import type { CheckOutcome, HttpCheck } from "../../hub-core/base/checks/outcome.ts";
import type { Reply } from "../../hub-core/base/problem.ts";
import type { Counts } from "../../hub-core/base/telemetry/metrics.ts";
import type { HubIdentity, Millis } from "../../hub-core/base/types.ts";
import type { Question } from "../../hub-core/hub/index.ts";
import type { RpcMessage } from "../rpc-message.ts";
import type { CallTimes } from "../waits.ts";

export type Redemption = "accepted" | "expired" | "used" | "full";

/** The platform reserves names such as `fetch`, `connect` and `queue`. */
export interface HubMethods {
  ask(question: RpcMessage<Question>, depth?: number, times?: CallTimes): Promise<RpcMessage<Reply>>;
  /** Handles a batch of requests. Resolves when all are answered, with the replies in request order. */
  askAll(questions: readonly RpcMessage<Question>[], depth?: number, times?: CallTimes): Promise<RpcMessage<Reply>[]>;
  introduce(hubs: readonly HubIdentity[]): Reply;
  redeemTicket(id: string, expiresAt: Millis): Redemption;
  /** Adds the metric counts that an edge isolate has accumulated since its last flush. */
  gather(counts: Counts, depth?: number): void;
  /** Runs a health check for a hub whose own connections are all waiting for hung clusters (REG-34). */
  check(check: HttpCheck): Promise<CheckOutcome>;
}
