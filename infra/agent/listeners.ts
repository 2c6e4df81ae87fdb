/** Notices that a service without a health check has stopped listening. */
import { connect } from "node:net";
import { isPlaceholder } from "../../hub-core/base/config/placeholder-address.ts";
import { addressOf, isHttp } from "../../hub-core/base/network/endpoint-address.ts";
import type { DurationMs } from "../../hub-core/base/types.ts";

const CONNECT_WITHIN_MS: DurationMs = 2_000;

/**
 * An agent may be unable to reach its own public address. So only a refusal counts, and only from an endpoint that has
 * accepted a connection before. Even an address of this machine may refuse only local programs, as behind a redirect of
 * its firewall.
 */
export class Listeners {
  readonly #states = new Map<string, "accepts" | "refuses">();
  /** The endpoints that have refused a connection, and never accepted one. */
  readonly #unreached = new Set<string>();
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
      this.#unreached.delete(url);
      this.#note(url, "accepts");
    });
    socket.on("error", ({ code }: NodeJS.ErrnoException) => {
      if (code !== "ECONNREFUSED") return;
      if (this.#states.has(url)) this.#note(url, "refuses");
      else this.#unreached.add(url);
    });
    socket.once("timeout", () => socket.destroy()).once("close", () => this.#connecting.delete(url));
  }

  get hasUnreached(): boolean {
    return this.#unreached.size > 0;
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
