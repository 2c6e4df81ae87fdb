/** Opens WebSockets on Node, where they can send headers and need not keep the process alive. */
import { viaProxy } from "./forward-proxy.ts";
import { USER_AGENT } from "./user-agent.ts";

const HANDSHAKE_TIMEOUT_MS = 3_000;
/** Node publishes each outgoing request here, with its TCP socket. `WebSocket` itself has no `unref`. */
const REQUESTS_CHANNEL = "undici:client:sendHeaders";

interface Unreferable {
  ref(): void;
  unref(): void;
}

export interface Connection {
  readonly socket: WebSocket;
  /** The underlying TCP socket. Its `ref` and `unref` control whether the connection keeps the process alive. */
  readonly tcp: Unreferable & { destroy(): void };
}

interface Channels {
  subscribe(name: string, listener: (message: never) => void): void;
  unsubscribe(name: string, listener: (message: never) => void): void;
}

/** The Node globals that we use. They are declared here, because the client must also compile without Node's types. */
const node = globalThis as unknown as {
  readonly process?: {
    getBuiltinModule?(name: "node:diagnostics_channel"): Channels;
  };
  readonly WebSocket: new (url: string, init: { headers: Record<string, string> }) => WebSocket;
  readonly setImmediate: (task: () => void) => void;
};

/**
 * Whether sessions can be used. False outside Node, and if the program has replaced `fetch` and so expects
 * to see every request.
 */
export function canOpenSockets(): boolean {
  const isNodeFetch = Function.prototype.toString.call(fetch).includes("internal/deps/undici");
  return isNodeFetch && typeof node.WebSocket === "function" && node.process?.getBuiltinModule !== undefined;
}

/** Runs the task after all I/O of the current turn of the event loop. Bound early, because tests may fake timers. */
export const afterThisTurn: (task: () => void) => void = node.setImmediate;

export function unref<Timer>(timer: Timer): Timer {
  (timer as Partial<Unreferable>).unref?.();
  return timer;
}

/**
 * Opens a WebSocket. Returns null if the upgrade fails. Neither the handshake nor the connection keeps the process
 * alive.
 */
export async function openSocket(url: string, authorization: string | undefined): Promise<Connection | null> {
  const channels = node.process?.getBuiltinModule?.("node:diagnostics_channel");
  const id = crypto.randomUUID();
  let tcp: Connection["tcp"] | undefined;
  const findTcp = (request: { readonly headers: string; readonly socket: Connection["tcp"] }): void => {
    if (!request.headers.includes(id)) return;
    tcp = request.socket;
    afterThisTurn(() => request.socket.unref());
  };
  let timer: ReturnType<typeof setTimeout> | undefined;
  channels?.subscribe(REQUESTS_CHANNEL, findTcp);
  try {
    const headers = { "user-agent": USER_AGENT, "x-request-id": id, ...(authorization && { authorization }) };
    const socket = new node.WebSocket(url.replace(/^http/i, "ws"), { headers, ...viaProxy(url) });
    const isOpen = await new Promise<boolean>((resolve) => {
      timer = unref(setTimeout(() => resolve(false), HANDSHAKE_TIMEOUT_MS));
      socket.addEventListener("open", () => resolve(true));
      socket.addEventListener("error", () => resolve(false));
    });
    if (isOpen && tcp) return { socket, tcp };
    socket.close();
    return null;
  } catch {
    // A replaced `WebSocket` class may reject Node's options.
    return null;
  } finally {
    clearTimeout(timer);
    channels?.unsubscribe(REQUESTS_CHANNEL, findTcp);
  }
}
