/**
 * The entry of `wrangler dev`: one region with three hubs and no authentication. The defaults have an entry of their own, so that no
 * deployed script contains them. Variables in `.dev.vars` override them, unless that file belongs to the user's own Worker.
 */
import { connect } from "cloudflare:sockets";
import type { Env } from "../durable-objects/deployment/index.ts";
import type { FederationRegion, SecurityConfig } from "../hub-core/base/config/index.ts";
import type { OutgoingCalls } from "../lib/outgoing-calls.ts";
import worker, { Api as DeployedApi, HubObject as DeployedHub } from "./index.ts";

export * from "./index.ts";

interface Model extends Pick<FederationRegion, "id" | "coordinates"> {
  readonly role: SecurityConfig["highestBindingRole"];
}

let model: Model = { id: "us-east", coordinates: { latitude: 39.04, longitude: -77.49 }, role: null };

/** The module that the build command writes calls this with the region to which the user's Worker is bound. */
export function imitate(region: Model): void {
  model = region;
}

let outgoingCalls: OutgoingCalls = "loopback";

/** The same module calls this, because a Worker cannot read the variables of the shell that has started wrangler. */
export function allowCalls(calls: OutgoingCalls): void {
  outgoingCalls = calls;
}

/**
 * wrangler has no binding for a network. Without one, the edge would expect Cloudflare's status for a refused connection,
 * which workerd does not give, and no write would fail over.
 */
const CLUSTERS: Fetcher = { fetch: (input, init) => fetch(input, init), connect };

function defaults({ id, coordinates, role }: Model): Partial<Env> {
  const federation = {
    federation: { name: "development", profile: "responsive" },
    regions: [{ id, coordinates, url: "http://localhost:8787" }],
    hubs: [
      { id: "global-hub", region: id, hub_tier: "global" },
      { id: `regional-${id}`, region: id, hub_tier: "regional", parent_hub: "global-hub" },
      { id: `local-${id}-01`, region: id, hub_tier: "local", parent_hub: `regional-${id}` },
    ],
    security: { authentication: { method: "none" }, authorization: { highest_binding_role: role ?? undefined } },
  };
  return {
    CLUSTERS,
    MPREG_FEDERATION: JSON.stringify(federation),
    MPREG_REGION: id,
    MPREG_OUTGOING_CALLS: outgoingCalls,
    MPREG_LOG_LEVEL: "warn",
    MPREG_PEER_KEY: "a public key for development on one machine",
  };
}

/** Reuse one object, because the edge keys its caches by the identity of `env`. */
let completed: Env | undefined;

function withDefaults(env: Env): Env {
  completed ??= { ...defaults(model), ...env };
  return completed;
}

export class HubObject extends DeployedHub {
  constructor(ctx: DurableObjectState, env: Env) {
    super(ctx, { ...defaults(model), ...env });
  }
}

export class Api extends DeployedApi {
  constructor(ctx: ExecutionContext, env: Env) {
    super(ctx, withDefaults(env));
  }
}

/** The client's address for a binding. A web page cannot reach wrangler under it, because it has no port. */
const BOUND = "http://mpreg/";
const LOCAL_ORIGIN = /^https?:\/\/(localhost|127\.0\.0\.1|\[::1\])(:\d+)?$/;

/** Without authentication, the edge accepts only a loopback host, and writes only from pages of that host. */
function asLocal<R extends Request>(request: R): R {
  if (!request.url.startsWith(BOUND)) return request;
  const [origin = "http://localhost"] = LOCAL_ORIGIN.exec(request.headers.get("origin") ?? "") ?? [];
  return new Request(`${origin}/${request.url.slice(BOUND.length)}`, request) as R;
}

export default {
  fetch(request, env, ctx) {
    // This is the address that wrangler prints and opens.
    if (new URL(request.url).pathname === "/")
      return new Response(null, { status: 302, headers: { location: "/console/" } });
    return worker.fetch(asLocal(request), withDefaults(env), ctx);
  },
  scheduled: (event, env) => worker.scheduled(event, withDefaults(env)),
} satisfies ExportedHandler<Env>;
