/** An in-process edge with one real hub, so that tests see the effect of a request immediately. */

import { type JWTHeaderParameters, SignJWT } from "jose";
import { type Env, readDeployment } from "../../durable-objects/deployment/index.ts";
import type { Reply } from "../../hub-core/base/problem.ts";
import { invariant } from "../../hub-core/base/types.ts";
import type { Hub, Question } from "../../hub-core/hub/index.ts";
import { IsolateClock } from "../../lib/isolate-clock.ts";
import { PrivateNetworks } from "../../lib/proxy/private-networks.ts";
import { findWorldPlace, withFederation } from "../../workers/base/position/index.ts";
import { continued } from "../../workers/base/telemetry/index.ts";
import { quiet } from "../../workers/base/telemetry/quiet.test-helper.ts";
import { apps } from "../../workers/edge/app.test-helper.ts";
import { anyone, tokenKeysOf } from "../../workers/edge/filters/auth/index.ts";
import type { EdgeBindings } from "../../workers/edge/filters/edge-env.ts";
import { requestIdOf } from "../../workers/edge/filters/http/index.ts";
import { FROM_CLIENT, Handovers, Hubs, OtherRegions, onBehalfOf } from "../../workers/edge/hub-client/index.ts";
import { EdgePaths } from "../../workers/edge/isolate/edge-paths.ts";
import { CatalogFeeds } from "../../workers/edge/isolate/watch/feeds.ts";
import { SharedPolls } from "../../workers/edge/isolate/watch/shared-polls.ts";
import { HubSync, isRevocable } from "../../workers/edge/replica/index.ts";
import { HeldSites } from "../../workers/edge/services/held-sites.ts";
import { ServiceState } from "../../workers/edge/services/state.ts";
import { LoneHub } from "./lone-hub.ts";

const KEY = "the key that signs the tokens of this test's users";
const PEER_KEY = "the key by which the hubs of this test know each other";
const FEDERATION = `
federation: { name: one-hub }
regions:
  - { id: us-east, coordinates: { latitude: 39.04, longitude: -77.49 } }
hubs:
  - { id: global-hub, region: us-east, hub_tier: global }
  - { id: regional-hub, region: us-east, hub_tier: regional, parent_hub: global-hub }
`;

/** Lets tests route and proxy without a token. */
export const ALL_OPEN = "authorization: { open: [/health, /api/route, /proxy, /openapi.json] }";

/** `waitUntil` is a no-op, because this process outlives every response. */
const OUTLIVED = { waitUntil: () => undefined, passThroughOnException: () => undefined } as unknown as ExecutionContext;

export type Role = "viewer" | "operator" | "admin";

export interface Edge {
  readonly hub: Hub;
  readonly bindings: Pick<EdgeBindings, "feature">;
  ask(question: Question): Reply;
  send(
    /** A path or a full URL. */
    path: string,
    init?: { method?: string; role?: Role; body?: string; headers?: Record<string, string>; peer?: string },
  ): Promise<Response>;
  /** Everything that a request could have changed. */
  catalog(restMs?: number): unknown;
}

