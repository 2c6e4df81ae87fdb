/** Addresses accepted without a scheme. A single word needs a port, because it is otherwise probably a mistake. */
const BARE_ADDRESS = /^(localhost|[a-z\d-]+(\.[a-z\d-]+)+|(\[[\da-f:.]+\]|[a-z\d.-]*[a-z\d]):\d+)([/?#]|$)/i;

/** Adds the scheme to an address that a user has typed without one. Returns null if the text is no address. */
export function withScheme(typed: string): string | null {
  if (/^[a-z][a-z\d+.-]*:\/\//i.test(typed)) return typed;
  return BARE_ADDRESS.test(typed) ? `${schemeFor(typed)}://${typed}` : null;
}

/** Public host names default to HTTPS, because tokens are sent to them. */
function schemeFor(typed: string): "http" | "https" {
  const [, host = "", port] = /^(\[[^\]]*\]|[^:/?#]*)(:\d*)?/.exec(typed) ?? [];
  const isPublicName = /\.[a-z]{2,}$/i.test(host) && !/\.(local|localhost|internal|lan|test)$/i.test(host);
  return isPublicName && (port === undefined || port === ":443") ? "https" : "http";
}
