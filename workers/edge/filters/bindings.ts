/** Builds the dependencies of the route handlers for one request. */

import { REVOCATION_LEASE_MS, REVOCATION_WAIT_MS } from "../../../hub-core/base/time/edge-pace.ts";
import type { Coordinates, DurationMs, HubId } from "../../../hub-core/base/types.ts";
import type { Position } from "../../../hub-core/catalog/routing/index.ts";
import type { Caller } from "../../../hub-core/hub/index.ts";
import { type PrivateNetworks, privateNetworksOf } from "../../../lib/proxy/private-networks.ts";
import { sleep } from "../../../lib/waits.ts";
import { clientPosition, coordinatesOf, networkPosition } from "../../base/position/index.ts";
import { Hubs, listingsInTurn, nearestFirst, onBehalfOf } from "../hub-client/index.ts";
import type { SendReport } from "../isolate/doubts/doubts.ts";
import { reportToOwner } from "../isolate/doubts/report-to-owner.ts";
import type { EdgeBindings, Reporter } from "./edge-env.ts";
import type { Isolate } from "./isolate.ts";
import type { RequestScope } from "./request-scope.ts";

interface Arrival extends Pick<EdgeBindings, "addressed" | "binding" | "handover" | "session"> {
  /** The client's position, or a function that determines it on first use. */
  readonly network: Position | (() => Position);
  readonly address: () => string | null;
}

/** Geolocates the client of an HTTP request. `forwarded` is its position according to the previous edge. */
export function networkOf(
  request: Request,
  { deployment, findPlace }: Isolate,
  forwarded: Coordinates | null,
): Position {
  return networkPosition({ cf: request.cf ?? null, forwarded, region: deployment.region }, findPlace);
}

export function bindingsOf(scope: RequestScope, arrival: Arrival, search: string): EdgeBindings {
  return new Bindings(scope, arrival, search);
}

/**
 * Creates `hubs`, `network` and `reporter` on use, because most requests need few of them. This is a class because V8
 * allocates the getters of an object literal in the old generation, where they keep the whole request alive.
 */
class Bindings implements EdgeBindings {
  caller: Caller;
  binding: EdgeBindings["binding"];
  decisionId: string | null = null;
  readonly deployment: EdgeBindings["deployment"];
  readonly clock: EdgeBindings["clock"];
  readonly telemetry: EdgeBindings["telemetry"];
  readonly addressed: EdgeBindings["addressed"];
  readonly handover: EdgeBindings["handover"];
  readonly handovers: EdgeBindings["handovers"];
  readonly otherRegions: EdgeBindings["otherRegions"];
  readonly catalogFeeds: EdgeBindings["catalogFeeds"];
  readonly sharedPolls: EdgeBindings["sharedPolls"];
  readonly findPlace: EdgeBindings["findPlace"];
  readonly assets: EdgeBindings["assets"];
  readonly clusters: EdgeBindings["clusters"];
  readonly tokenKeys: EdgeBindings["tokenKeys"];
  readonly peerKeys: EdgeBindings["peerKeys"];
  readonly decider: EdgeBindings["decider"];
  readonly mirrored: EdgeBindings["mirrored"];
  readonly sync: EdgeBindings["sync"];
  readonly feature: EdgeBindings["feature"];
  readonly noteShed: () => void;
  readonly keep: EdgeBindings["keep"];
  readonly session: EdgeBindings["session"];
  readonly #scope: RequestScope;
  readonly #search: string;
  readonly #address: Arrival["address"];
  #network: Arrival["network"];
  #hubs: Hubs | null = null;

