/** The endpoints behind a tunnel. A request names one by its position, so nobody else can choose an address. */
import { reasonOf } from "../../../client/errors.ts";
import { tunnelOrigin } from "../../../hub-core/base/network/endpoint-address.ts";
import type { RequestHead } from "../../../lib/tunnel/protocol.ts";
import { type Stream, spareWindow } from "../../../lib/tunnel/stream.ts";
import { connectorOf } from "../../http/connect.ts";
import type { AgentContext } from "../part.ts";
import { type Endpoint, originOptions } from "./endpoint.ts";
import { forwardRequest } from "./http.ts";
import { forwardWebSocket, type Redeem } from "./websocket.ts";

/** Visitors must not be able to flood the log. */
const REPORT_EVERY_MS = 1_000;

export class Application {
  readonly spare = spareWindow();
  readonly #endpoints: readonly Endpoint[];
  #reportedAt = -Infinity;

  constructor(urls: readonly string[], log: AgentContext["log"]) {
    this.#endpoints = urls.map((url, index) => ({
      url: new URL(url),
      alias: tunnelOrigin(index),
      report: (reason) => {
        if (performance.now() - this.#reportedAt < REPORT_EVERY_MS) return;
        this.#reportedAt = performance.now();
        log("tunnel_request_failed", `a request to ${url} has failed: ${reason}`, { endpoint: url });
      },
    }));
  }

  serve(stream: Stream, head: RequestHead, redeem: Redeem): void {
    const endpoint = Number.isInteger(head.endpoint) ? this.#endpoints[head.endpoint] : undefined;
    try {
      // If the endpoint is a proxy, a whole URL in place of the path would choose another server.
      if (!endpoint || !(head.path.startsWith("/") || head.path === "*")) stream.reset("refused");
      else if (head.method.toUpperCase() === "CONNECT") stream.reset();
      else if (head.kind === "probe") void probe(stream, head, endpoint);
      else if (head.kind === "websocket" && !head.verbatim) forwardWebSocket(stream, head, endpoint, redeem);
      else forwardRequest(stream, head, endpoint);
    } catch {
      // The request cannot be written as HTTP.
      stream.reset();
    }
  }
}

async function probe(stream: Stream, head: RequestHead, endpoint: Endpoint): Promise<void> {
  try {
    (await connectorOf(originOptions(head, endpoint))("http/1.1")).destroy();
  } catch (error) {
    // A server of gRPC may accept only HTTP/2.
    if (!String((error as NodeJS.ErrnoException).code).endsWith("NO_APPLICATION_PROTOCOL")) {
      endpoint.report(reasonOf(error));
      return stream.reset("refused");
    }
  }
  stream.respond({ status: 204, headers: [] });
  await stream.finish();
}
