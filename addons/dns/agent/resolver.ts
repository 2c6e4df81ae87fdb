/** Answers one DNS question. */
import { lookup } from "node:dns/promises";
import { isIP } from "node:net";
import { Edges } from "../../../client/edges.ts";
import { ProblemError, problemOf } from "../../../client/errors.ts";
import type { AgentContext } from "../../../infra/agent/part.ts";
import { StaleCache } from "../../../infra/agent/stale-cache.ts";
import { within } from "../../../lib/waits.ts";
import {
  canonical,
  type DnsEndpoint,
  failure,
  fixedRecords,
  hostRecords,
  lacksIpv4,
  parseName,
  type Question,
  RCODE,
  type Resolution,
  serviceRecords,
} from "../formats/index.ts";

/** Timeout per edge. It leaves time to try a second edge within the five seconds that DNS clients wait. */
const EDGE_TIMEOUT_MS = 2_000;
/** Timeout for resolving one endpoint's host name, so that a slow lookup does not delay the other addresses. */
const HOST_TIMEOUT_MS = 1_000;
/** Suffix of the cache key for a look-up without IPv6 addresses. No name of a service can end in it. */
const IPV4_ONLY = " (IPv4)";
const LOG_FAILURE_EVERY_MS = 10_000;

export class Resolver {
  readonly #context: AgentContext;
  readonly #edges: Edges;
  /** An agent that is cut off must not keep naming a cluster that may no longer be the active one. */
  readonly #services = new StaleCache(
    (name) => this.#fetchEndpoints(name),
    (endpoints) => endpoints.every(({ epoch }) => epoch === undefined),
  );
  readonly #hosts = new StaleCache(addressesOf);
  /** The first edge that answers assigns the region. It then stays the same, whichever edge the agent uses. */
  #home: string | undefined;
  #failureLoggedAt = Number.NEGATIVE_INFINITY;

  constructor(context: AgentContext) {
    this.#context = context;
    this.#edges = new Edges({ ...context, timeoutMs: EDGE_TIMEOUT_MS, attempts: Math.max(2, context.edges.length) });
  }

  async resolve(question: Question): Promise<Resolution> {
    const key = canonical(question.name);
    const name = parseName(key);
    if (name.kind === "service") return this.#resolveService(question, name.zone);
    // Resolve an external name only if one of our SRV records points to it, because nginx asks this server for those
    // too.
    if (name.kind !== "foreign" || !this.#hosts.has(key)) return fixedRecords(question, name);
    const addresses = await this.#hosts.get(key);
    return addresses ? hostRecords(question, addresses.value) : failure(RCODE.servFail);
  }

  async #resolveService(question: Question, zone: string): Promise<Resolution> {
    const name = canonical(question.name);
    const cached = await this.#services.get(name);
    if (cached === null) return failure(RCODE.servFail);
    const narrowed = lacksIpv4(question, cached.value) ? await this.#services.get(name + IPV4_ONLY) : null;
    const { value: endpoints, ttl } = narrowed?.value.length ? narrowed : cached;
    const names = new Set(endpoints.map(({ host }) => host).filter((host) => isIP(host) === 0));
    const hosts = new Map<string, readonly string[]>();
    await Promise.all(
      Array.from(names, async (host) => {
        const addresses = await within(HOST_TIMEOUT_MS, this.#hosts.get(host));
        if (addresses) hosts.set(host, addresses.value);
      }),
    );
    const resolution = serviceRecords(question, { zone, endpoints, hosts, ttl }, Math.random);
    const isUnresolved = endpoints.length > 0 && endpoints.every(({ host }) => names.has(host) && !hosts.has(host));
    return isUnresolved && resolution.answers.length === 0 ? failure(RCODE.servFail) : resolution;
  }

  async #fetchEndpoints(name: string): Promise<readonly DnsEndpoint[]> {
    const { coordinates, namespace } = this.#context;
    const query = new URLSearchParams({
      ...(name.endsWith(IPV4_ONLY) ? { name: name.slice(0, -IPV4_ONLY.length), family: "ipv4" } : { name }),
      ...(this.#home && { home: this.#home }),
      ...(coordinates && { lat: String(coordinates.latitude), lon: String(coordinates.longitude) }),
      ...(namespace !== null && { namespace }),
    });
    try {
      const response = await this.#edges.send(`/api/dns?${query}`);
      if (!response.ok) throw new ProblemError(await problemOf(response));
      const { endpoints, home } = (await response.json()) as { endpoints: readonly DnsEndpoint[]; home?: string };
      this.#home ??= home;
      return endpoints;
    } catch (error) {
      // An expired token is usually an oversight, which the cache bridges. A revocation is meant to end the agent's access.
      if (error instanceof ProblemError && error.code === "token_revoked") this.#services.clear();
      this.#logFailure(name, error as Error);
      throw error;
    }
  }

  #logFailure(name: string, { message }: Error): void {
    if (performance.now() - this.#failureLoggedAt < LOG_FAILURE_EVERY_MS) return;
    this.#failureLoggedAt = performance.now();
    const outcome = this.#services.has(name) ? "is answered from the cache" : "cannot be answered";
    this.#context.log("dns_lookup_failed", `${name} ${outcome}: ${message}`, { name });
  }
}

async function addressesOf(host: string): Promise<readonly string[]> {
  try {
    return (await lookup(host, { all: true })).map(({ address }) => address);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOTFOUND") return [];
    throw error;
  }
}
