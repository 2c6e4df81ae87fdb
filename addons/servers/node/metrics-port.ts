/**
 * Serves metrics on a separate port. On loopback it needs no token and adds its own. On other addresses it forwards the
 * caller's token.
 */

import type { IncomingMessage, ServerResponse } from "node:http";
import { reasonOf } from "../../../client/errors.ts";
import { USER_AGENT } from "../../../client/user-agent.ts";
import { isLoopback } from "../../../hub-core/base/config/index.ts";
import { createLimitedServer } from "../../../infra/base/http/limited-server.ts";

export interface MetricsPort {
  readonly host: string;
  readonly port: number;
  /** Base URL of the node. */
  readonly upstream: string;
  readonly viewerToken: () => Promise<string>;
}

const TIMEOUT_MS = 10_000;

/** Resolves to a function that closes the server. */
export async function serveMetrics(options: MetricsPort): Promise<() => void> {
  const server = createLimitedServer((request, response) => void answer(request, response, options));
  await new Promise<void>((resolve, reject) => {
    server.once("error", reject);
    server.listen(options.port, bindAddress(options.host), () => resolve());
  });
  return () => {
    server.close();
    server.closeAllConnections();
  };
}

/** Converts `listen_host` to the form that Node's `listen` expects. */
export function bindAddress(host: string): string | undefined {
  return host === "*" ? undefined : host.replace(/^\[|\]$/g, "");
}

async function answer(request: IncomingMessage, response: ServerResponse, options: MetricsPort): Promise<void> {
  const path = request.url?.split("?", 1)[0];
  if (request.method !== "GET" || path !== "/metrics")
    return send(response, 404, "GET /metrics is all there is here\n");
  try {
    // The node's own address must not be reached through a forward proxy.
    const answered = await fetch(`${options.upstream}/metrics`, {
      headers: { "user-agent": USER_AGENT, ...(await authorization(request, options)) },
      signal: AbortSignal.timeout(TIMEOUT_MS),
    });
    const type = answered.headers.get("content-type") ?? "text/plain";
    send(response, answered.status, await answered.text(), type);
  } catch (error) {
    send(response, 502, `the node does not answer: ${reasonOf(error)}\n`);
  }
}

async function authorization(request: IncomingMessage, options: MetricsPort): Promise<Record<string, string>> {
  const own = request.headers.authorization;
  if (own !== undefined) return { authorization: own };
  return isLoopback(options.host) ? { authorization: `Bearer ${await options.viewerToken()}` } : {};
}

function send(response: ServerResponse, status: number, text: string, type = "text/plain"): void {
  response.writeHead(status, { "content-type": type, "content-length": Buffer.byteLength(text) }).end(text);
}
