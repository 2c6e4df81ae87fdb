/** Takes a backup at an edge that has a hub of the global group. Other regions' edges read their own groups. */

import type { ErrorCode } from "../../../../../hub-core/base/error-codes.ts";
import { OVERLOADED } from "../../../../../hub-core/base/load/priorities.ts";
import { answered, type Reply, refused } from "../../../../../hub-core/base/problem.ts";
import type { GroupId, HubId } from "../../../../../hub-core/base/types.ts";
import { GLOBAL_GROUP } from "../../../../../hub-core/base/wire/log.ts";
import type { LogEnds } from "../../../../../hub-core/catalog/registry/index.ts";
import { RESERVED } from "../../../../../hub-core/hub/index.ts";
import { GroupSnapshot, type PagePosition } from "../../../../../lib/group-snapshot.ts";
import { jsonBytes, MAX_BACKUP_BYTES } from "../../../filters/http/index.ts";
import type { HubContext } from "../../../hub-client/index.ts";
import { changesBetween, listKeys, updateOf } from "./key-pages.ts";
import { listProposals, proposalBackup } from "./proposals.ts";
import { askElsewhere, audited, failedRegions, isHere } from "./reach.ts";
import { withRetries } from "./retries.ts";
import {
  type AskedPage,
  type Backup,
  type BackupChoices,
  type BackupPart,
  checksumOf,
  FORMAT,
  type GroupBackup,
  type GroupPage,
  type PagedProposal,
  SECTION_NAMES,
} from "./schemas.ts";
import { SECTIONS } from "./section-list.ts";
import { askComplete, takePage } from "./sections.ts";
import { separateWindows } from "./windows.ts";

/** The size after which a page of a section ends. It bounds the memory and the time of a backup or restore call. */
const PAGE_BYTES = 1_024 * 1_024;
const NO_HUB: readonly ErrorCode[] = ["group_unknown", "region_unreachable"];

export async function takeBackup(c: HubContext, asked: BackupChoices, feature?: BackupPart): Promise<Reply<Backup>> {
  const listed = await groupsOf(c);
  if (!listed.ok) return listed;
  const known = listed.value;
  const { groups: wanted = known, sections = wanted.includes(GLOBAL_GROUP) ? SECTION_NAMES : [] } = asked;
  const groups: GroupBackup[] = [];
  let ends = asked.log_ends ?? {};
  let bytes = 0;
  for (const group of wanted) {
    const taken = await takeGroup(c, group, feature);
    if (!taken.ok) return NO_HUB.includes(taken.problem.code) && known.includes(group) ? unreachable(group) : taken;
    groups.push(taken.value.saved);
    ends = latestOf([ends, taken.value.ends]);
    bytes += jsonBytes(taken.value.saved);
    if (bytes > MAX_BACKUP_BYTES) return tooLarge(known);
  }
  // A caller that does not name sections does not expect pages, so it gets all entries or an error.
  const isPaged = asked.sections !== undefined;
  const pages: Record<string, unknown> = {};
  for (const name of sections) {
    const note = await audited(c, "backup", name);
    if (!note.ok) return note;
    const required = (isPaged ? known : wanted).filter((group) => !asked.without?.includes(group));
    const failed = await failedHubs(c, known, required);
    if (!failed.ok) return failed;
    const logs = await askComplete(c, { kind: "registry-logs" });
    if (!logs.ok) return logs;
    const missing = failed.value.filter((hub) => logs.value.missing.includes(hub));
    const maxBytes = isPaged ? PAGE_BYTES : MAX_BACKUP_BYTES - bytes;
    const page = await takePage(c, SECTIONS[name], asked.cursor ?? null, maxBytes, ends);
    if (!page.ok) return page;
    pages[name] = { ...page.value, failed_hubs: failed.value, ...(missing.length > 0 && { missing_hubs: missing }) };
    bytes += jsonBytes(page.value);
    if (bytes > MAX_BACKUP_BYTES || (!isPaged && page.value.next_cursor !== null)) return tooLarge(known);
  }
  const backup = await separateWindows({
    format: FORMAT,
    version: isPaged ? 2 : 1,
    federation: c.env.deployment.federation.name,
    federation_groups: known,
    created_at: new Date().toISOString(),
    groups,
    checksum: await checksumOf(groups),
    ...(groups.length > 0 && { log_ends: ends }),
    ...pages,
  });
  return answered(backup);
}

