/** A node's HTTP client for hubs. It avoids `fetch`, which cannot be given a custom certificate authority. */
import { type IncomingMessage, request as plainRequest } from "node:http";
import { request as secureRequest } from "node:https";
import { text } from "node:stream/consumers";
import { createSecureContext, rootCertificates } from "node:tls";
import { USER_AGENT } from "../../../client/user-agent.ts";
import { checkProblem } from "../../../hub-core/base/checks/outcome.ts";
import { fetchFault } from "../../../infra/base/fetch-fault.ts";
import type { Role } from "../../../infra/base/runtime/tokens.ts";

/** A GET, or a POST if there is a body. The message of an error is written for operators. */
export type HubApi = <T>(base: string, path: string, body?: object) => Promise<T>;

const TIMEOUT_MS = 3_000;

/** `isMesh` trusts no public authority, because a seed can be the address of a removed server, which has a new tenant. */
export function hubApi(
  tokenFor: (role: Role) => Promise<string>,
  authorities: readonly string[],
  isMesh = false,
): HubApi {
  // The hub does not trust NODE_EXTRA_CA_CERTS, so accepting those here would hide why it cannot link.
  const ca = [...(isMesh ? [] : rootCertificates), ...authorities];
  const trust = authorities.length > 0 && { secureContext: createSecureContext({ ca }) };
  return async <T>(base: string, path: string, body?: object): Promise<T> => {
    const authorization = `Bearer ${await tokenFor(body ? "admin" : "viewer")}`;
    const options = {
      method: body ? "POST" : "GET",
      headers: { "user-agent": USER_AGENT, authorization, "content-type": "application/json" },
      signal: AbortSignal.timeout(TIMEOUT_MS),
      agent: false,
      ...trust,
    };
    const send = base.startsWith("https:") ? secureRequest : plainRequest;
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      send(`${base}${path}`, options, resolve)
        .on("error", (error) => reject(new Error(connectionProblem(error, base, isMesh))))
        .end(JSON.stringify(body));
    });
    return answerOf(response.statusCode ?? 0, await text(response), base, path) as T;
  };
}

function answerOf(status: number, body: string, base: string, path: string): unknown {
  if (status === 401 || status === 403)
    throw new Error(`${base} refuses this node's token. Give all nodes the same JWT_SECRET_KEY and issuer`);
  // An unhealthy hub answers 503, but the body still identifies it.
  const isHealth = status === 503 && path.endsWith("/health");
  if (status >= 300 && !isHealth) throw new Error(`${base}${path} answers HTTP ${status}`);
  try {
    return JSON.parse(body);
  } catch {
    throw new Error(`${base} does not answer with JSON, so it is not a hub`);
  }
}

function connectionProblem(error: NodeJS.ErrnoException, base: string, isMesh: boolean): string {
  if (error.name === "AbortError") return `${base} does not answer within ${TIMEOUT_MS / 1_000} s. Check the firewall`;
  const fault = error.code === "EPROTO" ? "tls_missing" : (fetchFault(new Error("", { cause: error })) ?? "failed");
  const problem = checkProblem({ kind: "refused", fault }, base, TIMEOUT_MS) as string;
  if (fault === "certificate_untrusted" && isMesh)
    return `${base} has another signing secret, or is not one of these servers`;
  if (fault === "certificate_untrusted") return `${problem}. Add its authority to security.ca_file`;
  if (fault === "failed") return `${problem} (${error.message})`;
  const mayBeTls = base.startsWith("http:") && (fault === "no_answer" || fault === "not_http");
  return mayBeTls ? `${problem}. If it serves TLS, use https://` : problem;
}
