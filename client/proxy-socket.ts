/** Opens connections to a forward proxy and through it. It runs only on Node. */
import { ProxyError } from "./errors.ts";
import { hostOf, isSecure, portOf } from "./no-proxy.ts";
import { builtin, type NodeSocket } from "./node-builtins.ts";

const CONNECT_WITHIN_MS = 10_000;
const KEEP_ALIVE_MS = 60_000;
const NOT_TLS = /^ERR_SSL_(WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG)$/;

export function credentialsWanted({ host, username }: URL): ProxyError {
  const reason = username ? "refuses the user name or password" : `needs credentials: use http://USER:PASSWORD@${host}`;
  return new ProxyError(`the forward proxy ${host} ${reason}`);
}

export function refusalAdvice(status: number): string {
  const remedy =
    status >= 500 ? "Check that the server runs at that address" : "Ask for that host and port to be allowed";
  return `${remedy}, or add an internal host to NO_PROXY`;
}

export function proxyHeaders({ username, password }: URL): Record<string, string> {
  if (username === "" && password === "") return {};
  // Unlike `decodeURIComponent`, this accepts a password with a bare percent sign.
  const bytes = new TextEncoder().encode(builtin("node:querystring").unescape(`${username}:${password}`));
  return { "proxy-authorization": `Basic ${btoa(String.fromCharCode(...bytes))}` };
}

export async function connectToProxy(proxy: URL): Promise<NodeSocket> {
  const address = { host: hostOf(proxy), port: portOf(proxy) };
  try {
    const socket = await (isSecure(proxy) ? secured(address) : ready(builtin("node:net").connect(address), "connect"));
    return socket.setNoDelay().setKeepAlive(true, KEEP_ALIVE_MS);
  } catch (error) {
    const { code, message } = error as Error & { readonly code?: string };
    // The name `HTTPS_PROXY` suggests `https://`, although few proxies speak TLS themselves.
    const reason = NOT_TLS.test(code ?? "") ? "it does not speak TLS. Begin its URL with http://" : (code ?? message);
    throw new ProxyError(`cannot connect to the forward proxy ${proxy.host}: ${reason}`);
  }
}

/** Connects to the server of `target` with `CONNECT` (RFC 9110 §9.3.6). The proxy resolves the name. */
export async function connectThrough(proxy: URL, target: URL, tlsOptions: object = {}): Promise<NodeSocket> {
  const socket = await connectToProxy(proxy);
  const authority = `${target.hostname}:${portOf(target)}`;
  const status = await inTime<number>(socket, (resolve, reject) => {
    const headers = { host: authority, connection: "keep-alive", ...proxyHeaders(proxy) };
    const request = builtin("node:http").request({
      method: "CONNECT",
      path: authority,
      headers,
      createConnection: () => socket,
    });
    request.once("connect", ({ statusCode }: { statusCode: number }) => resolve(statusCode)).once("error", reject);
    request.end();
  }).catch(({ message }: Error) => {
    throw new ProxyError(`the forward proxy ${proxy.host} does not connect to ${authority}: ${message}`);
  });
  if (status < 300) return isSecure(target) ? secured({ ...tlsOptions, host: hostOf(target), socket }) : socket;
  socket.destroy();
  if (status === 407) throw credentialsWanted(proxy);
  throw new ProxyError(`the forward proxy ${proxy.host} answers ${status} for ${authority}. ${refusalAdvice(status)}`);
}

function secured(options: {
  host: string;
  port?: number;
  socket?: NodeSocket;
  servername?: string;
}): Promise<NodeSocket> {
  // RFC 6066 §3 allows no IP address as a server name.
  const servername = options.servername || (builtin("node:net").isIP(options.host) ? undefined : options.host);
  return ready(builtin("node:tls").connect({ ...options, servername }), "secureConnect");
}

function ready(socket: NodeSocket, event: string): Promise<NodeSocket> {
  return inTime(socket, (resolve) => socket.once(event, () => resolve(socket)));
}

function inTime<T>(
  socket: NodeSocket,
  step: (resolve: (value: T) => void, reject: (error: Error) => void) => void,
): Promise<T> {
  const timer = setTimeout(() => socket.destroy(new Error("no answer in time")), CONNECT_WITHIN_MS);
  return new Promise<T>((resolve, reject) => {
    socket.once("error", reject);
    step(resolve, reject);
  }).finally(() => clearTimeout(timer));
}