function latestOf(all: readonly LogEnds[]): LogEnds {
  return Object.fromEntries(all.flatMap((ends) => Object.entries(ends)).sort(([, a], [, b]) => a - b));
}

/** An overloaded hub must answer too, because it is the most likely to have records that it has not passed on. */
async function endsHere({ env: { hubs, deployment } }: HubContext): Promise<Reply<LogEnds>> {
  const replies = await hubs.among(deployment.hosted).askEach({ kind: "registry-logs" });
  for (const { reply } of replies) if (!reply.ok && reply.problem.code === OVERLOADED) return reply;
  return answered(latestOf(replies.flatMap(({ reply }) => (reply.ok ? [reply.value.ends] : []))));
}

async function takeGroup(
  c: HubContext,
  group: GroupId,
  feature?: BackupPart,
): Promise<Reply<{ saved: GroupBackup; ends: LogEnds }>> {
  if (!isHere(c, group)) {
    const reply = await askRegion<Backup>(c, group, { groups: [group] });
    return reply.ok
      ? answered({ saved: reply.value.groups[0] as GroupBackup, ends: reply.value.log_ends ?? {} })
      : reply;
  }
  const note = await audited(c, "backup", group);
  if (!note.ok) return note;
  const snapshot = new GroupSnapshot<PagedProposal>();
  for (let position: PagePosition | null = {}; ;) {
    const page = await readPage(c, { group, ...position }, feature);
    if (!page.ok) return page;
    position = snapshot.add(page.value);
    if (!page.value.rest) continue;
    const { log_ends: ends, ...rest } = page.value.rest;
    return answered({ saved: snapshot.saved(group, rest), ends });
  }
}

/** Takes one page of a group's backup. The caller joins the pages with `GroupSnapshot`. */
export async function takeGroupPage(c: HubContext, asked: AskedPage, feature?: BackupPart): Promise<Reply<GroupPage>> {
  const { group } = asked;
  if (isHere(c, group)) {
    const note = await audited(c, "backup", group);
    return note.ok ? readPage(c, asked, feature) : note;
  }
  const reply = await askRegion<GroupPage>(c, group, asked);
  if (reply.ok || !NO_HUB.includes(reply.problem.code)) return reply;
  const known = await groupsOf(c);
  return known.ok && known.value.includes(group) ? unreachable(group) : reply;
}

async function askRegion<T>(c: HubContext, group: GroupId, body: unknown): Promise<Reply<T>> {
  // A machine without power refuses no connection, so asking it would take minutes.
  const failed = c.env.handover.redirects > 0 ? null : await failedHubs(c, [group], [group]);
  return failed && !failed.ok ? failed : askElsewhere<T>(c, group, {}, body);
}

