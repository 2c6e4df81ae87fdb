/**
 * A service with `failover: single_active`, whose clusters fail, whose operator promotes at random, and whose promotion
 * is unreliable. Every request of its edges is checked against all earlier requests and promotions, and against the data
 * that its cluster has.
 */

import type { Plan } from "../../../hub-core/apply/plan.ts";
import { cluster, declaration, service } from "../../../hub-core/apply/sites.test-helper.ts";
import type { Random } from "../../../hub-core/base/random.ts";
import type { ClusterId, DurationMs } from "../../../hub-core/base/types.ts";
import type { Request } from "../../../hub-core/hub/index.ts";
import type { Lease } from "../../../hub-core/services/active/lease.ts";
import type { Declaration } from "../../../hub-core/services/declaration/declaration.ts";
import type { Post, PostOutcome } from "../../../hub-core/services/notifications/index.ts";
import { Violation } from "../failure.ts";
import type { Theatre } from "../faults/fault.ts";
import type { FaultPlan } from "../faults/plan.ts";
import { clockJump } from "../faults/processes.ts";
import type { SimHub } from "../sim-hub.ts";
import { converse } from "../workload/conversation.ts";
import type { World } from "../world.ts";
import { atHubs, Edge, SERVICE } from "./edge.ts";

const CLUSTERS: readonly ClusterId[] = ["ledger-1", "ledger-2", "ledger-3"];
const PROMOTION = {
  type: "webhook",
  url: "https://promote.example",
  secret: "a".repeat(32),
  timeout_ms: 2_000,
} as const;
const EDGE_FAULT_MS: DurationMs = 1_500;
const APPLY_EVERY_MS: DurationMs = 2_000;

export class SingleActive {
  readonly #world: World;
  readonly #random: Random;
  /** The hubs of the global group. */
  readonly #members: readonly SimHub[];
  readonly #edges: Edge[] = [];
  readonly #failing = new Set<ClusterId>();
  /** The cluster of each epoch whose promotion has succeeded. */
  readonly #promoted = new Map<number, ClusterId>();
  /** The clusters that have been writable since the operator last made them replicas, so they follow no other. */
  readonly #detached = new Set<ClusterId>();
  /** The clusters that have missed a request, with the first of those requests. */
  readonly #outdated = new Map<ClusterId, string>();
  /** The cluster that got the latest request. */
  #serving: ClusterId | null = null;
  /** The request or promotion with the highest epoch so far. */
  #latest = { epoch: 0, cluster: "", event: "" };
  /** Strikes while the leader waits for the leases to end. */
  #strikeInWait: (() => void) | null = null;
  #isResting = false;
  #applyAt = 0;
  #applied: Declaration | null = null;
  readonly #declared: Declaration;

  constructor(world: World) {
    this.#world = world;
    this.#random = world.random("single-active");
    this.#members = world.hubs.filter(({ identity }) => identity.tier !== "local");
    const regions = [...new Set(world.hubs.map(({ identity }) => identity.region))];
    const clusters = CLUSTERS.map((id, i) => cluster(id, regions[i % regions.length] ?? ""));
    const options = { failover: "single_active", check: { path: "/health" }, promotion: PROMOTION } as const;
    this.#declared = declaration([service(SERVICE.service, clusters, options)]);
    const { answerCheck } = world;
    world.answerCheck = (hub, check) => {
      if (!CLUSTERS.includes(check.clusterId)) return answerCheck(hub, check);
      const status = this.#failing.has(check.clusterId) ? 503 : 200;
      return { after: 10, outcome: { kind: "answered", status, latencyMs: 10 } };
    };
    world.answerPost = (post) => this.#promote(post);
  }

  /** Returns null once the service is declared. Call it periodically. */
  declare(): string | null {
    return this.#apply(this.#declared);
  }

  /** Returns null once the service is removed, which lets the global group come to rest. Call it periodically. */
  remove(): string | null {
    return this.#apply(declaration([]));
  }

