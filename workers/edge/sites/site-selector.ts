/** On own machines, the edge shares its port with the sites. This step of the phase "select" passes visitors to the site processes. */

import type { Coordinates, DurationMs, Millis } from "../../../hub-core/base/types.ts";
import { HostTable, hostName } from "../../../hub-core/services/declaration/hosts.ts";
import { allHosts, type HostsByNamespace, hostsAfter } from "../../../hub-core/sites/site-hosts.ts";
import { hasBody, type RequestHead } from "../../../lib/http/request-head.ts";
import { within } from "../../../lib/waits.ts";
import { type Awaitable, andThen } from "../../base/awaitable.ts";
import type { RequestScope } from "../filters/request-scope.ts";
import type { HubClient } from "../replica/index.ts";

/** A request refreshes an older list in the background, so that steady traffic never waits. */
const REFRESH_AFTER_MS: DurationMs = 200;
/** An older list cannot rule out that a name has become a site's. The hub is in this process, so asking it is cheap. */
const MAX_AGE_MS: DurationMs = 400;
const PATIENCE_MS: DurationMs = 1_000;
/** No site may claim an IP address or `localhost`. */
const ADDRESS = /^(localhost|[\d.]+|\[.*\])(:\d+)?$/;

const selectors = new WeakMap<RequestScope["isolate"], SiteSelector>();

/** Returns null for a request to the API. */
export function selectSite(request: Request, head: RequestHead, scope: RequestScope): Awaitable<Response | null> {
  const { env, isolate } = scope;
  const { SITES: processes } = env;
  if (!processes) return null;
  let selector = selectors.get(isolate);
  if (!selector) {
    selector = new SiteSelector(env.SITE_HOSTS ?? {});
    selectors.set(isolate, selector);
  }
  return andThen(selector.isSite(head.headers.get("host") ?? "", scope), (isSite) =>
    isSite ? passToSite(processes, request, head, isolate.deployment.region.coordinates) : null,
  );
}

export class SiteSelector {
  #hosts: HostsByNamespace;
  #table: HostTable<true>;
  #askedAt: Millis = -Infinity;
  #answeredAt: Millis = -Infinity;
  #asking: Promise<void> | null = null;

  /** `hosts` are known from before the start. */
  constructor(hosts: HostsByNamespace) {
    this.#hosts = hosts;
    this.#table = tableOf(hosts);
  }

  /** Whether a `Host` header names a site. */
  isSite(authority: string, client: HubClient): Awaitable<boolean> {
    if (ADDRESS.test(authority)) return false;
    const name = hostName(authority);
    const now = Date.now();
    if (now - this.#askedAt >= (this.#asking ? PATIENCE_MS : REFRESH_AFTER_MS)) this.#refresh(client, now);
    if (this.#table.find(name)) return true;
    if (!this.#asking || now - this.#answeredAt <= MAX_AGE_MS) return false;
    return within(PATIENCE_MS, this.#asking).then(() => this.#table.find(name) ?? false);
  }

  #refresh({ hubs, keep }: HubClient, now: Millis): void {
    this.#askedAt = now;
    const asking = hubs.ask({ kind: "site-hosts" }, PATIENCE_MS).then(({ reply }) => {
      if (this.#asking !== asking) return;
      this.#asking = null;
      this.#answeredAt = Date.now();
      const hosts = reply.ok ? hostsAfter(this.#hosts, reply.value) : this.#hosts;
      if (hosts !== this.#hosts) this.#table = tableOf(hosts);
      this.#hosts = hosts;
    });
    this.#asking = asking;
    keep(asking);
  }
}

function tableOf(hosts: HostsByNamespace): HostTable<true> {
  return new HostTable(allHosts(hosts).map((host) => [host, true]));
}

/** `cf` carries the visitor's address. The visitor is placed at `position`, like an API client of this edge. */
async function passToSite(
  sites: Pick<Fetcher, "fetch">,
  request: Request,
  head: RequestHead,
  position: Coordinates,
): Promise<Response> {
  const cf = { ...request.cf, ...position };
  const send = (): Promise<Response> => sites.fetch(request, { cf, redirect: "manual" });
  // If the process has died, another one accepts the second attempt.
  const mayRepeat = (head.method === "GET" || head.method === "HEAD") && !hasBody(head);
  return (mayRepeat ? send().catch(send) : send()).catch(
    () => new Response("This site did not answer. Please try again.\n", { status: 502 }),
  );
}
