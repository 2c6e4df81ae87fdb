import { isShed } from "../../../hub-core/base/load/priorities.ts";
import { type Refusal, type Reply, refused } from "../../../hub-core/base/problem.ts";
import type { ClusterId, DurationMs, HubId, Millis } from "../../../hub-core/base/types.ts";
import type { AnswerTo, Request as HubRequest, ReplyTo, RequestKind, RequestOf } from "../../../hub-core/hub/index.ts";
import { logShed } from "../../base/shed.ts";
import type { HubContext } from "./context.ts";
import { edgeName, forward, regionUnreachable, replyOf } from "./forward.ts";
import type { Asked, Hubs } from "./hubs.ts";
import { locateHub } from "./locate-hub.ts";
import { forwardedWithin } from "./patience.ts";

const MAX_REDIRECTS = 3;
/** Writes that any hub can publish, if the cluster's owner cannot be reached. */
const DECISIONS: ReadonlySet<RequestKind> = new Set([
  "cluster-drain",
  "cluster-undrain",
  "cluster-maintenance",
  "cluster-maintenance-end",
  "cluster-remove",
]);
/** Response header that names the answering hub, for debugging. */
export const HUB_HEADER = "x-mpreg-hub";

interface WriteOptions {
  readonly idempotencyKey?: string;
  readonly assigned?: boolean;
  readonly redirects?: number;
  readonly onlyIfSynced?: boolean;
  readonly notAfter?: Millis;
}

/** Derives write options from the request headers. A redirected write is accepted even by an unsynced hub. */
export function writeOptions(c: HubContext): WriteOptions {
  const key = c.req.header("idempotency-key");
  const { redirects, until } = c.env.handover;
  return {
    ...(key === undefined ? {} : { idempotencyKey: key }),
    ...(redirects > 0 ? { assigned: true, redirects } : { onlyIfSynced: true }),
    ...(until !== undefined && { notAfter: until }),
  };
}

export interface AskOptions {
  /** Timeout per hub. */
  readonly withinMs?: DurationMs;
  /** Idempotency-Key to add when the request is forwarded to another edge. */
  readonly idempotencyKey?: string;
  /** The HTTP request to forward instead of the client's own. */
  readonly instead?: Instead;
}

export interface Instead {
  readonly method: string;
  readonly url: string;
  /** JSON text. */
  readonly body: string | null;
}

/** Builds a GET for an intermediate lookup. Forwarding the client's own request could execute a write. */
export function reading({ req }: HubContext, path: string): Instead {
  return { method: "GET", url: new URL(path, req.url).href, body: null };
}

/** Returns the reply of the first candidate hub that responds. */
export async function ask<K extends RequestKind>(
  c: HubContext,
  question: RequestOf<K>,
  options: AskOptions = {},
): Promise<ReplyTo<K>> {
  return answeredBy(c, await askNearest(c, question, options));
}

/** Like `ask`, but also returns the hub's id and leaves the response header unset. */
export async function askNearest<K extends RequestKind>(
  c: HubContext,
  question: RequestOf<K>,
  options: AskOptions,
): Promise<Asked<K>> {
  const first = await ownerFirst(c.env.hubs, question).ask(question, options.withinMs);
  const asked = await followed(c, question, first, options);
  rememberOwner(question, asked);
  return asked;
}

/** Asks a specific hub, in this or another region. */
export async function askHub<K extends RequestKind>(
  c: HubContext,
  hub: HubId,
  question: RequestOf<K>,
  options: AskOptions = {},
): Promise<Asked<K>> {
  const { hubs, deployment, handover } = c.env;
  if (!deployment.hosted.includes(hub)) return askElsewhere(c, hub, handover.redirects, options);
  return followed(c, question, await hubs.askAt(hub, question, options.withinMs), options);
}

export function answeredBy<K extends RequestKind>(c: HubContext, { hubId, reply }: Asked<K>): ReplyTo<K> {
  c.header(HUB_HEADER, hubId);
  if (!reply.ok && isShed(reply)) {
    logShed(reply.problem);
    c.env.noteShed?.();
  }
  return reply;
}

/** Follows the redirects of a reply. */
export async function followed<K extends RequestKind>(
  c: HubContext,
  question: RequestOf<K>,
  first: Asked<K>,
  options: AskOptions,
): Promise<Asked<K>> {
  const { hubs, deployment, handover } = c.env;
  let asked = first;
  // A vote is cast for one specific hub, so it is never redirected.
  if (question.kind === "proposal-vote") return first;
  for (let redirects = handover.redirects + 1; ; redirects++) {
    const target = redirectOf(asked.reply);
    if (target === null) return asked;
    if (redirects > MAX_REDIRECTS) return unsettled(target);
    if (!deployment.hosted.includes(target)) {
      const there = markLeftOwner(await askElsewhere<K>(c, target, redirects, options));
      if (!DECISIONS.has(question.kind) || !hasMissedOwner(there.reply)) return there;
      const alone = Object.assign({ withoutOwner: true }, sentOn(question, redirects));
      const here = await hubs.askAt<K>(asked.hubId, alone, options.withinMs);
      return redirectOf(here.reply) === null ? here : there;
    }
    asked = markLeftOwner(await hubs.askAt(target, sentOn(question, redirects), options.withinMs));
  }
}

/** True if the owner will not apply the request after a later one. It refuses a request whose time is over (REG-29). */
function hasMissedOwner(reply: Reply): boolean {
  const { code, extra } = reply.ok ? { code: null, extra: null } : reply.problem;
  return code === "region_unreachable" && (extra?.reached === false || extra?.timed_out === true);
}

