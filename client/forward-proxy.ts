/** Makes Node's `fetch` and `WebSocket` follow `HTTPS_PROXY`, `HTTP_PROXY` and `NO_PROXY`. Other runtimes do so themselves. */
import { ProxyError } from "./errors.ts";
import { bypassesProxy, isSecure } from "./no-proxy.ts";
import type { NodeSocket } from "./node-builtins.ts";
import { connectThrough, connectToProxy, proxyHeaders, refusalAdvice } from "./proxy-socket.ts";

type Environment = Readonly<Record<string, string | undefined>>;

/** The interface through which Node's `fetch` and `WebSocket` send their requests. The library undici defines it. */
interface Dispatcher {
  dispatch(request: Dispatched, handler: object): boolean;
  compose?(wrap: (dispatch: Dispatcher["dispatch"]) => Dispatcher["dispatch"]): Dispatcher;
}

interface Dispatched {
  readonly origin: string | URL;
  readonly path: string;
  readonly headers: object;
  readonly upgrade?: string;
  readonly headersTimeout?: number;
  readonly bodyTimeout?: number;
}

type Connect = (
  server: { readonly protocol: string; readonly host: string },
  done: (error: unknown, socket: NodeSocket | null) => void,
) => void;
type AgentClass = new (options?: { readonly connect: Connect }) => Dispatcher;

const GLOBAL_DISPATCHER = Symbol.for("undici.globalDispatcher.2");
const node = globalThis as { readonly process?: { readonly env?: Environment }; readonly [key: symbol]: unknown };

/** The proxy for a URL, or null for a direct connection. Throws `ProxyError` if its variable is invalid. */
export function proxyFor(url: string | URL, env: Environment = node.process?.env ?? {}): URL | null {
  const target = new URL(url);
  const name = isSecure(target) ? "HTTPS_PROXY" : "HTTP_PROXY";
  const read = (variable: string): string => (env[variable.toLowerCase()] || env[variable] || "").trim();
  return read(name) === "" || bypassesProxy(target, read("NO_PROXY")) ? null : parseProxy(read(name), name);
}

/** `source` names the setting in an error. The text itself may contain a password. */
export function parseProxy(text: string, source: string): URL {
  const written = text.includes("://") ? text : `http://${text}`;
  if (/^socks/i.test(written)) throw new ProxyError(`${source} names a SOCKS proxy. Only HTTP proxies are supported`);
  // An unescaped `/`, `?` or `#` in a password would make the user name the host.
  if (/^https?:\/\/[^/?#]+\/?$/i.test(written) && URL.canParse(written)) return new URL(written);
  throw new ProxyError(`${source} is not a URL such as http://proxy:3128. Percent-encode the symbols in a password`);
}

/** The options to add to those of `fetch` or `WebSocket` for this URL. */
export function viaProxy(url: string | URL): { readonly dispatcher?: never } {
  const Agent = defaultAgentClass();
  if (Agent === null || proxyFor(url) === null) return {};
  dispatcher ??= dispatcherOf(Agent);
  return { dispatcher: dispatcher as never };
}

let dispatcher: Dispatcher | undefined;

/** Like `viaProxy`, and lifts the 5 minutes after which Node ends a request without a response, or a body that pauses. */
export function withoutNodeTimeouts(url: string | URL): { readonly dispatcher?: never } {
  if (defaultAgentClass() === null) return {};
  const usual = (viaProxy(url).dispatcher ?? node[GLOBAL_DISPATCHER]) as Dispatcher;
  const patient = usual.compose?.(
    (dispatch) => (request, handler) => dispatch({ ...request, headersTimeout: 0, bodyTimeout: 0 }, handler),
  );
  return { dispatcher: (patient ?? usual) as never };
}

/**
 * Node has undici built in without exporting it, and the client has no dependencies. So the class comes from the default
 * dispatcher. Returns null outside Node, and if the program has installed another kind, such as its own proxy or a mock.
 */
function defaultAgentClass(): AgentClass | null {
  // Node creates the dispatcher when one of these classes is first used.
  void new Headers();
  const installed = node[GLOBAL_DISPATCHER];
  return installed?.constructor.name === "Agent" ? (installed.constructor as AgentClass) : null;
}

function dispatcherOf(Agent: AgentClass): Dispatcher {
  const agentWith = (open: (proxy: URL, target: URL) => Promise<NodeSocket>): Dispatcher =>
    new Agent({
      connect({ protocol, host }, done) {
        const target = new URL(`${protocol}//${host}`);
        open(proxyFor(target) as URL, target).then(
          (socket) => done(null, socket),
          (error: unknown) => done(error, null),
        );
      },
    });
  const connected = agentWith(connectThrough);
  const forwarded = agentWith(connectToProxy);
  return new (class extends Agent {
    override dispatch(request: Dispatched, handler: object): boolean {
      const target = new URL(request.origin);
      // A redirect may lead to a host that needs no proxy.
      const proxy = proxyFor(target);
      if (proxy === null) return super.dispatch(request, handler);
      if (needsConnect(target, Boolean(request.upgrade))) return connected.dispatch(request, handler);
      const headers = { ...request.headers, ...proxyHeaders(proxy) };
      return forwarded.dispatch({ ...request, path: `${target.origin}${request.path}`, headers }, handler);
    }
  })();
}

/** Plain requests go to the proxy with their whole URL (RFC 9112 §3.2.2), because most allow `CONNECT` only to port 443. */
export function needsConnect(target: URL, isUpgrade: boolean): boolean {
  return isUpgrade || isSecure(target);
}

/**
 * Explains a response that did not come from an edge. Returns null if a forward proxy cannot have written it. A proxy
 * refuses a plain request with an error page, which looks like a response of the server.
 */
export function proxyPageHint(url: string | URL, status: number): string | null {
  const proxy = proxyFor(url);
  if (proxy === null || status < 400 || needsConnect(new URL(url), false)) return null;
  return `The page may come from the forward proxy ${proxy.host}. ${refusalAdvice(status)}`;
}
