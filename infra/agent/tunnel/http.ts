/** Sends a request from the tunnel to an endpoint, and passes the response back. */
import type { Duplex } from "node:stream";
import { reasonOf } from "../../../client/errors.ts";
import { Unsent } from "../../../lib/proxy/transport.ts";
import type { RequestHead } from "../../../lib/tunnel/protocol.ts";
import type { Stream } from "../../../lib/tunnel/stream.ts";
import type { OriginAnswer } from "../../http/messages.ts";
import { originOf } from "../../http/origin.ts";
import { receiveBody, sendBody, socketOf } from "../../http/tunnel-streams.ts";
import { type Endpoint, originOptions, requestHeaders, responseHead } from "./endpoint.ts";

export function forwardRequest(stream: Stream, head: RequestHead, endpoint: Endpoint): void {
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
