/** The headers that the agent sends to an endpoint, and those that it passes back. */
import { isUtf8 } from "node:buffer";
import type { OriginOptions } from "../../../infra/base/http/connect.ts";
import type { HeaderList } from "../../../infra/base/http/header-list.ts";
import type { AnswerHead } from "../../../infra/base/http/messages.ts";
import type { RequestHead, ResponseHead } from "../protocol/protocol.ts";
import { listOf, pairsOf } from "./tunnel-streams.ts";

export interface Endpoint {
  readonly url: URL;
  /** Replaces the private origin in redirects. */
  readonly alias: string;
  /** Logs why a request has failed. The reason may name the private address, so it stays in the agent. */
  readonly report: (reason: string) => void;
}

export function originOptions({ servername, ca }: RequestHead, { url }: Endpoint): OriginOptions {
  return { url: url.origin, servername, ca };
}

export function requestHeaders({ headers, host, verbatim }: RequestHead, { url }: Endpoint): HeaderList {
  const sent = listOf([["Host", host ?? url.host], ...headers], !verbatim);
  sent.delete("host", 1);
  if (!/^\d+$/.test(sent.get("content-length") ?? "0")) throw new TypeError("Content-Length is not a number");
  if (verbatim) return sent;
  sent.deleteHopByHop();
  // The body is on its way whether the application expects it or not.
  sent.delete("expect");
  return sent;
}

export function responseHead(
  { status, reason, headers }: AnswerHead,
  asked: RequestHead,
  endpoint: Endpoint,
): ResponseHead {
  const location = status === 201 || (status >= 300 && status < 400) ? headers.get("location") : null;
  if (location !== null) headers.set("location", withoutAddress(location, asked.host, endpoint));
  if (asked.verbatim) return { status, reason, headers: pairsOf(headers) };
  headers.deleteHopByHop();
  headers.delete("trailer");
  return { status, headers: pairsOf(headers).map(([name, value]) => [name.toLowerCase(), asText(value)]) };
}

/** A Worker writes headers as UTF-8. */
function asText(bytes: string): string {
  const buffer = /[^\0-\x7f]/.test(bytes) ? Buffer.from(bytes, "latin1") : null;
  return buffer && isUtf8(buffer) ? buffer.toString() : bytes;
}

/** An application may redirect to its own address, or add its own port to the site's host, as nginx does. */
function withoutAddress(location: string, host: string | null, { url, alias }: Endpoint): string {
  const [, authority, rest] = /^(?:https?:)?\/\/([^/?#]*)(.*)$/is.exec(location) ?? [];
  if (authority === undefined || authority === host) return location;
  const withOwnPort = url.port && host ? `${host.replace(/:\d+$/, "")}:${url.port}` : null;
  return [url.host, withOwnPort].includes(authority.toLowerCase()) ? `${alias}${rest}` : location;
}
