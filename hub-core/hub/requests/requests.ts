/** Requests from an edge to a hub. Each state machine and each feature defines its own requests and answers. */

import type { Caller } from "../../base/caller.ts";
import type { Added } from "../../base/machine/feature-types.ts";
import type { Reply } from "../../base/problem.ts";
import type { RegistryAnswers, RegistryRequest } from "../../catalog/registry/index.ts";
import type { ConsensusAnswers } from "../../protocols/consensus/index.ts";
import type { StateAnswers } from "../../protocols/state/index.ts";
import type { KeyRequest } from "./keys.ts";
import type { OperationAnswers, OperationRequest } from "./operations.ts";
import type { RouteAnswers, RouteRequest } from "./routes.ts";

export type KernelRequest = KeyRequest | OperationRequest | RegistryRequest | RouteRequest;
export type Request = KernelRequest | Added<"request">;
export type RequestKind = Request["kind"];

export interface KernelAnswers extends ConsensusAnswers, OperationAnswers, RegistryAnswers, RouteAnswers, StateAnswers {
  "watch-cancel": null;
}

type Intersection<Union> = (Union extends unknown ? (each: Union) => void : never) extends (all: infer All) => void
  ? All
  : never;
/** A feature that names one of the kernel's kinds adds fields to its answer. */
type Merged = KernelAnswers & Intersection<Added<"answers">>;
type Answers = { [Kind in keyof Merged]: Merged[Kind] };

/** The value of a successful reply. This line does not compile while a request kind has no answer type. */
export type AnswerTo<Kind extends RequestKind> = Answers[Kind];
export type ReplyTo<Kind extends RequestKind> = Reply<AnswerTo<Kind>>;

/**
 * The request of one kind. It is an intersection, so that the compiler can infer `Kind` from an argument and still
 * reject unknown fields.
 */
export type RequestOf<Kind extends RequestKind> = Request & { readonly kind: Kind };

/** A request as the edge sends it. Its own requests have no caller. */
export type Question = Request & { readonly caller?: Caller };
