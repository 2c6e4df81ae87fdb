/** Chooses the region and the hub that an isolate follows (ROUTE-84). */
import { edgeUrl } from "../../../durable-objects/links/index.ts";
import { answered, refused } from "../../../hub-core/base/problem.ts";
import type { Coordinates, DurationMs, HubId, Millis, RegionId } from "../../../hub-core/base/types.ts";
import type { ReplyTo, RequestOf } from "../../../hub-core/hub/index.ts";
import { sleep } from "../../../lib/waits.ts";
import { askInTurn, nearestTo, REGIONS_PER_UPDATE } from "../../base/following/regions.ts";
import { isolateLog } from "../../base/telemetry/index.ts";
import type { Hubs } from "../hub-client/hubs.ts";
import { widestFirst } from "../hub-client/nearest.ts";
import { hasCode } from "../hub-client/outcome.ts";
import { callPeer, type Peer } from "../hub-client/peer-call.ts";
import type { FollowedCatalog } from "./followed-catalog.ts";
import { HubChoice } from "./hub-choice.ts";
import { fromJson, type JsonAnswer, type SyncAnswer } from "./json-answer.ts";

/** One client request's access to the region's hubs. Workers cannot share it between requests. */
export interface HubClient {
  readonly hubs: Hubs;
  /** Keeps work running after the response is sent (`waitUntil`). */
  keep(work: Promise<unknown>): void;
}

export type Send = (request: RequestOf<"edge-sync">) => Promise<ReplyTo<"edge-sync">>;

/** A sync that reports nothing and asks for nothing. */
export const EMPTY_SYNC: RequestOf<"edge-sync"> = {
  kind: "edge-sync",
  counts: { counters: [], histograms: [] },
  decisions: [],
  mirror: null,
  revokedDigest: null,
};

/** The hubs behind one edge. */
interface Source {
  /** Null for this edge. */
  readonly url: string | null;
  readonly region: RegionId;
  readonly coordinates: Coordinates;
  readonly hubs: readonly HubId[];
}

export interface Search {
  /** `here` stays in this region, `home` begins there, and `nearest` begins near the isolate's data centre. */
  readonly start: "here" | "home" | "nearest";
  /** Whether the isolate leaves a slow hub soon, although another one has to send its whole catalog. */
  readonly isUrgent: boolean;
}

/** After this time, the next region is asked too. It can then still answer within the second that a request waits. */
export const HEDGE_MS: DurationMs = 500;
/** Long enough for a silent hub's timeout, and for the answer of the next hub in its region. */
const PATIENT_HEDGE_MS: DurationMs = 3_500;
/** The least time between two calls to another region that does not answer. */
const RETRY_AFTER_MS: DurationMs = 2_000;

export class Sources {
  readonly own: HubChoice;
  /** Whether this region's hubs have last answered that it was removed from the federation. */
  isRemoved = false;
  readonly #peer: Peer;
  readonly #catalog: FollowedCatalog;
  readonly #dataCentre: () => Coordinates | null;
  /** The sources that have failed or are not current, by URL, with the time at which they may be called again. */
  readonly #avoided = new Map<Source["url"], Millis>();
  /** The region that has answered first while the data centre was unknown. */
  #fastest: Coordinates | null = null;
  #probedAt: Millis = -Infinity;

  constructor(hubs: readonly HubId[], peer: Peer, catalog: FollowedCatalog, dataCentre: () => Coordinates | null) {
    this.own = new HubChoice(hubs);
    this.#peer = peer;
    this.#catalog = catalog;
    this.#dataCentre = dataCentre;
  }

  isOwn(hub: HubId | null): boolean {
    return hub === null || this.#peer.deployment.hosted.includes(hub);
  }

