/** All that differs between the site Worker and a site process on Node. */

import type { Target } from "../../lib/proxy/candidates.ts";
import type { Upload } from "../../lib/proxy/payload.ts";
import type { RequestedPath } from "../../lib/proxy/requested-path.ts";
import type { Trail } from "../../lib/proxy/trail.ts";
import type { Answer, Signal, Transport } from "../../lib/proxy/transport.ts";
import type { AnswerEdit, RequestEdit } from "../../lib/visit/messages.ts";
import type { Builds } from "../../lib/visit/release.ts";
import type { Service } from "./catalog.ts";
import type { Scope } from "./follower.ts";
import type { SiteVisit } from "./visit.ts";

/** One request in the types of its runtime. `A` is a cluster's response. */
export interface Visitor<A extends Answer> {
  readonly visit: SiteVisit;
  readonly request: Upload;
  readonly isUpgrade: boolean;
  readonly gone: Signal | null;
  /** Set once the request has a service. */
  trail?: Trail;
  /** Calls `listener` after the last byte of the response. A Worker cannot see that. */
  whenDone?(listener: () => void): void;
  /** `rewrite` changes a copy of the visitor's headers into those for the cluster. */
  transport(outbound: Outbound, rewrite: RequestEdit, scope: Scope): Transport<A>;
  /** Gets the response of `target` before it is edited. */
  answered?(answer: A, target: Target): void;
  /** Returns the response with changed headers. */
  edited(answer: A, edit: AnswerEdit): A;
}

export interface Outbound {
  /** The first host of the site. */
  readonly site: string;
  readonly service: Service;
  readonly path: Pick<RequestedPath, "rest" | "search">;
  /** True if every path of the site leads to this service. */
  readonly isWholeSite: boolean;
  /** Set while the service's clusters run several builds. */
  readonly builds?: Builds | undefined;
}
