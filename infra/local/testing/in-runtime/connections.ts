/** Connections to regions, and their interruption. */
import { env } from "cloudflare:workers";
import { bindingTo, type Setup } from "../controls.ts";

/** Cloudflare's statuses for a connection that was refused, and for one that broke after the request was sent. */
export const REFUSED = 521;
const BROKEN = 520;
/** Each request polls for faults, because the runtime forbids one request to close the streams of another. */
const POLL_MS = 50;

/** Tells a fault from a service's response with the same status. */
const FAULT = "x-mpreg-testing-fault";

export const isFailure = (response: Response): boolean => response.headers.has(FAULT);

export function failure(status: number, detail: string): Response {
  return Response.json({ detail }, { status, headers: { [FAULT]: "1" } });
}

type Around = (request: Request, send: () => Promise<Response>) => Promise<Response>;

/** Passes this isolate's requests for a region through `around`, and then to that region's binding if there is one. */
export function interceptFetch(regions: Setup["regions"], around: Around = (_, send) => send()): void {
  const direct = globalThis.fetch;
  globalThis.fetch = (async (input: Request | string | URL, init?: RequestInit) => {
    const url = input instanceof Request ? input.url : String(input);
    const region = Object.keys(regions).find((id) => url.startsWith(`${regions[id]}/`));
    if (region === undefined) return direct(input, init);
    const request = new Request(input, init);
    const binding = Reflect.get(env, bindingTo(region)) as Fetcher | undefined;
    return around(request, () => binding?.fetch(request) ?? direct(request));
  }) as typeof fetch;
}

/** Ends the wait for a response, its WebSocket or its stream of events as soon as `isBroken` holds. */
export async function breakable(answer: Response | Promise<Response>, isBroken: () => boolean): Promise<Response> {
  const broken = Promise.withResolvers<null>();
  const response = await Promise.race([answer, broken.promise]).finally(when(isBroken, () => broken.resolve(null)));
  if (response === null || isBroken()) return failure(BROKEN, "the test has broken this connection");
  const { status, headers, body, webSocket } = response;
  if (webSocket) return new Response(null, { status, headers, webSocket: relayed(webSocket, isBroken) });
  if (!body || !headers.get("content-type")?.startsWith("text/event-stream")) return response;
  return new Response(truncated(body, isBroken), response);
}

/** Returns the function that stops polling. */
function when(holds: () => boolean, act: () => void): () => void {
  const stop = (): void => clearInterval(timer);
  const timer = setInterval(() => {
    if (!holds()) return;
    stop();
    act();
  }, POLL_MS);
  return stop;
}

function truncated(body: ReadableStream, isBroken: () => boolean): ReadableStream {
  const { readable, writable } = new IdentityTransformStream();
  const broken = new AbortController();
  void body
    .pipeTo(writable, { signal: broken.signal, preventAbort: true })
    .finally(when(isBroken, () => broken.abort()))
    .catch(() => writable.close())
    .catch(() => undefined);
  return readable;
}

function relayed(inner: WebSocket, isBroken: () => boolean): WebSocket {
  const { 0: client, 1: outer } = new WebSocketPair();
  const close = (code = 1011, reason = "connection lost"): void => {
    stop();
    // These two codes report the absence of a code, and cannot be sent (RFC 6455 §7.4.1).
    const sendable = { 1005: 1000, 1006: 1011 }[code] ?? code;
    for (const socket of [inner, outer]) if (socket.readyState === WebSocket.OPEN) socket.close(sendable, reason);
  };
  const stop = when(isBroken, close);
  const forward = (from: WebSocket, to: WebSocket): void => {
    from.binaryType = "arraybuffer";
    from.accept();
    from.addEventListener("message", ({ data }) => {
      if (!isBroken() && to.readyState === WebSocket.OPEN) to.send(data);
    });
    from.addEventListener("close", ({ code, reason }) => close(code, reason));
    from.addEventListener("error", () => close());
  };
  forward(inner, outer);
  forward(outer, inner);
  return client;
}
