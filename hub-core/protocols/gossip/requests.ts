import type { GroupId, Json } from "../../base/types.ts";
import type { GossipStats } from "./stats.ts";
import type { TestReport, TestStarted } from "./test-messages.ts";

/** Gossip requests from an edge. The hub answers them from `Gossip.stats` and `TestMessages`. */
export type GossipRequest =
  | { readonly kind: "gossip-stats" }
  /** Starts a test message. Repeating an idempotency key returns the first message and sends no new one. */
  | { readonly kind: "test-message-start"; readonly payload: Json; readonly idempotencyKey?: string }
  | { readonly kind: "test-message-report"; readonly messageId: string };

export interface GossipAnswers {
  "gossip-stats": { readonly group: Readonly<Record<GroupId, GossipStats>> };
  "test-message-start": TestStarted;
  "test-message-report": TestReport;
}
