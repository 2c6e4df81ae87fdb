/** Declarations for tests, and the steps of an apply as an edge takes them. */
import type { Caller } from "../base/caller.ts";
import type { Reply } from "../base/problem.ts";
import type { HubId } from "../base/types.ts";
import type { HubWorld } from "../hub/hub-world.test-helper.ts";
import type { Question, ReplyTo, RequestKind, RequestOf } from "../hub/requests/requests.ts";
import type { Declaration, DeclaredCluster, DeclaredService } from "../services/declaration/declaration.ts";
import type { Plan, PlanRequest } from "./plan.ts";

export function cluster(id: string, region: string, more: Partial<DeclaredCluster> = {}): DeclaredCluster {
  return { id, region, endpoints: [{ url: `https://${id}.example` }], ...more };
}

export function service(
  name: string,
  clusters: readonly DeclaredCluster[],
  more: Partial<DeclaredService> = {},
): DeclaredService {
  const limits = { drain_time_ms: 600_000, timeout_ms: 120_000, max_request_bytes: 1_000_000 };
  return { name, affinity: "none", ...limits, request_headers: {}, public: false, clusters, ...more };
}

/** One site for each service, at `SERVICE.NAMESPACE.test`. */
export function declaration(services: readonly DeclaredService[], namespace = "default"): Declaration {
  const sites = services.map(({ name }) => ({ hosts: [`${name}.${namespace}.test`], service: name, paths: [] }));
  return { namespace, sites, services, pages: {} };
}

export class Applier {
  readonly #world: HubWorld;
  #asked = 0;
  /** The value of `--allow` in the following plans. */
  allow: string[] = [];
  seen: string[] = [];

  constructor(world: HubWorld) {
    this.#world = world;
  }

  /** Sends a request, and returns a function that gives its reply once there is one. */
  send<K extends RequestKind>(at: HubId, request: RequestOf<K>, caller?: Caller): () => ReplyTo<K> | undefined {
    const id = `asked ${++this.#asked}`;
    this.#world.ask(at, id, { ...request, ...(caller && { caller }) } as Question);
    return () => this.#world.replies.get(id) as ReplyTo<K> | undefined;
  }

  ask<K extends RequestKind>(at: HubId, request: RequestOf<K>, caller?: Caller): ReplyTo<K> {
    const reply = this.send(at, request, caller);
    for (let waited = 0; waited < 60_000 && !reply(); waited += 10) this.#world.run(10);
    return reply() as ReplyTo<K>;
  }

  plan(
    at: HubId,
    wanted: Declaration | PlanRequest["wanted"],
    caller?: Caller,
    request = `call ${this.#asked}`,
  ): Reply<Plan> {
    const source = "kind" in wanted ? wanted : ({ kind: "apply", declaration: wanted } as const);
    const namespace = source.kind === "rollback" ? "default" : source.declaration.namespace;
    const edges = ["https://api.mpreg.test:8443/api"];
    return this.ask(
      at,
      {
        kind: "sites-plan",
        namespace,
        wanted: source,
        allow: this.allow,
        seen: this.seen,
        edges,
        cookieKey: `cookie key ${request}`,
        request,
      },
      caller,
    );
  }

  write(at: HubId, { write }: Pick<Plan, "write">, caller?: Caller): () => Reply | undefined {
    if (!write) throw new Error("the plan changes nothing");
    return this.send(
      at,
      { kind: "sites-write", action: "apply", idempotencyKey: `key ${this.#asked}`, ...write },
      caller,
    );
  }

  maintain(at: HubId, host: string, on: boolean): void {
    const { write } = answerOf(this.ask(at, { kind: "sites-switch", namespace: "default", host, on, pass: "pass" }));
    const written = this.write(at, { write });
    this.#world.run(1_000);
    answerOf(written());
  }

  /** Applies, and lets the hubs act for a second. */
  apply(at: HubId, ...asked: [wanted: Declaration | PlanRequest["wanted"], caller?: Caller, request?: string]): Plan {
    const plan = answerOf(this.plan(at, ...asked));
    const written = plan.write && this.write(at, plan, asked[1]);
    this.#world.run(1_000);
    if (written) answerOf(written());
    return plan;
  }
}

export function answerOf<T>(reply: Reply<T> | undefined): T {
  if (!reply?.ok) throw new Error(reply?.problem.detail ?? "no reply");
  return reply.value;
}
