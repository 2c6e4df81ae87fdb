/**
 * Computes a group's desired Raft configuration from the catalog and membership. The leader moves towards it one change
 * at a time.
 */
import type { DurationMs, HubId, Millis } from "../../base/types.ts";
import {
  byHubId,
  chooseVoters,
  type Electable,
  inVotingOrder,
  survivesAnyRegion,
} from "../../base/voting/choose-voters.ts";
import { requiredVotes } from "../../base/voting/required-votes.ts";
import { isGone, type MemberState } from "../../base/wire/catalog.ts";
import { type Configuration, MAX_VOTERS, type Replica } from "../../base/wire/log.ts";

/** A member of the group, which may be this hub itself. */
export interface RosterMember extends Electable {
  /** The replica id from the member's hub record, or 0 if unknown. */
  readonly replica: number;
  /** Id of the group log that the member holds: 0 if it has none, null if unknown. */
  readonly lineage: number | null;
  readonly state: MemberState;
  readonly stateSince: Millis;
  readonly draining: boolean;
  /** True while the member shuts down. It is then `draining` too. */
  readonly leaving: boolean;
  /** True if the member is leaving or has left, and is expected back. */
  readonly keepsVote?: boolean;
}

/** A voter that is down for this long is replaced by a learner, if there is one. */
export const REPLACE_AFTER_MS: DurationMs = 10_000;

/** Draining never shrinks a group below this size, so that acknowledged writes are on more than one disk. */
const FEWEST_VOTERS = 2;

export interface RosterView {
  /** The leader that computes the configuration. */
  readonly self: HubId;
  readonly members: readonly RosterMember[];
  /** Whether a learner's log is close enough to the leader's for promotion. */
  readonly caughtUp: (hubId: HubId) => boolean;
  readonly threshold: number;
  /** Start of this leader's term. A voter that membership has not reported `REPLACE_AFTER_MS` later counts as down. */
  readonly since: Millis;
  readonly now: Millis;
}

/**
 * Returns the next configuration, or null if no change is needed. New hubs join as learners and become voters once
 * `caughtUp`. A failed voter is removed only if another replaces it, so failures never shrink a group.
 */
export function nextConfiguration(present: Configuration, view: RosterView): Configuration | null {
  const byId = withKeptVotes(present, view.members);
  const still = present.voters.filter((voter) => isSameReplica(voter, byId.get(voter.hubId)));
  const promotable = present.learners.filter(({ hubId, replica }) => {
    const member = byId.get(hubId);
    return member && isHere(member) && member.replica === replica && !member.draining && view.caughtUp(hubId);
  });
  const candidates = withoutLeaving([...still, ...promotable], byId, view.threshold);
  // A draining leader removes no draining voters. It transfers leadership first.
  const staying = byId.get(view.self)?.draining ? candidates : withoutDraining(candidates, byId, view.threshold);
  const remaining = still.filter((voter) => staying.includes(voter));
  const seated = seat(remaining, promotable, byId, view);
  if (seated.length === 0) return null;
  // A change counts as soon as it is in the log. If the new voters had no quorum, the return of an old one would not help.
  const voters = [...(haveQuorum(seated, byId, view.threshold) ? seated : present.voters)].sort(byHubId);
  const voting = new Set(voters.map(({ hubId }) => hubId));
  const learners = view.members
    .filter((member) => isHere(member) && member.replica !== 0 && !voting.has(member.hubId))
    .map(({ hubId, replica }) => ({ hubId, replica }))
    .sort(byHubId);
  const { threshold } = view;
  const sameVoters = equal(voters, [...present.voters].sort(byHubId));
  const same = sameVoters && equal(learners, [...present.learners].sort(byHubId)) && threshold === present.threshold;
  return same ? null : { voters, outgoing: sameVoters ? null : present.voters, learners, threshold };
}

/** True if the group could not commit while any one of these voters is stopped. */
export function needsEveryVoter(voters: number, threshold: number): boolean {
  return requiredVotes(voters, threshold) >= voters;
}

/**
 * Returns the members by id. A voter that keeps its vote counts as running until it has left, and as failed from then
 * on, so an orderly stop leaves the same voters as a crash (RAFT-84).
 */
export function withKeptVotes(
  { voters, threshold }: Configuration,
  members: readonly RosterMember[],
): Map<HubId, RosterMember> {
  const counted = (member: RosterMember): RosterMember => {
    if (!member.keepsVote || !voters.some(({ hubId }) => hubId === member.hubId)) return member;
    if (isHere(member) && needsEveryVoter(voters.length, threshold)) return member;
    return { ...member, state: isHere(member) ? member.state : "failed", draining: false, leaving: false };
  };
  return new Map(members.map((member) => [member.hubId, counted(member)]));
}

/** Chooses the voters among the remaining ones and the learners that can be promoted. */
function seat(
  remaining: readonly Replica[],
  promotable: readonly Replica[],
  byId: ReadonlyMap<HubId, RosterMember>,
  view: RosterView,
): Replica[] {
  const { threshold } = view;
  const isPresent = ({ hubId }: Replica): boolean => !isAway(byId.get(hubId), view);
  const unknown = remaining.filter(({ hubId }) => !byId.has(hubId));
  // A new leader first waits for membership to report its voters, because the choice depends on their regions.
  if (unknown.some(isPresent)) return [...remaining];
  const candidates = [...remaining, ...promotable].map(({ hubId, replica }) => ({
    ...(byId.get(hubId) ?? { hubId, region: `unknown ${hubId}`, isParent: false }),
    replica,
  }));
  const ideal = chooseVoters(candidates, threshold);
  const presentFirst = [...inVotingOrder(candidates.filter(isPresent)), ...candidates.filter((one) => !isPresent(one))];
  // An unknown voter may share a region with a learner, so it can be replaced, but the group does not grow beside it.
  const replaced = presentFirst.slice(0, unknown.length > 0 ? remaining.length : ideal.length);
  // A replacement must not make the group depend on one region. That region could fail just as the voter returns.
  const best = survivesAnyRegion(replaced, threshold) || !survivesAnyRegion(ideal, threshold) ? replaced : ideal;
  // A configuration that cannot be committed would block the group.
  const chosen = canCommit(best, byId, threshold) ? best : presentFirst.slice(0, MAX_VOTERS);
  return chosen.map(({ hubId, replica }) => ({ hubId, replica }));
}