  /** Each member has an edge that stays with it, also in a partition, and a site Worker behind that edge. */
  begin(): void {
    const world = this.#world;
    const random = this.#random;
    const send = (lease: Lease, edge: Edge): void => this.#request(lease, edge);
    for (const hub of this.#members) {
      const edge = new Edge(`edge-${hub.id}`, world, atHubs(world, [hub], random), send);
      this.#edges.push(edge, new Edge(`site-${hub.id}`, world, edge.passOn, send));
    }
    this.#edges.push(new Edge("edge-roaming", world, atHubs(world, this.#members, random), send));
    const changeEveryMs = 6 * (world.hubs[0]?.config.registry.adoptAfterMs ?? 0);
    this.#every(EDGE_FAULT_MS, () => random.pick(this.#edges)?.strike());
    this.#every(changeEveryMs, () => this.#operate(random.pick(CLUSTERS) as ClusterId));
    this.#every(changeEveryMs, () => this.#readmit(random.pick(CLUSTERS) as ClusterId));
    this.#every(changeEveryMs, () => {
      const id = random.pick(CLUSTERS) as ClusterId;
      this.#failing.add(id);
      world.clock.after(random.float() * 2 * changeEveryMs, () => this.#failing.delete(id));
    });
  }

  /** A clock can jump only a few times in a run, and jumps at random times would seldom meet a change. */
  aim(theatre: Theatre, { faults }: FaultPlan): void {
    if (!faults.includes(clockJump)) return;
    this.#strikeInWait = () => {
      for (const _ of this.#members) clockJump.strike(theatre);
    };
  }

  rest(): void {
    this.#isResting = true;
    this.#failing.clear();
  }

  complaint(): string | null {
    const idle = this.#edges.find(({ lease }) => !lease?.valid_ms || lease.is_changing);
    return idle ? `${idle.name} has the lease ${JSON.stringify(idle.lease)}` : null;
  }

  #request({ cluster_id, epoch }: Lease, { name }: Edge): void {
    const event = `${name} sent a request to ${cluster_id} in the epoch ${epoch}`;
    if (epoch < this.#latest.epoch) throw new Violation("one-active-cluster", `${event}, after ${this.#latest.event}`);
    if (epoch > 1 && this.#promoted.get(epoch) !== cluster_id)
      throw new Violation("promotion-comes-first", `${event}, which no promotion had prepared`);
    this.#world.marks.reach(epoch > 1 ? "single-active:request-after-change" : "single-active:request");
    this.#reach(epoch, cluster_id ?? "", event);
    this.#write(cluster_id ?? "", event);
  }

  /** Every request counts as a write, which reaches the active cluster and its replicas. */
  #write(cluster: ClusterId, event: string): void {
    const missed = this.#outdated.get(cluster);
    if (missed) throw new Violation("no-write-is-lost", `${event}, which has followed no primary since ${missed}`);
    this.#serving = cluster;
    this.#detached.add(cluster);
    for (const other of this.#detached)
      if (other !== cluster && !this.#outdated.has(other)) this.#outdated.set(other, event);
  }

  /** The operator makes a replica of a former primary, and readmits it. Only the first of those steps cannot fail. */
  #readmit(clusterId: ClusterId, then?: () => void): void {
    // A replica needs a primary that works.
    if (clusterId === this.#serving || this.#serving !== this.#latest.cluster) return;
    this.#detached.delete(clusterId);
    this.#outdated.delete(clusterId);
    const idempotencyKey = `readmit ${this.#world.elapsed}`;
    this.#ask({ kind: "active-readmit", ...SERVICE, clusterId, idempotencyKey }, () => {
      this.#world.marks.reach("single-active:readmit");
      if (!this.#isResting) then?.();
    });
  }

  /** Like a careful receiver, it refuses an epoch below the highest that it has seen. */
  #promote({ body, timeoutMs }: Post): { after: DurationMs; outcome: PostOutcome } {
    const { epoch, cluster_id } = (JSON.parse(body) as { data: { epoch: number; cluster_id: ClusterId } }).data;
    this.#reach(epoch, cluster_id, `the promotion of ${cluster_id} began in the epoch ${epoch}`);
    // An attempt that fails or gets no answer may still have ended the replication.
    if (epoch === this.#latest.epoch && cluster_id !== this.#serving) this.#detached.add(cluster_id);
    const luck = this.#isResting ? 1 : this.#random.float();
    if (luck < 0.1) return { after: timeoutMs, outcome: { kind: "timeout" } };
    const status = epoch < this.#latest.epoch ? 409 : luck < 0.2 ? 500 : 200;
    const after = this.#random.float() * 500;
    if (status === 200) this.#world.clock.after(after / 2, () => this.#promoted.set(epoch, cluster_id));
    return { after, outcome: { kind: "answered", status, retryAfterMs: 0, text: "" } };
  }

  #reach(epoch: number, cluster: ClusterId, event: string): void {
    const latest = this.#latest;
    if (epoch === latest.epoch && cluster !== latest.cluster)
      throw new Violation("one-active-cluster", `${event}, after ${latest.event}`);
    if (epoch <= latest.epoch) return;
    this.#latest = { epoch, cluster, event };
    this.#world.marks.reach("single-active:epoch");
  }

  /** The operator relies on the hubs to refuse a former primary, and then readmits it and asks again. */
  #operate(clusterId: ClusterId): void {
    const asked = { clusterId, force: false, skipPromotion: false, idempotencyKey: `promote ${this.#world.elapsed}` };
    const begun = (): void => {
      this.#world.marks.reach("single-active:promote");
      if (!this.#isResting) this.#strikeInWait?.();
    };
    this.#ask({ kind: "active-promote", ...SERVICE, ...asked }, begun, (code) => {
      if (code === "former_primary") this.#readmit(clusterId, () => this.#operate(clusterId));
    });
  }

  #apply(wanted: Declaration): string | null {
    if (this.#applied?.services.length === wanted.services.length) return null;
    const { elapsed } = this.#world;
    if (elapsed < this.#applyAt) return "the sites file is being applied";
    this.#applyAt = elapsed + APPLY_EVERY_MS;
    const request = `apply ${elapsed}`;
    const done = (): void => {
      this.#applied = wanted;
    };
    const source = { kind: "apply", declaration: wanted } as const;
    this.#ask(
      { kind: "sites-plan", namespace: "default", wanted: source, edges: [], cookieKey: "", request },
      (plan) => {
        const { write } = plan as Plan;
        if (write) this.#ask({ kind: "sites-write", action: "apply", idempotencyKey: request, ...write }, done);
        else done();
      },
    );
    return "the sites file is not applied";
  }

  #ask(request: Request, succeeded: (value: unknown) => void, refused?: (code: string) => void): void {
    const hub = this.#random.pick(this.#members) as SimHub;
    converse(
      this.#world,
      hub,
      () => request,
      ({ reply }) => reply && (reply.ok ? succeeded(reply.value) : refused?.(reply.problem.code)),
    );
  }

  /** At exponential intervals, until the run rests. */
  #every(meanMs: DurationMs, act: () => void): void {
    this.#world.clock.after(-meanMs * Math.log(1 - this.#random.float()), () => {
      if (this.#isResting) return;
      act();
      this.#every(meanMs, act);
    });
  }
}
