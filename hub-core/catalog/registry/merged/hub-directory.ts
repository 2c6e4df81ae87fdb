/**
 * Determines the state of every hub. For hubs in our own groups, membership decides. For other hubs, their live
 * coordinator's report decides. If the coordinator is down, and for the coordinator itself, the latest report from any
 * hub is used. A hub without any report is assumed to be alive.
 */
import type { Coordinator, HubView } from "../../../base/machine/catalog-view.ts";
import { type HubId, type HubIdentity, type Millis, type RegionId, TIERS } from "../../../base/types.ts";
import { type HubRecord, type HubStateRecord, isGone, type MemberState } from "../../../base/wire/catalog.ts";
import { Coordinators } from "./coordinators.ts";

export interface Member {
  readonly identity: HubIdentity;
  readonly incarnation: number;
  readonly state: MemberState;
}

interface Known {
  member: Member | null;
  /**
   * Membership in a group that we share only because one of us is an acting coordinator. Ignored once failed or left.
   */
  guest: Member | null;
  record: HubRecord | null;
  /** Set for a peer from before our restart that has not returned. */
  missing: HubIdentity | null;
  /** Reports about this hub's state, by reporting hub. */
  readonly reports: Map<HubId, HubStateRecord>;
  view: HubView | null;
  /** When the view's state last changed, by this hub's clock. */
  changedAt: Millis;
}

export class HubDirectory {
  readonly #self: HubIdentity;
  readonly #incarnation: number;
  readonly #known = new Map<HubId, Known>();
  readonly #children = new Map<HubId, Set<HubId>>();
  readonly #coordinators = new Coordinators();
  readonly #changed: (hubId: HubId, now: Millis) => void;

  #removed: ReadonlySet<RegionId> = new Set();
  #version = 0;

  /** `changed` is called whenever a hub's view changes. */
  constructor(self: HubIdentity, incarnation: number, changed: (hubId: HubId, now: Millis) => void) {
    this.#self = self;
    this.#incarnation = incarnation;
    this.#changed = changed;
  }

