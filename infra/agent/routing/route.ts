/** How the agent's proxy reaches an endpoint: directly, or through the forward proxy. */
import type { Socket } from "node:net";
import { needsConnect, proxyFor } from "../../../client/forward-proxy.ts";
import { connectThrough, connectToProxy, proxyHeaders } from "../../../client/proxy-socket.ts";
import { endpointOf } from "../../../lib/proxy/endpoint.ts";
import type { RequestedPath } from "../../../lib/proxy/requested-path.ts";
import { upstreamUrl } from "../../../lib/proxy/upstream-request.ts";
import type { Sender } from "../../http/messages.ts";
import { cachedOrigin, Origin, originOf } from "../../http/origin.ts";
import type { Route } from "../../http/transport.ts";

export function routeTo(address: string, path: RequestedPath): Route {
  const { origin } = endpointOf(address);
  const proxy = proxyFor(origin);
  return {
    sender: proxy ? through(proxy, new URL(origin)) : originOf({ url: origin }),
    host: origin.slice(origin.indexOf("//") + 2),
    path: upstreamUrl(address, path).slice(origin.length),
  };
}

function through(proxy: URL, target: URL): Sender {
  return {
    send(request) {
      const { headers, isHttp2 = false } = request;
      const isConnected = needsConnect(target, isHttp2 || headers.has("upgrade"));
      const connect = async (protocol: string): Promise<Socket> =>
        (await (isConnected
          ? connectThrough(proxy, target, { ALPNProtocols: [protocol] })
          : connectToProxy(proxy))) as unknown as Socket;
      const origin = cachedOrigin(
        `through ${proxy} ${target} ${isConnected}`,
        () => new Origin(target.origin, connect),
      );
      if (isConnected) return origin.send(request);
      for (const [name, value] of Object.entries(proxyHeaders(proxy))) headers.set(name, value);
      return origin.send({ ...request, path: target.origin + request.path });
    },
  };
}
