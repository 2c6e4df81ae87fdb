/** Registers a cluster for every annotated Service. */

import { createHash, randomUUID } from "node:crypto";
import { setMaxListeners } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import pLimit from "p-limit";
import { Edges } from "../../client/edges.ts";
import { ProblemError, problemOf } from "../../client/errors.ts";
import { ifMatch } from "../../client/instance.ts";
import { byLabel } from "../../hub-core/base/cluster-labels.ts";
import { isHttp, tunnelUrl } from "../../hub-core/base/network/endpoint-address.ts";
import { DEFAULT_NAMESPACE } from "../../hub-core/base/types.ts";
import { healthCheckOf, type Registration } from "../../hub-core/services/declaration/registrations.ts";
import type { AgentContext, AgentPart } from "../../infra/agent/part.ts";
import { innerUrlOf, isAnnotated, PREFIX, type Settings, settingsOf } from "./annotations.ts";
import { ApiServer } from "./api-server.ts";
import { findCredentials } from "./credentials.ts";
import type { Address } from "./exposure.ts";
import { Informer } from "./informer.ts";
import {
  type EndpointSlice,
  type Gateway,
  type Ingress,
  type KubernetesObject,
  keyOf,
  type Route,
  type Service,
} from "./objects.ts";
import { isExternal, podsOf } from "./pods.ts";
import { PublicAddresses } from "./public-address.ts";
import { type EdgeCall, ServiceCluster, type WantedCluster } from "./service-cluster.ts";

const GATEWAY_API = "/apis/gateway.networking.k8s.io/v1";
const SERVICE_LABEL = "kubernetes.io/service-name";
/** Changes within this interval are handled together, because a rollout changes many objects at once. */
const BATCH_MS = 200;
const RETRY_MS = 2_000;
const MAX_PARALLEL_CALLS = 32;
const MAX_ID_LENGTH = 128;

interface ListedCluster {
  readonly cluster_id: string;
}

export interface KubernetesOptions {
  /** Distinguishes this Kubernetes cluster from the others in the federation. */
  readonly name: string | undefined;
  readonly kubeconfig: string | undefined;
}

/**
 * Creates the part of the agent that registers Kubernetes Services. Rejects if the API server cannot be reached or
 * refuses the credentials.
 */
export async function followKubernetes(
  { name, kubeconfig }: KubernetesOptions,
  context: AgentContext,
): Promise<AgentPart> {
  // Lift Node's listener limit, because every watch and every request to an edge listens to the stop signal.
  setMaxListeners(0, context.stop);
  const api = new ApiServer(await findCredentials(kubeconfig, process.env), context.stop);
  // Kubernetes has no cluster id, so use the UID of the built-in `kubernetes` Service. Reading it needs no further
  // permission.
  const own = await api.get<{ items: Service[] }>(
    "/api/v1/namespaces/default/services?fieldSelector=metadata.name=kubernetes",
  );
  const unique = name ?? own.items[0]?.metadata.uid.slice(0, 8);
  if (unique === undefined)
    throw new Error("the Service default/kubernetes is missing. Give a name: --kubernetes NAME");
  return new Controller(api, `k8s:${unique}:`, context);
}

class Controller implements AgentPart {
  isReady = false;
  readonly #context: AgentContext;
  /** Prefix of the cluster ids that this agent manages. */
  readonly #prefix: string;
  readonly #call: EdgeCall;
  readonly #informers;
  readonly #clusters = new Map<string, ServiceCluster>();
  /** The last valid settings by cluster id, so that a typing mistake does not take a Service out of traffic. */
  #settings = new Map<string, Settings>();
  /** The last message of each log event about each Service, so that it is logged once. */
  readonly #reported = new Map<string, ReadonlyMap<string, string>>();
  #hasChanged = false;

