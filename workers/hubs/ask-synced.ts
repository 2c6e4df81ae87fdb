/** Asks a hub that knows all that there is to know: of this region, or of another one while those here have just started. */
import type { Context } from "hono";
import type { Reply } from "../../hub-core/common/problem.ts";
import type { DurationMs } from "../../hub-core/common/types.ts";
import type { Request as HubRequest } from "../../hub-core/hub/index.ts";
import type { EdgeEnv } from "../edge-env.ts";
import { type AskOptions, answeredBy, askNearest } from "./ask.ts";
import { type Asked, isIncomplete } from "./hubs.ts";
import type { Elsewhere } from "./other-regions.ts";

/** Carried out by two hubs they do the same as by one. When two take the same registration, one of them gives the cluster up. */
const HARMLESS: ReadonlySet<HubRequest["kind"]> = new Set(["cluster-heartbeat", "cluster-check", "cluster-register"]);

const DEATH_NOTICED_WITHIN_MS: DurationMs = 5_000;
const LOOK_AGAIN_MS: DurationMs = 250;
/** Most federations have started by then, and clients have more patience than that. */
const STARTED_WITHIN_MS: DurationMs = 8_000;
const LONGEST_PAUSE_MS: DurationMs = 1_000;

export interface SyncedOptions extends AskOptions {
  /** Also when no hub here answers. Default: where a question that a silent hub has heard does no harm elsewhere. */
  readonly whenSilent?: boolean;
}

/**
 * For questions that say the same as the client's request, or as `instead`: that is what another region is asked. While all hubs that can
 * be asked have just started, the request waits for them.
 */
export async function askSynced(
  c: Context<EdgeEnv>,
  question: HubRequest,
  options: SyncedOptions = {},
): Promise<Reply> {
  const { addressed, handover } = c.env;
  // Another edge or the client itself decides what to do next.
  const mayWait = addressed === null && handover.passed.length === 0;
  const deadline = Date.now() + STARTED_WITHIN_MS;
  for (let pauseMs = LOOK_AGAIN_MS; ; pauseMs = Math.min(2 * pauseMs, LONGEST_PAUSE_MS)) {
    const reply = await askOnce(c, question, options);
    const isRefused = !reply.ok && isIncomplete(reply);
    if (!isRefused || !mayWait || Date.now() + pauseMs > deadline) return reply;
    await sleep(pauseMs);
  }
}

async function askOnce(
  c: Context<EdgeEnv>,
  question: HubRequest,
  { whenSilent, ...options }: SyncedOptions,
): Promise<Reply> {
  const { addressed, handover, otherRegions } = c.env;
  const mayRepeat = (options.instead?.method ?? c.req.method) === "GET" || HARMLESS.has(question.kind);
  const here =
    addressed === null ? await askOwner(c, question, mayRepeat, options) : await askNearest(c, question, options);
  const isRefused = isIncomplete(here.reply);
  if (!isRefused && !((whenSilent ?? mayRepeat) && isSilent(here))) return answeredBy(c, here);
  const there = addressed === null ? await otherRegions.ask(c, question, { ...options, mayRepeat }) : UNASKED;
  if (there.answer) return answeredBy(c, there.answer);
  // Where nobody else will know more, this hub decides by what it has. A registration says all that there is to know.
  const isUpToUs = !there.isStarting || question.kind === "cluster-register";
  const isConditional = "onlyIfSynced" in question && question.onlyIfSynced === true;
  const mayDecide = isRefused && isConditional && isUpToUs && handover.passed.length === 0;
  return answeredBy(c, mayDecide ? await askNearest(c, { ...question, onlyIfSynced: false }, options) : here);
}

/**
 * For records, which local hubs hold in full only of their own region: the nearest hub's when its region owns it, since that
 * hub may be the writer, else that of the hub that sees most of the federation.
 */
export async function askFullest(c: Context<EdgeEnv>, question: HubRequest): Promise<Reply> {
  const reply = await askSynced(c, question);
  const { candidates } = c.env.hubs;
  const widest = candidates.at(-1);
  const ownedHere = reply.ok && c.env.deployment.hosted.includes(String((reply.value as { hub_id?: unknown }).hub_id));
  if (widest === undefined || candidates.length === 1 || ownedHere) return reply;
  const fuller = await c.env.hubs.askAt(widest, question);
  return fuller.reply.ok && !isIncomplete(fuller.reply) ? fuller.reply : reply;
}

/** The hubs name an owner that has just died until they have noticed its death, and then another hub takes its clusters. */
async function askOwner(
  c: Context<EdgeEnv>,
  question: HubRequest,
  mayRepeat: boolean,
  options: AskOptions,
): Promise<Asked> {
  const deadline = Date.now() + DEATH_NOTICED_WITHIN_MS;
  for (;;) {
    const asked = await askNearest(c, question, options);
    if (!isOwnerAway(asked, mayRepeat) || Date.now() + LOOK_AGAIN_MS > deadline) return asked;
    await sleep(LOOK_AGAIN_MS);
  }
}

function isOwnerAway({ reply }: Asked, mayRepeat: boolean): boolean {
  if (reply.ok) return false;
  // The record of the new owner is still on its way to the hub that was asked (REG-98).
  if (reply.problem.extra?.changing_owner === true) return true;
  if (reply.problem.code !== "region_unreachable") return false;
  return mayRepeat || reply.problem.extra?.reached === false;
}

/** The client wants to hear this hub, and others may know more. */
const UNASKED: Elsewhere = { answer: null, isStarting: true };

function isSilent({ reply }: Asked): boolean {
  return !reply.ok && reply.problem.code === "hub_unreachable";
}

function sleep(ms: DurationMs): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
