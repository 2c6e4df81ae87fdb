/** Collects the traffic from all hubs, because each has only what the edges that sync with it have counted. */

import pLimit from "p-limit";
import { answered, type Reply } from "../../../../hub-core/base/problem.ts";
import type { DurationMs, HubId, RegionId } from "../../../../hub-core/base/types.ts";
import { isGone } from "../../../../hub-core/base/wire/catalog.ts";
import type { Traffic } from "../../../../hub-core/services/traffic/answers.ts";
import { combined, grouped, type TrafficPart, type TrafficQuery } from "../../../../hub-core/services/traffic/parts.ts";
import { type RequestQuery, type RequestsPart, selected } from "../../../../hub-core/services/traffic/request-list.ts";
import { type HubContext, reading, relay } from "../../hub-client/index.ts";

export const PART_PATH = "/api/traffic/part";
export const REQUESTS_PART_PATH = "/api/requests/part";

/** The platform lets six calls wait for their headers. */
const AT_ONCE = 6;
export const HUB_WITHIN_MS: DurationMs = 2_000;
const EDGE_WITHIN_MS: DurationMs = 3_000;
/** No further edge is asked after this time, so that the answer arrives before the client gives up. */
const LAST_ASKED_AFTER_MS: DurationMs = 4_000;

interface Holder {
  readonly hub_id: HubId;
  readonly region: RegionId;
  /** Hubs behind the same edge have the same value. */
  readonly edge: string;
  readonly isGone: boolean;
}

/** A question of which each hub answers a part. Other edges answer it at `path`. */
export interface Question<Part> {
  readonly path: string;
  readonly query: object;
  ask(c: HubContext, hub: HubId): Promise<{ readonly reply: Reply<Part> }>;
  combine(parts: readonly Part[]): Part;
}

type Gathered<Part> = Promise<Reply<{ readonly all: Part; readonly missing: Traffic["missing"] }>>;

export function aboutTraffic(query: TrafficQuery): Question<TrafficPart> {
  return {
    path: PART_PATH,
    query,
    ask: ({ env }, hub) => env.hubs.askAt(hub, { kind: "traffic-read", query }, HUB_WITHIN_MS),
    combine: combined,
  };
}

export function aboutRequests(query: RequestQuery): Question<RequestsPart> {
  return {
    path: REQUESTS_PART_PATH,
    query,
    ask: ({ env }, hub) => env.hubs.askAt(hub, { kind: "requests-read", query }, HUB_WITHIN_MS),
    combine: (parts) => ({
      hubs: parts.flatMap(({ hubs }) => hubs),
      departed: parts.flatMap(({ departed }) => departed),
      requests: selected(
        parts.flatMap(({ requests }) => requests),
        query,
      ),
    }),
  };
}

export function gatherParts(c: HubContext, query: TrafficQuery, edgeWithinMs?: DurationMs): Gathered<TrafficPart> {
  return gather(c, aboutTraffic(query), edgeWithinMs);
}

/** `edgeWithinMs` limits the wait for each other edge. */
export async function gather<Part extends Pick<TrafficPart, "hubs" | "departed">>(
  c: HubContext,
  question: Question<Part>,
  edgeWithinMs: DurationMs = EDGE_WITHIN_MS,
): Gathered<Part> {
  const holders = await holdersOf(c);
  const elsewhere = holders.filter(({ hub_id, isGone }) => !isGone && !c.env.deployment.hosted.includes(hub_id));
  const deadline = Date.now() + LAST_ASKED_AFTER_MS;
  const [own, others] = await Promise.all([
    hostedPart(c, question),
    pLimit(AT_ONCE).map(
      grouped(elsewhere, ({ edge }) => edge),
      ([{ hub_id }]) => (Date.now() < deadline ? remotePart(c, hub_id, question, edgeWithinMs) : null),
    ),
  ]);
  const all = joined(question, [own, ...others.filter((reply) => reply !== null)]);
  if (!all.ok) return all;
  const { hubs, departed } = all.value;
  const missing = holders.filter(({ hub_id }) => !hubs.includes(hub_id) && !departed.includes(hub_id));
  return answered({ all: all.value, missing: missing.map(({ region, hub_id }) => ({ region, hub_id })) });
}

/** The part of all hubs behind this edge. */
export async function hostedPart<Part>(c: HubContext, question: Question<Part>): Promise<Reply<Part>> {
  const ask = async (hub: HubId): Promise<Reply<Part>> => (await question.ask(c, hub)).reply;
  return joined(question, await Promise.all(c.env.deployment.hosted.map(ask)));
}

async function remotePart<Part>(
  c: HubContext,
  hub: HubId,
  { path, query }: Question<Part>,
  withinMs: DurationMs,
): Promise<Reply<Part> | null> {
  const given = Object.entries(query).flatMap(([name, value]) => (value === undefined ? [] : [[name, String(value)]]));
  const instead = reading(c, `${path}?${new URLSearchParams(given)}`);
  const reply = await relay<Part>(c, hub, 0, { instead, withinMs });
  // Any other refusal is about that edge, and not about the query.
  return reply.ok || reply.problem.code === "too_many_rows" ? reply : null;
}

/** A hub that does not answer is only missing. A refusal of the query or of the token ends the request. */
function joined<Part>({ combine }: Question<Part>, replies: readonly Reply<Part>[]): Reply<Part> {
  const parts = replies.flatMap((reply) => (reply.ok ? [reply.value] : []));
  const failures = replies.filter((reply) => !reply.ok);
  const refusal = failures.find(({ problem }) => problem.status < 500) ?? (parts.length === 0 ? failures[0] : null);
  return refusal ?? answered(combine(parts));
}

/** The hubs of the catalog, and those of the federation file that it lacks. */
export async function holdersOf({ env: { deployment, hubs } }: HubContext): Promise<Holder[]> {
  const { reply } = await hubs.ask({ kind: "registry-status" }, HUB_WITHIN_MS);
  const holders = new Map<HubId, Holder>();
  for (const { id, region } of deployment.federation.hubs)
    holders.set(id, { hub_id: id, region, edge: region, isGone: false });
  for (const { hub_id, region, state } of reply.ok ? reply.value.hubs : [])
    holders.set(hub_id, { hub_id, region, edge: holders.get(hub_id)?.edge ?? `/${hub_id}`, isGone: isGone(state) });
  return [...holders.values()];
}
