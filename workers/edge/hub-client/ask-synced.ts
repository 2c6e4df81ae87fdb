import { isShed } from "../../../hub-core/base/load/priorities.ts";
import { type Backoff, delayOf } from "../../../hub-core/base/time/backoff.ts";
import type { DurationMs } from "../../../hub-core/base/types.ts";
import type { ReplyTo, RequestKind, RequestOf } from "../../../hub-core/hub/index.ts";
import { sleep, within } from "../../../lib/waits.ts";
import { type AskOptions, answeredBy, askNearest } from "./ask.ts";
import type { HubContext } from "./context.ts";
import { type Asked, isIncomplete } from "./hubs.ts";
import type { Elsewhere } from "./other-regions.ts";

/** Writes that are safe to apply at two hubs. If two hubs register the same cluster, one of them yields. */
const HARMLESS: ReadonlySet<RequestKind> = new Set(["cluster-heartbeat", "cluster-check", "cluster-register"]);

const DEATH_NOTICED_WITHIN_MS: DurationMs = 5_000;
/** How long a request waits for starting hubs: longer than a typical startup, shorter than client timeouts. */
const STARTED_WITHIN_MS: DurationMs = 8_000;
/** How long a route waits for hubs that are probably catching up, before it also goes to another region. */
const DETOUR_AFTER_MS: DurationMs = 1_000;
const PAUSE: Backoff = { firstMs: 250, longestMs: 1_000 };

export interface SyncedOptions extends AskOptions {
  /** Also try other regions if no hub here responds. Defaults to true for requests that are safe to repeat. */
  readonly whenSilent?: boolean;
  /** For a route: the edge has no complete catalog, so slow hubs are probably catching up. */
  readonly lacksCatalog?: boolean;
}

/**
 * Sends a request to a synced hub, in another region if necessary. Waits while all reachable hubs are still starting.
 * Other regions receive the client's HTTP request (or `instead`), so it must be equivalent to `question`.
 */
export async function askSynced<K extends RequestKind>(
  c: HubContext,
  question: RequestOf<K>,
  options: SyncedOptions = {},
): Promise<ReplyTo<K>> {
  const { addressed, handover } = c.env;
  // Do not wait on a forwarded or explicitly addressed request. Its sender decides how to retry.
  const mayWait = addressed === null && handover.passed.length === 0;
  const deadline = Date.now() + STARTED_WITHIN_MS;
  for (let waits = 0; ; waits++) {
    const pauseMs = delayOf(PAUSE, waits);
    const reply = await askOnce(c, question, options);
    const isRefused = !reply.ok && isIncomplete(reply);
    if (!isRefused || !mayWait || Date.now() + pauseMs > deadline) return reply;
    await sleep(pauseMs);
  }
}

async function askOnce<K extends RequestKind>(
  c: HubContext,
  question: RequestOf<K>,
  { whenSilent, lacksCatalog, ...options }: SyncedOptions,
): Promise<ReplyTo<K>> {
  const { addressed, handover, otherRegions } = c.env;
  const mayRepeat = (options.instead?.method ?? c.req.method) === "GET" || HARMLESS.has(question.kind);
  const askElsewhere = (isStartingHere: boolean): Promise<Elsewhere<K>> =>
    otherRegions.ask(c, question, { ...options, mayRepeat, isStartingHere });
  const detour = question.kind === "route" && addressed === null && !c.env.session ? otherRegions.detour : null;
  const askHere = (): Promise<Asked<K>> =>
    addressed === null ? askOwner(c, question, mayRepeat, options) : askNearest(c, question, options);
  const asking = lacksCatalog && detour?.takes(Date.now()) ? null : askHere();
  const skipsHere = !asking || (detour && lacksCatalog && !(await within(DETOUR_AFTER_MS, asking)));
  const first = skipsHere ? await unlessAnswered(c, asking, askElsewhere(!asking)) : null;
  if (first?.answer && !isShed(first.answer.reply)) {
    if (asking) detour?.begin(Date.now());
    // Hubs that were slow from overload must not pass their load on to other regions.
    asking?.then(
      ({ reply }) => isShed(reply) && detour?.end(),
      () => undefined,
    );
    return answeredBy(c, first.answer);
  }
  const here = await (asking ?? askHere());
  const isRefused = isIncomplete(here.reply);
  if (first || !(isRefused || isSilent(here))) detour?.end();
  if (!isRefused && !((whenSilent ?? mayRepeat) && isSilent(here))) return answeredBy(c, here);
  const there = first ?? (addressed === null ? await askElsewhere(isRefused) : UNASKED);
  if (isRefused && there.answer?.reply.ok) detour?.begin(Date.now());
  if (there.answer) return answeredBy(c, there.answer);
  // Accept an unsynced hub if no other region will know more. Registrations and heartbeats never wait for one.
  const isUpToUs = !there.isStarting || HARMLESS.has(question.kind);
  const isConditional = "onlyIfSynced" in question && question.onlyIfSynced === true;
  const mayDecide = isRefused && isConditional && isUpToUs && handover.passed.length === 0;
  return answeredBy(c, mayDecide ? await askNearest<K>(c, { ...question, onlyIfSynced: false }, options) : here);
}

