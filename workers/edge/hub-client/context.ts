/** The parts of a request with which the edge reaches hubs. */

import type { Tunnels } from "../../../addons/tunnels/edge/send.ts";
import type { CheckEnv } from "../../../durable-objects/checks/index.ts";
import type { Deployment, Env } from "../../../durable-objects/deployment/index.ts";
import type { Binding } from "../../../hub-core/base/caller.ts";
import type { Refusal } from "../../../hub-core/base/problem.ts";
import type { DurationMs, GroupId, HubId } from "../../../hub-core/base/types.ts";
import type { Position } from "../../../hub-core/catalog/routing/index.ts";
import type { Caller, RequestKind, RequestOf } from "../../../hub-core/hub/index.ts";
import type { PrivateNetworks } from "../../../lib/proxy/private-networks.ts";
import type { Telemetry } from "../../base/telemetry/index.ts";
import type { Handover, Handovers } from "./handover.ts";
import type { Hubs, ReplyFromHub } from "./hubs.ts";
import type { OtherRegions } from "./other-regions.ts";
import type { Pace } from "./pace.ts";

/** The dependencies for reaching a hub of any region on behalf of a client. */
export interface HubAccess {
  readonly deployment: Deployment;
  /** Anonymous until the route's middleware has verified a token. */
  caller: Caller;
  /** Replaces the token of a caller of the entrypoint `Api`, also in its sessions, its tickets and other regions. */
  binding?: Binding | undefined;
  /** The client's position according to IP geolocation. */
  readonly network: Position;
  /** Identifies the client for traffic splits. Null if its address is unknown. */
  readonly clientAddress: string | null;
  readonly hubs: Hubs;
  readonly telemetry: Telemetry;
  /** The hub named by a `/hubs/{id}` path prefix, if any. */
  readonly addressed: HubId | null;
  /** Forwarding metadata from the previous edge. `FROM_CLIENT` if the request was not forwarded. */
  readonly handover: Handover;
  readonly handovers: Handovers;
  /** How long other isolates may go on using their list of revocations after a change. */
  readonly revocationWaitMs: DurationMs;
  /** Updates the stored copies of all regions in the background. */
  renewCopies?(): void;
  /** Present for the requests of a client session, which run inside a hub's object. */
  readonly session?: SessionAccess | undefined;
  /** Fallback for requests while this region's hubs are still starting. */
  readonly otherRegions: OtherRegions;
  /** Tells the edge that a hub or another edge has refused the request for overload. */
  readonly noteShed?: () => void;
  /** Keeps work running after the response. */
  readonly keep?: (work: Promise<unknown>) => void;
  readonly privateNetworks: PrivateNetworks;
  readonly checkEnv: CheckEnv &
    Pick<Env, "CLUSTERS" | "CLOUDFLARE_API_BASE_URL"> & { readonly MPREG_SELF_HOSTED?: unknown };
  /** The gateway through which the edge reaches tunnelled clusters. */
  readonly tunnels: Tunnels["env"] | null;
}

/** The ways in which a session reaches hubs differently from an edge. */
export interface SessionAccess {
  readonly pace: Pace;
  /** Gives the request up, so that the client repeats it over HTTP. */
  useHttp(): Refusal;
  /** Asks the session's hub at once. Returns null if the request has to go through the usual failover from the start. */
  askOwnHub<K extends RequestKind>(
    group: GroupId,
    request: RequestOf<K>,
    caller: Caller,
  ): Promise<ReplyFromHub<K>> | null;
}

/** The parts of a request that checks and operations read. It is also what another region receives if they forward it. */
export interface ApiRequest {
  readonly method: string;
  readonly url: string;
  readonly path: string;
  header(name: string): string | undefined;
  header(): Record<string, string>;
  text(): Promise<string>;
  bytes(): Promise<Uint8Array>;
}

/** The request, the response's headers, and some of the dependencies. Hono's context and a `PlainCall` both fit. */
export interface ContextWith<Dependencies> {
  readonly req: ApiRequest;
  readonly env: Dependencies;
  header(name: string, value: string): void;
}
export type HubContext = ContextWith<HubAccess>;