/** A redirect to a hub that has just left is worth a retry, because the record of its successor is on the way. */
function markLeftOwner<K extends RequestKind>(asked: Asked<K>): Asked<K> {
  const { hubId, reply } = asked;
  if (reply.ok || reply.problem.code !== "hub_left") return asked;
  const { status, code, detail, extra } = reply.problem;
  return { hubId, reply: refused(status, code, detail, { ...extra, changing_owner: true }) };
}

/** Asks all hubs of the region after a 404, for data that only one of them has. */
export async function askAny<K extends RequestKind>(c: HubContext, question: RequestOf<K>): Promise<ReplyTo<K>> {
  const reply = await ask(c, question);
  if (reply.ok || (reply.problem.status !== 404 && reply.problem.code !== "hub_starting")) return reply;
  const others = await c.env.hubs.askEach(question);
  return others.find((other) => other.reply.ok)?.reply ?? reply;
}

/** Marks a redirected write as assigned to its target, which prevents redirect loops. */
function sentOn<K extends RequestKind>(question: RequestOf<K>, redirects: number): RequestOf<K> {
  switch (question.kind) {
    case "cluster-register":
    case "cluster-check":
    case "cluster-heartbeat":
    case "cluster-remove":
    case "cluster-drain":
    case "cluster-undrain":
    case "cluster-maintenance":
    case "cluster-maintenance-end":
      return { ...question, assigned: true, redirects, onlyIfSynced: false };
    default:
      return question;
  }
}

async function askElsewhere<K extends RequestKind>(
  c: HubContext,
  hub: HubId,
  redirects: number,
  options: AskOptions,
): Promise<Asked<K>> {
  const answer = await handOn(c, hub, redirects, options);
  const reply =
    answer instanceof Response
      ? await replyOf<AnswerTo<K>>(answer).catch((e) => regionUnreachable(hub, e, c.env.telemetry))
      : answer;
  const code = reply.ok ? null : reply.problem.code;
  // `hub_unknown` would mislead the client, which never named the redirect target.
  return code === "hub_unknown" || code === "owner_unsettled" ? unsettled(hub) : { hubId: hub, reply };
}

/** Forwards the request to `hub`. The list of passed edges starts empty, but the redirect count carries over. */
export async function handOn(
  c: HubContext,
  hub: HubId,
  redirects: number,
  { withinMs, idempotencyKey, instead }: AskOptions = {},
): Promise<Response | Refusal> {
  if (c.env.session) return c.env.session.refuseForwarding();
  const { deployment, hubs, network: client, clientAddress: address, handovers, telemetry, caller } = c.env;
  const to = redirects > MAX_REDIRECTS ? null : await locateHub(hub, deployment, hubs);
  if (!to) return unsettled(hub).reply;
  const { method, url, body } = instead ?? (await ownRequest(c));
  const headers = new Headers(c.req.header());
  if (instead) describeBody(headers, body);
  if (idempotencyKey !== undefined) headers.set("idempotency-key", idempotencyKey);
  const sender = {
    edge: edgeName(deployment.region.id, deployment.hosted),
    handovers,
    telemetry,
    caller,
    withinMs: withinMs ?? forwardedWithin(new URL(url).pathname, deployment.federation.settings),
  };
  const until = redirects > 0 ? (c.env.handover.until ?? Date.now() + sender.withinMs) : undefined;
  return forward(new Request(url, { method, headers, body }), to, sender, {
    passed: [],
    redirects,
    client,
    address,
    until,
    binding: c.env.binding,
  });
}

async function ownRequest({ req }: HubContext): Promise<Instead> {
  const { method, url } = req;
  return { method, url, body: method === "GET" || method === "HEAD" ? null : (await req.text()) || null };
}

/** Replaces the content headers, which describe the client's original body. */
function describeBody(headers: Headers, body: string | null): void {
  headers.delete("content-length");
  if (body === null) headers.delete("content-type");
  else headers.set("content-type", "application/json");
}

/** The error for a redirect loop, which occurs briefly after concurrent writes to a cluster or a hub failure. */
function unsettled(hubId: HubId): { readonly hubId: HubId; readonly reply: Refusal } {
  const detail = `Cluster ownership is still settling (last redirect: ${hubId}). Retry.`;
  return { hubId, reply: refused(503, "owner_unsettled", detail, { hub_id: hubId }) };
}

export function redirectOf(reply: Reply): HubId | null {
  if (reply.ok || reply.problem.code !== "redirect") return null;
  const { hub_id, region } = reply.problem.extra ?? {};
  return typeof hub_id === "string" && typeof region === "string" ? hub_id : null;
}

const MAX_OWNERS = 10_000;
const owners = new Map<ClusterId, HubId>();

/**
 * Remembers which hub accepted each cluster's last heartbeat. Asking that hub first saves a redirect. An outdated entry
 * is harmless, because a former owner redirects like any other hub.
 */
export function ownerFirst(hubs: Hubs, question: HubRequest): Hubs {
  const owner = question.kind === "cluster-heartbeat" ? owners.get(question.clusterId) : undefined;
  if (owner === undefined || !hubs.candidates.includes(owner)) return hubs;
  return hubs.among([owner, ...hubs.candidates.filter((hub) => hub !== owner)]);
}

export function rememberOwner(question: HubRequest, { hubId, reply }: Asked): void {
  if (question.kind !== "cluster-heartbeat") return;
  if (owners.size >= MAX_OWNERS) owners.clear();
  if (reply.ok) owners.set(question.clusterId, hubId);
  else owners.delete(question.clusterId);
}
