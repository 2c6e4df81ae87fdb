/** The SMTP server that a receiver's URL names. */
export interface MailServer {
  /** An IPv6 address has its brackets. */
  readonly host: string;
  readonly port: number;
  readonly tls: "direct" | "starttls" | "off";
  readonly login: { readonly user: string; readonly pass: string } | null;
}

/** The host follows the last `@`, so that an address as the user and a password with `/` or `#` need no escaping. */
const SMTP_URL = /^smtp(s?):\/\/(?:([^:]*):(.*)@)?([^\s@:/?#]+|\[[\da-f:.]+\])(?::(\d+))?\/?(\?tls=off)?$/i;
const DIRECT_TLS_PORT = 465;
const SUBMISSION_PORT = 587;

/** Null if the URL is malformed, or would send a password without TLS. */
export function mailServerOf(url: string): MailServer | null {
  const [, secure, user, pass = "", name = "", written, off] = SMTP_URL.exec(url.trim()) ?? [];
  const host = URL.canParse(`http://${name}`) && new URL(`http://${name}`).hostname;
  const port = Number(written ?? (secure ? DIRECT_TLS_PORT : SUBMISSION_PORT));
  if (!host || port < 1 || port > 65_535 || (off && (user || secure))) return null;
  // These two ports have one meaning each (RFC 8314), whichever scheme was written.
  const isDirect = port === DIRECT_TLS_PORT || (secure && port !== SUBMISSION_PORT);
  return {
    host,
    port,
    tls: off ? "off" : isDirect ? "direct" : "starttls",
    login: user ? { user: decoded(user), pass: decoded(pass) } : null,
  };
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}
