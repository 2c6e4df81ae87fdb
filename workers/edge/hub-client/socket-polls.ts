/** The edge's side of `durable-objects/poll-sockets.ts`. */
import { closeQuietly } from "../../../durable-objects/links/index.ts";
import { type LongPoll, pollRequest, READY } from "../../../durable-objects/poll-sockets.ts";
import type { Wait } from "../../../durable-objects/waits.ts";
import type { Reply } from "../../../hub-core/base/problem.ts";
import type { DurationMs, HubId, Millis } from "../../../hub-core/base/types.ts";
import type { Question } from "../../../hub-core/hub/index.ts";
import { within } from "../../../lib/waits.ts";
import type { HubStub, StubOf } from "./hub-stub.ts";

/** A hub that has refused a socket has many watchers. It gets ordinary polls for this long. */
const REFUSED_FOR_MS: DurationMs = 60_000;

export class SocketPolls {
  readonly #refusedUntil = new Map<HubId, Millis>();

  /** Wraps stubs so that their long polls wait on sockets. */
  through(stubOf: StubOf): StubOf {
    return (hub) => {
      const stub = stubOf(hub);
      return {
        ...stub,
        ask: (question, wait) =>
          isLongPoll(question) && Date.now() >= (this.#refusedUntil.get(hub) ?? 0)
            ? this.#poll(hub, stub, question, wait)
            : stub.ask(question, wait),
      };
    };
  }

  async #poll(hub: HubId, stub: HubStub, poll: LongPoll, wait: Wait | undefined): Promise<Reply> {
    const until = Date.now() + poll.waitMs;
    const { webSocket: socket, body } = await stub.fetch(pollRequest(poll));
    if (!socket) {
      this.#refusedUntil.set(hub, Date.now() + REFUSED_FOR_MS);
      await body?.cancel();
    }
    // After a refusal or a lost socket, the call does the rest of the waiting.
    const waitMs = socket && (await isReadyBy(until, socket)) ? 0 : Math.max(0, until - Date.now());
    // The hub must not take the time on the socket for time in its queue.
    return stub.ask({ ...poll, waitMs }, wait && { ...wait, since: Date.now() });
  }
}

function isLongPoll(question: Question): question is LongPoll {
  return (question.kind === "mirror" || question.kind === "state-watch") && (question.waitMs ?? 0) > 0;
}

async function isReadyBy(until: Millis, socket: WebSocket): Promise<boolean> {
  const closed = new Promise<boolean>((resolve) => {
    socket.addEventListener("close", ({ code }) => resolve(code === READY));
    socket.addEventListener("error", () => resolve(false));
  });
  socket.accept();
  const isReady = await within(until - Date.now(), closed);
  closeQuietly(socket, 1000, "");
  return isReady === true;
}
