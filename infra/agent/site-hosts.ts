/** Learns the hosts of the sites that use the agent's services, so that its checks arrive as visitors' requests do. */
import { setTimeout as sleep } from "node:timers/promises";
import { Edges } from "../../client/edges.ts";
import { steadyNow } from "../../client/steady-clock.ts";
import { DEFAULT_NAMESPACE } from "../../hub-core/base/types.ts";
import type { ServiceHost, ServiceHosts } from "../../hub-core/services/declaration/service-hosts.ts";
import type { AgentContext } from "./part.ts";

const CALL_TIMEOUT_MS = 2_000;
const KEPT_MS = 300_000;
/** A check may fail because the site is new or has another host. */
const KEPT_WHILE_FAILING_MS = 5_000;

export class SiteHosts {
  readonly #edges: Edges;
  readonly #stop: AbortSignal;
  readonly #path: string;
  #hosts: ServiceHosts = new Map();
  #askedAt = Number.NEGATIVE_INFINITY;
  #first: Promise<unknown> | undefined;

  constructor({ edges, token, stop }: AgentContext, namespace = DEFAULT_NAMESPACE) {
    this.#edges = new Edges({ edges, token, timeoutMs: CALL_TIMEOUT_MS });
    this.#stop = stop;
    this.#path = `/api/sites/hosts?${new URLSearchParams({ namespace })}`;
  }

  /** Only the first call waits for an edge, and not for long. The last answer stays while none answers. */
  async current(isFailing: boolean): Promise<ServiceHosts> {
    if (steadyNow() - this.#askedAt >= (isFailing ? KEPT_WHILE_FAILING_MS : KEPT_MS)) {
      this.#askedAt = steadyNow();
      const asking = this.#ask().catch(() => undefined);
      this.#first ??= Promise.race([asking, sleep(CALL_TIMEOUT_MS, null, { ref: false })]);
    }
    await this.#first;
    return this.#hosts;
  }

  async #ask(): Promise<void> {
    const response = await this.#edges.send(this.#path, { signal: this.#stop });
    const { services } = (await response.json()) as { readonly services: readonly ServiceHost[] };
    if (response.ok) this.#hosts = new Map(services.map((each) => [each.service, each]));
  }
}
