/** How one request of a session reaches hubs: its own without RPC, and those of other regions not at all. */

import { received, sent } from "../../../../durable-objects/rpc-message.ts";
import type { Reserve, SessionHost } from "../../../../durable-objects/sessions/index.ts";
import type { Wait } from "../../../../durable-objects/waits.ts";
import { type Refusal, type Reply, refused } from "../../../../hub-core/base/problem.ts";
import type { GroupId, HubId, Millis } from "../../../../hub-core/base/types.ts";
import { GLOBAL_GROUP } from "../../../../hub-core/base/wire/log.ts";
import type { Caller, Question, ReplyTo, RequestKind, RequestOf } from "../../../../hub-core/hub/index.ts";
import { USE_HTTP } from "../../../../lib/session-protocol.ts";
import { type Telemetry, telemetryOf } from "../../../base/telemetry/index.ts";
import { type Isolate, isolateOf } from "../../filters/isolate.ts";
import type { RequestScope } from "../../filters/request-scope.ts";
import {
  Hubs,
  hostedMembers,
  namespaceStubs,
  OtherRegions,
  type Pace,
  type ReplyFromHub,
  type SessionAccess,
  type StubOf,
} from "../../hub-client/index.ts";
import type { StateOf } from "../../isolate/feature-state.ts";
import { CatalogFeeds } from "../../isolate/watch/feeds.ts";
import { SharedPolls } from "../../isolate/watch/shared-polls.ts";

/**
 * The reply that makes the client repeat a request over HTTP. Forwarding one to another region would use up the few
 * connections that the hub has for peers and health checks.
 */
export const NEEDS_HTTP = refused(
  USE_HTTP,
  "use_http",
  "This request needs another edge or the lease of an active cluster. Send it over HTTP, with the same Idempotency-Key.",
);

const OF_ONE_KEY: readonly RequestKind[] = ["state-get", "state-put", "state-delete"];

/** The state that all sessions of a hub share. */
export interface SessionHub {
  readonly host: SessionHost;
  readonly isolate: Isolate;
  /** The groups for which an edge would ask this hub first. */
  readonly groups: readonly GroupId[];
}

export function sessionHubOf(host: SessionHost, stateOf: StateOf | undefined): SessionHub {
  // Do not share feeds, polls and fallbacks with the edge. It could end up waiting for this object, which the platform
  // can reset at any time.
  const own = { catalogFeeds: new CatalogFeeds(), sharedPolls: new SharedPolls(), otherRegions: new OtherRegions() };
  const isolate = { ...isolateOf(host.env, stateOf), ...own };
  const { deployment } = isolate;
  const isFirstIn = (group: GroupId): boolean => hostedMembers(group, deployment)[0] === host.hubId;
  return { host, isolate, groups: [GLOBAL_GROUP, deployment.region.id].filter(isFirstIn) };
}

/** The state of one request in its session. */
export interface SessionClient {
  readonly reserve: Reserve;
  readonly wait: Wait;
}

export class SessionScope implements RequestScope, SessionAccess {
  readonly env: SessionHost["env"];
  readonly isolate: Isolate;
  readonly startedAt: Millis = Date.now();
  readonly caller: Caller;
  readonly telemetry: Telemetry;
  /** The client has cancelled the request or is going to repeat it, so nothing more may be applied here. */
  isAbandoned = false;
  readonly #hub: SessionHub;
  readonly #client: SessionClient;

  constructor(hub: SessionHub, caller: Caller, client: SessionClient) {
    const { host, isolate } = hub;
    const { log } = telemetryOf(host.env, caller, isolate.deployment.federation.settings.monitoring.logLevel);
    this.#hub = hub;
    this.#client = client;
    this.env = host.env;
    this.isolate = isolate;
    this.caller = caller;
    this.telemetry = { log, metrics: host.metrics };
  }

  /** An object needs no `waitUntil`, because its work outlives the event that started it. */
  keep(): void {}

  readonly stubOf: StubOf = (hub) => {
    const stub = namespaceStubs(this.env.HUB, this.isolate.deployment.region)(hub);
    // Copy the own hub's reply as RPC would, because it may refer to live state.
    const copied = (reply: Reply): Reply =>
      hub === this.#hub.host.hubId ? received(structuredClone(sent(reply))) : reply;
    return { ...stub, ask: (question, wait) => this.#ask(hub, question, wait).then(copied) };
  };

  get hubs(): Hubs {
    const { widest: candidates, deployment } = this.isolate;
    return new Hubs({ candidates, lean: deployment.lean, stubOf: this.stubOf, telemetry: this.telemetry });
  }

  readonly pace: Pace = (request, ask) => {
    const room = this.#client.reserve(this.#hub.host.answerBytes(request));
    if (room === null) return ask();
    return room.then((isAwaited) => {
      this.isAbandoned ||= !isAwaited;
      return ask();
    });
  };

  useHttp(): Refusal {
    this.isAbandoned = true;
    return NEEDS_HTTP;
  }

  /**
   * Takes the requests for one strong key, which are most of a session's traffic. They need no timer, because the hub
   * has its own deadline, and no copy, because a stored value never changes.
   */
  askOwnHub<K extends RequestKind>(
    group: GroupId,
    request: RequestOf<K>,
    caller: Caller,
  ): Promise<ReplyFromHub<K>> | null {
    const { host, groups } = this.#hub;
    if (!OF_ONE_KEY.includes(request.kind) || !groups.includes(group)) return null;
    const asked = this.pace(request, () => this.#ask(host.hubId, { ...request, caller }, this.#client.wait));
    return asked.then((reply) => ({ hubId: host.hubId, reply: reply as ReplyTo<K> }));
  }

  #ask(hub: HubId, question: Question, wait?: Wait): Promise<Reply> {
    return this.isAbandoned ? Promise.resolve(NEEDS_HTTP) : this.#hub.host.ask(hub, question, wait);
  }
}
