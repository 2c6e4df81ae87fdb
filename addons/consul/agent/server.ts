/** `mpreg agent --consul`: answers requests for this node's services, and forwards all others to an edge. */

import { once } from "node:events";
import type { IncomingMessage, ServerResponse } from "node:http";
import { hostname, networkInterfaces } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { ProblemError, reasonOf, UnreachableError } from "../../../client/errors.ts";
import { isLoopback } from "../../../hub-core/base/config/index.ts";
import { urlOf } from "../../../hub-core/base/network/endpoint-address.ts";
import type { Problem } from "../../../hub-core/base/problem.ts";
import { type AgentContext, type AgentPart, type ListenAddress, stopped } from "../../../infra/agent/part.ts";
import { StaleCache } from "../../../infra/agent/stale-cache.ts";
import { messageOf } from "../../../infra/base/errors.ts";
import { createLimitedServer } from "../../../infra/base/http/limited-server.ts";
import { within } from "../../../lib/waits.ts";
import {
  AGENT_SESSION_MS,
  addHolds,
  authorizationOf,
  BY_AGENT,
  type ConsulAnswer,
  ConsulError,
  type ConsulRequest,
  cleanPath,
  consulRequest,
  durationMs,
  type Hold,
  isUnavailable,
  type NodeCommand,
  nodeCommand,
  responseOf,
  tooLarge,
} from "../formats/index.ts";
import { isLocalProgram, Tokens } from "./access.ts";
import { LocalServices } from "./local-services.ts";
import { SessionKeeper } from "./session-keeper.ts";
import { Upstream } from "./upstream.ts";

export interface ConsulOptions {
  readonly consulNode?: string;
  readonly consulAddress?: string;
  readonly stateDir: string;
}

/** Maximum size of a request body, the same as for keys at an edge. */
const MAX_BODY_BYTES = 768 * 1_024;
const RETRY_MS = 1_000;
/** How long a request waits for an agent that has not reached an edge since its start. */
const START_WITHIN_MS = 10_000;
/** A load balancer's check must not time out because no edge answers. */
const HOLDS_WITHIN_MS = 700;
const RETURNED_HEADERS = /^(x-consul-|x-content-type-options|x-request-id|content-type|retry-after|allow)/;

