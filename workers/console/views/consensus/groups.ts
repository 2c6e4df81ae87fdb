/** Combines the consensus status of individual hubs into one status per group. */
import type { InferResponseType } from "hono/client";
import { answer, type api, hubApi } from "../../api.ts";

type Status = InferResponseType<typeof api.consensus.status.$get, 200>;
type View = Status["groups"][string] & { readonly hub: string };

export interface Replica {
  readonly hub: string;
  readonly role: string;
  /** Null if the hub did not respond. */
  readonly log: {
    readonly term: number;
    readonly applied: number;
    readonly entries: number;
    readonly snapshot: number;
  } | null;
}

export interface GroupLog {
  readonly group: string;
  readonly leader: string | null;
  /** This and the following nullable fields are null if no hub of the group responded. */
  readonly term: number | null;
  readonly committed: number | null;
  readonly voters: readonly string[];
  /** The votes currently available (`have`) and required for a quorum (`need`). */
  readonly have: number;
  readonly need: number | null;
  readonly replicas: readonly Replica[];
}

/** `expected` lists the groups to include even if none of their hubs responds. */
export async function loadGroups(hubs: readonly string[], expected: readonly string[]): Promise<readonly GroupLog[]> {
  const told = await Promise.allSettled(
    hubs.map(async (hub) => ({
      hub,
      groups: (await answer(hubApi(hub).api.consensus.status.$get({ query: {} }))).groups,
    })),
  );
  const answers = told.flatMap((one) => (one.status === "fulfilled" ? [one.value] : []));
  const names = new Set([...expected, ...answers.flatMap(({ groups }) => Object.keys(groups))]);
  return [...names].sort(globalFirst).map((group) => {
    const views = answers.flatMap(({ hub, groups }) => (groups[group] ? [{ hub, ...groups[group] }] : []));
    const newest = views.toSorted((a, b) => b.term - a.term || b.commit_index - a.commit_index)[0];
    if (!newest)
      return { group, leader: null, term: null, committed: null, voters: [], have: 0, need: null, replicas: [] };
    const { leader, term, voters, required_votes: need } = newest;
    return {
      group,
      leader,
      term,
      committed: Math.max(...views.map(({ commit_index }) => commit_index)),
      voters,
      have: views.filter(({ hub }) => voters.includes(hub)).length,
      need,
      replicas: [
        ...views.map(replicaOf(voters)),
        ...voters.filter((hub) => !views.some((view) => view.hub === hub)).map(silent),
      ],
    };
  });
}

const silent = (hub: string): Replica => ({ hub, role: "no answer", log: null });

const replicaOf =
  (voters: readonly string[]) =>
  (view: View): Replica => ({
    hub: view.hub,
    role: voters.includes(view.hub) ? view.role : "learner",
    log: {
      term: view.term,
      applied: view.applied_index,
      entries: view.log_entries,
      snapshot: view.snapshot_index,
    },
  });

function globalFirst(a: string, b: string): number {
  return Number(b === "global") - Number(a === "global") || a.localeCompare(b);
}
