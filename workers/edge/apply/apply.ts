/** Carries out an apply: a hub plans it, the edge tries the new clusters, and one transaction stores it. */

import {
  type Applied,
  type Maintenance,
  type Recipient,
  recipientText,
  type Unserved,
} from "../../../hub-core/apply/answers.ts";
import type { Plan, PlanRequest } from "../../../hub-core/apply/plan.ts";
import { answered, type Refusal, type Reply, refused } from "../../../hub-core/base/problem.ts";
import type { ClusterId, DurationMs } from "../../../hub-core/base/types.ts";
import { GLOBAL_GROUP } from "../../../hub-core/base/wire/log.ts";
import type { RequestOf } from "../../../hub-core/hub/index.ts";
import type { Revived } from "../../../hub-core/services/declaration/declaration.ts";
import { startOf } from "../../../hub-core/services/traffic/figures.ts";
import { needsConfirmation } from "../../../hub-core/sites/dns/answers.ts";
import { sleep } from "../../../lib/waits.ts";
import { ask, delegate, type HubContext, hostedMembers, relay, writeKey } from "../hub-client/index.ts";
import { simulate } from "../services/api/simulation.ts";
import { gatherParts } from "../services/traffic/gather.ts";
import { readTakeOver, unconfirmed } from "../sites/take-over.ts";
import { Trials } from "./trials.ts";

export interface Intent extends Pick<PlanRequest, "namespace" | "wanted" | "allow" | "seen" | "isAlone"> {
  readonly dryRun: boolean;
  readonly force: boolean;
  readonly takeOver?: boolean | undefined;
  readonly visitsHomePages?: boolean;
  readonly isBrief?: boolean;
}

/** One of several concurrent applies succeeds, and the others plan again. */
const MAX_PLANS = 20;
const STARTED_WITHIN_MS: DurationMs = 8_000;
const REGISTERED_WITHIN_MS: DurationMs = 4_000;
const POLL_MS: DurationMs = 50;
const VISITED_WITHIN_MS: DurationMs = 3_600_000;
const MAX_NAMED = 3;
const CONTENDED = refused(
  429,
  "too_many_writes",
  "Other applies kept changing the sites, so nothing was changed. Try again.",
);

export function apply(c: HubContext, intent: Intent): Promise<Reply<Applied>> {
  return atGlobalGroup(c, (request) => applyHere(c, intent, request));
}

export function switchMaintenance(
  c: HubContext,
  asked: { readonly namespace: string; readonly host: string; readonly on: boolean },
): Promise<Reply<Maintenance>> {
  const { host, on } = asked;
  const question = { kind: "sites-switch", ...asked, pass: crypto.randomUUID().replaceAll("-", "") } as const;
  const change = { action: on ? "maintenance_on" : "maintenance_off", host } as const;
  return atGlobalGroup(c, (request) =>
    untilUncontended(async () => {
      const planned = await plan(c, question);
      if (!planned.ok) return planned;
      const { shown, write } = planned.value;
      const written = write && (await store(c, { ...change, ...write }, request));
      return written && !written.ok ? written : answered(shown);
    }),
  );
}

/** Runs `here`, or hands the call to the nearest edge that has a working hub of the global group. */
function atGlobalGroup<T>(c: HubContext, here: (request: string) => Promise<Reply<T>>): Promise<Reply<T>> {
  const idempotencyKey = writeKey(c);
  return delegate(c, GLOBAL_GROUP, {
    effect: "write",
    here: () => here(idempotencyKey),
    there: (member) => relay<T>(c, member, 0, { idempotencyKey }),
  });
}