  constructor(
    scope: RequestScope,
    { addressed, binding, handover, network, address, session }: Arrival,
    search: string,
  ) {
    const { env, isolate, caller, telemetry } = scope;
    this.#scope = scope;
    this.#search = search;
    this.session = session;
    this.#network = network;
    this.#address = address;
    this.caller = caller;
    this.binding = binding;
    this.telemetry = telemetry;
    this.addressed = addressed;
    this.handover = handover;
    this.deployment = isolate.deployment;
    this.clock = isolate.clock;
    this.handovers = isolate.handovers;
    this.otherRegions = isolate.otherRegions;
    this.catalogFeeds = isolate.catalogFeeds;
    this.sharedPolls = isolate.sharedPolls;
    this.findPlace = isolate.findPlace;
    this.tokenKeys = isolate.tokenKeys;
    this.peerKeys = isolate.peerKeys;
    this.assets = env.ASSETS ?? null;
    this.clusters = env.CLUSTERS ?? null;
    this.keep = scope.keep;
    this.noteShed = () => {
      scope.wasShed = true;
    };
    // The hub of a session decides routes from its own catalog, so its object needs no mirror.
    this.decider = session ? null : (question) => isolate.router.decide(question, this.caller, scope);
    this.mirrored = (service) => isolate.sync.loaded(scope, service);
    this.sync = isolate.sync;
    this.feature = isolate.feature;
  }

  synced(): ReturnType<EdgeBindings["synced"]> {
    return this.#scope.isolate.sync.synced(this.#scope);
  }

  checkedMirror(maxAgeMs: DurationMs | null): ReturnType<EdgeBindings["checkedMirror"]> {
    return this.sync.checkedMirror(this.#scope, maxAgeMs, this.caller);
  }

  get revocationWaitMs(): DurationMs {
    return REVOCATION_WAIT_MS;
  }

  renewCopies(): void {
    const scope = this.#scope;
    // By then all hubs have applied the change.
    scope.keep(sleep(REVOCATION_WAIT_MS - REVOCATION_LEASE_MS).then(() => this.sync.copies.renewEverywhere(scope)));
  }

  get paths(): EdgeBindings["paths"] {
    return this.#scope.isolate.paths;
  }

  get checkEnv(): EdgeBindings["checkEnv"] {
    return this.#scope.env;
  }

  get privateNetworks(): PrivateNetworks {
    return privateNetworksOf(this.#scope.env);
  }

  get client(): RequestScope {
    return this.#scope;
  }

  get reporter(): Reporter {
    return reporterOf(this.#scope);
  }

  get tunnels(): EdgeBindings["tunnels"] {
    const { env } = this.#scope;
    return env.TUNNELS ? env : null;
  }

  get trustedProxies(): string {
    return this.#scope.env.MPREG_TRUSTED_PROXIES ?? "";
  }

  get tunnelUrl(): string | null {
    return this.#scope.env.MPREG_TUNNEL_URL || null;
  }

  get clientAddress(): string | null {
    return this.#address();
  }

  get network(): Position {
    if (typeof this.#network === "function") this.#network = this.#network();
    return this.#network;
  }

  get hubs(): Hubs {
    const { stubOf, telemetry, isolate, waitedMs } = this.#scope;
    this.#hubs ??= new Hubs({
      candidates: this.#candidates(),
      lean: isolate.deployment.lean,
      stubOf: onBehalfOf(stubOf, () => this.caller),
      telemetry,
      pace: this.session?.pace ?? ((request, ask) => listingsInTurn(request, ask, this.caller)),
      load: isolate.load,
      ...(waitedMs && { waitedMs }),
    });
    return this.#hubs;
  }

  #candidates(): readonly HubId[] {
    if (this.addressed !== null) return [this.addressed];
    const query = this.#search === "" ? {} : positionIn(new URLSearchParams(this.#search));
    const near = clientPosition(query, () => this.network, this.findPlace);
    const { here, deployment } = this.#scope.isolate;
    return nearestFirst(here, near.ok ? near.position : this.network, deployment.lean);
  }
}

function reporterOf({ isolate, hubs, keep, telemetry }: RequestScope): Reporter {
  const { deployment, doubts, peerKeys, sync } = isolate;
  return {
    unreachable: (cluster, owner) => {
      const send: SendReport = (to, clusters) => reportToOwner(to, clusters, { deployment, hubs, peerKeys, telemetry });
      const sent = doubts.add(cluster, owner, send, Date.now());
      if (sent) keep(sent);
    },
    pathsMeasured: (report) => keep(hubs.among(sync.candidates).ask({ kind: "paths-measured", ...report })),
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
