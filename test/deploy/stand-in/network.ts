/** Runs the scripts that were uploaded to the stand-in, and routes requests to them and to the test's servers. */
import { once } from "node:events";
import { createServer, type IncomingMessage, request, type Server } from "node:http";
import { type AddressInfo, connect } from "node:net";
import { join } from "node:path";
import { pipeline } from "node:stream";
import {
  convertV4MiniflareOptions,
  fetch,
  Headers,
  Miniflare,
  Request,
  type RequestInit,
  Response,
  type V4WorkerOptions,
} from "miniflare";
import { listen } from "../../../infra/base/runtime/listen.ts";
import type { Binding, Cloudflare, Script } from "./api.ts";
import { fileServer, ISOLATE_POOL, isEligible, isolateAt, METER, wrapperOf } from "./facts.ts";

/** Names the script for which a request through a service binding is meant. */
const BOUND = "x-stand-in-service";
/** Replaces `Host`, which `fetch` cannot set. */
const HOST = "x-stand-in-host";
/** Names the server of a request that goes from a Worker straight to an origin of its zone. */
const ORIGIN = "x-stand-in-origin";
const VISITOR_ADDRESS = "203.0.113.9";
const WORKER_ADDRESS = "2a06:98c0:3600::103";
const RELAY = "export default { fetch: (request, env) => env.TARGET.fetch(request) };";
const relayOf = (script: string, { name }: Binding): string => `${script}-${name}`;
const isolateOf = (script: string, index: number): string => `${script}-isolate-${index}`;
const ignore = (): void => undefined;

export class Network {
  /** The ports of the test's own servers, by host name. */
  readonly servers = new Map<string, number>();
  readonly #state: Cloudflare;
  readonly #directory: string;
  readonly #running = new Map<string, { readonly runtime: Miniflare; readonly port: number }>();
  readonly #server = createServer();
  /** The names for which the user's resolver remembers "no such name". */
  readonly #unknown = new Set<string>();
  #files: Server | undefined;
  #turn = 0;
  #boundTurn = 0;

