/** Leaves a group with one working log. An interrupted run loses nothing, and the next one completes it. */
import type { GroupLog, GroupLogRepair } from "../../../../client/answers.ts";
import { problemIn } from "../../../base/api.ts";
import { CommandError } from "../../../base/errors.ts";

interface Contents {
  readonly keys: readonly { readonly key: string; readonly value?: unknown }[];
  readonly declarations: readonly unknown[];
}

export interface SavedLog extends Contents {
  readonly lineage: number;
  readonly hubs: readonly string[];
}

/** The calls to the hubs of one group. */
export interface GroupCalls {
  describe(hub: string): Promise<GroupLog>;
  contents(hub: string): Promise<Contents>;
  repair(hub: string, asked: GroupLogRepair): Promise<unknown>;
  pause(ms: number): Promise<unknown>;
}

interface Choice {
  readonly hub: string;
  readonly isGlobal: boolean;
  readonly force: boolean;
  /** Runs before the first change, with the replicas of the other logs. It throws to change nothing. */
  approve?(discarded: readonly GroupLog[]): Promise<void>;
  /** Resolves once the logs are on a disk. */
  save(logs: readonly SavedLog[]): Promise<void>;
}

const POLL_MS = 500;
const MAX_POLLS = 240;

/**
 * Asks every hub that any hub of the group knows. The most up-to-date replicas come first. With `force`, a sole voter
 * needs no answer from the others, because it can commit without them.
 */
export async function replicasOf(
  calls: GroupCalls,
  first: string,
  force = false,
  wasSoleVoter = false,
): Promise<GroupLog[]> {
  const hasLeft = new Map([[first, false]]);
  const replicas: GroupLog[] = [];
  for (const [hub, mayBeSilent] of hasLeft) {
    const replica = await calls.describe(hub).catch((error: Error) => {
      if (mayBeSilent || (force && hub !== first && (wasSoleVoter || isSoleVoter(replicas[0])))) return null;
      const advice = `Start or update it, with an empty disk if its own is lost. If the group has a quorum without it, mpreg hubs remove ${hub} is enough`;
      const isMistyped = hub === first && ["hub_unknown", "group_unknown"].includes(problemIn(error).code ?? "");
      const isRefused = [401, 403].includes(problemIn(error).status ?? 0);
      throw isMistyped || isRefused
        ? error
        : new CommandError(`${hub} does not show its log (${error.message}). ${advice}`);
    });
    if (replica) replicas.push(replica);
    for (const { hub_id, has_left } of replica?.peers ?? []) if (!hasLeft.has(hub_id)) hasLeft.set(hub_id, has_left);
  }
  return replicas.sort((a, b) => b.last_term - a.last_term || b.last_index - a.last_index);
}

/** Returns the logs that were saved and discarded. */
export async function keepLog(calls: GroupCalls, choice: Choice): Promise<SavedLog[]> {
  const all = await replicasOf(calls, choice.hub, choice.force);
  const keep = all.find(({ hub_id }) => hub_id === choice.hub)?.lineage;
  const best = all.find(({ lineage }) => lineage === keep);
  if (!keep || !best?.last_index) throw new CommandError(`${choice.hub} has no log. Name a hub that has one`);
  const isOther = ({ lineage }: GroupLog): boolean => lineage !== 0 && lineage !== keep;
  refuseHarm(best, all.filter(isOther), choice.force);
  await choice.approve?.(all.filter(isOther));

  for (const { hub_id } of all.filter(isOther)) await calls.repair(hub_id, { step: "stop", keep });
  // Until now, these logs could grow.
  const others = (await replicasOf(calls, choice.hub, choice.force)).filter(isOther);
  const saved: SavedLog[] = [];
  for (const { hub_id, lineage } of onePerLog(others)) {
    const hubs = others.flatMap((each) => (each.lineage === lineage ? each.hub_id : []));
    saved.push({ lineage, hubs, ...(await calls.contents(hub_id)) });
  }
  if (saved.length > 0) await choice.save(saved);
  // The parent's log counts as the newer one, so changing it earlier could stop the log that stays.
  const parentLast = others.toSorted((a, b) => Number(a.hub_id === a.parent) - Number(b.hub_id === b.parent));
  for (const { hub_id } of parentLast) await calls.repair(hub_id, { step: "replace", keep });

  const { hub_id, namespaces } = await resume(calls, choice, keep, isSoleVoter(best));
  if (choice.isGlobal)
    for (const namespace of namespaces) await calls.repair(hub_id, { step: "republish", keep, namespace });
  return saved;
}

/**
 * Does for the new disk of `hub` the one repair that needs no choice, because there is one log and it has every write.
 * Returns true once the hub has a log.
 */
export async function regainQuorum(calls: GroupCalls, hub: string): Promise<boolean> {
  if ((await calls.describe(hub)).last_index > 0) return true;
  const [best, ...others] = await replicasOf(calls, hub);
  if (best?.voter_loss === "quorum" && others.every(({ lineage }) => lineage === 0 || lineage === best.lineage))
    await calls.repair(best.hub_id, { step: "lead", keep: best.lineage });
  return false;
}

/** Repeats its steps, because a hub stops again until gossip has shown it that the other log is gone. */
async function resume(
  calls: GroupCalls,
  { hub, force }: Choice,
  keep: number,
  wasSoleVoter: boolean,
): Promise<GroupLog> {
  for (let polls = 0; ; polls++) {
    // A sole voter that resumes makes the hubs that run voters.
    const all = await replicasOf(calls, hub, force, wasSoleVoter);
    const holders = all.filter(({ lineage }) => lineage === keep);
    for (const { hub_id } of holders) await calls.repair(hub_id, { step: "resume", keep });
    const [best] = holders;
    const behind = all.filter(({ lineage, is_current }) => lineage !== keep || !is_current).map(({ hub_id }) => hub_id);
    if (best && best.voter_loss !== "none" && !best.is_stopped) {
      refuseHarm(best, [], force);
      await calls.repair(best.hub_id, { step: "lead", keep });
    } else if (best && behind.length === 0) return best;
    if (polls === MAX_POLLS)
      throw new CommandError(`${behind.join(", ")} did not catch up. Check mpreg status, and run this command again`);
    await calls.pause(POLL_MS);
  }
}

function refuseHarm(kept: GroupLog, others: readonly GroupLog[], force: boolean): void {
  // It would vote as if it remembered the entries that it has deleted.
  const former = others.find(({ replica }) => kept.voting_replicas.includes(replica));
  if (former)
    throw new CommandError(`${former.hub_id} has already discarded that log. Run mpreg keep-log ${former.hub_id}`);
  if (force) return;
  const risks = kept.voter_loss === "writes" ? ["the latest writes may have been only on the lost disks"] : [];
  for (const { hub_id, active } of onePerLog(others))
    for (const [service, theirs] of Object.entries(active)) {
      const ours = kept.active[service] ?? theirs;
      if (ours !== theirs) risks.push(`the active cluster of ${service} is ${ours} in it, but ${theirs} at ${hub_id}`);
    }
  if (risks.length > 0)
    throw new CommandError(`the log of ${kept.hub_id} is kept only with --force, because ${risks.join(", and ")}`);
}

function isSoleVoter(log: GroupLog | undefined): boolean {
  return log?.voting_replicas.length === 1 && log.voting_replicas[0] === log.replica;
}

function onePerLog(replicas: readonly GroupLog[]): GroupLog[] {
  return replicas.filter((replica) => replica === replicas.find(({ lineage }) => lineage === replica.lineage));
}
