/** The agent's connections to the tunnel objects of one gateway. Each is dialled again whenever it ends. */
import { reasonOf } from "../../../client/errors.ts";
import { type Backoff, delayOf, withJitter } from "../../../hub-core/base/time/backoff.ts";
import type { DurationMs } from "../../../hub-core/base/types.ts";
import type { AgentContext } from "../../../infra/agent/part.ts";
import { pause, sleep } from "../../../lib/waits.ts";
import { FRAME } from "../protocol/frames.ts";
import { CONNECTIONS_PER_OBJECT, LONGEST_REDIAL_MS, OBJECTS } from "../protocol/limits.ts";
import type { TunnelAccess } from "../protocol/protocol.ts";
import type { Application } from "./application.ts";
import { Connection } from "./connection.ts";

const REDIAL: Backoff = { firstMs: 100, longestMs: LONGEST_REDIAL_MS };
/** After this time, a request that the object had sent before it learnt of the close has arrived. */
const RETIRE_MS: DurationMs = 250;
const CLOSED_BY_AGENT = "the agent has closed the tunnel";

export class Gateway {
  readonly #application: Application;
  readonly #log: AgentContext["log"];
  readonly #connections = new Set<Connection>();
  readonly #ending = new AbortController();
  #access: TunnelAccess;
  #token: string | null;
  /** True once the present outage is in the log. */
  #isExplained = false;

  constructor(access: TunnelAccess, token: string | null, application: Application, log: AgentContext["log"]) {
    this.#access = access;
    this.#token = token;
    this.#application = application;
    this.#log = log;
    for (let i = 0; i < OBJECTS * CONNECTIONS_PER_OBJECT; i++) void this.#keep(i % OBJECTS);
  }

  get token(): string | null {
    return this.#token;
  }

  get isOpen(): boolean {
    return this.#connections.size > 0;
  }

  get streams(): number {
    return [...this.#connections].reduce((sum, { streams }) => sum + streams.size, 0);
  }

  /** Open connections take the new token without being replaced, so that no stream ends. */
  renew(token: string | null, access: TunnelAccess = this.#access): void {
    if (token !== this.#token) for (const { streams } of this.#connections) streams.tell(FRAME.token, token ?? "");
    this.#token = token;
    this.#access = access;
  }

  disconnect(): void {
    for (const connection of this.#connections) connection.close("the token was refused");
  }

  async close(graceMs: DurationMs): Promise<void> {
    this.#ending.abort();
    for (const { streams } of this.#connections) streams.tell(FRAME.retire);
    for (let waitedMs = 0; this.isOpen && waitedMs < graceMs; waitedMs += RETIRE_MS) {
      await sleep(RETIRE_MS);
      if (this.streams === 0) break;
    }
    await Promise.all(Array.from(this.#connections, (connection) => connection.finish(CLOSED_BY_AGENT)));
  }

  async #keep(object: number): Promise<void> {
    const { signal } = this.#ending;
    for (let failures = 0; !signal.aborted; await pause(withJitter(delayOf(REDIAL, failures), Math.random()), signal)) {
      try {
        const { token } = this;
        await this.#use(await this.#dial(object), token);
        failures = 0;
      } catch (error) {
        failures += 1;
        if (this.isOpen || this.#isExplained || signal.aborted) continue;
        this.#isExplained = true;
        this.#report("tunnel_unreachable", `does not open: ${reasonOf(error)}`);
      }
    }
  }

  async #dial(object: number): Promise<Connection> {
    const connection = new Connection(() => ({ access: this.#access, token: this.#token, object }), this.#application);
    const { signal } = this.#ending;
    const abandon = (): void => connection.close(CLOSED_BY_AGENT);
    signal.addEventListener("abort", abandon);
    const isOpen = await connection.opened;
    signal.removeEventListener("abort", abandon);
    if (!isOpen) throw new Error(await connection.ended);
    return connection;
  }

  async #use(connection: Connection, dialledWith: string | null): Promise<void> {
    if (dialledWith !== this.#token) connection.streams.tell(FRAME.token, this.#token ?? "");
    if (!this.isOpen) this.#report("tunnel_open", "is open");
    this.#isExplained = false;
    this.#connections.add(connection);
    const reason = await connection.ended;
    this.#connections.delete(connection);
    if (!this.isOpen)
      this.#report("tunnel_closed", `is closed: ${this.#ending.signal.aborted ? CLOSED_BY_AGENT : reason}`);
  }

  #report(event: string, state: string): void {
    const { gateway } = this.#access;
    this.#log(event, `the tunnel to ${gateway} ${state}`, { gateway });
  }
}
