/** The endpoints behind a tunnel. A request names one by its position, so nobody else can choose an address. */

import type { Duplex } from "node:stream";
import { reasonOf } from "../../../client/errors.ts";
import { tunnelOrigin } from "../../../hub-core/base/network/endpoint-address.ts";
import type { AgentContext } from "../../../infra/agent/part.ts";
import { connectorOf } from "../../../infra/base/http/connect.ts";
import type { OriginAnswer } from "../../../infra/base/http/messages.ts";
import { originOf } from "../../../infra/base/http/origin.ts";
import { Unsent } from "../../../lib/proxy/transport.ts";
import type { RequestHead } from "../protocol/protocol.ts";
import { type Stream, spareWindow } from "../protocol/stream.ts";
import { type Endpoint, originOptions, requestHeaders, responseHead } from "./endpoint.ts";
import { receiveBody, sendBody, socketOf } from "./tunnel-streams.ts";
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

/** Sends a request from the tunnel to an endpoint, and passes the response back. */
function forwardRequest(stream: Stream, head: RequestHead, endpoint: Endpoint): void {
  const { method, path, kind, verbatim } = head;
  const upload = kind === "body" ? receiveBody(stream) : null;
  const exchange = originOf(originOptions(head, endpoint)).send({
    method,
    path,
    headers: requestHeaders(head, endpoint),
    body: head.body ? Buffer.from(head.body, "base64") : (upload?.whole ?? upload),
    isHttp2: verbatim === "http2",
    interim: (interim) => verbatim && stream.interim(responseHead(interim, head, endpoint)),
  });
  stream.onFailure = () => exchange.cancel();
  const respond = (answer: OriginAnswer): void => {
    stream.respond(responseHead(answer, head, endpoint));
    if (answer.socket) splice(answer.socket, socketOf(stream));
    else sendBody(answer.body, stream, "finish");
  };
  exchange.answer.then(respond).catch((error: unknown) => {
    if (!stream.isClosed) endpoint.report(reasonOf(error));
    stream.reset(error instanceof Unsent ? "refused" : "broken");
    exchange.cancel();
  });
}

function splice(application: Duplex, visitor: Duplex): void {
  application.pipe(visitor).pipe(application);
  // After an orderly end, the other side still gets what is on its way.
  application.on("close", () => (application.readableEnded ? visitor.resume() : visitor.destroy()));
  visitor.on("close", () => (visitor.readableEnded && visitor.writableFinished) || application.destroy());
}
