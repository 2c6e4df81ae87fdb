/**
 * Diagnoses a failed `fetch`. The runtime gives the same error for a refused connection, a broken connection and a
 * non-HTTP response, and reports bad certificates and unknown hosts as "internal error". To distinguish them, we open
 * another connection, send a TLS ClientHello and inspect the reply.
 */
import type { CheckFault } from "../../hub-core/base/checks/outcome.ts";
import type { DurationMs } from "../../hub-core/base/types.ts";
import { withDeadline } from "../../lib/deadline.ts";

/** `connect` from `cloudflare:sockets`, which has the same address restrictions as `fetch`. */
export type Connect = (address: string, options?: SocketOptions) => Socket;

type Greeted = "refused" | "tls" | "http" | "other" | "closed" | "silent";

/** Returns the cause of the failure, or null if nothing listens on the port. */
export async function faultOf(
  { url, error }: { readonly url: string; readonly error: unknown },
  connect: Connect,
  withinMs: DurationMs,
): Promise<CheckFault | null> {
  const { address, isSecure } = socketAddressOf(url);
  const greeted = await greet(connect, address, withinMs);
  switch (greeted) {
    case "refused":
      // The runtime reports a lost connection only if it reached the host.
      return isLostConnection(error) ? null : "not_reachable";
    case "tls":
      return isSecure ? "tls_failed" : "tls_expected";
    case "http":
      return isSecure ? "tls_missing" : "no_answer";
    case "other":
      return "not_http";
    case "closed":
      return "no_answer";
    case "silent":
      return "failed";
  }
}

/** The binding of a private network names the cause in its error, as RFC 9209 §2.3 does. */
export function faultInNetwork(error: unknown): CheckFault | null {
  const text = String(error);
  if (text.includes("connection_refused")) return null;
  if (text.includes("dns_error")) return "host_unknown";
  return text.includes("tls_") ? "tls_failed" : "failed";
}

export function socketAddressOf(url: string): { readonly address: string; readonly isSecure: boolean } {
  const { protocol, host, port } = new URL(url);
  const isSecure = protocol === "https:";
  return { address: port === "" ? `${host}:${isSecure ? 443 : 80}` : host, isSecure };
}

/** The Workers runtime marks connection errors as `retryable`. */
function isLostConnection(error: unknown): boolean {
  return error instanceof Error && "retryable" in error && error.retryable === true;
}

async function greet(connect: Connect, address: string, withinMs: DurationMs): Promise<Greeted> {
  const socket = connect(address);
  // Avoid an unhandled rejection: `closed` also rejects when the connection fails.
  socket.closed.catch(() => undefined);
  try {
    return await withDeadline(Math.max(1, withinMs), (signal) => Promise.race([firstReply(socket), ended(signal)]));
  } finally {
    socket.close().catch(() => undefined);
  }
}

async function firstReply(socket: Socket): Promise<Greeted> {
  try {
    await socket.opened;
  } catch {
    return "refused";
  }
  try {
    await socket.writable.getWriter().write(CLIENT_HELLO);
    const { value } = await socket.readable.getReader().read();
    return value ? protocolOf(value as Uint8Array) : "closed";
  } catch {
    return "closed";
  }
}

function ended(signal: AbortSignal): Promise<Greeted> {
  return new Promise((resolve) => signal.addEventListener("abort", () => resolve("silent")));
}

/** A TLS server answers any ClientHello with an alert or a handshake record (RFC 8446 §5.1). */
function protocolOf(bytes: Uint8Array): Greeted {
  const [type = 0, version = 0] = bytes;
  if ((type === ALERT || type === HANDSHAKE) && (version === 3 || bytes.length === 1)) return "tls";
  return new TextDecoder().decode(bytes.subarray(0, 5)) === "HTTP/" ? "http" : "other";
}

const ALERT = 21;
const HANDSHAKE = 22;
const RANDOM_BYTES = 32;

/** TLS 1.2 without extensions (RFC 5246 §7.4.1.2), three common cipher suites, no compression. */
const HELLO = [3, 3, ...new Array<number>(RANDOM_BYTES).fill(0), 0, 0, 6, 0xc0, 0x2f, 0xc0, 0x2b, 0, 0x2f, 1, 0];
const CLIENT_HELLO = Uint8Array.from([HANDSHAKE, 3, 1, 0, HELLO.length + 4, 1, 0, 0, HELLO.length, ...HELLO]);