/** Returns null as soon as this region's late answer turns out to be final. */
function unlessAnswered<K extends RequestKind>(
  c: HubContext,
  here: Promise<Asked<K>> | null,
  there: Promise<Elsewhere<K>>,
): Promise<Elsewhere<K> | null> {
  // A call that the runtime cancels with its request would keep its place among the concurrent ones for ever.
  if (here) c.env.keep?.(there);
  const final = here?.then((asked) => (isIncomplete(asked.reply) || isSilent(asked) ? there : null));
  return Promise.race([there, final ?? there]);
}

/**
 * Reads a record in full detail. Local hubs hold full records only for their own region, so a record owned elsewhere is
 * read from the highest-tier hub.
 */
export async function askFullest(c: HubContext, question: RequestOf<"cluster-get">): Promise<ReplyTo<"cluster-get">> {
  const reply = await askSynced(c, question);
  const { candidates } = c.env.hubs;
  const widest = candidates.at(-1);
  const ownedHere = reply.ok && c.env.deployment.hosted.includes(reply.value.hub_id);
  if (widest === undefined || candidates.length === 1 || ownedHere) return reply;
  const fuller = await c.env.hubs.askAt(widest, question);
  return fuller.reply.ok && !isIncomplete(fuller.reply) ? fuller.reply : reply;
}

/** Retries while hubs still redirect to a dead owner, until they detect the failure and adopt its clusters. */
async function askOwner<K extends RequestKind>(
  c: HubContext,
  question: RequestOf<K>,
  mayRepeat: boolean,
  options: AskOptions,
): Promise<Asked<K>> {
  const deadline = Date.now() + DEATH_NOTICED_WITHIN_MS;
  for (let waits = 0; ; waits++) {
    const asked = await askNearest(c, question, options);
    const leftMs = deadline - Date.now();
    if (!isOwnerAway(asked, mayRepeat) || leftMs < PAUSE.firstMs) return asked;
    // All heartbeats for a dead region wait here, just when the hubs are busy with adopting its clusters.
    await sleep(Math.min(delayOf(PAUSE, waits), leftMs));
  }
}

function isOwnerAway({ reply }: Asked, mayRepeat: boolean): boolean {
  if (reply.ok) return false;
  // The hub has not received the new owner's record yet (REG-98).
  if (reply.problem.extra?.changing_owner === true) return true;
  if (reply.problem.code !== "region_unreachable") return false;
  return mayRepeat || reply.problem.extra?.reached === false;
}

/** Placeholder result when the client addressed one hub, so other regions are not tried. */
const UNASKED: Elsewhere<never> = { answer: null, isStarting: true };

/** A hub that is only overloaded does not count, because its load must not spill over into other regions. */
function isSilent({ reply }: Asked): boolean {
  return !reply.ok && reply.problem.code === "hub_unreachable" && reply.problem.extra?.overloaded !== true;
}
