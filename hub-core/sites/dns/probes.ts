/**
 * Runs one observer's checks of the addresses (DNS-6). The registry's checks cannot decide this, because they stop with
 * the cluster's hub until another adopts it, and count without a second region.
 */

import { type CheckOutcome, type HttpCheck, judge } from "../../base/checks/outcome.ts";
import { cutToBytes } from "../../base/input/cut-to-bytes.ts";
import { MAX_CHECKS_AT_ONCE, type ReplyContext } from "../../base/machine/outbox.ts";
import { type Backoff, delayOf } from "../../base/time/backoff.ts";
import type { ClusterId, DurationMs, Millis } from "../../base/types.ts";
import type { CheckOptions } from "../../base/wire/check-options.ts";
import type { OutsideResult } from "../outside/check.ts";
import type { Pace } from "./pace.ts";
import { FINDING_BYTES, type Finding } from "./records.ts";

export interface Probe {
  /** The same on every hub. */
  readonly id: number;
  readonly url: string;
  /** True once the node states that it has the certificate. Earlier failures are then outdated. */
  readonly isReady?: boolean;
  readonly everyMs?: DurationMs | undefined;
  readonly timeoutMs?: DurationMs | undefined;
  readonly request:
    | { readonly clusterId: ClusterId; readonly options: CheckOptions | null }
    /** A node vouches for its own address until it has reached it once, which it may never do behind NAT. */
    | { readonly address: string; readonly takesAnyAnswer: boolean; readonly isVouchedFor: boolean };
}

export interface Followed {
  readonly probe: Probe;
  readonly isDrained: boolean;
  readonly isPublished: boolean;
  /** This hub's last finding, which may be from before a restart. */
  readonly stored: Finding | undefined;
}

interface Watched extends Followed {
  finding: Finding | undefined;
  since: Millis;
  misses: number;
  /** True if the present failure is planned work. */
  isExcused: boolean;
  dueAt: Millis;
}

/** Above the tokens of health checks. */
const FIRST_TOKEN = 2 ** 41;
const MISSES = 2;
const RECHECK_MS: DurationMs = 1_000;
const STABLE_AFTER: Backoff = { firstMs: 30_000, longestMs: 960_000 };
const FORGIVEN_AFTER_MS: DurationMs = 1_800_000;
/** A TLS handshake and a request take three round trips, perhaps around the world. */
const LEAST_VISIT_MS: DurationMs = 2_000;
const MAX_VISITS_AT_ONCE = 64;
/** One host of each node is checked at the full rate. The others follow at once when its result changes. */
const FURTHER_HOSTS_EVERY_MS: DurationMs = 20_000;

const addressOf = ({ request }: Probe): string | null => ("address" in request ? request.address : null);

export class Probes {
  readonly #pace: () => Pace;
  readonly #running = new Map<number, { readonly probe: Probe; readonly since: Millis }>();
  #watched = new Map<number, Watched>();
  #nextAt: Millis = Number.POSITIVE_INFINITY;

  constructor(pace: () => Pace) {
    this.#pace = pace;
  }

  findingOf({ id }: Probe): Finding | undefined {
    return this.#watched.get(id)?.finding;
  }

  follow(all: readonly Followed[], now: Millis): void {
    const watch = (followed: Followed): Watched => {
      const known = this.#watched.get(followed.probe.id);
      const fresh = { finding: followed.stored, since: now, misses: 0, isExcused: false, dueAt: now };
      const isDue = (known?.isDrained && !followed.isDrained) || (followed.probe.isReady && !known?.probe.isReady);
      return { ...(known ?? fresh), ...followed, ...(isDue && { dueAt: now }) };
    };
    this.#watched = new Map(all.map((each) => [each.probe.id, watch(each)]));
    this.#nextAt = now;
  }

  repeatAll(): void {
    for (const watched of this.#watched.values()) watched.dueAt = 0;
    this.#nextAt = 0;
  }

  nextDeadline(): Millis {
    return this.#nextAt;
  }

  tick(ctx: ReplyContext): void {
    const isInDoubt = ({ misses }: Watched): number => Number(misses > 0 && misses < MISSES);
    const waiting = [...this.#watched.values()].filter(({ probe }) => !this.#running.has(probe.id));
    this.#nextAt = Number.POSITIVE_INFINITY;
    for (const { probe, dueAt } of waiting.sort((a, b) => isInDoubt(b) - isInDoubt(a) || a.dueAt - b.dueAt)) {
      if (dueAt > ctx.now) this.#nextAt = Math.min(this.#nextAt, dueAt);
      else if (this.#hasRoomFor(probe)) this.#start(probe, ctx);
    }
  }

  awaits(token: number): boolean {
    return this.#running.has(token - FIRST_TOKEN);
  }

  /** Returns true if the finding has changed. */
  checked(token: number, outcome: CheckOutcome, now: Millis): boolean {
    return this.#finish(token - FIRST_TOKEN, now, ({ probe }) => {
      const isUnsent = outcome.kind === "refused" && (outcome.fault === "unrelayed" || outcome.fault === "unrecorded");
      const { state, detail } = judge(outcome, this.#checkOf(probe));
      return isUnsent ? undefined : state === "critical" ? detail : null;
    });
  }

  /** Returns true if the finding has changed. */
  visited(token: number, [result]: readonly OutsideResult[], now: Millis): boolean {
    return this.#finish(token, now, ({ probe: { request } }) => {
      const isEnough = result?.state === "other" && "address" in request && request.takesAnyAnswer;
      return isEnough || result?.state === "served" ? null : result?.detail;
    });
  }