/** `request` makes a repetition harmless, also after another apply. */
export function applyHere(c: HubContext, intent: Intent, request: string): Promise<Reply<Applied>> {
  const { namespace, wanted, allow, seen, isAlone, dryRun, force } = intent;
  const isRestore = wanted.kind === "restore";
  const edges = [c.req.url, ...c.env.deployment.regionUrls.values()];
  const cookieKey = crypto.getRandomValues(new Uint8Array(33)).toBase64();
  const question = { kind: "sites-plan", namespace, wanted, allow, seen, isAlone, edges, cookieKey, request } as const;
  const tunnels = c.env.tunnels && { env: c.env.tunnels, namespace };
  const trials = new Trials(c.env.checkEnv);
  return untilUncontended<Applied>(async () => {
    const planned = await plan(c, question);
    if (!planned.ok) return planned;
    const { version, changes, risks, typos, newChecks, recipients = [], write } = planned.value;
    trials.hosts = new Map(planned.value.hosts?.map((host) => [host.service, host]));
    const broken = isRestore ? [] : await trials.unserved(risks);
    const refusing = isRestore ? [] : await trials.refusing(planned.value.hostChanges ?? [], tunnels);
    const lost = [...Map.groupBy([...broken, ...refusing], ({ service }) => service).values()].flatMap(
      ([first]) => first ?? [],
    );
    const unserved = isRestore ? [] : [...lost, ...(await withVisitors(c, namespace, typos))];
    const stranded = dryRun && !isRestore ? await trials.unserved(planned.value.otherRisks) : null;
    const failing = isRestore || intent.isBrief ? [] : await trials.failing(newChecks);
    const failed = risks.filter((risk) => broken.some(({ service }) => service === risk.service));
    const revived = [...planned.value.revived, ...failed.flatMap(({ fallback }) => fallback)];
    const unasked = revived.filter(({ allowed }) => !allowed);
    // A restore shows the records only to ask, and must not wait for a provider otherwise.
    const isSettled = isRestore && intent.takeOver;
    const taken = planned.value.takeOver && !isSettled ? await readTakeOver(c, planned.value.takeOver, force) : null;
    if (taken && !taken.ok) return taken;
    const found = {
      namespace,
      version,
      ...(seen && !(dryRun && write) && { receipt: planned.value.receipt }),
      changed: write !== null,
      dry_run: dryRun,
      changes,
      moves: null,
      unserved,
      ...(stranded && { stranded: stranded.map(({ hosts: _, ...rest }) => rest) }),
      revived,
      ...(recipients.length > 0 && { recipients }),
      dropped_hosts: planned.value.droppedHosts,
      failing,
      ...(intent.visitsHomePages && { home_pages: await trials.homePages(planned.value.homePages ?? [], tunnels) }),
      ...(taken && { take_over: taken.value }),
      pending: [],
    };
    if (dryRun && isRestore) return unasked.length > 0 ? withheld(unasked, intent) : answered(found);
    if (dryRun) return answered({ ...found, moves: intent.isBrief ? null : await movesOf(c, planned.value) });
    if (write === null) return answered({ ...found, pending: await pendingAt(c, namespace, version) });
    if (unserved.length > 0 && !force) return unsafe(unserved);
    if (unasked.length > 0) return withheld(unasked, intent);
    if (recipients.length > 0) return untrusted(recipients);
    if (taken && needsConfirmation(taken.value) && !intent.takeOver) return unconfirmed(taken.value);
    const written = await store(c, { action: wanted.kind, ...write }, request);
    if (!written.ok) return written;
    return answered({ ...found, version: write.version, pending: await pendingAt(c, namespace, write.version) });
  });
}

/** `attempt` plans and writes. It runs again if another change has come between the two. */
async function untilUncontended<T>(attempt: () => Promise<Reply<T>>): Promise<Reply<T>> {
  for (let plans = 1; plans <= MAX_PLANS; plans++) {
    const reply = await attempt();
    if (reply.ok || reply.problem.code !== "prefix_changed") return reply;
    await sleep(Math.random() * plans * POLL_MS);
  }
  return CONTENDED;
}

async function store(c: HubContext, write: Omit<RequestOf<"sites-write">, "kind" | "idempotencyKey">, request: string) {
  const storing = { kind: "sites-write", idempotencyKey: crypto.randomUUID(), ...write } as const;
  const reply = await ask(c, storing, { idempotencyKey: request });
  // With earlier rules, a new isolate could route to a standby during an outage.
  if (reply.ok) c.env.renewCopies?.();
  return reply;
}

