/**
 * A TCP proxy with a fixed address in front of a region, which tests can cut. It runs in its own thread, because an
 * eviction blocks the calling thread until the hub's requests through this proxy complete.
 */
import { once } from "node:events";
import { join } from "node:path";
import { Worker } from "node:worker_threads";
import type { Order } from "./wire-thread.ts";

export class Wire {
  readonly #thread: Worker;
  readonly url: string;

  private constructor(thread: Worker, url: string) {
    this.#thread = thread;
    this.url = url;
  }

  static async open(): Promise<Wire> {
    const thread = new Worker(join(import.meta.dirname, "wire-thread.ts"));
    const [url] = await once(thread, "message");
    return new Wire(thread, url);
  }

  connectTo(target: URL): Promise<void> {
    return this.#do({ kind: "connect", port: Number(target.port), host: target.hostname });
  }

  /** Closes open connections and refuses new ones. */
  cut(): Promise<void> {
    return this.#do({ kind: "cut" });
  }

  heal(): Promise<void> {
    return this.#do({ kind: "heal" });
  }

  /** Drops all data in one direction on the open connections. New connections work normally. */
  lose(what: "incoming" | "outgoing"): Promise<void> {
    return this.#do({ kind: "lose", what });
  }

  async close(): Promise<void> {
    await this.#thread.terminate();
  }

  async #do(order: Order): Promise<void> {
    this.#thread.postMessage(order);
    await once(this.#thread, "message");
  }
}
