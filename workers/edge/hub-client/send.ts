/** Makes one attempt: sends a request to a hub, and follows its redirects. */
import { isShed } from "../../../hub-core/base/load/priorities.ts";
import { type Reply, refused } from "../../../hub-core/base/problem.ts";
import type { ClusterId, HubId, Millis } from "../../../hub-core/base/types.ts";
import type { AnswerTo, Request as HubRequest, ReplyTo, RequestKind, RequestOf } from "../../../hub-core/hub/index.ts";
import { randomUuid } from "../../../lib/http/random-ids.ts";
import { sleep } from "../../../lib/waits.ts";
import { logShed } from "../../base/shed.ts";
import type { HubContext } from "./context.ts";
import { type ForwardOptions, MAX_REDIRECTS, relay, unsettled } from "./forward.ts";
import type { Hubs, ReplyFromHub } from "./hubs.ts";
import { hasCode, mayBeApplied } from "./outcome.ts";
import { DECISION_MS } from "./patience.ts";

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

/** The client's Idempotency-Key or a generated one, so that a write sent to several members is applied once. */
export function writeKey(c: HubContext): string {
  return c.req.header("idempotency-key") ?? randomUuid();
}

/** Sends a request to the first available hub of this region. */
export async function sendHere<K extends RequestKind>(
  c: HubContext,
  question: RequestOf<K>,
  options: ForwardOptions,
): Promise<ReplyFromHub<K>> {
  const first = await ownerFirst(c.env.hubs, question).ask(question, options.withinMs, options.doubts);
  const asked = await followed(c, question, first, options);
  rememberOwner(question, asked);
  return asked;
}

/** Sends a request to a specific hub, in this or another region. */
export async function sendTo<K extends RequestKind>(
  c: HubContext,
  hub: HubId,
  question: RequestOf<K>,
  options: ForwardOptions = {},
): Promise<ReplyFromHub<K>> {
  const { hubs, deployment, handover } = c.env;
  if (!deployment.hosted.includes(hub)) return sendElsewhere(c, hub, handover.redirects, options);
  return followed(c, question, await hubs.askAt(hub, question, options.withinMs, options.doubts), options);
}

export function answeredBy<K extends RequestKind>(c: HubContext, { hubId, reply }: ReplyFromHub<K>): ReplyTo<K> {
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
  first: ReplyFromHub<K>,
  options: ForwardOptions,
): Promise<ReplyFromHub<K>> {
  const { hubs, deployment, handover } = c.env;
  let asked = first;
  // A vote is cast for one specific hub, so it is never redirected.
  if (question.kind === "proposal-vote") return first;
  for (let redirects = handover.redirects + 1; ; redirects++) {
    const target = redirectOf(asked.reply);
    if (target === null) return asked;
    if (redirects > MAX_REDIRECTS) return { hubId: target, reply: unsettled(target) };
    if (!deployment.hosted.includes(target)) {
      if (!DECISIONS.has(question.kind)) return markLeftOwner(await sendElsewhere<K>(c, target, redirects, options));
      const there = markLeftOwner(await sendElsewhere<K>(c, target, redirects, { ...options, withinMs: DECISION_MS }));
      if (!hasCode(there.reply, "region_unreachable")) return there;
      return (await decideWithoutOwner<K>(c, asked.hubId, sentOn(question, redirects), there.reply, options)) ?? there;
    }
    asked = markLeftOwner(await hubs.askAt(target, sentOn(question, redirects), options.withinMs, options.doubts));
  }
}

/** Lets `hub` publish a decision that the owner has not answered. Returns null if the client must get `failure`. */
async function decideWithoutOwner<K extends RequestKind>(
  { env: { hubs, caller } }: HubContext,
  hub: HubId,
  question: RequestOf<K>,
  failure: Reply,
  { withinMs, doubts }: ForwardOptions,
): Promise<ReplyFromHub<K> | null> {
  const mayStillArrive = !hasMissedOwner(failure);
  // A stopping instance retries by itself, and its timeout can be shorter than the wait below.
  if (mayStillArrive && (caller.role === "agent" || Object.hasOwn(question, "ifRegistration"))) return null;
  const here = await hubs.askAt<K>(hub, Object.assign({ withoutOwner: true }, question), withinMs, doubts);
  if (!mayStillArrive) return redirectOf(here.reply) === null ? here : null;
  if (!here.reply.ok) return null;
  // Until its deadline, the request to the owner could undo the client's next decision.
  await sleep(DECISION_MS);
  return here;
}

/** True if the owner will not apply the request after a later one. It refuses a request whose time is over (REG-29). */
function hasMissedOwner(reply: Reply): boolean {
  const { code, extra } = reply.ok ? { code: null, extra: null } : reply.problem;
  return code === "region_unreachable" && (extra?.reached === false || extra?.timed_out === true);
}

/** A redirect to a hub that has just left is worth a retry, because the record of its successor is on the way. */
function markLeftOwner<K extends RequestKind>(asked: ReplyFromHub<K>): ReplyFromHub<K> {
  const { hubId, reply } = asked;
  if (reply.ok || reply.problem.code !== "hub_left") return asked;
  const { status, code, detail, extra } = reply.problem;
  return { hubId, reply: refused(status, code, detail, { ...extra, changing_owner: true }) };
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

async function sendElsewhere<K extends RequestKind>(
  c: HubContext,
  hub: HubId,
  redirects: number,
  options: ForwardOptions,
): Promise<ReplyFromHub<K>> {
  const reply = await relay<AnswerTo<K>>(c, hub, redirects, options);
  if (mayBeApplied(reply)) options.doubts?.push({ hubId: hub, reply });
  // `hub_unknown` would mislead the client, which never named the redirect target.
  return {
    hubId: hub,
    reply: hasCode(reply, "hub_unknown") || hasCode(reply, "owner_unsettled") ? unsettled(hub) : reply,
  };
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
function ownerFirst(hubs: Hubs, question: HubRequest): Hubs {
  const owner = question.kind === "cluster-heartbeat" ? owners.get(question.clusterId) : undefined;
  if (owner === undefined || !hubs.candidates.includes(owner)) return hubs;
  return hubs.among([owner, ...hubs.candidates.filter((hub) => hub !== owner)]);
}

function rememberOwner(question: HubRequest, { hubId, reply }: ReplyFromHub): void {
  if (question.kind !== "cluster-heartbeat") return;
  if (owners.size >= MAX_OWNERS) owners.clear();
  if (reply.ok) owners.set(question.clusterId, hubId);
  else owners.delete(question.clusterId);
}
