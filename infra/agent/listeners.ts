/** Notices that a service without a health check has stopped listening. */
import { connect } from "node:net";
import { isPlaceholder } from "../../hub-core/base/config/placeholder-address.ts";
import { addressOf, isHttp } from "../../hub-core/base/network/endpoint-address.ts";
import type { DurationMs } from "../../hub-core/base/types.ts";

const CONNECT_WITHIN_MS: DurationMs = 2_000;

/**
 * An agent may be unable to reach its own public address. So only a refusal counts, and only from an endpoint that has
 * accepted a connection before.
 */
export class Listeners {
  readonly #states = new Map<string, "accepts" | "refuses">();
  readonly #connecting = new Set<string>();
  readonly #onChange: () => void;

  constructor(onChange: () => void) {
    this.#onChange = onChange;
  }

  /** Does not wait for the result, because an endpoint behind a firewall must not delay the registration. */
  test(url: string): void {
    // Other servers punish connections that send nothing. MySQL blocks their host, for example.
    if (!isHttp(url) || isPlaceholder(url) || this.#connecting.has(url)) return;
    this.#connecting.add(url);
    const { host, port } = addressOf(url);
    const socket = connect({ host, port, timeout: CONNECT_WITHIN_MS }).unref();
    socket.once("connect", () => {
      socket.destroy();
      this.#note(url, "accepts");
    });
    socket.on("error", ({ code }: NodeJS.ErrnoException) => {
      if (code === "ECONNREFUSED" && this.#states.has(url)) this.#note(url, "refuses");
    });
    socket.once("timeout", () => socket.destroy()).once("close", () => this.#connecting.delete(url));
  }

  problemAt(url: string): string | null {
    return this.#states.get(url) === "refuses" ? `${url} no longer accepts connections` : null;
  }

  #note(url: string, state: "accepts" | "refuses"): void {
    const before = this.#states.get(url) ?? "accepts";
    this.#states.set(url, state);
    if (state !== before) this.#onChange();
  }
}
