/** A reverse proxy that serves an edge under a sub-path. It strips the prefix and rewrites nothing else. */
import { once } from "node:events";
import { createServer, request } from "node:http";
import type { AddressInfo } from "node:net";

export interface ReverseProxy {
  readonly url: string;
  /** Requested paths outside the prefix. */
  readonly strays: readonly string[];
  close(): void;
}

export async function startReverseProxy(edge: string, prefix: string): Promise<ReverseProxy> {
  const strays: string[] = [];
  const server = createServer((incoming, outgoing) => {
    const { url = "", method, headers } = incoming;
    if (!url.startsWith(`${prefix}/`)) {
      strays.push(url);
      outgoing.writeHead(404).end();
      return;
    }
    const upstream = request(edge + url.slice(prefix.length), { method, headers, agent: false }, (answer) => {
      answer.on("error", () => outgoing.destroy()).pipe(outgoing.writeHead(answer.statusCode ?? 502, answer.headers));
    });
    outgoing.on("close", () => upstream.destroy());
    incoming.pipe(upstream).on("error", () => outgoing.destroy());
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  return { url: `http://127.0.0.1:${port}${prefix}`, strays, close: () => server.close().closeAllConnections() };
}