/**
 * Returns when to recompute the configuration: soon while a future voter is catching up, otherwise when a failed voter
 * becomes replaceable, or Infinity.
 */
export function nextCheckAt(present: Configuration, view: RosterView, soon: DurationMs): Millis {
  if (nextConfiguration(present, { ...view, caughtUp: () => true })) return view.now + soon;
  const times = present.voters.map(({ hubId }) =>
    awayAt(
      view.members.find((one) => one.hubId === hubId),
      view,
    ),
  );
  return times.reduce((next, at) => (at > view.now ? Math.min(next, at) : next), Number.POSITIVE_INFINITY);
}

/** Removes the voters that shut down, while they can still help to commit that, unless the rest has no quorum. */
function withoutLeaving(
  voters: readonly Replica[],
  byId: ReadonlyMap<HubId, RosterMember>,
  threshold: number,
): readonly Replica[] {
  const staying = voters.filter(({ hubId }) => !isLeaving(byId.get(hubId)));
  return haveQuorum(staying, byId, threshold) ? staying : voters;
}

function haveQuorum(voters: readonly Replica[], byId: ReadonlyMap<HubId, RosterMember>, threshold: number): boolean {
  return membersOf(voters, byId).filter(isHere).length >= requiredVotes(Math.min(MAX_VOTERS, voters.length), threshold);
}

/**
 * Removes draining voters, but only if the others could not commit without them and could commit as a smaller group.
 */
function withoutDraining(
  voters: readonly Replica[],
  byId: ReadonlyMap<HubId, RosterMember>,
  threshold: number,
): readonly Replica[] {
  if (voters.some(({ hubId }) => !byId.has(hubId)) || canCommit(voters, byId, threshold)) return voters;
  const staying = voters.filter(({ hubId }) => !byId.get(hubId)?.draining);
  return staying.length >= FEWEST_VOTERS && canCommit(staying, byId, threshold) ? staying : voters;
}

/** True if the voters that are up and not draining form a commit quorum. */
function canCommit(voters: readonly Replica[], byId: ReadonlyMap<HubId, RosterMember>, threshold: number): boolean {
  const steady = membersOf(voters, byId).filter((member) => isHere(member) && !member.draining);
  return steady.length >= requiredVotes(voters.length, threshold);
}

/** True if a draining hub is still required for quorum and is about to be removed from the voters. */
export function isStillRequired(configuration: Configuration, members: readonly RosterMember[], hubId: HubId): boolean {
  const { voters, threshold } = configuration;
  const byId = withKeptVotes(configuration, members);
  return (
    voters.some((voter) => voter.hubId === hubId) &&
    !withoutDraining(voters, byId, threshold).some((voter) => voter.hubId === hubId)
  );
}

/** False if the voter has left the group, or has lost its storage and has a new replica id. */
function isSameReplica({ replica }: Replica, member: RosterMember | undefined): boolean {
  if (!member) return true;
  return member.state !== "left" && (member.replica === replica || member.replica === 0);
}

function isHere({ state }: RosterMember): boolean {
  return !isGone(state);
}

/** A hub that failed during its shutdown restarts normally, so it counts as a failed hub. */
export function isLeaving(member: RosterMember | undefined): boolean {
  return member?.leaving === true && isHere(member);
}

function isAway(member: RosterMember | undefined, view: RosterView): boolean {
  return view.now >= awayAt(member, view);
}

/** Returns the time from which this voter may be replaced. */
function awayAt(member: RosterMember | undefined, { since }: RosterView): Millis {
  if (!member) return since + REPLACE_AFTER_MS;
  return isHere(member) ? Number.POSITIVE_INFINITY : member.stateSince + REPLACE_AFTER_MS;
}

function membersOf(replicas: readonly Replica[], byId: ReadonlyMap<HubId, RosterMember>): RosterMember[] {
  return replicas.flatMap(({ hubId }) => byId.get(hubId) ?? []);
}

function equal(a: readonly Replica[], b: readonly Replica[]): boolean {
  return a.length === b.length && a.every(({ hubId, replica }, i) => b[i]?.hubId === hubId && b[i].replica === replica);
}

/**
 * Returns the hubs that keep a group from being founded, because they have a log or have not reported. A quorum of
 * empty hubs proves nothing: one may have lost its disk, and another may never have joined.
 */
export function awaitedHubs(self: HubId, witnesses: readonly string[], members: readonly RosterMember[]): string[] {
  const holders = members.flatMap(({ hubId, lineage }) => (lineage ? [hubId] : []));
  const empty = new Set(members.filter(isEmpty).map(({ hubId }) => hubId));
  return [...new Set([...witnesses, ...holders])].filter((name) => name !== self && !empty.has(name));
}

function isEmpty(member: RosterMember): boolean {
  return member.lineage === 0 && isHere(member);
}

export function foundingVoters(me: Replica, members: readonly RosterMember[], threshold: number): readonly Replica[] {
  const here = members.filter((one) => one.hubId === me.hubId || isEmpty(one));
  return chooseVoters(here, threshold)
    .map(({ hubId, replica }) => (hubId === me.hubId ? me : { hubId, replica }))
    .sort(byHubId);
}
