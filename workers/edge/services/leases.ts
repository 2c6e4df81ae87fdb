/** Where an edge gets the leases of `single_active` services. Only members of the group global have them. */
import type { Deployment } from "../../../durable-objects/deployment/index.ts";
import { type ClusterId, DEFAULT_NAMESPACE, type HubId, type Millis } from "../../../hub-core/base/types.ts";
import { GLOBAL_GROUP } from "../../../hub-core/base/wire/log.ts";
import type { RouteQuestion } from "../../../hub-core/catalog/routing/index.ts";
import type { Leases, ServiceName } from "../../../hub-core/services/active/lease.ts";
import { fetchLeases, LEASE_CALL_MS } from "../../../lib/single-active/lease-call.ts";
import type { LeaseKeeper, LeaseSource, ValidLease } from "../../../lib/single-active/lease-keeper.ts";
import { USER_AGENT } from "../../../lib/version.ts";
import { locateHub } from "../hub-client/locate-hub.ts";
import { hostedMembers, membersElsewhere } from "../hub-client/members.ts";
import type { ServiceLeases } from "../isolate/feature-state.ts";
import type { HubClient } from "../replica/index.ts";

export interface LeasingEdge {
  readonly deployment: Deployment;
  readonly peerKeys: readonly string[];
  readonly leases: LeaseKeeper;
}

/** One request's access to the isolate's leases. */
export class EdgeLeases implements ServiceLeases {
  readonly keeper: LeaseKeeper;
  readonly #edge: LeasingEdge;
  readonly #client: HubClient;

  constructor(edge: LeasingEdge, client: HubClient) {
    this.keeper = edge.leases;
    this.#edge = edge;
    this.#client = client;
  }

  wait({ namespace, service }: Pick<RouteQuestion, "namespace" | "service">): Promise<ValidLease | null> {
    return this.keeper.wait(this.source({ namespace: namespace ?? DEFAULT_NAMESPACE, service }));
  }

  async formerPrimaries(name: Pick<RouteQuestion, "namespace" | "service">): Promise<readonly ClusterId[]> {
    const { reply } = await this.#client.hubs.ask({
      kind: "active-list",
      namespace: name.namespace ?? DEFAULT_NAMESPACE,
    });
    const services = reply.ok ? reply.value.services : [];
    return services.find(({ service }) => service === name.service)?.former_primaries ?? [];
  }

  /** Asks this edge's hubs, and other regions if those have no lease. */
  source(name: ServiceName): LeaseSource {
    return this.#sourceOf(name, async (turn, askedAt) => {
      const { deployment, peerKeys } = this.#edge;
      const { hubs } = this.#client;
      const here = hostedMembers(GLOBAL_GROUP, deployment);
      if (turn < here.length) return this.#askAt(here, turn, askedAt);
      const all = [...here];
      for await (const hub of membersElsewhere(deployment, hubs)) all.push(hub);
      const at = turn % all.length;
      if (at < here.length) return this.#askAt(here, at, askedAt);
      const to = await locateHub(all[at] as HubId, deployment, hubs);
      if (!to) throw new Error("the hub has no known address");
      return fetchLeases(to.url, name, { peerKeys, userAgent: USER_AGENT });
    });
  }

  /** For answering a peer. Two edges without a lease would otherwise ask each other for ever. */
  ownSource(name: ServiceName): LeaseSource {
    return this.#sourceOf(name, (turn, askedAt) =>
      this.#askAt(hostedMembers(GLOBAL_GROUP, this.#edge.deployment), turn, askedAt),
    );
  }

  #sourceOf({ namespace, service }: ServiceName, ask: LeaseSource["ask"]): LeaseSource {
    return { namespace, service, ask, keep: (work) => this.#client.keep(work) };
  }

  async #askAt(members: readonly HubId[], turn: number, askedAt: Millis): Promise<Leases> {
    const hub = members[turn % members.length];
    if (hub === undefined) throw new Error("this edge hosts no member of the group global");
    const { reply } = await this.#client.hubs.askAt(hub, { kind: "active-leases", askedAt }, LEASE_CALL_MS);
    if (!reply.ok) throw new Error(reply.problem.detail);
    return reply.value;
  }
}
