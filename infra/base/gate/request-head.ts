/** Prepares the head of a request for workerd. Apart from these changes, a request passes byte for byte. */
import type { GateNote } from "../../../hub-core/base/load/gate-note.ts";
import { CF_HEADER, SCHEME_HEADER } from "../../../hub-core/sites/site-hosts.ts";
import type { Head } from "../http/message-reader.ts";

/**
 * Bytes that workerd rejects in a URL. Browsers percent-encode them, but curl sends them as typed. Encoding byte by
 * byte works for both UTF-8 and Latin-1.
 */
const UNESCAPED = /["<>`\x80-\xff]/g;
/** workerd believes these headers, so no client may set them. */
const TRUSTED = new RegExp(`\\r\\n(${CF_HEADER}|${SCHEME_HEADER}):[^\\r]*`, "gi");

/** The facts about a connection that workerd would know without the gate. */
export interface Client {
  readonly address: string;
  readonly isSecure: boolean;
}

export function forRuntime({ method, target, text, headers, isHttp10 }: Head, client: Client, note?: GateNote): string {
  const escaped = target.replace(UNESCAPED, (byte) => `%${byte.charCodeAt(0).toString(16).toUpperCase()}`);
  const rest = text.slice(method.length + 1 + target.length, -2);
  const own = headers.has(CF_HEADER) || headers.has(SCHEME_HEADER) ? rest.replace(TRUSTED, "") : rest;
  // workerd requires this header, and HTTP/1.0 clients may omit it.
  const host = isHttp10 && !headers.has("host") ? "Host: localhost\r\n" : "";
  const scheme = client.isSecure ? `${SCHEME_HEADER}: https\r\n` : "";
  // An IP address needs no escaping.
  const cf = note ? JSON.stringify({ clientIp: client.address, ...note }) : `{"clientIp":"${client.address}"}`;
  return `${method} ${escaped}${own}${host}${scheme}${CF_HEADER}: ${cf}\r\n\r\n`;
}
