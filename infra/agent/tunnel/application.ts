/** The endpoints behind a tunnel. A request names one by its position, so nobody else can choose an address. */
import { connect } from "node:net";
import { addressOf, tunnelOrigin } from "../../../hub-core/base/network/endpoint-address.ts";
import type { RequestHead } from "../../../lib/tunnel/protocol.ts";
import { type Stream, spareWindow } from "../../../lib/tunnel/stream.ts";
import { CONNECT_WITHIN_MS, type Endpoint } from "./endpoint.ts";
import { forwardRequest } from "./http.ts";
import { forwardWebSocket } from "./websocket.ts";

export class Application {
  readonly spare = spareWindow();
  readonly #endpoints: readonly Endpoint[];

  constructor(urls: readonly string[]) {
    this.#endpoints = urls.map((url, index) => ({ url: new URL(url), alias: tunnelOrigin(index) }));
  }

  serve(stream: Stream, head: RequestHead): void {
    const endpoint = Number.isInteger(head.endpoint) ? this.#endpoints[head.endpoint] : undefined;
    try {
      // If the endpoint is a proxy, a whole URL in place of the path would choose another server.
      if (!endpoint || !head.path.startsWith("/")) stream.reset("refused");
      else if (head.kind === "probe") probe(stream, endpoint);
      else if (head.kind === "websocket") forwardWebSocket(stream, head, endpoint);
      else forwardRequest(stream, head, endpoint);
    } catch {
      // The request cannot be written as HTTP.
      stream.reset();
    }
  }
}

function probe(stream: Stream, { url }: Endpoint): void {
  const { host, port } = addressOf(url.href);
  const socket = connect({ host, port, timeout: CONNECT_WITHIN_MS }, () => {
    stream.respond({ status: 204, headers: [] });
    void stream.finish();
    socket.destroy();
  });
  socket.on("timeout", () => socket.destroy()).on("error", () => undefined);
  socket.on("close", () => stream.reset("refused"));
}
