/** Maps errors of Node's `fetch` to health check faults. */
import type { CheckFault } from "../../hub-core/base/checks/outcome.ts";

const FAULTS: Readonly<Record<string, CheckFault>> = {
  ECONNREFUSED: "not_listening",
  ENOTFOUND: "host_unknown",
  EAI_AGAIN: "host_unknown",
  ECONNRESET: "no_answer",
  UND_ERR_SOCKET: "no_answer",
  ERR_SSL_WRONG_VERSION_NUMBER: "tls_missing",
  CERT_HAS_EXPIRED: "certificate_expired",
  ERR_TLS_CERT_ALTNAME_INVALID: "certificate_of_other",
  DEPTH_ZERO_SELF_SIGNED_CERT: "certificate_untrusted",
  SELF_SIGNED_CERT_IN_CHAIN: "certificate_untrusted",
  UNABLE_TO_GET_ISSUER_CERT: "certificate_untrusted",
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: "certificate_untrusted",
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: "certificate_untrusted",
};

/** Returns null if the error is not a connection error. */
export function fetchFault(error: unknown): CheckFault | null {
  return socketFault(error instanceof Error ? error.cause : null);
}

export function socketFault(cause: unknown): CheckFault | null {
  if (!(cause instanceof Error && "code" in cause)) return null;
  const code = String(cause.code);
  // Some versions of Node leave the code of a parser error undefined.
  if (code.startsWith("HPE_") || cause.name === "HTTPParserError") return "not_http";
  // `node:https` reports a failed handshake as a failed write.
  if (code === "EPROTO")
    return /wrong version number|packet length too long/.test(cause.message) ? "tls_missing" : "tls_failed";
  return FAULTS[code] ?? (code.startsWith("ERR_SSL_") ? "tls_failed" : "failed");
}
