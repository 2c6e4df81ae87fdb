/** Shows the standbys of a `single_active` service as critical, so that Consul's clients use only the active cluster. */
import type { DurationMs, Millis } from "../../../../../../hub-core/base/types.ts";
import type { Check, Instance } from "../../../../../../lib/consul/index.ts";
import type { ValidLease } from "../../../../../../lib/single-active/lease-keeper.ts";
import { sleep } from "../../../../../../lib/waits.ts";
import type { Call } from "../call.ts";

const CHECK_ID = "mpreg:standby";
const POLL_MS: DurationMs = 250;

export class Standbys {
  readonly #call: Call;
  readonly #service: string;
  #lease: ValidLease | null = null;

  /** Null for other services. Consul finds a service in any letter case. */
  static async of(call: Call, asked: string): Promise<Standbys | null> {
    const { env } = call.c;
    if (env.feature?.rules === null) await env.mirrored();
    const names = env.feature?.rules?.singleActive.get(call.namespace) ?? [];
    const service = [...names].find((name) => name.toLowerCase() === asked.toLowerCase());
    return service === undefined ? null : new Standbys(call, service);
  }

  private constructor(call: Call, service: string) {
    this.#call = call;
    this.#service = service;
  }

  async mark(instances: readonly Instance[]): Promise<Instance[]> {
    const lease = await this.#currentLease();
    this.#lease = lease;
    const output = lease
      ? `The active cluster is ${lease.cluster_id}, in epoch ${lease.epoch}`
      : "No cluster is known to be the active one";
    const check: Check = { id: CHECK_ID, name: "Standby", type: "maintenance", status: "critical", notes: "", output };
    return instances.map((instance) => {
      const { cluster, service } = instance;
      if (service.name !== this.#service || cluster.cluster_id === lease?.cluster_id) return instance;
      return { ...instance, service: { ...service, checks: [...service.checks, check] } };
    });
  }

  /** Resolves with true when the last marks are outdated, and with false at the deadline. The catalog does not show it. */
  async changed(deadline: Millis): Promise<boolean> {
    while (Date.now() < deadline) {
      await sleep(POLL_MS);
      if ((await this.#currentLease())?.epoch !== this.#lease?.epoch) return true;
    }
    return false;
  }

  async #currentLease(): Promise<ValidLease | null> {
    const { c, namespace } = this.#call;
    return c.env.feature?.leases(c.env.client).wait({ namespace, service: this.#service }) ?? null;
  }
}

export function isStandby({ service }: Instance): boolean {
  return service.checks.some(({ id }) => id === CHECK_ID);
}
