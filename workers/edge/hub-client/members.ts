/** Determines a group's member hubs and the order in which an edge tries them. */
import type { Deployment } from "../../../durable-objects/deployment/index.ts";
import { greatCircleKm } from "../../../hub-core/base/network/great-circle.ts";
import { type Refusal, refused } from "../../../hub-core/base/problem.ts";
import {
  downGroupOf,
  type GroupId,
  type HubId,
  type RegionId,
  type Tier,
  upGroupOf,
} from "../../../hub-core/base/types.ts";
import { GLOBAL_GROUP } from "../../../hub-core/base/wire/log.ts";
import type { AnswerTo } from "../../../hub-core/hub/index.ts";
import type { Hubs } from "./hubs.ts";
import { hasCode, isIncomplete } from "./outcome.ts";

interface Placed {
  readonly tier: Tier;
  readonly region: RegionId;
}

type KnownHub = AnswerTo<"registry-status">["hubs"][number];

/** The hubs in this region's catalog. `failure` is the error if the catalog could not be read. */
interface KnownMembers {
  readonly known: readonly KnownHub[];
  readonly removed: readonly RegionId[];
  readonly failure: Refusal | null;
  /** False if this region's hubs have not synced yet, so the list may be incomplete. */
  readonly isComplete: boolean;
}

/** Regional hubs come first, because they belong to two groups. */
const RANK: Readonly<Record<Tier, number>> = { regional: 0, global: 1, local: 2 };

/**
 * Yields the members hosted here, then the other configured members by distance, then live members from the catalog.
 * The catalog adds hubs that joined later or run as standalone nodes. `evenIfLeft` also reads the catalog of hubs that
 * have left. It is only for short requests, because a stopping node waits for what it has forwarded.
 */
export async function* membersOf(
  group: GroupId,
  deployment: Deployment,
  hubs: Hubs,
  { evenIfLeft = false }: { readonly evenIfLeft?: boolean } = {},
): AsyncGenerator<HubId> {
  const named = namedMembers(group, deployment);
  yield* named;
  const { known, failure } = await knownHubs(hubs);
  const hasLeft = failure !== null && hasCode(failure, "hub_left");
  const last = evenIfLeft && hasLeft ? (await hubs.ask({ kind: "last-known-hubs" })).reply : null;
  for (const hub of last?.ok ? last.value.hubs : known) {
    if (isMember(hub, group) && !isGone(hub) && !named.includes(hub.hub_id)) yield hub.hub_id;
  }
}

/** Members of the global group that other edges host, nearest first. */
export async function* membersElsewhere(deployment: Deployment, hubs: Hubs): AsyncGenerator<HubId> {
  for await (const hub of membersOf(GLOBAL_GROUP, deployment, hubs, { evenIfLeft: true }))
    if (!deployment.hosted.includes(hub)) yield hub;
}

/** Members of `group` that this edge hosts. */
export function hostedMembers(group: GroupId, deployment: Deployment): HubId[] {
  return namedMembers(group, deployment).filter((hub) => deployment.hosted.includes(hub));
}

/** The hubs that this edge hosts, with those that belong to two groups first. */
export function broadestFirst({ federation, hosted }: Deployment): HubId[] {
  return federation.hubs
    .filter(({ id }) => hosted.includes(id))
    .sort((a, b) => RANK[a.tier] - RANK[b.tier] || (a.id < b.id ? -1 : 1))
    .map(({ id }) => id);
}

/** Live regional and global hubs behind other edges. Together they cover all other groups. */
export async function remoteParentHubs({ federation, hosted }: Deployment, hubs: Hubs): Promise<HubId[]> {
  const { known, isComplete } = await knownHubs(hubs);
  const heardOf = new Set(known.map(({ hub_id }) => hub_id));
  const unheard = federation.hubs.filter(({ id }) => !isComplete && !heardOf.has(id));
  const all = [...known, ...unheard.map(({ id, tier, region }) => ({ hub_id: id, tier, region, state: "alive" }))];
  return all
    .filter((hub) => hub.tier !== "local" && !hosted.includes(hub.hub_id) && !isGone(hub))
    .map(({ hub_id }) => hub_id);
}

/** The error for a group without live members: 503 if they may return or may not be known yet, and otherwise 404. */
export async function groupUnknown(group: GroupId, { federation }: Deployment, hubs: Hubs): Promise<Refusal> {
  const { known, removed, failure, isComplete } = await knownHubs(hubs);
  if (failure) return failure;
  const groups = groupsOf([...federation.hubs, ...known]).filter((each) => !removed.includes(each));
  if (!isComplete) {
    const detail = `This region's hubs have just started and do not know yet whether group ${group} exists. Retry in a moment.`;
    return refused(503, "hub_starting", detail, { groups, synced: false });
  }
  if (removed.includes(group)) {
    const detail = `Region ${group} was removed from the federation, so its keys are no longer available. Use another scope.`;
    return refused(404, "group_unknown", detail, { groups });
  }
  if (groups.includes(group)) {
    const detail = `All hubs of group ${group} have failed or left. Start one of them, unless you have removed their region.`;
    return refused(503, "region_unreachable", detail, { region: group, reached: false });
  }
  return refused(404, "group_unknown", `there is no group named ${group}; groups: ${groups.join(", ")}`, {
    groups,
  });
}

/** Makes the failure of a request final if the group's region was removed. The federation file may still name its hubs. */
export async function unlessRemoved(
  failure: Refusal,
  group: GroupId,
  deployment: Deployment,
  hubs: Hubs,
): Promise<Refusal> {
  const mayBeRemoved = group !== GLOBAL_GROUP && hostedMembers(group, deployment).length === 0;
  if (!mayBeRemoved || failure.problem.status < 500) return failure;
  const { removed, isComplete } = await knownHubs(hubs);
  return isComplete && removed.includes(group) ? groupUnknown(group, deployment, hubs) : failure;
}

function namedMembers(group: GroupId, { federation, hosted, region }: Deployment): HubId[] {
  return federation.hubs
    .filter((hub) => isMember(hub, group))
    .map(({ id, tier, coordinates }) => ({
      id,
      tier,
      km: hosted.includes(id) ? -1 : greatCircleKm(coordinates, region.coordinates),
    }))
    .sort((a, b) => a.km - b.km || RANK[a.tier] - RANK[b.tier] || (a.id < b.id ? -1 : 1))
    .map(({ id }) => id);
}

/** A region that contains only the global hub has no group of its own. */
function groupsOf(hubs: readonly Placed[]): GroupId[] {
  const all = new Set(hubs.flatMap((hub) => [downGroupOf(hub), upGroupOf(hub)]).filter((group) => group !== null));
  all.delete(GLOBAL_GROUP);
  return [GLOBAL_GROUP, ...[...all].sort()];
}

function isMember(hub: Placed, group: GroupId): boolean {
  return downGroupOf(hub) === group || upGroupOf(hub) === group;
}

export function isGone({ state }: { readonly state: string }): boolean {
  return state === "failed" || state === "left";
}

async function knownHubs(hubs: Hubs): Promise<KnownMembers> {
  const { reply } = await hubs.ask({ kind: "registry-status" });
  if (!reply.ok) return { known: [], removed: [], failure: reply, isComplete: false };
  const { hubs: known, removed_regions: removed } = reply.value;
  return { known, removed, failure: null, isComplete: !isIncomplete(reply) };
}
