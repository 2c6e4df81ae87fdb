/** The interface between the shell and the I/O of the core's features. */
import type { Added } from "../hub-core/base/machine/feature-types.ts";
import type { Reply } from "../hub-core/base/problem.ts";
import type { HubId } from "../hub-core/base/types.ts";
import type { HubOptions, IncomingRequest } from "../hub-core/hub/contract.ts";
import type { AwakeTime } from "./awake-time.ts";
import type { Deployment, Env } from "./deployment/index.ts";
import type { CallBudget } from "./links/index.ts";
import type { AddedTables, FreeSpace, OpenTables } from "./storage/index.ts";

/** Everything that a feature may use of the shell. */
export interface ShellHost {
  readonly hubId: HubId;
  readonly env: Env;
  readonly deployment: Deployment;
  readonly awake: Pick<AwakeTime, "during">;
  readonly calls: Pick<CallBudget, "check">;
  readonly freeSpace: Pick<FreeSpace, "isLow">;
  feed(event: Added<"event">): void;
}

export interface ShellFeature<Tables extends AddedTables = AddedTables> {
  readonly openTables: OpenTables<Tables>;
  hubOptions(env: Env, deployment: Deployment): Partial<HubOptions>;
  open(host: ShellHost, tables: Tables): RunningFeature;
}

export interface RunningFeature {
  /** Feeds the effect's result to the hub as an event. */
  perform(effect: Added<"effect">): Promise<void>;
  /** Adds stored data to the core's reply. Returns `reply` itself for any request that needs none. */
  completed(request: IncomingRequest["request"], reply: Promise<Reply>): Promise<Reply>;
  /** Periodic work belongs here, because a timer of its own would wake the object. */
  timerFired(): void;
}
