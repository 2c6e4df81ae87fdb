/** Connects `fetch` to the real edge of each region, and each edge to the world's hubs. There are no WebSockets. */

import { AsyncLocalStorage } from "node:async_hooks";
import type { Env } from "../../../durable-objects/deployment/index.ts";
import { type RpcMessage, received, sent } from "../../../durable-objects/rpc-message.ts";
import { takingSyncs } from "../../../durable-objects/sync-call.test-helper.ts";
import type { CallTimes } from "../../../durable-objects/waits.ts";
import type { Reply } from "../../../hub-core/base/problem.ts";
import type { Question } from "../../../hub-core/hub/index.ts";
import { handle } from "../../../workers/edge/app.test-helper.ts";
import type { SimHub } from "../sim-hub.ts";
import type { World } from "../world.ts";
import type { EventLoop } from "./event-loop.ts";

/** A program or an edge. It has the latency of a hub. */
interface Host {
  readonly name: string;
  readonly near: SimHub;
  /** An edge shares the partitions of its hub. */
  readonly env?: Env;
}

const CONTEXT = { waitUntil: () => undefined } as unknown as ExecutionContext;
/** Without authentication, an edge accepts only such addresses. Signatures would run on other threads, in real time. */
const urlOf = (hub: SimHub): string => `http://127.0.0.1:${10_000 + hub.index}`;

export class Internet {
  /** The URL of each region's edge. */
  readonly edges: readonly string[];
  /** Paths that lose everything, each as `PROGRAM URL`. */
  readonly silent = new Set<string>();
  /** Each request so far, as `HOST METHOD URL`. */
  readonly requests: string[] = [];
  /** Chooses the isolate of an edge that gets a request. Each number has its own memory. */
  pickIsolate: () => number = () => 0;
  /** Whether calls pass a hub's queue, which drops those that the edge no longer waits for. */
  hasDeadlines = false;
  readonly #isolates = new Map<string, Env>();
  readonly #world: World;
  readonly #loop: EventLoop;
  readonly #hosts: ReadonlyMap<string, Host>;
  readonly #running = new AsyncLocalStorage<Host>();

  constructor(world: World, loop: EventLoop, profile: string) {
    this.#world = world;
    this.#loop = loop;
    const regional = world.hubs.filter(({ identity }) => identity.tier === "regional");
    const MPREG_FEDERATION = JSON.stringify({
      federation: { name: "simulated", profile },
      security: { authentication: { method: "none" } },
      regions: regional.map((hub) => ({
        id: hub.identity.region,
        coordinates: hub.identity.coordinates,
        url: urlOf(hub),
      })),
      hubs: world.hubs.map(({ id, identity: { region, tier, parent } }) => ({
        id,
        region,
        hub_tier: tier,
        parent_hub: parent ?? undefined,
      })),
    });
    const HUB = {
      idFromName: (id: string) => world.hub(id),
      get: (hub: SimHub) => this.#stub(hub),
    } as unknown as Env["HUB"];
    const envOf = (hub: SimHub): Env =>
      ({ HUB, MPREG_FEDERATION, MPREG_REGION: hub.identity.region, MPREG_LOG_LEVEL: "error" }) as Env;
    this.#hosts = new Map(regional.map((near) => [urlOf(near), { name: urlOf(near), near, env: envOf(near) }]));
    this.edges = [...this.#hosts.keys()];
    loop.replace(globalThis, { fetch: (url: string, init: RequestInit = {}) => this.#fetch(String(url), init) });
  }

  hubAt(edge: string): SimHub {
    return (this.#hosts.get(edge) as Host).near;
  }

  /** Runs `program`, and all that it starts, on a machine next to this edge. */
  run<T>(name: string, edge: string, program: () => T): T {
    return this.#running.run({ name, near: this.hubAt(edge) }, program);
  }

  async #fetch(url: string, { signal, ...init }: RequestInit): Promise<Response> {
    const from = this.#running.getStore();
    const to = this.#hosts.get(new URL(url).origin);
    if (!from || !to) throw new Error(`${url} is not in this world, or its caller is not`);
    signal?.throwIfAborted();
    const aborted = new Promise<never>((_, reject) => signal?.addEventListener("abort", () => reject(signal.reason)));
    const request = new Request(url, { ...init, duplex: "half" } as RequestInit);
    this.requests.push(`${from.name} ${request.method} ${url}`);
    this.#world.note(from.name, request.method, url);
    const exchange = async (): Promise<Response> => {
      await this.#travel(from, to);
      const response = await this.#running.run(to, () => handle(request, this.#isolateOf(to), CONTEXT));
      const isStream = response.headers.get("content-type") === "text/event-stream";
      const reader = isStream ? response.body?.getReader() : undefined;
      const cancel = (): void => void reader?.cancel().catch(() => undefined);
      aborted.catch(cancel);
      await this.#travel(to, from);
      this.#world.note(from.name, `gets ${response.status}`, url);
      if (!reader) return response;
      const pull = async (body: ReadableStreamDefaultController): Promise<void> => {
        const next = this.#running.run(to, () => reader.read()).finally(() => this.#travel(to, from));
        const { done, value } = await Promise.race([next, aborted]);
        if (done) body.close();
        else body.enqueue(value);
      };
      return new Response(new ReadableStream({ pull, cancel }), response);
    };
    return Promise.race([exchange(), aborted]);
  }

  /** The edge keeps one isolate for each object of bindings. */
  #isolateOf({ name, env }: Host): Env {
    const key = `${name} ${this.pickIsolate()}`;
    if (!this.#isolates.has(key)) this.#isolates.set(key, { ...env } as Env);
    return this.#isolates.get(key) as Env;
  }

  /** Never ends on a broken path, as after a firewall has forgotten the connection. */
  #travel(from: Host, to: Host): Promise<void> {
    const { network } = this.#world;
    const isSilent = this.silent.has(`${from.name} ${to.name}`) || this.silent.has(`${to.name} ${from.name}`);
    const isLost = from.env && to.env ? network.paths.isCut(from.near, to.near) : isSilent;
    return new Promise((arrive) => isLost || this.#loop.after(network.paths.oneWayMs(from.near, to.near), arrive));
  }

  #stub(hub: SimHub): object {
    const world = this.#world;
    const ask = (question: RpcMessage<Question>, _depth?: undefined, times?: CallTimes): Promise<RpcMessage<Reply>> =>
      new Promise((resolve, reject) => {
        if (hub.death?.kind === "process") return reject(new Error("the object was reset"));
        const { caller, ...request } = received<Question>(structuredClone(question));
        const answered = (reply: Reply): void => this.#loop.wake(() => resolve(structuredClone(sent(reply))));
        const wait = this.hasDeadlines ? times?.waits[0] : undefined;
        const asking = { ...(caller && { caller }), ...(wait && { withinMs: wait.deadline - wait.since }) };
        // The clock calls the hub, because the edge would catch the violation of an invariant.
        world.clock.after(1, () => world.ask(hub, request, answered, asking));
      });
    // With the profile economy, an edge first asks for a socket to wait on (REST-8).
    const fetch = async (): Promise<Response> => new Response(null, { status: 503 });
    return takingSyncs({
      ask,
      fetch,
      askAll: (all: RpcMessage<Question>[]) => Promise.all(all.map((question) => ask(question))),
      gather: async () => undefined,
    });
  }
}
