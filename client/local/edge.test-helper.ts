/** Test fixture: a real edge behind `fetch`, whose hub serves a catalog that the test edits. */

import { onTestFinished, vi } from "vitest";
import type { Env } from "../../durable-objects/deployment/index.ts";
import { takingSyncs } from "../../durable-objects/sync-call.test-helper.ts";
import type { Splits } from "../../hub-core/base/config/index.ts";
import { answered, type Reply, refused } from "../../hub-core/base/problem.ts";
import { Random } from "../../hub-core/base/random.ts";
import { Metrics } from "../../hub-core/base/telemetry/metrics.ts";
import { MirrorSource } from "../../hub-core/catalog/mirror/index.ts";
import { Router } from "../../hub-core/catalog/routing/index.ts";
import { hubView, MemoryCatalog } from "../../hub-core/catalog/routing/testing/memory-catalog.ts";
import type { Request as HubRequest } from "../../hub-core/hub/index.ts";
import type { AllRules } from "../../hub-core/services/store/declarations.ts";
import { handle } from "../../workers/edge/app.test-helper.ts";

const HUB = hubView({ hubId: "hub", at: { latitude: 39.04, longitude: -77.49 } });
const FEDERATION = `
federation: { name: planet }
regions: [{ id: us-east, coordinates: { latitude: 39.04, longitude: -77.49 } }]
hubs:
  - { id: hub, region: us-east, hub_tier: global }
  - { id: regional, region: us-east, hub_tier: regional, parent_hub: hub }
security: { authorization: { open: [/health, /api/route, /proxy, /openapi.json] } }
`;
const CONTEXT = { waitUntil: () => undefined } as unknown as ExecutionContext;

export class TestEdge {
  readonly edges = ["https://edge.example"];
  readonly catalog = new MemoryCatalog().putHub(HUB);
  readonly env: Env;
  readonly paths: string[] = [];
  readonly hubCalls: HubRequest["kind"][] = [];
  readonly revoked: string[] = [];
  splits: Splits = {};
  rules: AllRules | undefined;
  isDown = false;
  isSynced = true;
  missingHubs: string[] = [];
  /** Replaces the answer to requests for a slice. */
  sliceStatus: number | null = null;
  readonly #source = new MirrorSource("hub", this.catalog);

  /** `proxy` is that section of the federation file. */
  constructor(proxy = "{}") {
    const stub = {
      ask: async (request: HubRequest) => this.#answer(request),
      askAll: async (requests: HubRequest[]) => requests.map((request) => this.#answer(request)),
      gather: async () => undefined,
    };
    this.env = {
      HUB: { idFromName: (name: string) => name, get: () => takingSyncs(stub) } as unknown as Env["HUB"],
      MPREG_REGION: "us-east",
      MPREG_FEDERATION: `${FEDERATION}proxy: ${proxy}`,
      MPREG_PEER_KEY: "the key by which the hubs of this test know each other",
      JWT_SECRET_KEY: "the key that signs the tokens of this test's users",
    };
    vi.spyOn(globalThis, "fetch").mockImplementation(async (input, init) => {
      const request = new Request(input, init);
      request.headers.set("cf-connecting-ip", "192.0.2.7");
      this.paths.push(new URL(request.url).pathname);
      if (this.isDown) throw new TypeError("fetch failed");
      if (this.sliceStatus && request.method === "POST") return new Response(null, { status: this.sliceStatus });
      return handle(request, this.env, CONTEXT);
    });
    onTestFinished(() => void vi.restoreAllMocks());
  }

  #answer(request: HubRequest): Reply {
    const { catalog, revoked, splits, rules, isSynced: synced } = this;
    this.hubCalls.push(request.kind);
    if (request.kind === "edge-sync") {
      const update = request.mirror && {
        ...this.#source.since(request.mirror),
        synced,
        splits,
        missing_hubs: this.missingHubs,
      };
      return answered({
        catalog: update,
        rules,
        revoked: {
          digest: revoked.length,
          keys: revoked,
          times: revoked.map(() => [Number.MAX_SAFE_INTEGER, Number.MAX_SAFE_INTEGER]),
        },
        wait_ms: 0,
      });
    }
    if (request.kind !== "route") return revoked.length > 0 ? refused(401, "token_revoked", "revoked") : answered({});
    const config = { maxGraphCacheSize: 100 };
    const router = new Router({ self: HUB, catalog, config, metrics: new Metrics(), random: new Random(0) });
    return router.ask(request, Date.now());
  }
}
