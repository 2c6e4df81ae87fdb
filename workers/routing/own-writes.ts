/**
 * What clients wrote by way of this isolate since the mirror was last brought up to date: whoever writes and then asks for a route
 * is answered by a hub, which knows.
 */
import type { ClusterId, DurationMs, Millis } from "../../hub-core/common/types.ts";
import type { Request as HubRequest } from "../../hub-core/hub/index.ts";
import type { StubOf } from "../hubs/index.ts";

/** From the hub that was written to, to the one that is mirrored. */
const TRAVEL_MS: DurationMs = 100;
const ANY = "*";
/** More than that at once, and any cluster may be among them. */
const MAX_NAMED = 256;

export class OwnWrites {
  readonly #at = new Map<ClusterId, Millis>();

  /** Stubs by way of which nothing is written without being noted. */
  noted(stubOf: StubOf): StubOf {
    return (hub) => {
      const stub = stubOf(hub);
      return {
        ask: async (question) => {
          const reply = await stub.ask(question);
          if (reply.ok) this.note(question, Date.now());
          return reply;
        },
        askAll: (questions) => stub.askAll(questions),
        gather: (counts) => stub.gather(counts),
        introduce: (hubs) => stub.introduce(hubs),
        fetch: (request) => stub.fetch(request),
      };
    };
  }

  note(question: HubRequest, now: Millis): void {
    for (const about of clustersOf(question)) this.#at.set(this.#at.size < MAX_NAMED ? about : ANY, now);
  }

  /** What was written before has come with a mirror that was asked for at `askedAt`. */
  settled(askedAt: Millis): void {
    for (const [cluster, at] of this.#at) if (at + TRAVEL_MS < askedAt) this.#at.delete(cluster);
  }

  concern(offers: (cluster: ClusterId) => boolean): boolean {
    for (const cluster of this.#at.keys()) if (cluster === ANY || offers(cluster)) return true;
    return false;
  }
}

/** None for what changes no route; `ANY` for a cluster that the mirror may not know. */
function clustersOf(question: HubRequest): readonly ClusterId[] {
  switch (question.kind) {
    case "cluster-register":
      return [ANY];
    case "latency-report":
      // What it says of the way to a hub moves estimates a little: that may wait.
      return question.observations.map(({ to }) => to);
    case "cluster-heartbeat":
    case "cluster-remove":
    case "cluster-drain":
    case "cluster-undrain":
    case "cluster-maintenance":
    case "cluster-maintenance-end":
      return [question.clusterId];
    default:
      return [];
  }
}
