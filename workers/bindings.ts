/** Builds the dependencies of the route handlers for one request. */
import type { Env } from "../durable-objects/deployment/index.ts";
import type { Coordinates, HubId, Millis } from "../hub-core/common/types.ts";
import type { Caller } from "../hub-core/hub/index.ts";
import type { SendReport } from "./doubts/doubts.ts";
import { reportToOwner } from "./doubts/report-to-owner.ts";
import type { EdgeBindings, Reporter } from "./edge-env.ts";
import { Hubs, nearestFirst, onBehalfOf, type StubOf } from "./hubs/index.ts";
import type { Isolate } from "./isolate.ts";
import { clientPosition, coordinatesOf } from "./position/index.ts";
import type { HubClient } from "./sync/index.ts";
import type { Telemetry } from "./telemetry/index.ts";

export interface RequestScope {
  readonly env: Env;
  readonly isolate: Isolate;
  readonly ctx: ExecutionContext;
  readonly startedAt: Millis;
  readonly caller: Caller;
  readonly telemetry: Telemetry;
  readonly stubOf: StubOf;
  readonly hubClient: HubClient;
}

type Arrival = Pick<EdgeBindings, "addressed" | "handover" | "network">;

export function bindingsOf(
  scope: RequestScope,
  { addressed, handover, network }: Arrival,
  search: string,
): EdgeBindings {
  const { env, isolate, stubOf, caller, telemetry, hubClient } = scope;
  const { deployment, here, findPlace, handovers, otherRegions, tokenKeys, peerKeys, router, sync, catalogFeeds } =
    isolate;
  const candidates = (): readonly HubId[] => {
    if (addressed !== null) return [addressed];
    const near = clientPosition(positionIn(new URLSearchParams(search)), () => network, findPlace);
    return nearestFirst(here, near.ok ? near.position : network);
  };
  let hubs: Hubs | null = null;
  const bindings: EdgeBindings = {
    deployment,
    caller,
    telemetry,
    // Created lazily, because most route requests never contact a hub.
    get hubs() {
      hubs ??= new Hubs({ candidates: candidates(), stubOf: onBehalfOf(stubOf, () => bindings.caller), telemetry });
      return hubs;
    },
    addressed,
    handover,
    handovers,
    otherRegions,
    decider: (question) => router.decide(question, hubClient),
    mirrored: () => sync.loaded(hubClient),
    revokedKeys: () => sync.revoked,
    catalogFeeds,
    reporter: reporterOf(isolate, hubClient, telemetry),
    network,
    findPlace,
    assets: env.ASSETS ?? null,
    clusters: env.CLUSTERS ?? null,
    tokenKeys,
    peerKeys,
  };
  return bindings;
}

function reporterOf(
  { deployment, doubts, peerKeys, sync }: Isolate,
  { hubs, keep }: HubClient,
  telemetry: Telemetry,
): Reporter {
  return {
    unreachable: (cluster, owner) => {
      const send: SendReport = (to, clusters) => reportToOwner(to, clusters, { deployment, hubs, peerKeys, telemetry });
      const sent = doubts.add(cluster, owner, send, Date.now());
      if (sent) keep(sent);
    },
    latencyBounds: (observations) => keep(hubs.among(sync.candidates).ask({ kind: "latency-bounds", observations })),
    flushCounts: () => sync.reports.flushCounts(hubs.among(sync.candidates)),
    flushDecisions: () => sync.reports.flushDecisions(hubs),
  };
}

/** Leniently reads the position from the query, only to pick a hub. The route's schema reports invalid values. */
function positionIn(query: URLSearchParams): { lat?: number; lon?: number; from?: string } {
  const coordinates: Coordinates | null = coordinatesOf(query.get("lat"), query.get("lon"));
  if (coordinates) return { lat: coordinates.latitude, lon: coordinates.longitude };
  const from = query.get("from");
  return from === null ? {} : { from };
}
