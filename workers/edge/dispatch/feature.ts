/** How a feature, such as sites, joins the edge. */
import type { MiddlewareHandler } from "hono";
import type { Awaitable } from "../../base/awaitable.ts";
import type { EdgeEnv } from "../filters/edge-env.ts";
import type { RequestHead } from "../filters/http/index.ts";
import type { RequestScope } from "../filters/request-scope.ts";
import type { BackupPart } from "../handlers/admin/backup/schemas.ts";
import type { StateOf } from "../isolate/feature-state.ts";
import type { RouteGroup } from "./route-group.ts";

export interface EdgeFeature<Group extends RouteGroup = RouteGroup> {
  readonly routes: readonly Group[];
  readonly stateOf: StateOf;
  /** Phase 2, select: answers a request that is chosen by its host name. Null leaves it to the API. */
  select(request: Request, head: RequestHead, scope: RequestScope): Awaitable<Response | null>;
  /** Phase 3, admit: whether the request is exempt from the rate limit of clients. */
  isPeer(path: string, token: string | null, peerKeys: readonly string[]): Awaitable<boolean>;
  /** Phase 5, screen. */
  readonly largeBodies: readonly LargeBody[];
  backup(): Promise<BackupPart>;
}

export interface LargeBody {
  readonly path: string;
  readonly maxBytes: number;
  /** Checked first, so that strangers cannot make the edge read a large body. */
  readonly permission: MiddlewareHandler<EdgeEnv>;
}
