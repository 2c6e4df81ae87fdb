/** Makes the response of `fetch` or of a binding fit for middleware, which sets headers and passes the response on. */
import { IS_WORKER } from "./runtime.ts";

/** Node cancels an unread body when it collects the response that `fetch` has made for it. */
const originals = new WeakMap<object, Response>();

export function changeable(response: Response): Response {
  const { status, url, redirected } = response;
  // `Response` refuses other statuses, such as the 0 of a browser's opaque redirect.
  const isValid = (status >= 200 && status < 600) || status === 101;
  // In a Worker, the exception of that test costs more than the copy.
  if (!isValid || !(IS_WORKER || isFrozen(response.headers))) return response;
  // Browsers give a 204 an empty body, but refuse to construct such a response.
  const body = [204, 205, 304].includes(status) ? null : response.body;
  // workerd copies the WebSocket too, and sends a compressed body as it has arrived.
  const copy = new Response(body, response);
  if (body) originals.set(body, response);
  if (body && !IS_WORKER && isDecoded(copy.headers.get("content-encoding"))) {
    copy.headers.delete("content-encoding");
    copy.headers.delete("content-length");
  }
  return Object.defineProperties(copy, { url: { value: url }, redirected: { value: redirected } });
}

/** True for headers that the runtime has received. A program's own `fetch`, or a binding of Miniflare, may return others. */
export function isFrozen(headers: Headers): boolean {
  try {
    headers.delete("x-mpreg-absent");
    return false;
  } catch {
    return true;
  }
}

/** `fetch` decodes a body if it knows all its codings, but keeps the headers of the encoded one. */
function isDecoded(codings: string | null): boolean {
  const { process } = globalThis as { process?: { versions?: { undici?: string } } };
  // Node's `fetch` knows zstd since undici 7.11.
  const lacksZstd = /^([0-6]|7\.(\d|10))\./.test(process?.versions?.undici ?? "");
  const known = ["gzip", "x-gzip", "deflate", "br", ...(lacksZstd ? [] : ["zstd"])];
  return codings?.split(",").every((coding) => known.includes(coding.trim().toLowerCase())) ?? false;
}
