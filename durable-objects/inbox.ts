/**
 * Passes events to a hub in their order of arrival, and batches the frames of busy links (LOAD-11).
 *
 * If each frame took a step, a link that sends faster than that would fall ever further behind, and take the time of
 * requests and other links. Collecting a frame is cheap and causes no reply, so the socket runs dry. One step for many
 * frames also needs only one transaction, and sends one frame to each peer.
 */
import type { DurationMs } from "../hub-core/base/types.ts";
import type { HubEvent, LinkFrame } from "../hub-core/hub/contract.ts";

/**
 * A turn lasts until the sockets have run dry. A hub that gets more messages than this in one turn is behind. With fewer,
 * waiting costs more than it saves. Only timers show where a turn ends, and they are expensive, so the first one is set
 * after this many messages too.
 */
export const MESSAGES_PER_TURN = 8;
/** A batch of this size does not wait any longer. */
export const FULL_BATCH = { frames: 512, bytes: 1_048_576 };

export interface InboxHub {
  after(delayMs: DurationMs, callback: () => void): void;
  feed(event: HubEvent): void;
}

export class Inbox {
  readonly #hub: InboxHub;
  #batch: LinkFrame[] = [];
  #bytes = 0;
  /** Messages since the first timer of the turn was set. Until then, it counts up to 0. */
  #inTurn = -MESSAGES_PER_TURN;
  #wasBehind = false;
  /** True if a message has arrived since the last timer fired. */
  #hasReceived = false;

  constructor(hub: InboxHub) {
    this.#hub = hub;
  }

  /** Takes the frames of one WebSocket message. */
  receive(frames: readonly LinkFrame[]): void {
    for (const frame of frames) {
      this.#batch.push(frame);
      this.#bytes += frame.bytes.length;
    }
    this.#inTurn += 1;
    this.#hasReceived = true;
    if (this.#inTurn === 0) this.#hub.after(0, this.#onTimer);
    const waits = this.#inTurn > (this.#wasBehind ? 0 : MESSAGES_PER_TURN);
    if (!waits || this.#batch.length >= FULL_BATCH.frames || this.#bytes >= FULL_BATCH.bytes) this.#flush();
  }

  /** Takes an event that does not wait. The frames go first, because any step can blame their senders for silence. */
  feed(event: HubEvent): void {
    this.#flush();
    this.#hub.feed(event);
  }

  /** A busy workerd also fires timers ahead of messages that wait, so only two timers in a row end a turn. */
  readonly #onTimer = (): void => {
    if (this.#hasReceived) {
      this.#hasReceived = false;
      this.#hub.after(0, this.#onTimer);
    } else {
      this.#wasBehind = this.#inTurn > MESSAGES_PER_TURN;
      this.#inTurn = this.#wasBehind ? -1 : -MESSAGES_PER_TURN;
    }
    this.#flush();
  };

  #flush(): void {
    const [first, ...following] = this.#batch;
    if (!first) return;
    this.#batch = [];
    this.#bytes = 0;
    this.#hub.feed({ kind: "frame", ...first, following });
  }
}
