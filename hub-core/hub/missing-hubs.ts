/**
 * Knows whose records a hub still lacks after it has stopped waiting, and qualifies its answers (ROUTE-95). Hubs keep
 * each other's logs only in memory, so a log is unavailable if all of them restart while its writer is away.
 */

import { isNode } from "../base/config/hub-config.ts";
import type { ErrorCode } from "../base/error-codes.ts";
import { recordsMissing } from "../base/missing-records.ts";
import { type Refusal, type Reply, refused } from "../base/problem.ts";
import type { HubId } from "../base/types.ts";
import { RESERVED } from "../protocols/reserved-keys/keys.ts";
import type { IncomingRequest, StoredState } from "./contract.ts";
import type { Hub } from "./hub.ts";

type Parts = Pick<Hub, "catchUp" | "config" | "decisions" | "find" | "now" | "registry" | "self" | "startedAt">;

const NONE: readonly HubId[] = [];
/** The answers that the records of another hub could disprove, whichever request gets them. */
const DENIALS: readonly ErrorCode[] = ["cluster_unknown", "key_unknown", "service_unknown"];

export class MissingHubs {
  readonly #hub: Parts;
  readonly #formerPeers: readonly HubId[];
  #received: ReadonlySet<HubId> = new Set<HubId>();
  #missing: readonly HubId[] | null = null;
  #withUnseen = NONE;
  #seen: { readonly version: string; readonly removed: object } | null = null;

  constructor(hub: Parts, { identity, peers }: StoredState) {
    this.#hub = hub;
    // A local hub has no link to the global one, and no parent reports on that.
    const top = identity === null ? [] : hub.config.above.filter(({ tier }) => tier === "global");
    this.#formerPeers = [...peers, ...top].map(({ hubId }) => hubId);
  }

  /** Only hubs that are known to have run count, because one in the federation file may never have been deployed. */
  get all(): readonly HubId[] {
    this.#review();
    return this.#missing ?? NONE;
  }

  /** Adds the other hubs of the file whose logs have not arrived. An edge keeps their clusters from its copy. */
  get withUnseen(): readonly HubId[] {
    this.#review();
    return this.#withUnseen;
  }

  /** Nodes have spares of all eventual keys (REG-104). */
  get mayHaveKeys(): boolean {
    return !isNode(this.#hub.config) && this.all.length > 0;
  }

  /** No file tells a node the other regions, so it learns them only from the records of their hubs (REG-71). */
  mayDisproveRegion({ problem }: Refusal): boolean {
    return problem.code === "region_unknown" && isNode(this.#hub.config);
  }

  #review(): void {
    const { catchUp, config, decisions, now, registry, self, startedAt } = this.#hub;
    const directory = registry.hubReports;
    // Logs change all the time, but matter only while one is awaited.
    const version = `${directory.version} ${this.#withUnseen.length > 0 && registry.logsVersion}`;
    if ((version === this.#seen?.version && decisions.removed === this.#seen.removed) || !catchUp.done(now)) return;
    this.#seen = { version, removed: decisions.removed };
    const known = [...new Set([...this.#formerPeers, ...directory.census([]).keys()])].sort();
    const had = this.#received;
    this.#received = new Set(
      [...known, ...config.named].filter((id) => id === self.hubId || had.has(id) || registry.hasLogOf(id)),
    );
    const isLacking = (id: HubId): boolean => !this.#received.has(id) && !this.#isGivenUp(id);
    // Once nothing is missing, the log of a hub that joins is only delayed.
    const wasComplete = this.#missing?.length === 0;
    this.#missing = known.filter((id) => isLacking(id) && (!wasComplete || directory.goneSince(id) < startedAt));
    this.#withUnseen = [...new Set([...this.#missing, ...config.named.filter(isLacking)])];
  }

  #isGivenUp(id: HubId): boolean {
    const { config, decisions, registry } = this.#hub;
    const directory = registry.hubReports;
    if (directory.stateOf(id) === "left") return true;
    const region = this.#hub.find(id)?.region ?? config.namedRegions?.[config.named.indexOf(id)];
    if (region !== undefined) return decisions.removed.has(region);
    // A node that has never met a regional hub knows it only from the global hub's report, which names no region.
    return decisions.removed.size > 0 && directory.reportersOf(id).every((by) => directory.view(by)?.tier === "global");
  }

  /** `isGathered` says that a successful reply is made from the records of all hubs. */
  qualify(reply: Reply, asked: IncomingRequest, isGathered: boolean): Reply {
    const { all } = this;
    const { request } = asked;
    if (all.length === 0 || request.kind === "cluster-heartbeat") return reply;
    if (request.kind.startsWith("state-") && !this.mayHaveKeys) return reply;
    const mark = { synced: false, missing_hubs: [...all] };
    if (reply.ok) return isGathered ? { ...reply, value: { ...(reply.value as object), ...mark } } : reply;
    if (this.mayDisproveRegion(reply)) return recordsMissing(all, reply);
    const { status, code, detail, extra } = reply.problem;
    const isDenial = status === 404 && (isGathered || DENIALS.includes(code));
    if (!isDenial) return extra?.synced ? refused(status, code, detail, { ...extra, ...mark }) : reply;
    return needsDenial(asked, reply)
      ? refused(status, code, detail, { ...extra, ...mark })
      : recordsMissing(all, reply);
  }
}

/** An instance registers or ends after a 404, and a restore goes on. They must not wait for a hub that may never return. */
function needsDenial({ request, caller }: IncomingRequest, { problem }: Refusal): boolean {
  if (request.kind === "cluster-get") return request.handover !== undefined || caller?.role === "agent";
  if (request.kind === "state-eventual-get") return request.key.startsWith(RESERVED);
  // Edges give an idempotency key to every deletion except those of a restore.
  if (request.kind === "state-eventual-delete") return request.idempotencyKey === undefined;
  // Only an operator's change of a cluster has `may_be_new`.
  return problem.code === "key_unknown" || (problem.code === "cluster_unknown" && !problem.extra?.may_be_new);
}
