/** Sends requests to this region's hubs, failing over in order. */

import { isShed } from "../../../hub-core/base/load/priorities.ts";
import { type Refusal, type Reply, refused } from "../../../hub-core/base/problem.ts";
import type { DurationMs, HubId, HubIdentity } from "../../../hub-core/base/types.ts";
import type { Request as HubRequest, ReplyTo, RequestKind, RequestOf } from "../../../hub-core/hub/index.ts";
import { isConsensusRequest, isWrite } from "../../../hub-core/protocols/consensus/index.ts";
import { sleep, within } from "../../../lib/waits.ts";
import { onDemand } from "../../base/awaitable.ts";
import { shed } from "../../base/shed.ts";
import type { Telemetry } from "../../base/telemetry/index.ts";
import { limitIn, wasNotDelivered, wasRestarted } from "./call-errors.ts";
import type { HubLoad } from "./hub-load.ts";
import type { HubStub, StubOf } from "./hub-stub.ts";
import { isIncomplete } from "./outcome.ts";
import type { Pace } from "./pace.ts";

/** The rules of the requests import most of a hub's code, and an edge needs them only under overload. */
const withRules = onDemand(async () => (await import("../../../hub-core/features.ts")).REQUESTS);

export interface ReplyFromHub<K extends RequestKind = RequestKind> {
  readonly hubId: HubId;
  readonly reply: ReplyTo<K>;
}

/** `reply` is null if the hub has not answered. */
interface Tried<K extends RequestKind> {
  readonly hubId: HubId;
  readonly reply: ReplyTo<K> | null;
}

/** Collects the attempts of one write that got no result. Any of them may have been applied, or may be applied later. */
export type Doubts = ReplyFromHub[];

/** The replies to one request, by hub. Null means that the hub was silent. */
type Replies<K extends RequestKind> = Map<HubId, ReplyTo<K> | null>;

/** Timeout before failing over to the next hub. Waking an evicted hub takes only tens of milliseconds. */
const ANSWER_WITHIN_MS: DurationMs = 3_000;

export interface HubsOptions {
  /** Hubs to try, in order. Contains one hub if the path addresses it. */
  readonly candidates: readonly HubId[];
  /** The hubs that are lean while all hubs run. */
  readonly lean?: ReadonlySet<HubId>;
  readonly stubOf: StubOf;
  readonly telemetry: Telemetry;
  readonly answerWithinMs?: DurationMs;
  readonly pace?: Pace;
  readonly load?: HubLoad;
  /** How long the client's request has waited at a gate. */
  readonly waitedMs?: () => DurationMs;
}

export class Hubs {
  readonly #o: HubsOptions;
  /** The hubs that may still be working on a request. */
  readonly #late = new Set<HubId>();
  /** The limit of the platform that made the latest call fail. */
  #limit: string | null = null;

  constructor(options: HubsOptions) {
    this.#o = options;
  }

  get candidates(): readonly HubId[] {
    return this.#o.candidates;
  }

