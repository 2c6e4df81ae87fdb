/**
 * Holds back requests until a hub has responded to this isolate once. A starting hub may be unresponsive for seconds
 * and still execute a timed-out request later, so it first gets a harmless probe.
 *
 * A Durable Object runs only once it has been called. So with an isolate's first call, the other hubs of the region get
 * their probe too, unless that call shows that they run.
 */
import { depthIn } from "../../../durable-objects/links/index.ts";
import { type Reply, refused } from "../../../hub-core/base/problem.ts";
import type { DurationMs, HubId, Millis } from "../../../hub-core/base/types.ts";
import type { AnswerTo } from "../../../hub-core/hub/index.ts";
import { within } from "../../../lib/waits.ts";
import type { Keep } from "./calls.ts";
import type { HubStub, StubOf } from "./hub-stub.ts";

/** Timeout of the first probe. It covers loading a hub and a round trip around the world. */
const ARRIVES_WITHIN_MS: DurationMs = 1_000;
/** Probe timeout for a hub that has already missed the first deadline. */
const LOOK_MS: DurationMs = 50;
/** A first sync that takes longer may only be large, so a probe follows it. */
const SYNC_WITHIN_MS: DurationMs = 400;

/** Tracks which hubs have responded to this isolate. */
export class Arrivals {
  readonly #arrived = new Set<HubId>();
  /** Time of the first request for each hub. */
  readonly #wantedAt = new Map<HubId, Millis>();
  readonly #toWake: HubId[];

  constructor(hosted: readonly HubId[]) {
    this.#toWake = [...hosted];
  }

  /** Wraps stubs so that they return 503 `hub_starting` until the hub has responded. */
  through(stubOf: StubOf, keep: Keep): StubOf {
    return (hub) => {
      const stub = stubOf(hub);
      const wakeOthers = (depth?: number): void => {
        for (const other of this.#toWake.splice(0))
          if (other !== hub) void this.#probe(other, stubOf(other), keep, depth);
      };
      return {
        ...stub,
        ask: (question, wait) => {
          const ask = (): Promise<Reply> => stub.ask(question, wait);
          if (this.#arrived.has(hub)) return ask();
          // A late sync does no harm, so an isolate's first one is its own probe.
          const sync = question.kind === "edge-sync" && !this.#wantedAt.has(hub) ? ask() : null;
          return this.#isThere(hub, stub, sync, wakeOthers, keep).then((isThere) =>
            isThere ? (sync ?? ask()) : notThere(hub),
          );
        },
        fetch: (request) => {
          // The probes belong to the chain of a peer's request (REST-4).
          wakeOthers(depthIn(request.headers));
          return stub.fetch(request);
        },
      };
    };
  }

  async #isThere(
    hub: HubId,
    stub: HubStub,
    sync: Promise<Reply> | null,
    wakeOthers: () => void,
    keep: Keep,
  ): Promise<boolean> {
    const wantedAt = this.#wantedAt.getOrInsert(hub, Date.now());
    const signs = sync ? [this.#noted(hub, sync, keep)] : [];
    // Null if there is no sync, or if it is slow.
    const areAllRunning =
      sync &&
      (await within(
        SYNC_WITHIN_MS,
        sync.then(showsAllHubs, () => false),
      ));
    if (areAllRunning) this.#toWake.length = 0;
    wakeOthers();
    if (areAllRunning !== null) return true;
    signs.push(this.#probe(hub, stub, keep));
    return (await within(Math.max(LOOK_MS, wantedAt + ARRIVES_WITHIN_MS - Date.now()), Promise.race(signs))) ?? false;
  }

  #probe(hub: HubId, stub: HubStub, keep: Keep, depth?: number): Promise<true> {
    return this.#noted(hub, stub.gather({ counters: [], histograms: [] }, depth), keep);
  }

  /** An error also counts as a response. The actual request will handle it. */
  #noted(hub: HubId, call: Promise<unknown>, keep: Keep): Promise<true> {
    const note = (): true => {
      this.#arrived.add(hub);
      return true;
    };
    const shown = call.then(note, note);
    keep(shown);
    return shown;
  }
}

/** A hub names those of the federation file that it has not seen since its start. */
function showsAllHubs(reply: Reply): boolean {
  const catalog = reply.ok ? (reply.value as AnswerTo<"edge-sync">).catalog : null;
  return catalog?.synced === true && !catalog.lacks;
}

function notThere(hub: HubId): Reply {
  const detail = `Hub ${hub} is still starting and did not receive the request. Retry in a moment.`;
  return refused(503, "hub_starting", detail, { hub_id: hub, synced: false });
}
