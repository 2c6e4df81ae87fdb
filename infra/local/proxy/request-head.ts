/** Normalises requests that common clients send but workerd rejects. Other requests pass unchanged. */

/**
 * Bytes that workerd rejects in a URL. Browsers percent-encode them, but curl sends them as typed. Encoding byte by
 * byte works for both UTF-8 and Latin-1.
 */
const UNESCAPED = /["<>`\x80-\xff]/g;

export function acceptable(head: Buffer): Buffer {
  return withHost(withEscapes(head));
}

function withEscapes(head: Buffer): Buffer {
  const end = head.indexOf("\r\n");
  const line = head.toString("latin1", 0, end);
  const escaped = line.replace(UNESCAPED, (byte) => `%${byte.charCodeAt(0).toString(16).toUpperCase()}`);
  return escaped === line ? head : Buffer.concat([Buffer.from(escaped, "latin1"), head.subarray(end)]);
}

/** Adds a `Host` header, which workerd requires and HTTP/1.0 clients may omit. */
function withHost(head: Buffer): Buffer {
  const line = head.indexOf("\r\n") + 2;
  if (!head.toString("latin1", line - 10, line).startsWith("HTTP/1.0")) return head;
  if (/\r\nhost:/i.test(head.toString("latin1"))) return head;
  return Buffer.concat([head.subarray(0, line), Buffer.from("Host: localhost\r\n"), head.subarray(line)]);
}