  constructor(api: ApiServer, prefix: string, context: AgentContext) {
    this.#context = context;
    this.#prefix = prefix;
    this.#call = edgeCall(context);
    const onChange = (): void => {
      this.#hasChanged = true;
    };
    const watch = <T extends KubernetesObject>(path: string, need: "required" | "optional"): Informer<T> =>
      new Informer<T>({ ...context, api, path, isOptional: need === "optional", onChange });
    this.#informers = {
      services: watch<Service>("/api/v1/services", "required"),
      slices: watch<EndpointSlice>("/apis/discovery.k8s.io/v1/endpointslices", "required"),
      ingresses: watch<Ingress>("/apis/networking.k8s.io/v1/ingresses", "optional"),
      gateways: watch<Gateway>(`${GATEWAY_API}/gateways`, "optional"),
      httpRoutes: watch<Route>(`${GATEWAY_API}/httproutes`, "optional"),
      grpcRoutes: watch<Route>(`${GATEWAY_API}/grpcroutes`, "optional"),
    };
  }

  /** The clusters stay registered after `stop`, because the Services go on running while the agent is replaced. */
  async run(): Promise<void> {
    await Promise.all([...Object.values(this.#informers).map((informer) => informer.run()), this.#follow()]);
    for (const cluster of this.#clusters.values()) cluster.wake();
  }

  async #follow(): Promise<void> {
    const { stop, log } = this.#context;
    while (await sleep(BATCH_MS, true, { signal: stop }).catch(() => false)) {
      if (!this.#hasChanged || !Object.values(this.#informers).every(({ isSynced }) => isSynced)) continue;
      try {
        this.#apply(this.isReady ? [] : await this.#listOwned());
      } catch (error) {
        if (!stop.aborted) log("unreachable", `cannot read the catalog: ${(error as Error).message}`);
        await sleep(RETRY_MS, null, { signal: stop }).catch(() => null);
      }
    }
  }

  /** Finds the clusters of an earlier run. Their Services may have been deleted since. */
  async #listOwned(): Promise<ListedCluster[]> {
    const owned: ListedCluster[] = [];
    const namespace = this.#context.namespace ?? DEFAULT_NAMESPACE;
    // The list is sorted by id, and its cursor is an id.
    for (let cursor: string | null = this.#prefix; cursor?.startsWith(this.#prefix);) {
      const query: URLSearchParams = new URLSearchParams({ namespace, cursor, limit: "1000" });
      const page = (await this.#call("GET", `/api/clusters?${query}`)) as {
        clusters: ListedCluster[];
        next_cursor: string | null;
      };
      owned.push(...page.clusters.filter(({ cluster_id }) => cluster_id.startsWith(this.#prefix)));
      cursor = page.next_cursor;
    }
    return owned;
  }

  #apply(listed: readonly ListedCluster[]): void {
    this.#hasChanged = false;
    const wanted = this.#wantedClusters();
    if (!this.isReady)
      this.#context.log("kubernetes_synced", `following Kubernetes: cluster ids begin with ${this.#prefix}`);
    this.isReady = true;
    for (const [id, cluster] of this.#clusters) cluster.want(wanted.get(id) ?? null);
    for (const { cluster_id: id } of listed) this.#start(id, wanted.get(id) ?? null, true);
    for (const [id, state] of wanted) if (!this.#clusters.has(id)) this.#start(id, state, false);
  }

  #start(id: string, wanted: WantedCluster | null, isListed: boolean): void {
    const onRemoved = (): void => void this.#clusters.delete(id);
    const cluster = new ServiceCluster(wanted, { ...this.#context, id, isListed, call: this.#call, onRemoved });
    this.#clusters.set(id, cluster);
    void cluster.run();
  }

  #wantedClusters(): Map<string, WantedCluster> {
    const { services, slices, ingresses, gateways, httpRoutes, grpcRoutes } = this.#informers;
    const addresses = new PublicAddresses({
      ingresses: ingresses.objects.values(),
      httpRoutes: httpRoutes.objects.values(),
      grpcRoutes: grpcRoutes.objects.values(),
      gateways: gateways.objects,
    });
    const slicesOf = Map.groupBy(slices.objects.values(), ({ metadata: { namespace, labels } }) =>
      keyOf({ namespace, name: labels?.[SERVICE_LABEL] ?? "" }),
    );
    const wanted = new Map<string, WantedCluster>();
    const valid = new Map<string, Settings>();
    const mistakes = new Map<string, string>();
    const guesses = new Map<string, string>();
    const unchecked = new Map<string, string>();
    for (const [key, service] of services.objects) {
      // A finalizer keeps a deleted Service until its load balancer is gone. Clients must leave before that.
      if (!isAnnotated(service) || service.metadata.deletionTimestamp) continue;
      const id = clusterId(this.#prefix, service);
      const parsed = settingsOf(service);
      if ("mistake" in parsed) mistakes.set(key, parsed.mistake);
      const settings = "mistake" in parsed ? this.#settings.get(id) : parsed;
      if (settings === undefined) continue;
      valid.set(id, settings);
      const found: readonly Address[] = settings.tunnel ? [{ url: tunnelUrl(0) }] : addresses.of(service, settings);
      const urls = found.map(({ url }) => url);
      const guessed = found.find(({ guess }) => guess !== undefined);
      if (guessed) guesses.set(key, aboutGuess(guessed));
      if (urls.length > 0) {
        const lacksUrl = settings.check?.path !== undefined && !urls.some(isHttp);
        if (lacksUrl) mistakes.set(key, `${PREFIX}check needs a URL, because the Service has no HTTP address`);
        const registration = registrationOf(
          id,
          urls,
          lacksUrl ? { ...settings, check: undefined } : settings,
          this.#context,
        );
        const own = slicesOf.get(key) ?? [];
        const pods = isExternal(service, own, settings) ? null : podsOf(own, settings);
        if (pods === null && settings.health !== "none" && !settings.check) unchecked.set(key, NO_PODS);
        wanted.set(id, {
          registration,
          settings,
          pods,
          tunnel: settings.tunnel ? innerUrlOf(service, settings) : null,
        });
      } else if (!mistakes.has(key)) mistakes.set(key, NO_ADDRESS);
    }
    this.#settings = valid;
    this.#report("kubernetes_invalid", mistakes);
    this.#report("kubernetes_guessed", guesses);
    this.#report("kubernetes_unchecked", unchecked);
    return wanted;
  }

  #report(event: string, messages: ReadonlyMap<string, string>): void {
    const before = this.#reported.get(event);
    for (const [service, message] of messages)
      if (before?.get(service) !== message) this.#context.log(event, `${service}: ${message}`, { service });
    this.#reported.set(event, messages);
  }
}

function aboutGuess({ url, guess }: Address): string {
  return `the address ${url} is a guess, because ${guess}. If it is wrong, set ${PREFIX}endpoint`;
}

const NO_PODS = `it has no pods that ${PREFIX}health could check. Set ${PREFIX}check, so that hubs notice a failure`;
const NO_ADDRESS = `no public address yet. It needs a load balancer, an Ingress, an accepted route, ${PREFIX}endpoint or ${PREFIX}tunnel`;

function clusterId(prefix: string, { metadata }: Service): string {
  const id = `${prefix}${metadata.namespace}:${metadata.name}`;
  if (id.length <= MAX_ID_LENGTH) return id;
  const suffix = `.${createHash("sha256").update(id).digest("hex").slice(0, 12)}`;
  return `${id.slice(0, MAX_ID_LENGTH - suffix.length)}${suffix}`;
}

function registrationOf(
  id: string,
  urls: readonly string[],
  settings: Settings,
  { coordinates, namespace }: AgentContext,
): Registration {
  const { service, version, tags, weight, priority, check, ttl } = settings;
  return {
    cluster_id: id,
    coordinates: coordinates ?? undefined,
    namespace: namespace ?? undefined,
    ...byLabel((name) => settings[name]),
    endpoints: urls.map((url) => ({ url })),
    services: [{ name: service, version, tags, weight }],
    health_check: check && healthCheckOf(check, urls),
    ttl_ms: ttl * 1_000,
    metadata: priority === undefined ? undefined : { routing: { priority } },
  };
}

export function edgeCall(context: AgentContext): EdgeCall {
  const edges = new Edges(context);
  const limit = pLimit(MAX_PARALLEL_CALLS);
  return (method, path, { body, identity = null } = {}) =>
    limit(async () => {
      context.stop.throwIfAborted();
      const headers = {
        "content-type": "application/json",
        ...ifMatch(identity),
        ...(method === "POST" && { "idempotency-key": randomUUID() }),
      };
      const response = await edges.send(path, {
        method,
        headers,
        body: body ? JSON.stringify(body) : null,
        signal: context.stop,
      });
      if (!response.ok) throw new ProblemError(await problemOf(response));
      return response.status === 204 ? null : response.json();
    });
}