  /** Returns a copy with different candidates. */
  among(candidates: readonly HubId[]): Hubs {
    return new Hubs({ ...this.#o, candidates });
  }

  /** Start timeouts inside `ask`, because waiting for other answers says nothing about a hub. */
  paced<T>(request: HubRequest, ask: () => Promise<T>): Promise<T | Refusal> {
    return this.#o.pace ? this.#o.pace(request, ask) : ask();
  }

  /** Whether a request that `hub` has not answered may go to another hub as well. */
  mayPassOn(hub: HubId, isAwaited = false): boolean {
    return !(isAwaited || this.#late.has(hub)) || (this.#o.load?.mayPassOn(hub) ?? true);
  }

  stub(hub: HubId): HubStub {
    return this.#o.stubOf(hub);
  }

  /**
   * Returns the reply of the first hub that is synced and has neither left nor started draining. Falls back to an
   * unsynced hub, then to any hub that replied, and finally to 503 `hub_unreachable`. It asks no hub twice.
   */
  async ask<K extends RequestKind>(
    request: RequestOf<K>,
    withinMs?: DurationMs,
    doubts?: Doubts,
  ): Promise<ReplyFromHub<K>> {
    const { candidates, lean } = this.#o;
    // The first candidate keeps its place, because it may own the cluster.
    const isLast = (hub: HubId): boolean => hub !== candidates[0] && lean?.has(hub) === true;
    const replies: Replies<K> = new Map();
    let hasLeanRefused = false;
    let fallback: ReplyFromHub<K> | null = null;
    for (const candidate of lean?.size ? candidates.toSorted((a, b) => +isLast(a) - +isLast(b)) : candidates) {
      // All lean hubs depend on the same full ones.
      if (hasLeanRefused && isLast(candidate)) break;
      const { hubId, reply } = await this.#ask<K>(candidate, request, withinMs, doubts, replies);
      if (reply && lean?.has(candidate) && isIncomplete(reply)) hasLeanRefused = true;
      if (!reply && !this.mayPassOn(hubId)) return { hubId, reply: tooSlow(hubId) };
      if (reply && !hasLeft(request, reply) && !isIncomplete(reply)) return { hubId, reply };
      if (reply && (fallback === null || hasLeft(request, fallback.reply))) fallback = { hubId, reply };
    }
    return fallback ?? { hubId: candidates[0] ?? "", reply: unreachable(candidates, this.#limit) };
  }

  async askAt<K extends RequestKind>(
    at: HubId,
    request: RequestOf<K>,
    withinMs?: DurationMs,
    doubts?: Doubts,
  ): Promise<ReplyFromHub<K>> {
    const { hubId, reply } = await this.#ask<K>(at, request, withinMs, doubts);
    return { hubId, reply: reply ?? unreachable([hubId], this.#limit) };
  }

  /** Asks all candidates in parallel and omits those that do not reply. */
  async askEach<K extends RequestKind>(request: RequestOf<K>): Promise<ReplyFromHub<K>[]> {
    const asked = await Promise.all(
      this.#o.candidates.map(async (hubId) => ({
        hubId,
        reply: (await this.#ask<K>(hubId, request)).reply,
      })),
    );
    return asked.flatMap(({ hubId, reply }) => (reply ? [{ hubId, reply }] : []));
  }

  /** Sends the hub addresses to every candidate. Each keeps those that are relevant to it. */
  async introduce(hubs: readonly HubIdentity[]): Promise<{ hubId: HubId; reply: Reply }[]> {
    const told = await Promise.all(
      this.#o.candidates.map(async (hubId) => ({
        hubId,
        reply: await this.#attempt(hubId, (stub) => stub.introduce(hubs), null),
      })),
    );
    return told.map(({ hubId, reply }) => ({ hubId, reply: reply ?? unreachable([hubId], this.#limit) }));
  }

  get #withinMs(): DurationMs {
    return this.#o.answerWithinMs ?? ANSWER_WITHIN_MS;
  }

  /** Sends a request to one hub. If that is lean and names full ones, the first of those that is synced answers. */
  async #ask<K extends RequestKind>(
    hubId: HubId,
    request: RequestOf<K>,
    withinMs?: DurationMs,
    doubts?: Doubts,
    replies: Replies<K> = new Map(),
  ): Promise<Tried<K>> {
    const once = async (hub: HubId): Promise<Tried<K>> => {
      if (!replies.has(hub)) replies.set(hub, await this.#askOnly<K>(hub, request, withinMs, doubts));
      const reply = replies.get(hub) ?? null;
      // The refusal says that nothing was applied, which a silent hub may have done.
      const mayMislead = reply && isShed(reply) && (await withRules((rules) => rules.priorityOf(request))) !== "read";
      const silent = mayMislead ? [...replies.keys()].findLast((other) => replies.get(other) === null) : undefined;
      return silent === undefined ? { hubId: hub, reply } : { hubId: silent, reply: tooSlow(silent) };
    };
    const first = await once(hubId);
    const { reply } = first;
    const full = reply && !reply.ok ? (reply.problem.extra?.full_hubs as readonly HubId[] | undefined) : undefined;
    for (const other of full ?? []) {
      if (this.#late.has(other)) continue;
      const tried = await once(other);
      const isFinal = tried.reply
        ? !isIncomplete(tried.reply) && !hasLeft(request, tried.reply)
        : !this.mayPassOn(other);
      if (isFinal) return tried;
    }
    return first;
  }

  /**
   * RPC loses the reply's type, but the cast is safe because the core is compiled against
   * the same `AnswerTo` map.
   */
  #askOnly<K extends RequestKind>(
    hubId: HubId,
    request: RequestOf<K>,
    withinMs = this.#withinMs,
    doubts?: Doubts,
  ): Promise<ReplyTo<K> | null> {
    const send = (waitedMs: DurationMs): Promise<Reply | null> => {
      const now = Date.now();
      const wait = { since: now - waitedMs, deadline: now + withinMs };
      const heard = (reply: Reply): Reply => {
        this.#o.load?.heard(hubId);
        return reply;
      };
      const failed = (error: unknown): Reply | Promise<Reply> =>
        wasNotDelivered(error) ? withRules((rules) => shed(rules.priorityOf(request))) : Promise.reject(error);
      return this.#attempt(hubId, (stub) => stub.ask(request, wait).then(heard, failed), request, withinMs, doubts);
    };
    const attempt = (): Promise<Reply | null> => {
      const waitedMs = this.#o.waitedMs?.() ?? 0;
      if (waitedMs === 0) return send(0);
      // The hub must learn how late heartbeats and renewals reach it (LOAD-7).
      return Promise.resolve(withRules((rules) => send(rules.keptAliveBy(request) === null ? 0 : waitedMs)));
    };
    // A write to a dead hub would leave every request in doubt, so a hub that has been silent must answer a read first.
    if (doubts && this.#o.load?.isSilent(hubId))
      return this.#askOnly(hubId, { kind: "health" }, withinMs).then(
        (sign) => sign && attempt(),
      ) as Promise<ReplyTo<K> | null>;
    return this.paced(request, attempt) as Promise<ReplyTo<K> | null>;
  }

  /** Returns null if the RPC fails or times out. */
  async #attempt(
    hubId: HubId,
    call: (stub: HubStub) => Promise<Reply>,
    request: HubRequest | null,
    withinMs = this.#withinMs,
    doubts?: Doubts,
  ): Promise<Reply | null> {
    const { log, metrics } = this.#o.telemetry;
    const ask = (): Promise<Reply> => call(this.#o.stubOf(hubId));
    const doubt = (): void => void doubts?.push({ hubId, reply: unreachable([hubId], this.#limit) });
    const again = async (error: unknown): Promise<Reply> => {
      if ((request && !mayRepeat(request)) || !wasRestarted(error)) throw error;
      doubt();
      await sleep(AGAIN_AFTER_MS);
      // `ask` creates a new stub, because a stub stays broken after its object restarts.
      const reply = await ask();
      // Such a refusal says that nothing was applied, but the interrupted call may have been.
      if (isShed(reply) || (request && !isIdempotent(request) && isUnavailable(reply))) throw error;
      return reply;
    };
    const answer = ask()
      .catch(again)
      .catch((error: unknown) => {
        metrics.count("edge_hubs_unreachable_total", 1, { reason: "failed" });
        log("warn", "hub_unreachable", { hub_id: hubId, error: String(error) });
        this.#limit = limitIn(error);
        return false as const;
      });
    const reply = await within(withinMs, answer);
    if (reply) return reply;
    this.#o.load?.missed(hubId);
    doubt();
    if (reply === false) return null;
    metrics.count("edge_hubs_unreachable_total", 1, { reason: "late" });
    this.#late.add(hubId);
    return null;
  }
}

/** Whether the reply shows that the hub has left or is draining, so that another hub should be tried. */
function hasLeft({ kind }: HubRequest, reply: Reply): boolean {
  if (!reply.ok) return reply.problem.code === "hub_left";
  // In other answers, the field describes a cluster.
  return kind === "health" && (reply.value as { draining?: unknown } | null)?.draining === true;
}

function unreachable(hubs: readonly HubId[], limit: string | null): Refusal {
  const silent = hubs.length > 0 ? hubs.join(", ") : "any hub of this region";
  const cause = limit === null ? "" : `, because ${limit}`;
  return refused(503, "hub_unreachable", `no answer from ${silent}${cause}`, { hubs });
}

function tooSlow(hub: HubId): Refusal {
  const detail = `${hub} did not answer in time, and may still apply the request. The hubs are too busy to repeat it. Retry later.`;
  return refused(503, "hub_unreachable", detail, { hubs: [hub], overloaded: true });
}

/** Delay before retrying a call that a restart interrupted. A hub loads in tens of milliseconds. */
const AGAIN_AFTER_MS = 50;

/** Whether the request is idempotent when it is sent to the same hub again. */
function mayRepeat(question: HubRequest): boolean {
  return ("idempotencyKey" in question && question.idempotencyKey !== undefined) || isIdempotent(question);
}

/** The hub could not handle the request now. After a restart, for example, it has no quorum until its links are open. */
function isUnavailable(reply: Reply): boolean {
  return !reply.ok && [429, 503].includes(reply.problem.status);
}

/** Whether the request may be repeated even without an idempotency key. */
function isIdempotent(question: HubRequest): boolean {
  switch (question.kind) {
    case "test-message-start":
    case "state-eventual-put":
    case "state-eventual-delete":
      return false;
    default:
      return !(isConsensusRequest(question) && isWrite(question));
  }
}
