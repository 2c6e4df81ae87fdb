/** Votes on federation decisions, applies them to this hub, and copies them into the group that it coordinates. */
import { type HotSettings, hotSettings, reload } from "../../base/config/hot-settings.ts";
import type { HubConfig } from "../../base/config/hub-config.ts";
import { type Reply, refused } from "../../base/problem.ts";
import { type GroupId, type Json, type Millis, type RegionId, unreachable } from "../../base/types.ts";
import { GLOBAL_GROUP, type OperationOf } from "../../base/wire/log.ts";
import type { Consensus } from "../../protocols/consensus/index.ts";
import { type Decided, DecidedKeys } from "../../protocols/reserved-keys/decided-keys.ts";
import { CONFIG_KEY, REGIONS } from "../../protocols/reserved-keys/keys.ts";
import { Revocations } from "../../protocols/reserved-keys/revocations.ts";
import { malformed, regionDecision, revocationsIn } from "../../protocols/reserved-keys/values.ts";
import type { AdminParts } from "../hub-parts.ts";
import { isRequiredForQuorum } from "./survives.ts";

export interface DecisionsOptions {
  /** The hub's effective configuration, which is updated in place. */
  readonly config: HubConfig;
  /** The configuration as read from the file. */
  readonly file: HubConfig;
  readonly hub: Pick<AdminParts, "registry" | "groups" | "agreement" | "known">;
}

/** The decision that we infer for our own region when the global group rejects us. */
const REMOVED = JSON.stringify({ state: "removed" });
/** A write that is not committed within this time is retried. */
const WRITE_TIMEOUT_MS = 10_000;
/** Maximum expired revocations deleted per step. */
const MAX_WRITES = 100;
const ALWAYS = { expect: null, fence: null } as const;

export class Decisions {
  readonly #o: DecisionsOptions;
  #removed: ReadonlySet<RegionId> = new Set();
  /** Regions that appear in any decision. */
  #decidedOn: readonly RegionId[] = [];
  readonly revocations = new Revocations();
  readonly #keysOf = new Map<GroupId, DecidedKeys>();
  #followed: readonly Decided[] | null = null;
  #agreed = "{}";
  /**
   * True if the global group has rejected our link and not accepted one since. A removed region cannot learn of its
   * removal from the log.
   */
  isRejectedByPeer = false;
  readonly #writing = new Set<string>();
  /** Keys of expired revocations that this hub has deleted and not yet reported to the audit log. */
  readonly cleared: string[] = [];
  /** Inputs of the last comparison, used to skip it while nothing changes. */
  #compared: readonly unknown[] = [];

  constructor(options: DecisionsOptions) {
    this.#o = options;
  }

  /** Regions that the federation has removed. */
  get removed(): ReadonlySet<RegionId> {
    return this.#removed;
  }

