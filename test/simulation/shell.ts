/** Takes requests through the real `RequestQueue`, with the times that an edge sends, and events through the real `Inbox`. */
import { Inbox } from "../../durable-objects/inbox.ts";
import { RequestQueue } from "../../durable-objects/request-queue.ts";
import type { Reply } from "../../hub-core/base/problem.ts";
import type { DurationMs } from "../../hub-core/base/types.ts";
import type { HubEvent, IncomingRequest } from "../../hub-core/hub/contract.ts";
import type { SimHub } from "./sim-hub.ts";
import type { World } from "./world.ts";

/** Fewer than in production, because a request costs more here. */
const REQUESTS_PER_TURN = 16;

/** Work of the shell. It waits in line with the hub's events, so it has the form of one. */
export class ShellTask {
  readonly kind = "requests";
  readonly asked = [];
  readonly run: () => void;

  constructor(run: () => void) {
    this.run = run;
  }
}

/** The queues of one run of a hub. */
export class Shell {
  readonly inbox: Inbox;
  readonly #now: () => number;
  readonly #deliver: (work: () => void) => void;
  readonly #queue: RequestQueue;

  constructor(world: World, hub: SimHub, step: (event: HubEvent) => void, reply: (id: string, reply: Reply) => void) {
    const { run } = hub;
    this.#now = () => world.hubNow(hub);
    this.#deliver = (work) => world.deliver(hub, run, new ShellTask(work));
    const after = (delayMs: DurationMs, work: () => void): void =>
      world.clock.after(delayMs, () => this.#deliver(work));
    this.inbox = new Inbox({ after, feed: step });
    const feed = (event: HubEvent): void => this.inbox.feed(event);
    this.#queue = new RequestQueue({ now: this.#now, after, answerBytes: () => 0, feed, reply }, REQUESTS_PER_TURN);
  }

  send(asked: IncomingRequest, withinMs: DurationMs): void {
    const since = this.#now();
    this.#deliver(() => this.#queue.submit([[asked, { since, deadline: since + withinMs }]], this.#now() - since));
  }
}
