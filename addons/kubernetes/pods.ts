/** The pods behind a Service, and their health. Hubs cannot reach pod addresses, so the agent checks them. */
import { UNHEALTHY_THRESHOLD } from "../../hub-core/base/checks/outcome.ts";
import { urlOf } from "../../hub-core/base/network/endpoint-address.ts";
import { type CheckResult, check } from "../../infra/agent/check.ts";
import type { Settings } from "./annotations.ts";
import type { EndpointSlice, Service } from "./objects.ts";

const MAX_PARALLEL_CHECKS = 16;

export interface Pods {
  /** The check URL of each ready pod. */
  readonly ready: readonly string[];
  /** Some pod is neither ready nor terminating. */
  readonly hasUnready: boolean;
}

/** Whether the Service only names something outside Kubernetes. One with a selector has pods, even if they are gone. */
export function isExternal({ spec }: Service, slices: readonly EndpointSlice[], { endpoint = [] }: Settings): boolean {
  const hasPods = spec.selector !== undefined || slices.some(({ addressType }) => addressType !== "FQDN");
  return spec.type === "ExternalName" || (!hasPods && endpoint.length > 0);
}

export function podsOf(slices: readonly EndpointSlice[], settings: Settings): Pods {
  const { health } = settings;
  const [scheme = "", path = ""] =
    typeof health !== "string"
      ? ["http", health.path]
      : [health.startsWith("grpc") ? "grpc" : "tcp", health.replace(/^\w+/, "")];
  const pods = slices
    // Ignore slices of host names, as kube-proxy does. They would let their author direct our checks to any host.
    .filter(({ addressType }) => addressType !== "FQDN")
    .flatMap(({ ports, endpoints }) => {
      const target = ports?.find(({ name = "" }) => name === (settings.port.name ?? ""))?.port;
      if (target === undefined) return [];
      return (endpoints ?? [])
        .filter(({ conditions }) => !conditions?.terminating)
        .map(({ addresses: [host = ""], conditions }) => ({
          url: `${urlOf({ scheme, host, port: settings["health-port"] ?? target })}${path}`,
          // The API defines a missing condition as ready.
          isReady: conditions?.ready ?? true,
        }));
    });
  const ready = new Set(pods.filter(({ isReady }) => isReady).map(({ url }) => url));
  return { ready: [...ready].sort(), hasUnready: pods.some(({ isReady }) => !isReady) };
}

/** A Service is healthy while one pod passes, so a round usually costs one check, however many pods there are. */
export class PodChecker {
  /** The hub's `registry.unhealthy_threshold`. */
  threshold = UNHEALTHY_THRESHOLD;
  /** Consecutive rounds with a time-out since a pod has passed. Infinite before that, and after any other failure. */
  #timeouts = Infinity;
  #passed: string | undefined;
  #rounds = 0;

  /**
   * Checks the pods at `urls`, which must not be empty. Returns null if any pod passes or a time-out is tolerated,
   * otherwise the reason for the failure.
   */
  async problemOf(urls: readonly string[], { health }: Pick<Settings, "health">): Promise<string | null> {
    const results = await this.#round(urls, health);
    if (this.#passed !== undefined) this.#timeouts = 0;
    else this.#timeouts += results.some(({ isTimeout }) => isTimeout) ? 1 : Infinity;
    return this.#timeouts < this.threshold ? null : `no pod passes its check (${results[0]?.problem})`;
  }

  async #round(urls: readonly string[], health: Settings["health"]): Promise<CheckResult[]> {
    const options = typeof health === "string" ? {} : health;
    const passed = this.#passed;
    const first = passed !== undefined && urls.includes(passed) ? await check(passed, options) : null;
    if (first?.problem === null) return [first];
    // Each round begins with other pods, so that a large Service has all of them checked in turn.
    const start = (this.#rounds++ * MAX_PARALLEL_CHECKS) % urls.length;
    const batch = [...urls.slice(start), ...urls.slice(0, start)].slice(0, MAX_PARALLEL_CHECKS);
    const results = await Promise.all(
      batch.map((url) => (url === passed && first?.isTimeout ? first : check(url, options))),
    );
    this.#passed = batch.find((_, index) => results[index]?.problem === null);
    return first ? [...results, first] : results;
  }
}
