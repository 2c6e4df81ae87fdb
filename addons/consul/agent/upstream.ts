/** The agent's requests to Consul's API at the edges. */

import { setTimeout as sleep } from "node:timers/promises";
import { Edges } from "../../../client/edges.ts";
import { UnreachableError } from "../../../client/errors.ts";
import { MajorityEdges } from "../../../client/majority-edges.ts";
import { wasNotSent } from "../../../client/retry.ts";
import { steadyNow } from "../../../client/steady-clock.ts";
import { DEFAULT_NAMESPACE } from "../../../hub-core/base/types.ts";
import type { AgentContext } from "../../../infra/agent/part.ts";
import {
  blockingOf,
  ConsulError,
  type ConsulNode,
  EDGE_WAIT_MS,
  isUnavailable,
  NODE_HEADER,
} from "../formats/index.ts";

export interface Identity {
  readonly node: ConsulNode;
  readonly namespace: string;
  /** False if the federation accepts every token. */
  readonly authenticates: boolean;
}

interface Self {
  readonly Config: { readonly Datacenter: string };
  readonly Meta: { readonly namespace: string };
}

/** Timeout of a forwarded write. It exceeds the edge's consensus timeout, so that the edge can report the outcome. */
const WRITE_WITHIN_MS = 30_000;
const READ_WITHIN_MS = 15_000;
/** Consul's agent retries a read for this long while there is no leader. Clients choose their own retries to match. */
const HOLD_MS = 7_000;
const RETRY_MS = 500;

export class Upstream {
  readonly #context: AgentContext;
  readonly #machine: Omit<ConsulNode, "datacenter">;
  readonly #retrying: Edges;
  readonly #reading: MajorityEdges;
  readonly #once: Edges;
  #identity: Identity | null = null;

  constructor(context: AgentContext, machine: Omit<ConsulNode, "datacenter">) {
    this.#context = context;
    this.#machine = machine;
    this.#retrying = new Edges(context);
    this.#reading = new MajorityEdges(this.#retrying);
    this.#once = new Edges({ ...context, attempts: 1 });
  }

  /** The first edge that answers assigns the datacenter. It then stays the same, whichever edge the agent uses. */
  async identity(): Promise<Identity> {
    if (this.#identity) return this.#identity;
    const { coordinates, namespace } = this.#context;
    const headers = headersOf({ ...this.#machine, ...coordinates }, namespace ?? "");
    const response = await successful(await this.#retrying.send("/v1/agent/self", { headers }));
    const { Config, Meta } = (await response.json()) as Self;
    this.#identity ??= {
      node: { ...this.#machine, datacenter: Config.Datacenter },
      namespace: Meta.namespace,
      authenticates: response.headers.get("x-mpreg-authentication") !== "none",
    };
    return this.#identity;
  }

  /** Sends a request that is safe to repeat. */
  async send(path: string, init: RequestInit, withinMs: number = READ_WITHIN_MS): Promise<Response> {
    return this.#retrying.send(path, await this.#asNode(init), { withinMs });
  }

  /** Like `send`, but throws `ConsulError` unless the status is 2xx. */
  async call(path: string, init: RequestInit, withinMs?: number): Promise<Response> {
    return successful(await this.send(path, init, withinMs));
  }

  /** Edges limit blocking queries to 20 s, so repeat the query until its index changes or `wait` expires. */
  async read({ pathname, searchParams }: URL, init: RequestInit): Promise<Response> {
    const query = new URLSearchParams(searchParams);
    const { index, waitMs } = blockingOf(query);
    const deadline = steadyNow() + waitMs;
    let failingSince: number | null = null;
    for (;;) {
      const partMs = Math.max(1, Math.min(EDGE_WAIT_MS, deadline - steadyNow()));
      if (index > 0) query.set("wait", `${partMs}ms`);
      const response = await this.#reading.send(`${pathname}?${query}`, await this.#asNode(init), {
        withinMs: partMs + READ_WITHIN_MS,
      });
      if (response.headers.get("x-consul-knownleader") === "false") {
        const hasMoved = this.#reading.avoidCutOff();
        // Without a better edge, the caller must learn that its result may be out of date.
        if (index === 0 || !(await hasMoved)) return response;
      }
      failingSince = isUnavailable(response.status) ? (failingSince ?? steadyNow()) : null;
      if (failingSince !== null && steadyNow() - failingSince < HOLD_MS) await sleep(RETRY_MS);
      else if (response.headers.get("x-consul-index") !== String(index) || steadyNow() >= deadline) return response;
    }
  }

  /** Fails over only if the request was not sent, because a repeated compare-and-set would report a false conflict. */
  async write({ pathname, search }: URL, init: RequestInit): Promise<Response> {
    for (let untried = this.#context.edges.length - 1; ; untried--) {
      try {
        return await this.#once.send(pathname + search, await this.#asNode(init), { withinMs: WRITE_WITHIN_MS });
      } catch (error) {
        if (untried === 0 || !(error instanceof UnreachableError && wasNotSent(error.cause))) throw error;
      }
    }
  }

  async #asNode(init: RequestInit): Promise<RequestInit> {
    const { node, namespace } = await this.identity();
    // Unless the agent is tied to a namespace, the edge chooses one that the client's token allows.
    const isTied = this.#context.namespace !== null || namespace !== DEFAULT_NAMESPACE;
    const own = headersOf(node, isTied ? namespace : "");
    return { ...init, headers: { ...own, ...Object.fromEntries(new Headers(init.headers)) } };
  }
}

function headersOf(node: object, namespace: string): Record<string, string> {
  return { [NODE_HEADER]: String(new URLSearchParams(Object.entries(node))), "x-consul-namespace": namespace };
}

async function successful(response: Response): Promise<Response> {
  if (response.ok) return response;
  throw new ConsulError(response.status, await response.text());
}
