/** A visitor of the site Worker, whose request is sent with `fetch`. */

import { sentHost } from "../../hub-core/services/declaration/host-header.ts";
import { UNCACHED } from "../../lib/http/uncached.ts";
import type { Target } from "../../lib/proxy/candidates.ts";
import { endpointOf } from "../../lib/proxy/endpoint.ts";
import { overridden, overridesOf } from "../../lib/proxy/overrides.ts";
import { privateNetworksOf } from "../../lib/proxy/private-networks.ts";
import { relayed } from "../../lib/proxy/relays.ts";
import { Unsent } from "../../lib/proxy/transport.ts";
import { hasCredentials, isWebSocket } from "../../lib/proxy/upstream-request.ts";
import { isBuildFile } from "../../lib/visit/build-files.ts";
import type { AnswerEdit, RequestEdit } from "../../lib/visit/messages.ts";
import { FetchTransport } from "../base/proxy/transport.ts";
import type { Scope } from "./follower.ts";
import { isShareable, noteResponse, ReleasedFile } from "./shareable.ts";
import type { SiteVisit } from "./visit.ts";
import type { Outbound, Visitor } from "./visitor.ts";

/** Cloudflare's cache ignores `Vary` by default. Its keys contain the site's host, so sites never mix. */
const CACHE: RequestInitCfProperties = { vary: { default: { action: "passthrough" } } };

export class FetchVisitor implements Visitor<Response> {
  readonly request: Request;
  readonly visit: SiteVisit;
  readonly isUpgrade: boolean;
  /** Listening to the request's signal would cost about a tenth of the throughput. */
  readonly gone = null;
  /** Set if the response decides whether later requests for its URL may use the cache. */
  #judged: { readonly url: string; readonly passesCache: boolean } | undefined;
  #released: ReleasedFile | undefined;

  constructor(request: Request, visit: SiteVisit) {
    this.request = request;
    this.visit = visit;
    this.isUpgrade = isWebSocket(visit.headers);
  }

  transport({ site, service, path, builds }: Outbound, rewrite: RequestEdit, { env, log }: Scope): FetchTransport {
    const { visit, request } = this;
    const { method, scheme, authority } = visit;
    const headers = new Headers(request.headers);
    rewrite(headers);
    // Only from within its network does Cloudflare accept this header for a public copy (error 1000).
    if (!env.MPREG_SELF_HOSTED && visit.address) headers.set("cf-connecting-ip", visit.address);
    if (this.isUpgrade) headers.set("upgrade", "websocket");
    const mayCache = service.rules.cache ?? this.#mayCacheByDefault(headers);
    if (builds && isBuildFile(visit)) this.#released = new ReleasedFile(authority + visit.path, builds);
    return new FetchTransport({
      request,
      method,
      path,
      log,
      headers,
      clusters: env.CLUSTERS ?? null,
      tunnels: { env, namespace: service.namespace, site: visit, rules: service.rules },
      networks: privateNetworksOf(env),
      caching: (target) => (this.#released?.mayUseCache(target) !== false && mayCache ? CACHE : undefined),
      direct(address, to, init, cf) {
        const { origin, host: own, base } = endpointOf(address);
        const { ca, host_header: rule } = service.rules;
        // No public authority certifies the name under which a local planet serves the site.
        const lacksCertificate = !ca && visit.host.endsWith(".localhost") && origin.startsWith("https:");
        const name = lacksCertificate && !site.endsWith(".localhost") ? site.replace("*", "www") : authority;
        const { host, servername } = sentHost(rule, address, name);
        if (host === null)
          return ca && env.ORIGINS ? relayed(env.ORIGINS, to, { origin, host, servername, ca }, init) : null;
        if (env.MPREG_SELF_HOSTED) {
          const url = `${scheme}://${host}${to.slice(origin.length)}`;
          // `fetch` escapes an apostrophe in the query of a text, but leaves the URL of a request as it is.
          const input = url.includes("'") && url === request.url ? request : url;
          return env.ORIGINS ? relayed(env.ORIGINS, input, { origin, host, servername, ca }, init) : null;
        }
        const overrides = overridesOf(env);
        const zone = overrides.table.find(visit.host);
        // Until `deploy` has attached the host as a route, it is served as without `host_header`.
        if (zone === undefined || (servername === own && own !== visit.host)) {
          if (endpointOf(address).isBare) throw new Unsent();
          return null;
        }
        const way = overridden(overrides, zone, to, host);
        if (way === null) throw new Unsent();
        const sent = new Headers(init.headers);
        // With this header in the cache's key, a purge of the site's URL would miss the entry.
        if (new URL(way.url).host === authority) sent.delete("x-forwarded-host");
        // The services of a site now share one host in the cache, so a changed path could be another service's.
        const keepsPath = base === origin && `/${path.rest}` === visit.path;
        return fetch(way.url, {
          ...init,
          headers: sent,
          cf: { ...(keepsPath ? cf : UNCACHED), resolveOverride: way.resolveOverride },
        });
      },
    });
  }

  #mayCacheByDefault(sent: Headers): boolean {
    const { method, scheme, authority, path, search, headers } = this.visit;
    // Both sets of headers are tested, because only the received ones have MPREG's own cookies, and only the sent ones
    // have `request_headers`.
    if (method !== "GET" || sent.has("range") || (hasCredentials(headers) && hasCredentials(sent))) return false;
    const url = `${scheme}://${authority}${path}${search}`;
    this.#judged = { url, passesCache: isShareable(url, Date.now()) };
    return this.#judged.passesCache;
  }

  answered(answer: Response, target: Target): void {
    this.#released?.answered(answer, target);
    if (this.#judged) noteResponse(this.#judged.url, answer, this.#judged.passesCache, Date.now());
  }

  edited(answer: Response, edit: AnswerEdit): Response {
    const ours = new Response(answer.body, answer);
    edit(ours.headers);
    return ours;
  }
}
