/**
 * The entry of `wrangler dev`: one region with three hubs and no authentication. The defaults have an entry of their own, so that no
 * deployed script contains them. Variables in `.dev.vars` override them.
 */
import type { Env } from "../durable-objects/deployment/index.ts";
import worker, { HubObject as DeployedHub } from "./index.ts";

export * from "./index.ts";

const FEDERATION = `
federation: { name: development, profile: responsive }
regions:
  - { id: us-east, coordinates: { latitude: 39.04, longitude: -77.49 }, url: "http://localhost:8787" }
hubs:
  - { id: global-hub, region: us-east, hub_tier: global }
  - { id: regional-us-east, region: us-east, hub_tier: regional, parent_hub: global-hub }
  - { id: local-us-east-01, region: us-east, hub_tier: local, parent_hub: regional-us-east }
security: { authentication: { method: none } }
`;

const DEFAULTS: Partial<Env> = {
  MPREG_FEDERATION: FEDERATION,
  MPREG_REGION: "us-east",
  MPREG_LOG_LEVEL: "warn",
  MPREG_PEER_KEY: "a public key for development on one machine",
};

/** Reuse one object, because the edge keys its caches by the identity of `env`. */
let completed: Env | undefined;

function withDefaults(env: Env): Env {
  completed ??= { ...DEFAULTS, ...env };
  return completed;
}

export class HubObject extends DeployedHub {
  constructor(ctx: DurableObjectState, env: Env) {
    super(ctx, { ...DEFAULTS, ...env });
  }
}

export default {
  fetch: (request, env, ctx) => worker.fetch(request, withDefaults(env), ctx),
  scheduled: (event, env) => worker.scheduled(event, withDefaults(env)),
} satisfies ExportedHandler<Env>;
