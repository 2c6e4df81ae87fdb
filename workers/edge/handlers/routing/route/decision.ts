import { isShed } from "../../../../../hub-core/base/load/priorities.ts";
import { beyondToken, covers, type Namespaces } from "../../../../../hub-core/base/namespaces.ts";
import { answered, type Refusal } from "../../../../../hub-core/base/problem.ts";
import { type ClusterId, DEFAULT_NAMESPACE, type DurationMs } from "../../../../../hub-core/base/types.ts";
import {
  type Explanation,
  NO_ACTIVE_CLUSTER,
  noActiveCluster,
  type RouteQuestion,
} from "../../../../../hub-core/catalog/routing/index.ts";
import { type ReplyTo, TOKEN_REVOKED } from "../../../../../hub-core/hub/index.ts";
import { encodeQuestion } from "../../../../../lib/http/route-query.ts";
import { within } from "../../../../../lib/waits.ts";
import { type Awaitable, andThen } from "../../../../base/awaitable.ts";
import type { Telemetry } from "../../../../base/telemetry/index.ts";
import type { RoutingAccess } from "../../../filters/edge-env.ts";
import { answeredBy, ask, type ContextWith, forRoute, isIncomplete, reading } from "../../../hub-client/index.ts";
import type { Decided } from "../../../isolate/edge-router.ts";
import type { ServiceLeases } from "../../../isolate/feature-state.ts";

export const ROUTE_PATH = "/api/route";
/** How long a decision that is good enough waits for a hub's better one. */
const PATIENCE_MS: DurationMs = 1_000;

export function decisionOf(c: ContextWith<RoutingAccess>, question: RouteQuestion): Awaitable<ReplyTo<"route">> {
  c.env.decisionId = question.decisionId;
  const outside = outsideNamespaces(question, c.env.caller.namespaces ?? null);
  if (outside) return outside;
  return andThen(decide(c, question), (reply) => {
    const { feature, session } = c.env;
    if (!needsLease(reply) || !feature) return reply;
    // A session has the clock of its hub, whose timers hide both a pause and a step (ACTIVE-12).
    if (session) return session.useHttp();
    return leasedDecision(feature.leases(c.env.client), question, (leased) => decide(c, leased));
  });
}

function needsLease(reply: ReplyTo<"route">): boolean {
  return !reply.ok && reply.problem.code === NO_ACTIVE_CLUSTER;
}

function decide(c: ContextWith<RoutingAccess>, question: RouteQuestion): Awaitable<ReplyTo<"route">> {
  const { decider, addressed } = c.env;
  return andThen(decider && addressed === null ? decider(question) : null, (own) => {
    if (own && ((own.reply === TOKEN_REVOKED && own.doubt === "none") || needsLease(own.reply))) return own.reply;
    return own?.doubt === "none" ? answeredBy(c, counted(c, own)) : hubsDecision(c, question, own);
  });
}

/** Asks a hub, and falls back to the edge's `own` decision if none is reachable. */
async function hubsDecision(
  c: ContextWith<RoutingAccess>,
  question: RouteQuestion,
  own: Decided | null,
): Promise<ReplyTo<"route">> {
  if (own?.doubt === "own-write") {
    const theirs = await within(PATIENCE_MS, c.env.hubs.ask({ kind: "route", question }));
    const isBetter = theirs && !isAway(theirs.reply) && !isShed(theirs.reply) && !isIncomplete(theirs.reply);
    return answeredBy(c, isBetter ? theirs : counted(c, own));
  }
  // For a proxied request, another region must receive a route query instead of the original request.
  const instead = c.req.path === ROUTE_PATH ? null : reading(c, `${ROUTE_PATH}?${encodeQuestion(question)}`);
  const to = forRoute(own === null ? "none" : isIncomplete(own.reply) ? "incomplete" : "complete");
  const asking = ask(c, { kind: "route", question }, { to, ...(instead && { instead }) });
  const fallback = own ? isAway(await asking) && own : await laterDecision(c, question, asking);
  if (!fallback) return asking;
  return fallback.reply === TOKEN_REVOKED ? fallback.reply : answeredBy(c, counted(c, fallback));
}

