/** Selective acknowledgement state for one peer: the highest message number, and a bit mask of the last 32 messages. */

export interface Ack {
  readonly upTo: number;
  readonly mask: number;
}

export const ACK_SPAN = 32;

export class ReceiveWindow {
  #upTo = 0;
  #mask = 0;

  get ack(): Ack {
    return { upTo: this.#upTo, mask: this.#mask };
  }

  arrived(number: number): void {
    this.#advance(number);
    const behind = this.#upTo - number;
    if (behind < ACK_SPAN) this.#mask = (this.#mask | (1 << behind)) >>> 0;
  }

  /**
   * Handles the peer's report that it has sent all messages up to `number`. If that is lower than ours, the peer has
   * reconnected and restarted its message numbers. We restart ours too. Otherwise the peer would ignore our
   * acknowledgements, and stop sending once its window is full.
   */
  sent(number: number): void {
    if (number < this.#upTo) [this.#upTo, this.#mask] = [0, 0];
    this.#advance(number);
  }

  #advance(number: number): void {
    const ahead = number - this.#upTo;
    if (ahead <= 0) return;
    this.#mask = ahead >= ACK_SPAN ? 0 : (this.#mask << ahead) >>> 0;
    this.#upTo = number;
  }
}