  /** Hubs of regions that the federation has removed count as left, regardless of any reports. */
  setRemovedRegions(removed: ReadonlySet<RegionId>, now: Millis): void {
    this.#removed = removed;
    for (const id of [...this.#known.keys()]) this.#review(id, now);
  }

  get removed(): readonly RegionId[] {
    return [...this.#removed].sort();
  }

  isRemoved(region: RegionId): boolean {
    return this.#removed.has(region);
  }

  /** Increases whenever anything is learned about a hub, even if it has no view. */
  get version(): number {
    return this.#version;
  }

  /**
   * Returns the state of every hub that is known to have existed. After a restart, only its parent's stored report or
   * `configured` may still name a hub that is down.
   */
  census(configured: readonly HubIdentity[]): Map<HubId, MemberState> {
    const census = new Map<HubId, MemberState>();
    for (const { hubId } of configured) census.set(hubId, "failed");
    for (const id of this.#known.keys()) census.set(id, this.stateOf(id));
    for (const { hubId, region } of configured)
      if (!this.view(hubId) && this.isRemoved(region)) census.set(hubId, "left");
    return census;
  }

  /** A hub without a view counts as failed, unless a report says that it has left. */
  stateOf(id: HubId): MemberState {
    const known = this.#known.get(id);
    return known?.view?.state ?? (known && hasLeft(known, this.incarnationOf(id)) ? "left" : "failed");
  }

  /** True if an operator has removed the hub, and it has not run since. */
  wasRemoved(id: HubId): boolean {
    const reports = [...(this.#known.get(id)?.reports.values() ?? [])];
    return reports.some(({ isRemoved, incarnation }) => isRemoved && incarnation >= this.incarnationOf(id));
  }

  reportersOf(id: HubId): HubId[] {
    return [...(this.#known.get(id)?.reports.keys() ?? [])];
  }

  /** Returns the time of the latest report that the hub has left, or 0. */
  leftAt(id: HubId): Millis {
    const reports = [...(this.#known.get(id)?.reports.values() ?? [])];
    return Math.max(0, ...reports.map(({ state, since }) => (state === "left" ? since : 0)));
  }

  /** Returns the time of the latest report about the hub if that says that it is gone, and otherwise Infinity. */
  goneSince(id: HubId): Millis {
    const latest = [...(this.#known.get(id)?.reports ?? [])].sort(latestFirst)[0]?.[1];
    const isCurrent = latest !== undefined && latest.incarnation >= this.incarnationOf(id);
    return isCurrent && isGone(latest.state) ? latest.since : Number.POSITIVE_INFINITY;
  }

  /** Returns the highest incarnation of the hub that any view or report names. */
  incarnationOf(id: HubId): number {
    const known = this.#known.get(id);
    const reported = [...(known?.reports.values() ?? [])].map(({ incarnation }) => incarnation);
    return Math.max(known?.view?.incarnation ?? 0, ...reported);
  }

  *views(): IterableIterator<HubView> {
    for (const { view } of this.#known.values()) if (view) yield view;
  }

  view(id: HubId): HubView | undefined {
    return this.#known.get(id)?.view ?? undefined;
  }

  changedAt(id: HubId): Millis {
    return this.#known.get(id)?.changedAt ?? 0;
  }

  /**
   * Returns when the hub entered its state. Uses a reported time if earlier, because after a restart we learn of old
   * failures late.
   */
  stateSince(id: HubId): Millis {
    const known = this.#known.get(id);
    if (!known?.view) return 0;
    const { state, incarnation } = known.view;
    let since = known.changedAt;
    for (const report of known.reports.values()) {
      if (report.state === state && report.incarnation === incarnation) since = Math.min(since, report.since);
    }
    return since;
  }

  /** True for failed, departed and unknown hubs. */
  isGone(id: HubId): boolean {
    const view = this.view(id);
    return view === undefined || isGone(view.state);
  }

  /** True if the given hub is in one of our groups. */
  isMember(id: HubId): boolean {
    const known = this.#known.get(id);
    return known?.member != null || (known?.guest != null && !isGone(known.guest.state));
  }

  /** Returns the hubs that share a group with us only through an acting coordinator, sorted by id. */
  guests(): readonly Member[] {
    const guests = [...this.#known.values()].flatMap(({ guest }) => guest ?? []);
    return guests.sort((a, b) => (a.identity.hubId < b.identity.hubId ? -1 : 1));
  }

  coordinatorOf(parent: HubId): Coordinator | null {
    const elected = this.#coordinators.newest(parent, (hub) => !this.isGone(hub));
    if (elected) {
      const { term, since, group } = elected.claim;
      return { hubId: elected.hubId, group, term, since };
    }
    return this.isGone(parent) ? null : { hubId: parent, group: null, term: 0, since: null };
  }

  /** True if a hub other than `parent` coordinates its group. */
  hasActingCoordinator(parent: HubId): boolean {
    const coordinator = this.coordinatorOf(parent);
    return coordinator !== null && coordinator.hubId !== parent;
  }

  /** Returns the hubs whose record or membership entry names `id` as their parent. */
  childrenOf(id: HubId): readonly HubId[] {
    return [...(this.#children.get(id) ?? [])].sort();
  }

  setMember(identity: HubIdentity, incarnation: number, state: MemberState, now: Millis): void {
    this.#at(identity.hubId).member = { identity, incarnation, state };
    this.#review(identity.hubId, now);
  }

  /** Lists a former peer as failed, unless something is known about it. Its own records were lost in our restart. */
  setMissing(identity: HubIdentity, now: Millis): void {
    if (this.view(identity.hubId)) return;
    this.#at(identity.hubId).missing = identity;
    this.#review(identity.hubId, now);
  }

  /**
   * Updates a hub known through an acting coordinator's group. A failure there is not conclusive, because the hub may
   * be alive in its own group.
   */
  setGuest(identity: HubIdentity, incarnation: number, state: MemberState, now: Millis): void {
    const known = this.#at(identity.hubId);
    const turned = known.guest?.state !== state;
    known.guest = state === "left" ? null : { identity, incarnation, state };
    this.#review(identity.hubId, now);
    // The guest's new state must be published even if our own view of the hub is unchanged.
    if (turned) this.#changed(identity.hubId, now);
  }

  /** Called when this hub stops being an acting coordinator. */
  forgetGuests(now: Millis): void {
    for (const { identity } of this.guests()) {
      this.#at(identity.hubId).guest = null;
      this.#review(identity.hubId, now);
    }
  }

  /** Stores a record that differs from the last one only in its number of clusters. Returns false for any other. */
  recount(id: HubId, record: HubRecord): boolean {
    const known = this.#known.get(id);
    if (!known?.view || !known.record) return false;
    const { clusters, load } = known.record;
    if (JSON.stringify({ ...record, clusters, load }) !== JSON.stringify(known.record)) return false;
    known.record = record;
    known.view = { ...known.view, record };
    return true;
  }

  setRecord(id: HubId, record: HubRecord | null, now: Millis): void {
    this.#at(id).record = record;
    const led = this.#coordinators.set(id, record);
    this.#review(id, now);
    for (const parent of led) this.#reviewChildren(parent, now);
  }

  setReport(from: HubId, about: HubId, report: HubStateRecord | null, now: Millis): void {
    const known = this.#at(about);
    if (report) known.reports.set(from, report);
    else known.reports.delete(from);
    this.#review(about, now);
  }

  #at(id: HubId): Known {
    let known = this.#known.get(id);
    if (!known) {
      known = { member: null, guest: null, record: null, missing: null, reports: new Map(), view: null, changedAt: 0 };
      this.#known.set(id, known);
    }
    return known;
  }

  #review(id: HubId, now: Millis): void {
    const known = this.#at(id);
    const before = known.view;
    const found = this.#viewOf(id, known);
    const after: HubView | null =
      found?.state === "failed" && hasLeft(known, found.incarnation) ? { ...found, state: "left" } : found;
    this.#version += 1;
    if (!after && !known.member && !known.guest && !known.record && known.reports.size === 0) this.#known.delete(id);
    if (sameView(before, after)) return;
    known.view = after;
    if (before?.state !== after?.state) known.changedAt = now;
    if (before?.parent !== after?.parent) this.#adopt(id, before?.parent ?? null, after?.parent ?? null);
    this.#changed(id, now);
    // The hub went down or came back, which changes whose reports about its children apply.
    if ((before === null || isGone(before.state)) !== (after === null || isGone(after.state))) {
      for (const parent of new Set([id, ...this.#coordinators.claimedBy(id)])) this.#reviewChildren(parent, now);
    }
  }

  #reviewChildren(parent: HubId, now: Millis): void {
    for (const child of this.childrenOf(parent)) if (this.#leads(parent, this.view(child))) this.#review(child, now);
  }

  #adopt(id: HubId, from: HubId | null, to: HubId | null): void {
    if (from !== null) this.#children.get(from)?.delete(id);
    if (to === null) return;
    const children = this.#children.get(to) ?? new Set();
    this.#children.set(to, children.add(id));
  }

  /** Requires the parent to be of a higher tier, so that inconsistent records cannot form a cycle. */
  #leads(parent: HubId, hub: HubIdentity | undefined): boolean {
    const leader = this.view(parent);
    return leader !== undefined && hub !== undefined && TIERS.indexOf(leader.tier) < TIERS.indexOf(hub.tier);
  }

  #viewOf(id: HubId, known: Known): HubView | null {
    const { record } = known;
    const member = effectiveMember(known);
    const identity = member?.identity ?? (record && identityOf(id, record));
    if (!identity) return this.#missingView(known);
    known.missing = null;
    if (id === this.#self.hubId) return { ...identity, state: "alive", incarnation: this.#incarnation, record };
    if (this.#removed.has(identity.region) && identity.region !== this.#self.region) {
      return { ...identity, state: "left", incarnation: record?.incarnation ?? member?.incarnation ?? 0, record };
    }
    if (member) return { ...identity, state: member.state, incarnation: member.incarnation, record };
    const report = this.#report(identity, known);
    const incarnation = Math.max(report?.incarnation ?? 0, record?.incarnation ?? 0);
    return { ...identity, state: report?.state ?? "alive", incarnation, record };
  }

  #missingView(known: Known): HubView | null {
    const { missing } = known;
    if (!missing || this.#removed.has(missing.region)) return null;
    const incarnation = this.incarnationOf(missing.hubId);
    return hasLeft(known, incarnation) ? null : { ...missing, state: "failed", incarnation, record: null };
  }

  #report(hub: HubIdentity, { reports, record }: Known): HubStateRecord | undefined {
    const parent = hub.parent !== null && this.#leads(hub.parent, hub) ? hub.parent : null;
    const elected = parent === null ? null : this.#coordinators.newest(parent, () => true);
    const coordinates = elected?.hubId === hub.hubId;
    // Ignore reports about an earlier incarnation, self-reports, and a replaced parent's reports about its successor.
    const current = ([from, report]: readonly [HubId, HubStateRecord]) =>
      report.incarnation >= (record?.incarnation ?? 0) && from !== hub.hubId && !(coordinates && from === parent);
    const reporter = coordinates ? null : this.#reporter(parent, elected?.hubId ?? null);
    if (reporter === null) return [...reports].filter(current).sort(latestFirst)[0]?.[1];
    const report = reports.get(reporter);
    return report && current([reporter, report]) ? report : undefined;
  }

  /**
   * Returns the hub whose reports about the parent's children apply. The coordinator's own state is resolved without
   * it, which avoids a cycle.
   */
  #reporter(parent: HubId | null, elected: HubId | null): HubId | null {
    if (parent === null) return null;
    if (elected !== null && !this.isGone(elected)) return elected;
    return this.isGone(parent) ? null : parent;
  }
}

/** Any hub's report of a departure overrides a failure in the same incarnation, as it does in membership (SWIM-4). */
function hasLeft({ reports }: Known, incarnation: number): boolean {
  return [...reports.values()].some((report) => report.state === "left" && report.incarnation >= incarnation);
}

/** A hub that is alive in either group counts as alive. */
function effectiveMember({ member, guest }: Known): Member | null {
  if (!guest || isGone(guest.state)) return member;
  if (!member) return guest;
  return isGone(member.state) && guest.incarnation >= member.incarnation ? guest : member;
}

const SEVERITY: Readonly<Record<MemberState, number>> = { joining: 0, alive: 1, suspect: 2, failed: 3, left: 4 };

function latestFirst(
  [originA, a]: readonly [HubId, HubStateRecord],
  [originB, b]: readonly [HubId, HubStateRecord],
): number {
  return (
    b.incarnation - a.incarnation ||
    b.since - a.since ||
    SEVERITY[b.state] - SEVERITY[a.state] ||
    (originA > originB ? -1 : 1)
  );
}

function identityOf(hubId: HubId, record: HubRecord): HubIdentity {
  const { tier, region, coordinates, parent, address } = record;
  return { hubId, tier, region, coordinates, parent, address };
}

function sameView(a: HubView | null, b: HubView | null): boolean {
  if (a === null || b === null) return a === b;
  return (
    a.state === b.state &&
    a.incarnation === b.incarnation &&
    a.record === b.record &&
    a.parent === b.parent &&
    a.address === b.address &&
    a.region === b.region
  );
}
