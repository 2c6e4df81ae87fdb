/** Restores a backup at an edge that has a hub of the global group. Other regions' edges restore their own groups. */
import { answered, type Reply, refused } from "../../../../../hub-core/base/problem.ts";
import type { GroupId } from "../../../../../hub-core/base/types.ts";
import { GLOBAL_GROUP } from "../../../../../hub-core/base/wire/log.ts";
import { ask, GLOBAL_HERE, type HubContext } from "../../../hub-client/index.ts";
import { restoreProposals } from "./proposals.ts";
import { askElsewhere, audited, failedRegions, isHere } from "./reach.ts";
import {
  type Backup,
  checksumOf,
  checksumOfPage,
  type GroupBackup,
  type Restored,
  type RestoredGroup,
  type RestoreOptions,
  SECTION_NAMES,
} from "./schemas.ts";
import { SECTIONS } from "./section-list.ts";
import { restorePage } from "./sections.ts";
import { restoreKeys } from "./strong-keys.ts";
import { joinWindows } from "./windows.ts";

const UNSUPPORTED = refused(
  501,
  "refused",
  "The backup has declarations, which this edge cannot restore. Nothing was written.",
);

export async function restoreBackup(c: HubContext, backup: Backup, options: RestoreOptions): Promise<Reply<Restored>> {
  const { name } = c.env.deployment.federation;
  if (backup.federation !== name) {
    const detail = `This backup belongs to the federation ${backup.federation}, not ${name}. Nothing was written.`;
    return refused(409, "wrong_federation", detail);
  }
  if (!(await isIntact(backup)))
    return refused(422, "backup_damaged", "The backup's checksum does not match its contents. Nothing was written.");
  const joined = joinWindows(backup);
  // Check everything before writing anything.
  const checked = await restoreParts(c, joined, { ...options, check: true });
  return options.check || !checked.ok ? checked : restoreParts(c, joined, options);
}

async function isIntact(backup: Backup): Promise<boolean> {
  for (const page of SECTION_NAMES.map((name) => backup[name]))
    if (page && (await checksumOfPage(page)) !== page.checksum) return false;
  const { cluster_windows: windows } = backup;
  if (windows && (await checksumOf(windows.entries)) !== windows.checksum) return false;
  return (await checksumOf(backup.groups)) === backup.checksum;
}

/**
 * The global group comes after the others, because its decisions may remove their regions. The sections come last,
 * because those decisions may also raise the limits that they need.
 */
async function restoreParts(c: HubContext, backup: Backup, options: RestoreOptions): Promise<Reply<Restored>> {
  const rank = ({ group }: GroupBackup): number => Number(group === GLOBAL_GROUP);
  const restored: Restored = { groups: [] };
  for (const group of backup.groups.toSorted((a, b) => rank(a) - rank(b))) {
    const reply = await (isHere(c, group.group)
      ? restoreGroup(c, backup, group, options)
      : restoreElsewhere(c, backup, group, options));
    if (!reply.ok) return reply;
    restored.groups.push(reply.value);
  }
  for (const name of SECTION_NAMES) {
    const page = backup[name];
    if (!page) continue;
    const note = options.check ? answered(null) : await audited(c, "restore", name);
    const reply = note.ok ? await restorePage(c, SECTIONS[name], page, options) : note;
    if (!reply.ok) return reply;
    restored[name] = reply.value;
  }
  return answered(restored);
}

async function restoreGroup(
  c: HubContext,
  backup: Backup,
  saved: GroupBackup,
  options: RestoreOptions,
): Promise<Reply<RestoredGroup>> {
  const note = options.check ? answered(null) : await audited(c, "restore", saved.group);
  const keys = note.ok ? await restoreKeys(c, saved, options) : note;
  if (!keys.ok || !saved.proposals) return keys;
  const proposals = await restoreProposals(c, saved, options);
  if (!proposals.ok) return proposals;
  const restored = { ...keys.value, proposals: proposals.value };
  if (!saved.declarations || saved.group !== GLOBAL_GROUP) return answered(restored);
  if (!options.feature) return saved.declarations.length === 0 ? answered(restored) : UNSUPPORTED;
  const declarations = await options.feature.restore(c, backup, saved, options);
  return declarations.ok ? answered({ ...restored, declarations: declarations.value }) : declarations;
}

/** A region that is cut off refuses no connection, so asking it would take minutes. In doubt, the region is asked. */
async function hasFailed(c: HubContext, group: GroupId): Promise<boolean> {
  if (c.env.handover.redirects > 0) return false;
  const status = await ask(c, { kind: "registry-status" }, { to: GLOBAL_HERE });
  return status.ok && failedRegions(status.value.hubs).includes(group);
}

async function restoreElsewhere(
  c: HubContext,
  { format, federation, federation_groups, created_at }: Backup,
  saved: GroupBackup,
  { replace, check, ignoreClock }: RestoreOptions,
): Promise<Reply<RestoredGroup>> {
  if (check && (await hasFailed(c, saved.group))) {
    const detail = `No hub of ${saved.group} is reachable, so its keys cannot be restored. Bring the region back, or skip it with mpreg restore --without ${saved.group}.`;
    return refused(503, "region_unreachable", detail, { region: saved.group });
  }
  const query = {
    ...(replace && { replace: "everything" }),
    ...(check && { check: "only" }),
    ...(ignoreClock && { ignore_clock: "true" }),
  };
  const about = { format, version: saved.part ? 3 : 1, federation, federation_groups, created_at };
  const part = { ...about, groups: [saved], checksum: await checksumOf([saved]) };
  const reply = await askElsewhere<{ groups: [RestoredGroup] }>(c, saved.group, query, part);
  return reply.ok ? answered(reply.value.groups[0]) : reply;
}
