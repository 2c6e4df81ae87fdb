/** The headers that the agent sends to an endpoint, and those that it passes back. */
import { isUtf8 } from "node:buffer";
import { isIP } from "node:net";
import { addressOf } from "../../../hub-core/base/network/endpoint-address.ts";
import type { DurationMs } from "../../../hub-core/base/types.ts";
import { HOP_BY_HOP } from "../../../lib/proxy/upstream-request.ts";
import type { HeaderList, RequestHead, ResponseHead } from "../../../lib/tunnel/protocol.ts";

export interface Endpoint {
  readonly url: URL;
  /** Replaces the private origin in redirects. */
  readonly alias: string;
}

export const CONNECT_WITHIN_MS: DurationMs = 3_000;

/** The body is on its way whether the application expects it or not. */
const NOT_SENT: ReadonlySet<string> = new Set([...HOP_BY_HOP, "host", "expect"]);
const NOT_RETURNED: ReadonlySet<string> = new Set(HOP_BY_HOP);
const BEYOND_ASCII = /[^\0-\x7f]/;

/** Node writes each character of a header as one byte, whereas a Worker reads and writes headers as UTF-8. */
const asBytes = (text: string): string => (BEYOND_ASCII.test(text) ? Buffer.from(text).toString("latin1") : text);

function asText(bytes: string): string {
  const buffer = BEYOND_ASCII.test(bytes) ? Buffer.from(bytes, "latin1") : null;
  return buffer && isUtf8(buffer) ? buffer.toString() : bytes;
}

export function requestHeaders({ headers, host }: RequestHead, { url }: Endpoint): Record<string, string> {
  const sent: Record<string, string> = { host: host ?? url.host };
  for (const [name, value] of headers) if (!NOT_SENT.has(name)) sent[name] = asBytes(value);
  return sent;
}

/** The certificate must be the endpoint's. Node would otherwise expect one for the name in `Host`. */
export function serverNameOf({ url }: Endpoint): string {
  const { host } = addressOf(url.href);
  return isIP(host) ? "" : host;
}

/** `raw` has names and values in turn, with one character for each byte. */
export function responseHead(
  status: number,
  raw: readonly string[],
  asked: RequestHead,
  endpoint: Endpoint,
): ResponseHead {
  const redirects = status === 201 || (status >= 300 && status < 400);
  const headers: HeaderList = [];
  for (let at = 0; at < raw.length; at += 2) {
    const name = (raw[at] as string).toLowerCase();
    const value = asText(raw[at + 1] as string);
    if (NOT_RETURNED.has(name)) continue;
    headers.push([name, redirects && name === "location" ? withoutAddress(value, asked.host, endpoint) : value]);
  }
  return { status, headers };
}

/** An application may redirect to its own address, or add its own port to the site's host, as nginx does. */
function withoutAddress(location: string, host: string | null, { url, alias }: Endpoint): string {
  const [, authority, rest] = /^(?:https?:)?\/\/([^/?#]*)(.*)$/is.exec(location) ?? [];
  if (authority === undefined || authority === host) return location;
  const withOwnPort = url.port && host ? `${host.replace(/:\d+$/, "")}:${url.port}` : null;
  return [url.host, withOwnPort].includes(authority.toLowerCase()) ? `${alias}${rest}` : location;
}