  constructor(state: Cloudflare, directory: string) {
    this.#state = state;
    this.#directory = directory;
    state.onScript = async (name) => {
      for (const { service, entrypoint } of state.scripts.get(name)?.bindings ?? [])
        if (service && entrypoint) await this.#restart(service);
      await this.#restart(name);
    };
    this.#server.on("request", (incoming, outgoing) => {
      const refusal = incoming.headers[HOST] ? null : this.#statusFromOutside(incoming);
      if (refusal) return void outgoing.writeHead(refusal).end();
      if (this.#isUnknown(incoming))
        return void outgoing.writeHead(state.unknownPage.status).end(state.unknownPage.text);
      const next = this.#nextHop(incoming);
      if (!next) return void outgoing.writeHead(530).end();
      const { method, url: path } = incoming;
      const forwarded = request({ host: "127.0.0.1", method, path, agent: false, ...next }, (answer) => {
        if (outgoing.destroyed) return void answer.destroy();
        outgoing.writeHead(answer.statusCode ?? 520, answer.headers);
        pipeline(answer, outgoing, ignore);
      });
      forwarded.on("error", ({ code }: NodeJS.ErrnoException) => {
        if (outgoing.headersSent) outgoing.destroy();
        // 521 tells the caller that nothing arrived, so that it may repeat a write.
        else outgoing.writeHead(code === "ECONNREFUSED" ? 521 : 520).end();
      });
      incoming.pipe(forwarded);
    });
    this.#server.on("upgrade", (incoming, socket) => {
      if (this.#isUnknown(incoming))
        return void socket
          .on("error", ignore)
          .end(`HTTP/1.1 ${state.unknownPage.status} \r\ncontent-length: 0\r\n\r\n`);
      const next = this.#nextHop(incoming);
      if (!next) return void socket.on("error", ignore).end("HTTP/1.1 530 \r\ncontent-length: 0\r\n\r\n");
      // Miniflare offers compression on behalf of a script, which then refuses the answer.
      delete next.headers["sec-websocket-extensions"];
      const lines = Object.entries(next.headers).map(([name, value]) => `${name}: ${value}\r\n`);
      const upstream = connect(next.port, "127.0.0.1");
      upstream.write(`GET ${incoming.url} HTTP/1.1\r\n${lines.join("")}\r\n`);
      pipeline(socket, upstream, socket, ignore);
    });
  }

  async listen(): Promise<void> {
    await once(this.#server.listen(0, "127.0.0.1"), "listening");
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  /** Starts a server outside Cloudflare that has a small file at every path, and returns its URL. */
  async serveFiles(headers: Record<string, string> = {}): Promise<string> {
    this.#files = fileServer(headers);
    this.servers.set("files.test", await listen(this.#files, 0));
    return "https://files.test";
  }

  async close(): Promise<void> {
    this.#files?.close().closeAllConnections();
    await Promise.all([...this.#running.values()].map(({ runtime }) => runtime.dispose()));
    this.#server.close().closeAllConnections();
  }

  /** Null if the request may enter. `loopback.ts` asks the zone's own name servers with the path `/name-server`. */
  #statusFromOutside({ headers: { host = "", ...headers }, url }: IncomingMessage): number | null {
    const { subdomain, publishedAt } = this.#state;
    const isMissing = (host.endsWith(".workers.dev") && !subdomain) || Date.now() < (publishedAt.get(host) ?? 0);
    if (url === "/name-server") return isMissing ? 404 : 204;
    if (isMissing) this.#unknown.add(host);
    return this.#unknown.has(host) ? 530 : headers["cf-connecting-ip"] ? 403 : null;
  }

  #isUnknown({ headers }: IncomingMessage): boolean {
    return !headers[BOUND] && this.#state.isUnknownAt(String(headers[HOST] ?? headers.host), HOST in headers);
  }

  #nextHop({ headers, url }: IncomingMessage): { port: number; headers: IncomingMessage["headers"] } | null {
    const host = String(headers[HOST] ?? headers.host);
    const script = headers[BOUND] ?? (headers[ORIGIN] ? undefined : this.#scriptAt(host));
    const port = script
      ? this.#running.get(String(script))?.port
      : this.servers.get(String(headers[ORIGIN] ?? this.#serverAt(host)));
    if (port === undefined) return null;
    const address = headers[HOST] ? WORKER_ADDRESS : VISITOR_ADDRESS;
    // A service binding does not pass the network.
    const added = !headers[BOUND] && {
      "cf-connecting-ip": (headers[ORIGIN] && headers["x-real-ip"]) || address,
      "x-forwarded-for": [headers["x-forwarded-for"] ?? [], address].flat().join(","),
    };
    const inRuntime = script && { host: "localhost", "mf-original-url": `https://${host}${url}` };
    const { facts } = this.#state;
    const isolate = headers[BOUND] &&
      facts.scripts.test(String(script)) && {
        "mf-route-override": isolateOf(String(script), isolateAt(this.#boundTurn++, facts)),
      };
    return { port, headers: { ...headers, host, ...added, ...inRuntime, ...isolate } };
  }

  /** Without a Worker, a request goes to any of the host's records. Unlike Cloudflare, this tries no second one. */
  #serverAt(host: string): string | undefined {
    if (this.servers.has(host)) return host;
    const records = this.#state.records.filter(({ name, type }) => name === host && /^(A+|CNAME)$/.test(type));
    return records[this.#turn++ % records.length]?.content;
  }

  /** A route wins over a custom domain, and needs a proxied DNS record. */
  #scriptAt(host: string): string | undefined {
    const { domains, records, routes, scripts, subdomain } = this.#state;
    const [label = ""] = host.split(".");
    if (host === `${label}.${subdomain}.workers.dev`) return scripts.get(label)?.isOnWorkersDev ? label : undefined;
    const covers = (name: string): boolean => (name.startsWith("*.") ? host.endsWith(name.slice(1)) : host === name);
    const isProxied = records.some(({ name, proxied }) => proxied && covers(name));
    const route = routes
      .toSorted((a, b) => b.pattern.length - a.pattern.length)
      .find(({ pattern }) => isProxied && covers(pattern.replace("/*", "")));
    return route?.script ?? domains.find(({ hostname }) => hostname === host)?.service;
  }

  /** Null if the request takes the way of a visitor's. An override needs two proxied names in the Worker's zone. */
  #originOf({ url, cf }: Request, { compatibility_flags: flags, isOnWorkersDev }: Script): string | null {
    const { records, domains, ignoresOverrides } = this.#state;
    const { hostname } = new URL(url);
    const recordOf = (host: string) =>
      records.find(
        ({ name, type }) =>
          /^(A+|CNAME)$/.test(type) && (name.startsWith("*.") ? host.endsWith(name.slice(1)) : name === host),
      );
    const own = recordOf(hostname);
    if (!own || isOnWorkersDev || flags.includes("global_fetch_strictly_public")) return null;
    const other = recordOf(String((cf as { resolveOverride?: string } | undefined)?.resolveOverride));
    const isValid = own.proxied && other?.proxied && !domains.some((domain) => domain.hostname === hostname);
    return (isValid && !ignoresOverrides ? other : own).content;
  }

  #send(request: Request, service?: string, origin: string | null = null): Promise<Response> {
    const { protocol, host, pathname, search } = new URL(request.url);
    const headers = new Headers(request.headers);
    headers.set(HOST, host);
    if (origin) headers.set(ORIGIN, origin);
    if (origin) headers.set("x-forwarded-proto", protocol.slice(0, -1));
    if (service) headers.set(BOUND, service);
    else headers.delete(BOUND);
    return fetch(new Request(`http://127.0.0.1:${this.port}${pathname}${search}`, request as RequestInit), {
      headers,
      redirect: "manual",
    });
  }

  /** Stores nothing. It only reports the cache's status, and asks for the whole file if the request is eligible. */
  async #sendPastCache(request: Request): Promise<Response> {
    const { url, headers, cf } = request;
    const level = (cf as { cacheLevel?: unknown } | undefined)?.cacheLevel;
    const isCached = isEligible(url, headers.has("pragma"), level, this.#state.facts);
    const answer = await this.#send(isCached ? new Request(url) : request);
    const marked = new Response(answer.body, answer);
    marked.headers.set("cf-cache-status", isCached ? "MISS" : "DYNAMIC");
    return marked;
  }

  async #restart(name: string): Promise<void> {
    const before = this.#running.get(name);
    this.#running.delete(name);
    await before?.runtime.dispose();
    const script = this.#state.scripts.get(name);
    if (!script) return;
    const runtime = new Miniflare(this.#optionsOf(name, script));
    this.#running.set(name, { runtime, port: Number((await runtime.ready).port) });
  }

  /** Each script has a runtime of its own. A binding to a named entrypoint therefore needs a relay in its target's runtime. */
  #relaysTo(target: string) {
    return [...this.#state.scripts].flatMap(([caller, { bindings, compatibility_date }]) =>
      bindings
        .filter(({ service, entrypoint }) => service === target && entrypoint)
        .map((binding) => ({
          name: relayOf(caller, binding),
          modules: true,
          script: RELAY,
          compatibilityDate: compatibility_date,
          serviceBindings: {
            TARGET: { name: target, entrypoint: String(binding.entrypoint), props: binding.props ?? {} },
          },
        })),
    );
  }

  #optionsOf(name: string, script: Script): ReturnType<typeof convertV4MiniflareOptions> {
    const bound = <T>(types: RegExp, value: (binding: Binding) => T): Record<string, T> =>
      Object.fromEntries(
        script.bindings.filter(({ type }) => types.test(type)).map((each) => [each.name, value(each)]),
      );
    const worker: V4WorkerOptions = {
      name,
      modulesRoot: this.#directory,
      modules: script.modules
        .filter(({ type }) => !type.includes("source-map"))
        .map(({ name, type, text }) => ({
          type: type.includes("javascript") ? "ESModule" : "Text",
          path: join(this.#directory, name),
          contents: text,
        })),
      compatibilityDate: script.compatibility_date,
      compatibilityFlags: script.compatibility_flags,
      bindings: bound(/_text$/, ({ text = "" }) => text),
      durableObjects: bound(/^durable_object/, ({ class_name = "" }) => ({
        className: class_name,
        useSQLite: true,
      })),
      kvNamespaces: bound(/^kv_/, ({ namespace_id = "" }) => namespace_id),
      serviceBindings: {
        ...bound(/^assets$/, () => () => new Response(null, { status: 404 })),
        ...bound(/^service$/, (binding) => (request: Request) => {
          if (binding.entrypoint) request.headers.set("mf-route-override", relayOf(name, binding));
          return this.#send(request, binding.service);
        }),
      },
      ratelimits: bound(/^ratelimit$/, ({ namespace_id = "", simple = { limit: 0, period: 10 } }) => ({
        namespace_id,
        simple,
      })),
      // A script's only way out.
      outboundService: (request) => this.#send(request, undefined, this.#originOf(request, script)),
    };
    const workers = this.#state.facts.scripts.test(name) ? this.#followingFacts(worker, name, script) : [worker];
    return convertV4MiniflareOptions({
      workers: [...workers, ...this.#relaysTo(name)],
      resourcePersistencePath: join(this.#directory, name),
      host: "127.0.0.1",
      cf: false,
      handleStructuredLogs: ignore,
    });
  }

  /** Returns the script inside a wrapper, and the further isolates that serve its bindings. */
  #followingFacts(worker: V4WorkerOptions, name: string, { bindings, modules }: Script): V4WorkerOptions[] {
    const { facts } = this.#state;
    const services = bindings.flatMap((binding) => (binding.service ? binding.name : []));
    const classes = bindings.flatMap(({ class_name }) => class_name ?? []);
    const contents = wrapperOf(modules[0]?.name ?? "", services, classes, facts);
    const meter = ({ url }: Request): Response => {
      const [, object = "", method = ""] = new URL(url).pathname.split("/");
      facts.objectCalls.push({ script: name, object, method, at: facts.now });
      return new Response();
    };
    const wrapped = {
      ...worker,
      modules: [
        { type: "ESModule", path: join(this.#directory, "wrapper.mjs"), contents },
        ...(worker.modules as object[]),
      ],
      serviceBindings: { ...worker.serviceBindings, [METER]: meter },
      outboundService: (request: Request) => this.#sendPastCache(request),
    } as V4WorkerOptions;
    // A class of objects belongs to one Worker of a runtime.
    const isolates = Array.from({ length: classes.length > 0 ? 0 : ISOLATE_POOL }, (_, index) => ({
      ...wrapped,
      name: isolateOf(name, index),
      cacheAPI: facts.hasCacheBehindBinding,
    }));
    return [wrapped, ...isolates];
  }
}
