/**
 * Shows routing's answer as the health of instances, because Consul's clients use every instance that passes. One from
 * which routing withholds clients gets a critical check, and a last resort passes while it is needed.
 */
import type { ClusterId, DurationMs, Millis } from "../../../../hub-core/base/types.ts";
import {
  armsOf,
  type Candidate,
  findObstacles,
  isFull,
  listCandidates,
  type Obstacle,
} from "../../../../hub-core/catalog/routing/index.ts";
import type { ValidLease } from "../../../../lib/single-active/lease-keeper.ts";
import { sleep } from "../../../../lib/waits.ts";
import type { Held } from "../../../../workers/edge/replica/index.ts";
import { type Check, type Instance, instancesOf } from "../../formats/index.ts";
import type { ConsulCall } from "../call.ts";

const STANDBY = { id: "mpreg:standby", name: "Standby" };
const WITHHELD = { id: "mpreg:withheld", name: "Withheld by routing" };
/** The instance's own checks show the other obstacles. */
const OUTPUTS: Partial<Record<Obstacle, string>> = {
  stopped: "A canary has stopped its version",
  no_share: "Its version or tags have a share of 0 in a traffic split",
  split: "A canary or a traffic split sends no clients to its version or tags",
  reserve: "It is a backup or a last resort, and others can serve",
  maintenance: "Its maintenance window has begun",
  capacity: "It is full",
};
const POLL_MS: DurationMs = 250;
/** The feed does not report that a full cluster has room again. */
const RECHECK_MS: DurationMs = 2_000;

interface Wishes {
  readonly areSelective?: boolean;
  readonly canUse?: (instance: Instance) => boolean;
  /** Whether the query would list the instance if it were healthy. */
  readonly fits?: (instance: Instance) => boolean;
}

/** Marks the instances of one read, and knows how long the marks hold if none of their clusters changes. */
export class Admissions {
  readonly #call: ConsulCall;
  readonly #isFromMirror: boolean;
  /** By `single_active` service. */
  readonly #leases = new Map<string, ValidLease | null>();
  /** The services whose clients depend on clusters outside the query, with the clusters that get those clients. */
  readonly distant = new Map<string, ClusterId[]>();
  validUntil: Millis = Infinity;

  constructor(call: ConsulCall, isFromMirror: boolean) {
    this.#call = call;
    this.#isFromMirror = isFromMirror;
  }

  get hasLeases(): boolean {
    return this.#leases.size > 0;
  }