  #hasRoomFor(probe: Probe): boolean {
    if (addressOf(probe) !== null) return this.#running.size < MAX_VISITS_AT_ONCE;
    return [...this.#running.values()].filter((each) => addressOf(each.probe) === null).length < MAX_CHECKS_AT_ONCE;
  }

  #checkOf({ url, request, timeoutMs = this.#pace().probeTimeoutMs }: Probe): HttpCheck {
    return { url, timeoutMs, options: "options" in request ? request.options : null };
  }

  #start(probe: Probe, ctx: ReplyContext): void {
    const { id, url, request } = probe;
    const check = this.#checkOf(probe);
    this.#running.set(id, { probe, since: ctx.now });
    if ("clusterId" in request)
      return ctx.check({ ...check, clusterId: request.clusterId, token: FIRST_TOKEN + id, isExtra: true });
    const timeoutMs = Math.max(LEAST_VISIT_MS, check.timeoutMs);
    ctx.emit({ kind: "check-outside", check: { url, at: { address: request.address, token: id, timeoutMs } } });
  }

  /** `failureOf` returns null for a pass, and undefined if the runner could not check. */
  #finish(id: number, now: Millis, failureOf: (watched: Watched) => string | null | undefined): boolean {
    const running = this.#running.get(id);
    const watched = this.#watched.get(id);
    this.#running.delete(id);
    this.#nextAt = now;
    if (!running || !watched) return false;
    const { probe, finding, misses } = watched;
    const failure = failureOf(watched);
    watched.misses = typeof failure === "string" ? misses + 1 : 0;
    watched.isExcused ||= watched.isDrained;
    watched.finding = failure === undefined ? undefined : findingAfter(watched, failure, now);
    if (failure === null) watched.isExcused = watched.isDrained;
    if (watched.finding?.state !== finding?.state) watched.since = now;
    const address = addressOf(probe);
    const ofNode = [...this.#watched.values()].filter((each) => address !== null && addressOf(each.probe) === address);
    if ((misses === 0) !== (watched.misses === 0))
      for (const other of ofNode) if ((other.misses === 0) === (misses === 0)) other.dueAt = now;
    const lead = ofNode.find((each) => each.misses === 0) ?? ofNode[0] ?? watched;
    const { beat, probeEveryMs } = this.#pace();
    const everyMs = lead === watched ? (probe.everyMs ?? probeEveryMs) : FURTHER_HOSTS_EVERY_MS;
    const isInDoubt = watched.misses > 0 && watched.misses < MISSES;
    watched.dueAt = isInDoubt ? running.since + RECHECK_MS : beat.upTo(now + everyMs, now + everyMs / 4);
    return JSON.stringify(watched.finding) !== JSON.stringify(finding);
  }
}

function findingAfter(watched: Watched, failure: string | null, now: Millis): Finding | undefined {
  const { probe, finding, since, misses, isExcused, isPublished } = watched;
  const { state, hasPassed = false, flaps = 0 } = finding ?? {};
  const passing: Finding = { probe: probe.id, state: "passing", hasPassed: true, flaps, detail: "" };
  if (failure !== null) {
    if (!hasPassed && "address" in probe.request && probe.request.isVouchedFor) return { ...passing, hasPassed };
    // The reason of a lasting failure may vary, and each change would be a billed write.
    if (state === "failing" || (misses < MISSES && state !== "recovering")) return finding;
    return { ...passing, state: "failing", hasPassed, detail: cutToBytes(failure, FINDING_BYTES) };
  }
  if (state === "passing") return now - since < FORGIVEN_AFTER_MS ? passing : { ...passing, flaps: 0 };
  // If the address has stayed in DNS, the failure may have been this observer's own.
  if (!hasPassed || isExcused || (isPublished && state === "failing")) return passing;
  const isStable = state === "recovering" && (isPublished || now - since >= delayOf(STABLE_AFTER, flaps));
  return isStable ? { ...passing, flaps: flaps + 1 } : { ...passing, state: "recovering" };
}