async function readPage(
  c: HubContext,
  { group, cursor, since }: AskedPage,
  feature?: BackupPart,
): Promise<Reply<GroupPage>> {
  const proposalsAfter = cursorIn(cursor, "proposals");
  const listed = proposalsAfter === null ? await listKeys(c, group, { after: cursorIn(cursor, "keys") }) : null;
  if (listed && !listed.ok) return listed;
  const { keys = [], revision: listedAt = 0, next_cursor: keysAfter = null } = listed?.value ?? {};
  const pending =
    keysAfter === null ? await listProposals(c, group, { state: "active", cursor: proposalsAfter }) : null;
  if (pending && !pending.ok) return pending;
  // The keys are brought up to date after the proposals, so that they have the value of one that commits in between.
  const latest = pending && (await listKeys(c, group, { prefix: RESERVED, limit: 1 }));
  if (latest && !latest.ok) return latest;
  const changed = await changesBetween(c, group, since ?? listedAt, latest?.value.revision ?? listedAt);
  if (!changed.ok) return changed;
  const { updates, revision } = changed.value;
  const next_cursor = pending ? cursorOf("proposals", pending.value.next_cursor) : cursorOf("keys", keysAfter);
  const proposals = pending?.value.proposals.map(proposalBackup);
  const page = { updates: [...keys.map(updateOf), ...updates], ...(proposals && { proposals }), revision, next_cursor };
  if (next_cursor !== null) return answered(page);
  const added = group === GLOBAL_GROUP ? await feature?.take(c) : undefined;
  if (added && !added.ok) return added;
  const ends = await withRetries(() => endsHere(c));
  if (!ends.ok) return ends;
  const rest = { taken_at: new Date().toISOString(), ...added?.value, log_ends: ends.value };
  return answered({ ...page, rest });
}

/** The pages of a group list its keys first, and then its proposals. */
type Listing = "keys" | "proposals";

function cursorOf(listing: Listing, after: string | null): string | null {
  return after === null ? null : `${listing}:${after}`;
}

function cursorIn(cursor: string | undefined, listing: Listing): string | null {
  return cursor?.startsWith(`${listing}:`) ? cursor.slice(listing.length + 1) : null;
}

function tooLarge(groups: readonly GroupId[]): Reply<never> {
  const limit = MAX_BACKUP_BYTES;
  const detail = `The backup exceeds the limit of ${limit} bytes. Request it in parts with {"groups": […], "sections": […]}, or use mpreg backup.`;
  return refused(413, "backup_too_large", detail, { groups, limit });
}

/**
 * Returns the hubs of `groups` whose latest writes may not have arrived here. Fails if all hubs of one of the
 * `required` groups have failed.
 */
async function failedHubs(
  c: HubContext,
  groups: readonly GroupId[],
  required: readonly GroupId[],
): Promise<Reply<HubId[]>> {
  const status = await askComplete(c, { kind: "registry-status" });
  if (!status.ok) return status;
  const lost = failedRegions(status.value.hubs).find((region) => required.includes(region));
  if (lost !== undefined) return unreachable(lost);
  // The catalog lacks a configured hub that has never connected.
  const states = new Map(status.value.hubs.map(({ hub_id, state }) => [hub_id, state]));
  const all = [...c.env.deployment.federation.hubs, ...status.value.hubs.map((hub) => ({ ...hub, id: hub.hub_id }))];
  const counted = all.filter(({ tier, region }) => tier === "global" || groups.includes(region)).map(({ id }) => id);
  return answered([...new Set(counted)].filter((id) => (states.get(id) ?? "failed") === "failed"));
}

function unreachable(region: GroupId): Reply<never> {
  const detail = `No hub of ${region} is reachable, so the backup would lack its data. Bring the region back, or give its data up with mpreg regions remove ${region}.`;
  return refused(503, "region_unreachable", detail, { region });
}

/** The groups that a complete backup has. */
async function groupsOf(c: HubContext): Promise<Reply<GroupId[]>> {
  // The edge that has asked for one group of this region uses its own list.
  const isPart = c.env.handover.redirects > 0;
  const listed = isPart ? null : await askComplete(c, { kind: "group-list" });
  if (listed && !listed.ok) return listed;
  const { groups = [], removed = [] } = listed?.value ?? {};
  const configured = c.env.deployment.federation.hubs.flatMap(({ tier, region }) => (tier === "global" ? [] : region));
  const regions = [...new Set([...configured, ...groups])].filter((group) => !removed.includes(group));
  return answered([GLOBAL_GROUP, ...regions.sort()]);
}