export class ConsulServer implements AgentPart {
  readonly #context: AgentContext;
  readonly #at: ListenAddress;
  readonly #stateDir: string;
  readonly #upstream: Upstream;
  readonly #tokens: Tokens;
  readonly #sessions: SessionKeeper;
  readonly #server = createLimitedServer((request, response) => void this.#serve(request, response));
  readonly #holds = new StaleCache(async (name): Promise<readonly Hold[]> => {
    const response = await this.#upstream.send(`/v1/mpreg/holds/${encodeURIComponent(name)}`, {});
    const text = await response.text();
    if (!response.ok) throw new ConsulError(response.status, text);
    return JSON.parse(text);
  });
  #starting: Promise<void> | undefined;
  #services: LocalServices | null = null;

  private constructor(at: ListenAddress, context: AgentContext, options: ConsulOptions) {
    const {
      consulNode: name = defaultNodeName(),
      consulAddress: address = defaultNodeAddress(at.host, context.edges),
    } = options;
    this.#context = context;
    this.#at = at;
    this.#stateDir = options.stateDir;
    this.#upstream = new Upstream(context, { name, address });
    this.#tokens = new Tokens(this.#upstream);
    this.#sessions = new SessionKeeper(this.#upstream, context.log);
  }

  static async open(at: ListenAddress, context: AgentContext, options: ConsulOptions): Promise<ConsulServer> {
    const consul = new ConsulServer(at, context, options);
    // Go's clients reuse a connection for 90 s, and do not repeat a write on one that the server has just closed.
    consul.#server.keepAliveTimeout = 120_000;
    await once(consul.#server.listen(at), "listening");
    return consul;
  }

  get isReady(): boolean {
    return this.#services !== null;
  }

  async run(): Promise<void> {
    try {
      this.#starting = this.#start();
      await this.#starting;
      await stopped(this.#context.stop);
    } finally {
      this.#server.close().closeAllConnections();
      this.#sessions.close();
      await this.#services?.close();
    }
  }

  async #start(): Promise<void> {
    const { stop, log } = this.#context;
    for (let attempt = 1; !stop.aborted; attempt++) {
      const identity = await this.#upstream.identity().catch(async (error: unknown) => {
        if (!(error instanceof ConsulError || error instanceof UnreachableError)) throw error;
        if (error instanceof ConsulError && error.status === 403)
          throw new ProblemError({ status: 403, code: "forbidden", detail: error.message } satisfies Problem);
        if (attempt === 1) log("unreachable", `Consul's API waits for an edge: ${reasonOf(error)}`);
        await sleep(RETRY_MS);
      });
      if (!identity) continue;
      const { name, address, datacenter } = identity.node;
      const file = join(this.#stateDir, `consul-${encodeURIComponent(name)}-${this.#at.port}.json`);
      const origin = { ...identity, checkedBy: "agent" } as const;
      const services = new LocalServices({ context: this.#context, upstream: this.#upstream, origin, file });
      await services.restore();
      this.#services = services;
      const url = urlOf({ scheme: "http", ...this.#at });
      return log("listening", `Consul's API is at ${url}, as node ${name} (${address}) in ${datacenter}`, { url });
    }
  }

  async #serve(incoming: IncomingMessage, outgoing: ServerResponse): Promise<void> {
    const left = new AbortController();
    outgoing.once("close", () => left.abort());
    const response = await this.#answer(incoming, left.signal).catch((error: unknown) => {
      if (error instanceof ConsulError) return error.forClient().toResponse();
      return new ConsulError(500, messageOf(error)).toResponse();
    });
    outgoing.statusCode = response.status;
    for (const [name, value] of response.headers) if (RETURNED_HEADERS.test(name)) outgoing.setHeader(name, value);
    outgoing.end(Buffer.from(await response.arrayBuffer()));
  }

  async #answer(incoming: IncomingMessage, signal: AbortSignal): Promise<Response> {
    const url = new URL(`http://agent${incoming.url}`);
    url.pathname = cleanPath(url.pathname);
    if (!url.pathname.startsWith("/v1/"))
      throw new ConsulError(404, "This is MPREG's agent. Consul's API is under /v1/.");
    const given = new Headers(
      Object.entries(incoming.headers).map(([name, value]): [string, string] => [name, String(value)]),
    );
    const headers = forwardedHeaders(given, url);
    if (!isLocalProgram(incoming.socket.remoteAddress ?? "", given)) await this.#tokens.admitRemote(headers);
    const request = consulRequest(incoming.method ?? "GET", url, await bodyOf(incoming));
    if (request.path.startsWith("agent/health/") && given.get("accept") === "text/plain")
      request.query.set("format", "text");
    const command = nodeCommand(request);
    if (command) return responseOf(await this.#runHere(command, headers, request.method !== "GET"), request);
    const response = await this.#forward(request, url, headers, signal);
    if (isUnavailable(response.status)) throw new ConsulError(response.status, await response.text());
    const authorization = headers.get("authorization");
    if (response.ok && authorization !== null) this.#sessions.noteToken(authorization);
    return response;
  }

  async #forward(
    { method, path, body }: ConsulRequest,
    url: URL,
    headers: Headers,
    signal: AbortSignal,
  ): Promise<Response> {
    // Forward the token only in a header, because URLs end up in logs.
    url.searchParams.delete("token");
    if (method === "GET") return this.#upstream.read(url, { headers, signal });
    if (path === "session/create") url.searchParams.set(BY_AGENT, "");
    const response = await this.#upstream.write(url, { method, headers, body: Buffer.from(body) });
    if (response.ok && path.startsWith("session/")) await this.#followSession(path, headers, response.clone());
    return response;
  }

  async #followSession(path: string, headers: Headers, response: Response): Promise<void> {
    const [, action, id = ""] = path.toLowerCase().split("/");
    if (action === "create") this.#sessions.keep(((await response.json()) as { ID: string }).ID, headers);
    if (action === "destroy") this.#sessions.forget(id);
    if (action !== "renew") return;
    // After a restart, the agent learns of its sessions again from their clients.
    const [session] = (await response.json()) as [{ Node: string; TTL: string; NodeChecks: string[] }];
    const { node } = await this.#upstream.identity();
    const mayNeedAgent = session.NodeChecks.length > 0 && 2 * durationMs(session.TTL) > AGENT_SESSION_MS;
    if (mayNeedAgent && session.Node === node.name) this.#sessions.keep(id, headers);
  }

  async #runHere(command: NodeCommand, headers: Headers, isWrite: boolean): Promise<ConsulAnswer> {
    if (!this.#services) await Promise.race([this.#starting, sleep(START_WITHIN_MS, null, { ref: false })]);
    if (!this.#services) throw new ConsulError(503, "The agent has not reached an edge yet");
    const { node, namespace } = await this.#upstream.identity();
    const authorization = headers.get("authorization");
    if (authorization !== null) await this.#tokens.require(authorization, isWrite);
    if ((headers.get("x-consul-namespace") ?? namespace) !== namespace)
      throw new ConsulError(
        400,
        `This agent's services are in the namespace ${namespace}. Start another one with --namespace.`,
      );
    this.#context.stop.throwIfAborted();
    const findHolds = async (name: string): Promise<readonly Hold[]> =>
      (await within(HOLDS_WITHIN_MS, this.#holds.get(name)))?.value ?? [];
    const effect = command.run({
      node,
      namespace,
      // A write must not wait between reading the services and saving its change.
      services: command.reportsOn ? await addHolds(this.#services.all, command, findHolds) : this.#services.all,
      nodeChecks: this.#services.nodeChecks,
    });
    if (effect.kind === "answer") return effect;
    if (effect.kind === "save") await this.#services.save(effect.service, effect.renewed);
    else if (effect.kind === "remove") await this.#services.remove(effect.serviceId);
    else await this.#services.setNodeChecks(effect.checks);
    return {};
  }
}

/** The client's token and namespace. Without a token, the agent's own is used. */
function forwardedHeaders(given: Headers, { searchParams }: URL): Headers {
  const authorization = authorizationOf(given, searchParams);
  const namespace = searchParams.get("ns") || given.get("x-consul-namespace");
  return new Headers({
    ...(authorization && { authorization }),
    ...(namespace && { "x-consul-namespace": encodeURI(namespace) }),
  });
}

/** Reads a body that is too large to its end, because the client would otherwise see a reset instead of the error. */
async function bodyOf(incoming: IncomingMessage): Promise<Uint8Array> {
  const parts: Buffer[] = [];
  let bytes = 0;
  for await (const part of incoming as AsyncIterable<Buffer>) {
    bytes += part.length;
    if (bytes <= MAX_BODY_BYTES) parts.push(part);
  }
  if (bytes > MAX_BODY_BYTES) throw tooLarge("The request body", MAX_BODY_BYTES);
  return Buffer.concat(parts);
}

function defaultNodeName(): string {
  return hostname().toLowerCase();
}

/** The listener's address if others can reach it, and otherwise the machine's first IPv4 address. */
function defaultNodeAddress(listenHost: string, edges: readonly string[]): string {
  if (!["0.0.0.0", "::", "::1"].includes(listenHost) && !isLoopback(listenHost)) return listenHost;
  const isOneMachine = edges.every((edge) => isLoopback(new URL(edge).hostname));
  const addresses = isOneMachine ? [] : Object.values(networkInterfaces()).flat();
  return addresses.find((each) => each?.family === "IPv4" && !each.internal)?.address ?? "127.0.0.1";
}