/** An apply often follows the start of a federation at once. */
async function plan<K extends "sites-plan" | "sites-switch">(c: HubContext, question: RequestOf<K>) {
  for (const deadline = Date.now() + STARTED_WITHIN_MS; ; await sleep(5 * POLL_MS)) {
    const reply = await ask(c, question);
    if (reply.ok || reply.problem.extra?.synced !== false || Date.now() >= deadline) return reply;
  }
}

/** Correcting a mistyped host looks like mistyping one, except that it had no visitors. */
async function withVisitors(c: HubContext, namespace: string, typos: readonly Unserved[]): Promise<Unserved[]> {
  const until = startOf("minute", Date.now() + 60_000);
  const period = { namespace, since: until - VISITED_WITHIN_MS, until, step: "minute" } as const;
  const found = typos.map(async (typo) => {
    const traffic = await gatherParts(c, { ...period, site: typo.hosts[0] });
    return traffic.ok && traffic.value.all.series.length > 0 ? [typo] : [];
  });
  return (await Promise.all(found)).flat();
}

async function movesOf(c: HubContext, { supposition, write }: Plan): Promise<Applied["moves"]> {
  if (write === null) return [];
  const consequences = await simulate(c, supposition);
  return consequences.ok ? consequences.value.moves : null;
}

/** Waits until the catalog matches the version, so that the caller's next request finds its clusters. */
async function pendingAt(c: HubContext, namespace: string, version: number): Promise<readonly ClusterId[]> {
  for (const deadline = Date.now() + REGISTERED_WITHIN_MS; ; await sleep(POLL_MS)) {
    const replies = await c.env.hubs
      .among(hostedMembers(GLOBAL_GROUP, c.env.deployment))
      .askEach({ kind: "sites-progress", namespace });
    const progress = replies.flatMap(({ reply }) => (reply.ok ? [reply.value] : []));
    const pending = [...new Set(progress.flatMap((each) => each.pending))];
    const isDone = pending.length === 0 && progress.every((each) => each.version >= version);
    if (isDone || Date.now() >= deadline) return pending;
  }
}

function named(names: readonly string[], separator: string): string {
  const more = names.length > MAX_NAMED ? [`and ${names.length - MAX_NAMED} more`] : [];
  return [...names.slice(0, MAX_NAMED), ...more].join(separator);
}

/** `force` does not lift this, because it is often given for another reason. */
function withheld(revived: readonly Revived[], { wanted }: Intent): Refusal {
  const findings = revived.map(({ cluster_id, reason }) => `${cluster_id} could get requests, although ${reason}`);
  const flag = `--allow ${revived.map(({ cluster_id }) => cluster_id).join(",")}`;
  const remedy = wanted.kind === "restore" ? `first apply the backup's sites file with ${flag}` : `add ${flag}`;
  const detail = `${named(findings, ". ")}. The sites were not changed. If you want exactly that, ${remedy}.`;
  return refused(409, "cluster_withheld", detail, { revived });
}

function untrusted(recipients: readonly Recipient[]): Refusal {
  const findings = named(recipients.map(recipientText), "; ");
  const flag = `--allow ${recipients.map(({ cluster_id }) => cluster_id).join(",")}`;
  const detail = `Nothing was changed, because ${findings}. Remove each cluster that you do not trust, and apply with ${flag}.`;
  return refused(409, "cluster_withheld", detail, { revived: [], recipients });
}

function unsafe(unserved: readonly Unserved[]): Refusal {
  const findings = unserved.map(({ service, hosts, reasons, similar_host }) =>
    similar_host
      ? `${similar_host} may be a typo. It replaces ${hosts[0]}, whose visitors would get 404. To add a site, keep the namespace's other sites in the same file`
      : `${named(hosts, ", ")} would have no healthy cluster of the service ${service} (${named(reasons, "; ")})`,
  );
  const detail = `${named(findings, ". ")}. Nothing was changed. Correct the file, or apply it with --force.`;
  return refused(409, "site_unserved", detail, { unserved });
}