/** `security`, `limits`, `proxy`: those sections of the federation file. */
export async function startEdge(
  now = Date.UTC(2026, 0, 1),
  security = `{ ${ALL_OPEN} }`,
  limits = "{}",
  proxy = "{}",
): Promise<Edge> {
  // Only the text bindings are needed, because the hub is called directly.
  const env = {
    MPREG_REGION: "us-east",
    MPREG_PEER_KEY: PEER_KEY,
    MPREG_FEDERATION: `${FEDERATION}security: ${security}\nlimits: ${limits}\nproxy: ${proxy}`,
    MPREG_REGION_URLS: '{"us-east":"http://127.0.0.1:8080"}',
  };
  const deployment = readDeployment(env as unknown as Env);
  const config = deployment.hubConfig("global-hub");
  invariant(config !== null, "the federation names its hub");
  // Omit the other configured hubs, or this one would wait for them before it founds its group.
  const lone = new LoneHub({ ...config, seeds: [], named: [] }, now);
  const { hub } = lone;
  const stub = {
    ask: async (question: Question): Promise<Reply> => lone.ask(question),
    askAll: async (questions: readonly Question[]) => questions.map((question) => lone.ask(question)),
    gather: async () => undefined,
    introduce: async (): Promise<Reply> => ({ ok: true, status: 202, value: {} }),
    fetch: async () => new Response(null, { status: 401 }),
  };
  const telemetry = quiet();
  const client = {
    hubs: new Hubs({ candidates: ["global-hub"], telemetry, stubOf: () => stub }),
    keep: () => undefined,
  };
  const clock = new IsolateClock();
  const newSync = (): HubSync =>
    new HubSync({
      hubs: ["global-hub"],
      deployment,
      clock,
      peerKeys: [],
      kv: undefined,
      isOnCloudflare: false,
      metrics: telemetry.metrics,
      feature: null,
      newFeature: () => null,
      dataCentre: () => null,
    });
  const mirrored: EdgeBindings["mirrored"] = () => newSync().loaded(client);
  const lastVerdict: HubSync["lastVerdict"] = (caller) => (isRevocable(caller) ? "unknown" : "valid");
  const feature = new ServiceState(env as unknown as Env, deployment, clock);
  feature.rules = new HeldSites({ digest: "", rules: [] });
  const bindings: Omit<EdgeBindings, "caller" | "hubs"> = {
    deployment,
    clock,
    telemetry,
    addressed: null,
    // No mirror, because it would not share the hub's virtual clock.
    decider: null,
    async checkedMirror(this: EdgeBindings, maxAgeMs) {
      return { held: maxAgeMs === null ? await mirrored() : null, verdict: lastVerdict(this.caller) };
    },
    revocationWaitMs: 0,
    feature,
    client,
    sync: Object.assign(newSync(), { lastVerdict }),
    mirrored,
    synced: mirrored,
    catalogFeeds: new CatalogFeeds(),
    sharedPolls: new SharedPolls(),
    tunnels: null,
    trustedProxies: "",
    tunnelUrl: null,
    reporter: {
      unreachable: (clusterId) => void lone.ask({ kind: "cluster-check", clusterId }),
      pathsMeasured: (report) => void lone.ask({ kind: "paths-measured", ...report }),
      flushCounts: async () => undefined,
      flushDecisions: async () => undefined,
    },
    keep: () => undefined,
    paths: new EdgePaths(deployment.region, false),
    handover: FROM_CLIENT,
    handovers: new Handovers("one-hub", [PEER_KEY]),
    otherRegions: new OtherRegions(),
    network: { latitude: 39, longitude: -77, source: "region", place: "us-east" },
    clientAddress: null,
    findPlace: withFederation(deployment.federation, findWorldPlace),
    assets: null,
    clusters: null,
    privateNetworks: new PrivateNetworks({}),
    checkEnv: {},
    tokenKeys: tokenKeysOf(deployment.federation.settings.security, { JWT_SECRET_KEY: KEY }),
    peerKeys: [PEER_KEY],
  };
  const tokens = new Map(
    await Promise.all(
      (["viewer", "operator", "admin"] as const).map(async (role) => [role, await tokenOf(role)] as const),
    ),
  );
  return {
    hub,
    bindings,
    ask: (question) => lone.ask(question),
    send: async (path, { method = "GET", role, body, headers = {}, peer } = {}) => {
      const all = new Headers(headers);
      if (role) all.set("authorization", `Bearer ${tokens.get(role)}`);
      if (body !== undefined && !all.has("content-type")) all.set("content-type", "application/json");
      const caller = anyone(requestIdOf(all), continued(all));
      const request = new Request(new URL(path, "http://127.0.0.1:8080"), { method, headers: all, body: body ?? null });
      if (peer) Object.assign(request, { cf: { clientIp: peer } });
      const asking: EdgeBindings = {
        ...bindings,
        caller,
        hubs: new Hubs({
          candidates: ["global-hub"],
          telemetry,
          stubOf: onBehalfOf(
            () => stub,
            () => asking.caller,
          ),
        }),
      };
      return apps.fetch(request, asking, OUTLIVED);
    },
    catalog: (restMs = 3_000) => {
      // Let open ballots finish now, so that they do not affect the next request.
      lone.rest(restMs);
      const { catalog } = hub.registry;
      const clusters = [...catalog.clusters()].map(({ record }) => record);
      const groups = hub.agreement
        .all()
        .map(({ state: { keyValues, proposals } }) => [keyValues.revision, proposals.pending, proposals.decided]);
      return { version: catalog.version, clusters, groups };
    },
  };
}

const tokenOf = (role: Role): Promise<string> => signed({ roles: [role], sub: role });

/** A user token, valid for ten minutes unless `claims` override that. */
export function signed(
  claims: Record<string, unknown>,
  header: JWTHeaderParameters = { alg: "HS256" },
  key = KEY,
): Promise<string> {
  const exp = Math.floor(Date.now() / 1_000) + 600;
  return new SignJWT({ iss: "mpreg-federation", exp, ...claims })
    .setProtectedHeader(header)
    .sign(new TextEncoder().encode(key));
}
