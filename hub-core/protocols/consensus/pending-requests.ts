import type { Reply } from "../../base/problem.ts";
import type { Millis } from "../../base/types.ts";

export interface PendingRequest {
  readonly deadline: Millis;
  readonly finish: (reply: Reply) => void;
}

/** Client requests that wait for their group, by id and in order of arrival. Each gets exactly one reply. */
export class PendingRequests<Request extends PendingRequest> extends Map<number, Request> {
  nextDeadline(): Millis {
    let next = Number.POSITIVE_INFINITY;
    for (const { deadline } of this.values()) next = Math.min(next, deadline);
    return next;
  }

  settle(id: number, reply: Reply): void {
    const request = this.get(id);
    this.delete(id);
    request?.finish(reply);
  }

  /** Settles every request for which `replyTo` returns a reply. */
  settleEach(replyTo: (request: Request) => Reply | null | undefined): void {
    for (const [id, request] of this) {
      const reply = replyTo(request);
      if (reply) this.settle(id, reply);
    }
  }

  expire(now: Millis, replyTo: (request: Request) => Reply): void {
    this.settleEach((request) => (request.deadline <= now ? replyTo(request) : null));
  }
}