  /** The other edges. The mirror adds nodes, and regions that have joined since this deployment. */
  get others(): (Source & { readonly url: string })[] {
    const { federation, region: home, regionUrls } = this.#peer.deployment;
    const known = Array.from(this.#catalog.mirror?.hubs() ?? [], (hub) => ({ ...hub, id: hub.hubId }));
    const all = [
      ...federation.hubs.map((hub) => ({ ...hub, address: "" })),
      ...known.filter(({ state }) => state !== "left"),
    ];
    const hubs = [...new Map(all.map((hub) => [hub.id, hub])).values()];
    const byUrl = Map.groupBy(
      hubs.filter(({ id, tier }) => tier !== "local" && !this.isOwn(id)),
      ({ region, address }) => edgeUrl((region === home.id ? null : regionUrls.get(region)) ?? address),
    );
    return [...byUrl].flatMap(([url, behind]) => {
      const [first] = behind;
      return url && first
        ? { url, region: first.region, coordinates: first.coordinates, hubs: widestFirst(behind) }
        : [];
    });
  }

  /** A hub of each of the two nearest other regions that have not failed. */
  get substitutes(): HubId[] {
    const working = this.others.filter(({ url }) => !this.#avoided.has(url));
    return nearestTo(this.#peer.deployment.region.coordinates, working)
      .slice(0, 2)
      .flatMap(({ hubs }) => hubs.slice(0, 1));
  }

  /** `url` is that of the hub's edge, or null for this one. */
  sender(hub: HubId, hubs: Hubs, url = this.#urlOf(hub)): Send {
    if (this.isOwn(hub))
      return async (request) => {
        const { reply } = await hubs.askAt(hub, request);
        this.isRemoved = hasCode(reply, "region_removed") || (this.isRemoved && !reply.ok);
        return reply;
      };
    return async (request) => {
      try {
        if (url === null) throw new Error("the hub has no known address");
        const { status, text } = await callPeer({ hub, url }, "sync", request, this.#peer);
        if (status !== 200) throw new Error(`the region answered with status ${status}`);
        return answered(fromJson(JSON.parse(text) as JsonAnswer));
      } catch (error) {
        return refused(503, "region_unreachable", String(error));
      }
    };
  }

  #urlOf(hub: HubId): string | null {
    return this.isOwn(hub) ? null : (this.others.find(({ hubs }) => hubs.includes(hub))?.url ?? null);
  }

  /** Makes `call` at one hub after the other. Returns null if no region answers. */
  async ask<Heard extends { readonly answer: SyncAnswer }>(
    client: HubClient,
    { start, isUrgent }: Search,
    call: (hub: HubId, send: Send) => Promise<Heard | null>,
  ): Promise<Heard | null> {
    const { id: region, coordinates } = this.#peer.deployment.region;
    const home: Source = { url: null, region, coordinates, hubs: this.own.candidates };
    if (start === "here") return this.#askHubs(home, client, call);
    const from = start === "home" ? coordinates : (this.#dataCentre() ?? this.#fastest);
    // Calls to other regions leave from the data centre too, so their distance from this region says little.
    const nearest =
      start === "home"
        ? [home, ...nearestTo(this.#dataCentre() ?? coordinates, this.others)]
        : nearestTo(from ?? coordinates, [home, ...this.others]);
    const isAvoided = ({ url }: Source): boolean => this.#avoided.has(url);
    const order = nearest.filter((source) => this.#mayCall(source)).sort((a, b) => +isAvoided(a) - +isAvoided(b));
    const running = new Set<Source>();
    const secondBest = Promise.withResolvers<{ source: Source; heard: Heard }>();
    let hasSecondBest = false;
    const turns = askInTurn(order, {
      keep: client.keep,
      // Without a position, only the first answer shows which region is the nearest.
      hedgeMs: (source) =>
        from === null ? 0 : !isUrgent && !isAvoided(source) && this.#isFollowed(source) ? PATIENT_HEDGE_MS : HEDGE_MS,
      ask: async (source) => {
        running.add(source);
        const heard = await this.#askHubs(source, client, call, isUrgent && this.#catalog.mirror ? HEDGE_MS : Infinity);
        running.delete(source);
        this.#judge(source, heard?.answer ?? null);
        if (!heard || !isAvoided(source) || order.every(isAvoided)) return heard && { source, heard };
        hasSecondBest = true;
        secondBest.resolve({ source, heard });
        return null;
      },
    });
    const found = await Promise.race([
      turns.then((best) => best ?? (hasSecondBest ? secondBest.promise : null)),
      secondBest.promise.then((second) => sleep(HEDGE_MS).then(() => second)),
    ]);
    if (!found) return null;
    const { source, heard } = found;
    const better = isAvoided(source)
      ? nearest.filter((each) => each !== source)
      : nearest.slice(0, nearest.indexOf(source));
    if (from === null) this.#fastest = source.coordinates;
    // The next sync should not wait for them again. A late answer ends this.
    else for (const slow of better) if (running.has(slow)) this.#avoided.set(slow.url, 0);
    this.#probe(
      better.filter((each) => isAvoided(each) && !running.has(each)),
      client,
    );
    return heard;
  }

  /** Prefers a hub that has caught up since its start to one that has not. */
  async #askHubs<Heard extends { readonly answer: SyncAnswer }>(
    { url, hubs }: Source,
    client: HubClient,
    call: (hub: HubId, send: Send) => Promise<Heard | null>,
    hedgeMs: DurationMs = Infinity,
  ): Promise<Heard | null> {
    const isFollowed = (hub: HubId): boolean => url !== null && hub === this.#catalog.hubId;
    const starting: { hub: HubId; heard: Heard }[] = [];
    const ask = async (hub: HubId): Promise<{ hub: HubId; heard: Heard } | null> => {
      const heard = await call(hub, this.sender(hub, client.hubs, url));
      if (heard?.answer.catalog?.synced !== false) return heard && { hub, heard };
      // Another region's incomplete catalog is worse than the copy that the isolate has.
      if (url === null) starting.push({ hub, heard });
      return null;
    };
    const order = hubs.toSorted((a, b) => +isFollowed(b) - +isFollowed(a));
    const best = (await askInTurn(order, { ask, hedgeMs: () => hedgeMs, keep: client.keep })) ?? starting[0];
    if (best && url === null) this.own.answeredBy(best.hub);
    return best?.heard ?? null;
  }

  /** Finds out in the background whether better regions are back, so that no sync has to wait for one that still hangs. */
  #probe(sources: readonly Source[], client: HubClient): void {
    if (sources.length === 0 || Math.abs(Date.now() - this.#probedAt) < RETRY_AFTER_MS) return;
    this.#probedAt = Date.now();
    const call = async (_: HubId, send: Send): Promise<{ answer: SyncAnswer } | null> => {
      const reply = await send(EMPTY_SYNC);
      return reply.ok && reply.value.progress?.is_current !== false ? { answer: reply.value } : null;
    };
    for (const source of sources.slice(0, REGIONS_PER_UPDATE))
      client.keep(this.#askHubs(source, client, call).then((heard) => heard && this.#avoided.delete(source.url)));
  }

  #judge({ url, region }: Source, answer: SyncAnswer | null): void {
    // While this region's hubs catch up, routes go to other regions by themselves (ROUTE-70).
    if (answer && (answer.catalog?.cut_off_since === undefined || !answer.catalog.synced)) {
      this.#avoided.delete(url);
      return;
    }
    const error = answer ? "the region is cut off from most others" : "no hub has answered";
    if (!this.#avoided.has(url)) isolateLog()("warn", "edge_sync_failed", { followed: region, error });
    this.#avoided.set(url, answer || url === null ? 0 : Date.now() + RETRY_AFTER_MS);
  }

  /** The upper bound matters after the clock was set back. */
  #mayCall({ url }: Source): boolean {
    const restMs = (this.#avoided.get(url) ?? 0) - Date.now();
    return restMs <= 0 || restMs > RETRY_AFTER_MS;
  }

  #isFollowed({ url, hubs }: Source): boolean {
    const { hubId } = this.#catalog;
    return url === null ? this.isOwn(hubId) : hubId !== null && hubs.includes(hubId);
  }
}
