/** The per-request state of the edge: the caller, the logger and the stubs of this region's hubs. */

import type { Env } from "../../../durable-objects/deployment/index.ts";
import type { GateNote } from "../../../hub-core/base/load/gate-note.ts";
import type { DurationMs, Millis } from "../../../hub-core/base/types.ts";
import type { Caller } from "../../../hub-core/hub/index.ts";
import { type Telemetry, telemetryOf } from "../../base/telemetry/index.ts";
import { Hubs, namespaceStubs, type StubOf } from "../hub-client/index.ts";
import type { HubClient } from "../replica/index.ts";
import type { Isolate } from "./isolate.ts";

export interface RequestScope extends HubClient {
  readonly env: Env;
  readonly isolate: Isolate;
  readonly startedAt: Millis;
  readonly caller: Caller;
  readonly telemetry: Telemetry;
  readonly stubOf: StubOf;
  /** How long the request has waited at a gate. */
  readonly waitedMs?: () => DurationMs;
  /** Set once the request has been refused for overload. */
  wasShed?: boolean;
}

/** The scope of an HTTP request. It creates stubs on first use, because most route requests need none. */
export class HttpScope implements RequestScope {
  readonly env: Env;
  readonly isolate: Isolate;
  readonly ctx: ExecutionContext;
  readonly startedAt: Millis = Date.now();
  readonly caller: Caller;
  readonly telemetry: Telemetry;
  readonly waitedMs: () => DurationMs;
  wasShed = false;
  /** True if the edge has refused the request in place of a hub. */
  wasThrottled = false;
  #stubOf: StubOf | null = null;

  constructor(env: Env, isolate: Isolate, ctx: ExecutionContext, caller: Caller, request?: Request) {
    // The runtime parses `cf` at its first use, which most requests are spared.
    this.waitedMs = () => (request?.cf as GateNote | undefined)?.gateWaitedMs ?? 0;
    this.env = env;
    this.isolate = isolate;
    this.ctx = ctx;
    this.caller = caller;
    this.telemetry = telemetryOf(env, caller, this.isolate.deployment.federation.settings.monitoring.logLevel);
  }

  readonly keep = (work: Promise<unknown>): void => this.ctx.waitUntil(work);

  /** Workers cannot share stubs between requests. */
  get stubOf(): StubOf {
    if (this.#stubOf) return this.#stubOf;
    const { deployment, calls, socketPolls, arrivals, router } = this.isolate;
    const plain = namespaceStubs(this.env.HUB, deployment.region);
    this.#stubOf = arrivals.through(
      router.writes.noted(calls.through(socketPolls?.through(plain) ?? plain, this.keep)),
      this.keep,
    );
    return this.#stubOf;
  }

  get hubs(): Hubs {
    const { widest: candidates, load, deployment } = this.isolate;
    return new Hubs({ candidates, lean: deployment.lean, load, stubOf: this.stubOf, telemetry: this.telemetry });
  }
}