/** While its hubs are slow or away, a new isolate may get a mirror from another region or from the stored copy. */
async function laterDecision(
  { env: { addressed, decider, mirrored } }: ContextWith<RoutingAccess>,
  question: RouteQuestion,
  asking: Promise<ReplyTo<"route">>,
): Promise<Decided | null> {
  if (!decider || addressed !== null) return null;
  const isAnswered = asking.then((reply) => !isAway(reply));
  if (await within(PATIENCE_MS, isAnswered)) return null;
  const loading = mirrored(question.service);
  const held = await Promise.race([loading, isAnswered.then((is) => (is ? null : loading))]);
  const own = held && (await decider(question));
  return own && (own.doubt === "none" || !(await isAnswered)) ? own : null;
}

function isAway(reply: ReplyTo<"route">): boolean {
  return !reply.ok && (reply.problem.code === "hub_unreachable" || reply.problem.code === "hub_left");
}

/** Returns 403 if the route is outside the token's namespaces. Anonymous callers have no such limit. */
export function outsideNamespaces({ namespace }: Pick<RouteQuestion, "namespace">, limit: Namespaces): Refusal | null {
  const asked = namespace ?? DEFAULT_NAMESPACE;
  return covers(limit, asked) ? null : beyondToken(`the route is in the namespace ${asked}`, limit);
}

function counted(c: ContextWith<RoutingAccess>, own: Decided): Decided {
  countDecision(c.env.telemetry, own.reply);
  return own;
}

/** Counts a decision made at the edge in the same metric that hubs use. */
function countDecision({ metrics }: Telemetry, reply: ReplyTo<"route">): void {
  const [outcome, source] = reply.ok ? ["chosen", reply.value.chosen.latency_source] : [reply.problem.code, "none"];
  metrics.count("routing_decisions_total", 1, { outcome, source });
}

/** Routes to a `single_active` service. They need a lease, so that two regions never name different clusters. */
async function leasedDecision(
  leases: ServiceLeases,
  question: RouteQuestion,
  decide: (question: RouteQuestion) => Awaitable<ReplyTo<"route">>,
): Promise<ReplyTo<"route">> {
  // Asked first, because the lease must not age while a hub answers.
  const former = question.explain ? await within(PATIENCE_MS, leases.formerPrimaries(question)) : null;
  const lease = await leases.wait(question);
  if (!lease) return noActiveCluster(question.service);
  const reply = await decide({ ...question, active: lease.cluster_id });
  if (!reply.ok) {
    const { problem } = reply;
    const named = withFormerPrimaries(problem.extra?.explain as Explanation | undefined, former);
    return named ? { ...reply, problem: { ...problem, extra: { ...problem.extra, ...named } } } : reply;
  }
  // Another region's edge has answered under its own lease.
  if (reply.value.active) return reply;
  const { cluster_id, epoch, valid_ms, is_changing, is_planned = false } = lease;
  const { chosen, selection, explain } = reply.value;
  return answered({
    ...reply.value,
    ...withFormerPrimaries(explain, former),
    // A copy, because the direct path reuses the text of decisions that share `chosen`.
    chosen: { ...chosen },
    selection: { ...selection, reason: `${cluster_id} is the active cluster, in epoch ${epoch}` },
    active: { epoch, valid_ms, is_changing, is_planned, renew_ms: leases.keeper.renewMs },
  });
}

/** The router knows only which cluster is active, so it calls all others standbys. */
function withFormerPrimaries(
  explain: Explanation | undefined,
  former: readonly ClusterId[] | null | undefined,
): { readonly explain: Explanation } | null {
  if (!explain || !former?.length) return null;
  const candidates = explain.candidates.map((each) =>
    each.filtered_by === "standby" && former.includes(each.cluster_id)
      ? { ...each, filtered_by: "former_primary" as const }
      : each,
  );
  return { explain: { rules: explain.rules, candidates } };
}