  /**
   * Returns 503 `region_removed` if this hub's region was removed, because it exchanges nothing with other regions.
   */
  exclusion(): Reply<never> | null {
    const { region } = this.#o.config.hub;
    if (!this.isRejectedByPeer && !this.#removed.has(region)) return null;
    const detail = `Region ${region} was removed from the federation, so nothing was read or written. Use an edge of another region. To add the region again, an admin runs this against another region: npx --no-install mpreg regions add ${region}`;
    return refused(503, "region_removed", detail, { region });
  }

  /** The settings changed by ballot, with the key names of the configuration file. */
  get agreed(): Json {
    return JSON.parse(this.#agreed) as Json;
  }

  /** Returns this hub's reason to vote against the decision, or null to approve it. */
  judge(key: string, value: Json): string | null {
    const wrong = malformed(key, value);
    if (wrong !== null || !key.startsWith(REGIONS)) return wrong;
    const region = key.slice(REGIONS.length);
    const { state, force } = regionDecision.parse(value);
    switch (state) {
      case "removed":
        return this.#quorumObjection(region) ?? (force ? null : this.#stillServing(region));
      case "active":
        return this.#noRoomFor(region);
      default:
        return unreachable(state);
    }
  }

  /** Returns 422 `region_unknown` for a decision about an unknown region. */
  unknown(key: string): Reply | null {
    if (!key.startsWith(REGIONS)) return null;
    const region = key.slice(REGIONS.length);
    const { hub, seeds } = this.#o.config;
    const hubs = [hub, ...seeds, ...this.#o.hub.known()];
    const remembered = this.#o.hub.registry.regions.all;
    const regions = [...new Set([...hubs.map((one) => one.region), ...remembered, ...this.#decidedOn])].sort();
    if (regions.includes(region)) return null;
    const detail = `no region ${region} is known here; regions: ${regions.join(", ")}`;
    return refused(422, "region_unknown", detail, { regions, errors: [{ path: "key", message: detail }] });
  }

  /**
   * Applies the current decisions, read from the global group if this hub is a member. Returns true if anything
   * changed.
   */
  review(groups: readonly Consensus[], now: Millis): boolean {
    const source = groups.find(({ group }) => group === GLOBAL_GROUP) ?? groups[0];
    if (!source) return false;
    const copied = this.#handDown(source, groups, now);
    const written = this.#clear(source, now) || copied;
    const decided = this.#decidedIn(source);
    if (decided === this.#followed) return written;
    this.#followed = decided;
    return this.#follow(decided, now) || written;
  }

  #follow(decided: readonly Decided[], now: Millis): boolean {
    const { config, file, hub } = this.#o;
    this.revocations.follow(revocationsIn(decided));
    const agreed = decided.find(({ key }) => key === CONFIG_KEY)?.value ?? {};
    const hot = hotSettings.safeParse(agreed);
    reload(config, file, hot.success ? hot.data : ({} satisfies HotSettings));
    const regions = decided.filter(({ key }) => key.startsWith(REGIONS));
    this.#decidedOn = regions.map(({ key }) => key.slice(REGIONS.length));
    const removed = regions.flatMap(({ key, value }) => {
      const region = regionDecision.safeParse(value);
      return region.success && region.data.state === "removed" ? [key.slice(REGIONS.length)] : [];
    });
    const reloaded = JSON.stringify(agreed) !== this.#agreed;
    this.#agreed = JSON.stringify(agreed);
    const changed = removed.length !== this.#removed.size || removed.some((region) => !this.#removed.has(region));
    if (changed) {
      this.#removed = new Set(removed);
      hub.registry.setRemovedRegions(this.#removed, now);
    }
    return changed || reloaded;
  }

  /** Copies the global group's decisions into the regional group, if this hub leads it. */
  #handDown(source: Consensus, groups: readonly Consensus[], now: Millis): boolean {
    const target = groups.find((group) => group !== source);
    if (!target?.raft.leadership?.settled) return false;
    const wanted = this.#decidedIn(source);
    const present = this.#decidedIn(target);
    const standing = [target.raft.state.term, wanted, present, this.isRejectedByPeer];
    if (standing.every((part, i) => part === this.#compared[i])) return false;
    this.#compared = standing;
    return this.#copyAll(wanted, present, target, now);
  }

  #copyAll(decided: readonly Decided[], copies: readonly Decided[], target: Consensus, now: Millis): boolean {
    const wanted = new Map(decided.map(({ key, value }) => [key, JSON.stringify(value)]));
    if (this.isRejectedByPeer) wanted.set(`${REGIONS}${this.#o.config.hub.region}`, REMOVED);
    const present = new Map(copies.map(({ key, value }) => [key, JSON.stringify(value)]));
    const stale = [...wanted].filter(([key, value]) => present.get(key) !== value);
    const gone = [...present.keys()].filter((key) => !wanted.has(key));
    for (const [key, value] of stale) this.#write(target, { kind: "put", key, value, lease: null, ...ALWAYS }, now);
    for (const key of gone) this.#write(target, { kind: "delete", key, ...ALWAYS }, now);
    return stale.length + gone.length > 0;
  }

  /** Deletes the revocations of expired tokens, if this hub leads the global group. */
  #clear(source: Consensus, now: Millis): boolean {
    if (source.group !== GLOBAL_GROUP || !source.raft.leadership?.settled) return false;
    const gone = this.revocations.expired(now).filter((key) => !this.#writing.has(`${source.group} ${key}`));
    for (const key of gone.slice(0, MAX_WRITES))
      this.#write(source, { kind: "delete", key, ...ALWAYS }, now, () => this.cleared.push(key));
    return gone.length > 0;
  }

  #write(target: Consensus, operation: OperationOf<"put" | "delete">, now: Millis, written?: () => void): void {
    const name = `${target.group} ${operation.key}`;
    if (this.#writing.has(name)) return;
    this.#writing.add(name);
    target.propose(operation, now + WRITE_TIMEOUT_MS, (reply) => {
      if (reply.ok) written?.();
      this.#writing.delete(name);
      this.#compared = [];
    });
  }

  #decidedIn(consensus: Consensus): readonly Decided[] {
    const keys = this.#keysOf.get(consensus.group) ?? new DecidedKeys();
    this.#keysOf.set(consensus.group, keys);
    return keys.of(consensus);
  }

  /**
   * Objects to removing a region that the quorum requires, because even undoing the removal would then be impossible.
   */
  #quorumObjection(region: RegionId): string | null {
    if (!isRequiredForQuorum(this.#o.hub, region)) return null;
    return `without the votes of ${region} the global group would have no quorum: add a region first, or restart the hubs that are down`;
  }

  #stillServing(region: RegionId): string | null {
    const { catalog } = this.#o.hub.registry;
    const serving = [...catalog.clusters()].filter(
      ({ record, vouched }) => vouched && record.region === region && record.state === "passing",
    ).length;
    if (serving === 0) return null;
    return `${serving} clusters of ${region} are in service: drain or remove them first, or set "force": true`;
  }

  #noRoomFor(region: RegionId): string | null {
    const { catalog } = this.#o.hub.registry;
    const { maxRegionalHubs } = this.#o.config.limits;
    const regions = new Set(
      [...catalog.hubs()].filter(({ tier, state }) => tier === "regional" && state !== "left").map((hub) => hub.region),
    );
    if (regions.has(region) || regions.size < maxRegionalHubs) return null;
    return `there are ${regions.size} regions, and max_regional_hubs is ${maxRegionalHubs}`;
  }
}
