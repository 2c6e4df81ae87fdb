/** A visitor of the site Worker, whose request is sent with `fetch`. */
import { endpointOf } from "../../lib/proxy/endpoint.ts";
import { privateNetworksOf } from "../../lib/proxy/private-networks.ts";
import { isWebSocket, upstreamUrl } from "../../lib/proxy/upstream-request.ts";
import { FetchTransport } from "../proxy/transport.ts";
import type { Scope } from "./follower.ts";
import type { Visit } from "./visit.ts";
import type { Outbound, Visitor } from "./visitor.ts";

/** Cloudflare's cache ignores `Vary` unless it is told otherwise. Its keys contain `x-forwarded-host`, so sites never mix. */
const CACHE: RequestInitCfProperties = { vary: { default: { action: "passthrough" } } };

export class FetchVisitor implements Visitor<Response> {
  readonly request: Request;
  readonly visit: Visit;
  readonly isUpgrade: boolean;
  /** Listening to the request's signal would cost about a tenth of the throughput. */
  readonly gone = null;

  constructor(request: Request, visit: Visit) {
    this.request = request;
    this.visit = visit;
    this.isUpgrade = isWebSocket(visit.headers);
  }

  transport({ service, path, rewrite }: Outbound, { env, log }: Scope): FetchTransport {
    const { request, visit } = this;
    const { method, scheme, authority } = visit;
    const headers = new Headers(request.headers);
    rewrite(headers);
    if (this.isUpgrade) headers.set("upgrade", "websocket");
    return new FetchTransport({
      request,
      method,
      path,
      log,
      headers,
      clusters: env.CLUSTERS ?? null,
      tunnels: { env, namespace: service.namespace, site: visit },
      networks: privateNetworksOf(env),
      cf: CACHE,
      // An endpoint with a binding of its own gets the site's host. See `SiteEnv`.
      direct(address, init) {
        const { origin } = endpointOf(address);
        const server = env[origin as `http://${string}`];
        if (!server) return null;
        const url = `${scheme}://${authority}${upstreamUrl(address, path).slice(origin.length)}`;
        // `fetch` escapes an apostrophe in the query of a text, but leaves the URL of a request as it is.
        return server.fetch(url.includes("'") && url === request.url ? request : url, init);
      },
    });
  }

  editable(answer: Response): Response {
    return new Response(answer.body, answer);
  }
}