  /** Chooses among `instances`, so pass all that the query could return. */
  async mark(instances: readonly Instance[], wishes: Wishes = {}): Promise<Instance[]> {
    if (instances.length === 0) return [];
    const { c, namespace } = this.#call;
    // A hub's listing has no splits, and lacks the clusters that the query leaves out.
    const held = this.#isFromMirror ? c.env.sync.held : await c.env.mirrored();
    const byService = Map.groupBy(instances, ({ service }) => service.name);
    const leased = [...byService.keys()].filter((name) => c.env.feature?.rules?.isSingleActive(namespace, name));
    await Promise.all(leased.map(async (name) => this.#leases.set(name, await this.#currentLease(name))));
    const marked = new Map([...byService].flatMap(([name, own]) => this.#markService(name, own, held, wishes)));
    return instances.map((instance) => marked.get(instance) as Instance);
  }

  /** Resolves with true when an active cluster changes, and with false once it has ended. The catalog does not show it. */
  async leaseChanged(ended: AbortSignal): Promise<boolean> {
    while (!ended.aborted) {
      await sleep(POLL_MS);
      for (const [service, lease] of this.#leases)
        if ((await this.#currentLease(service))?.epoch !== lease?.epoch) return true;
    }
    return false;
  }

  #markService(
    service: string,
    instances: readonly Instance[],
    held: Held | null,
    { areSelective = false, canUse = () => true, fits = () => true }: Wishes,
  ): [Instance, Instance][] {
    const { namespace } = this.#call;
    const lease = this.#leases.get(service);
    const now = Date.now();
    const byCluster = Map.groupBy(instances, ({ cluster }) => cluster.cluster_id);
    const candidates = held ? listCandidates(held.mirror, { namespace, service }) : [];
    const rows = new Map(candidates.map(({ cluster }, row) => [cluster.record.clusterId, row]));
    const admitted = candidates.map((each) => showAdmitted(byCluster.get(each.cluster.record.clusterId) ?? [], each));
    const arms = armsOf(held?.splits ?? {}, namespace, service) ?? [];
    const clients = { arms, active: lease === null ? null : lease?.cluster_id, now, areSelective };
    const isUsable = (row: number): boolean =>
      admitted[row]?.some((each) => !isCritical(each) && canUse(each)) === true;
    const obstacles = findObstacles(candidates, {
      ...clients,
      canUse: isUsable,
      fits: (row) => admitted[row]?.some(fits) === true,
    });
    if (candidates.length > byCluster.size) {
      const overall = findObstacles(candidates, clients);
      const serving = [...rows.keys()].filter((_, row) => overall[row] === null);
      const isInWindow = instances.some(({ cluster }) => cluster.state === "maintenance");
      if (isInWindow || !serving.some((id) => byCluster.has(id))) this.distant.set(service, serving.sort());
    }
    return [...byCluster].flatMap(([id, own]) => {
      const row = rows.get(id) ?? -1;
      const candidate = candidates[row];
      const obstacle = obstacles[row];
      if (candidate) this.validUntil = Math.min(this.validUntil, findNextChange(candidate, now));
      return own.map((instance, i): [Instance, Instance] => {
        if (lease !== undefined && id !== lease?.cluster_id) return [instance, markStandby(instance, lease)];
        if (obstacle === null) return [instance, admitted[row]?.[i] as Instance];
        const output = obstacle && !isCritical(instance) && OUTPUTS[obstacle];
        return [instance, output ? addCheck(instance, { ...WITHHELD, output }) : instance];
      });
    });
  }

  async #currentLease(service: string): Promise<ValidLease | null> {
    const { c, namespace } = this.#call;
    return c.env.feature?.leases(c.env.client).wait({ namespace, service }) ?? null;
  }
}

export function isMark({ id }: Check): boolean {
  return id === STANDBY.id || id === WITHHELD.id;
}

export function isStandby({ service }: Instance): boolean {
  return service.checks.some(({ id }) => id === STANDBY.id);
}

/** Returns a cluster's instances as they appear while routing uses it. A last resort then passes. */
function showAdmitted(
  instances: readonly Instance[],
  { cluster: { record }, offered }: Candidate,
): readonly Instance[] {
  const cluster = instances[0]?.cluster;
  // A hub's listing may be newer than the mirror.
  if (cluster?.state !== record.state) return instances;
  let shown = instances;
  if (!cluster.vouched || instances.every(isCritical)) {
    const state = cluster.state === "maintenance" || cluster.state === "draining" ? "passing" : cluster.state;
    const { endpoints, failing_endpoints: faults = [] } = cluster;
    const failing_endpoints = faults.filter(({ services }) => !services || faults.length < endpoints.length);
    const all = instancesOf({ ...cluster, state, failing_endpoints, vouched: true });
    shown = all.filter(({ service }) => service.name === offered.name);
  }
  const hasWeight = (i: number): boolean => cluster.endpoints[i]?.weight !== 0;
  if (!shown.some((each, i) => hasWeight(i) && !isCritical(each))) return shown;
  return shown.map((each, i) => (hasWeight(i) ? each : addCheck(each, { ...WITHHELD, output: "Its weight is 0" })));
}

function findNextChange(candidate: Candidate, now: Millis): Millis {
  if (isFull(candidate)) return now + RECHECK_MS;
  const { startsAt = 0, endsAt = 0 } = candidate.cluster.record.maintenance ?? {};
  return [startsAt, endsAt].find((at) => at > now) ?? Infinity;
}

export function isCritical({ nodeChecks, service }: Instance): boolean {
  return [...nodeChecks, ...service.checks].some(({ status }) => status === "critical");
}

function markStandby(instance: Instance, lease: ValidLease | null): Instance {
  const output = lease
    ? `The active cluster is ${lease.cluster_id}, in epoch ${lease.epoch}`
    : "No cluster is known to be the active one";
  return addCheck(instance, { ...STANDBY, output });
}

function addCheck(instance: Instance, named: Pick<Check, "id" | "name" | "output">): Instance {
  const check: Check = { ...named, type: "maintenance", status: "critical", notes: "" };
  return { ...instance, service: { ...instance.service, checks: [...instance.service.checks, check] } };
}
