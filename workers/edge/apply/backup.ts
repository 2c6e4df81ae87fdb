/** The declarations, canaries and active clusters in a backup. A restore applies the declarations as new versions. */

import type { SavedDeclaration } from "../../../hub-core/apply/plan.ts";
import { canonical } from "../../../hub-core/base/json/canonical-json.ts";
import { answered, type Reply, refused } from "../../../hub-core/base/problem.ts";
import type { Json } from "../../../hub-core/base/types.ts";
import { GLOBAL_GROUP } from "../../../hub-core/base/wire/log.ts";
import { ACTIVE_PREFIX, savedDecisionSchema } from "../../../hub-core/services/active/decision.ts";
import { savedRunSchema } from "../../../hub-core/services/canary/restore.ts";
import { type Declaration, emptyDeclaration } from "../../../hub-core/services/declaration/declaration.ts";
import { storedDeclarationSchema } from "../../../hub-core/services/declaration/declaration-schema.ts";
import { needsConfirmation, type TakenOver } from "../../../hub-core/sites/dns/answers.ts";
import { clusters } from "../handlers/admin/backup/clusters.ts";
import { lostPart, notEmpty } from "../handlers/admin/backup/not-empty.ts";
import { writeHere } from "../handlers/admin/backup/reach.ts";
import { type Write, withRetries, writeAll } from "../handlers/admin/backup/retries.ts";
import type {
  BackupPart,
  ClusterBackup,
  GroupBackup,
  RestoredDeclarations,
  RestoreOptions,
} from "../handlers/admin/backup/schemas.ts";
import { askComplete } from "../handlers/admin/backup/sections.ts";
import { ask, type HubContext } from "../hub-client/index.ts";
import { unconfirmed } from "../sites/take-over.ts";
import { applyHere } from "./apply.ts";

export const siteBackup: BackupPart = {
  async take(c) {
    // This waits for the hub's records, which also have the pauses of DNS.
    const canaries = await askComplete(c, { kind: "canary-export" });
    if (!canaries.ok) return canaries;
    const declared = await declarationsOf(c);
    return declared.ok ? answered({ declarations: declared.value, canaries: [...canaries.value.runs] }) : declared;
  },
  ownsKey: (key) => key.startsWith(ACTIVE_PREFIX),
  keyWrites: activeClustersIn,
  async restore(c, backup, saved, options) {
    // Everything that keeps visitors from a cluster must be in force before the sites return.
    const canaries = await restoreCanaries(c, saved.canaries ?? [], options.check);
    if (!canaries.ok) return canaries;
    const entries = backup.declared_clusters ?? backup.clusters?.entries ?? [];
    const held = await holdDeclared(c, options.check ? [] : entries, saved);
    return held.ok ? restoreDeclarations(c, saved.declarations ?? [], options) : held;
  },
};

/** The hubs decide what becomes of these keys, because epochs must only rise and no lease may be overruled. */
function activeClustersIn(c: HubContext, { group, keys }: GroupBackup): Reply<Write[]> {
  const writes: Write[] = [];
  for (const { key, value } of group === GLOBAL_GROUP ? keys : []) {
    if (!key.startsWith(ACTIVE_PREFIX)) continue;
    const [namespace, service] = key.slice(ACTIVE_PREFIX.length).split("/");
    const { data: saved } = savedDecisionSchema.safeParse(value);
    if (!saved || !namespace || !service)
      return refused(422, "backup_damaged", `The backup has an invalid value for ${key}. Nothing was written.`);
    writes.push({ send: writeHere(c, group, { kind: "active-restore", namespace, service, saved }) });
  }
  return answered(writes);
}

/** The hubs decide what becomes of a canary, because a later stop must stand. */
async function restoreCanaries(c: HubContext, entries: readonly unknown[], check: boolean): Promise<Reply> {
  const { data: runs } = savedRunSchema.array().safeParse(entries);
  if (!runs) return refused(422, "backup_damaged", "The backup has an invalid canary. Nothing was written.");
  const writes = runs.map((saved) => {
    const { namespace, service } = saved;
    return { send: writeHere(c, GLOBAL_GROUP, { kind: "canary-restore", namespace, service, saved }) };
  });
  return check ? answered(null) : writeAll(writes);
}

/**
 * Registers the missing declared clusters with their drain and window. The declaration then takes them over, instead of
 * creating them in service.
 */
async function holdDeclared(c: HubContext, entries: readonly ClusterBackup[], { keys }: GroupBackup): Promise<Reply> {
  const absent: ClusterBackup[] = [];
  for (const entry of entries
    .filter(({ declared }) => declared)
    .map(clusters.current)
    .filter(clusters.isSaved)) {
    const { namespace, services } = entry.registration;
    // A standby gets no requests anyway, and may since have become the active cluster under another id.
    const decision = `${ACTIVE_PREFIX}${namespace}/${services[0]?.name}`;
    if (keys.some(({ key }) => key === decision)) continue;
    const found = await askComplete(c, { kind: "cluster-get", clusterId: clusters.idOf(entry) });
    if (found.ok) continue;
    if (found.problem.status >= 500 && found.problem.code !== "records_missing") return found;
    absent.push(entry);
  }
  return clusters.write(c, absent);
}

/** Leaves out the namespaces that declare nothing any more. */
async function declarationsOf(c: HubContext): Promise<Reply<SavedDeclaration[]>> {
  const reply = await ask(c, { kind: "sites-backup" });
  if (!reply.ok) return reply;
  const isUsed = ({ sites, services, notifications = [], dns }: Declaration): boolean =>
    sites.length + services.length + notifications.length > 0 || dns !== undefined;
  return answered(reply.value.declarations.filter(({ declaration }) => isUsed(declaration)));
}

async function restoreDeclarations(
  c: HubContext,
  entries: NonNullable<GroupBackup["declarations"]>,
  options: RestoreOptions,
): Promise<Reply<RestoredDeclarations>> {
  const { replace } = options;
  const saved = parsed(entries);
  if (!saved.ok) return saved;
  const found = await declarationsOf(c);
  if (!found.ok) return found;
  const present = new Map(found.value.map(({ declaration }) => [declaration.namespace, textOf(declaration)]));
  const wanted = saved.value.filter(({ declaration }) => present.get(declaration.namespace) !== textOf(declaration));
  const differing = wanted.map(({ declaration }) => declaration.namespace).filter((name) => present.has(name));
  if (differing.length > 0 && !replace)
    return notEmpty("The federation has sites in namespaces", differing, { entries: differing.length });
  const names = new Set(saved.value.map(({ declaration }) => declaration.namespace));
  const surplus = replace ? [...present.keys()].filter((name) => !names.has(name)) : [];
  // The same file may already have been applied to the new federation.
  const held = saved.value.filter((each) => (each.closures || each.pauses) && !wanted.includes(each));
  const done = await applyAll(c, [...surplus.map(emptied), ...wanted, ...held], options);
  return done.ok
    ? answered({
        entries: entries.length,
        written: wanted.length,
        deleted: surplus.length,
        ended: 0,
        ...lostPart([...surplus, ...differing], options),
      })
    : done;
}

/** Namespaces may have exchanged hosts or ids since the backup. With `replace`, those are emptied and applied again. */
async function applyAll(c: HubContext, all: readonly SavedDeclaration[], options: RestoreOptions): Promise<Reply> {
  const { replace, check: dryRun } = options;
  const taken: TakenOver[] = [];
  const blocked: SavedDeclaration[] = [];
  for (const saved of all) {
    const intent = {
      namespace: saved.declaration.namespace,
      wanted: { kind: "restore", ...saved },
      isAlone: replace && dryRun,
      dryRun,
      force: true,
      // Only the check before it asks, so that a restore does not stop halfway.
      takeOver: options.takeOver || !dryRun,
    } as const;
    const request = crypto.randomUUID();
    const reply = await withRetries(() => applyHere(c, intent, request));
    if (reply.ok) taken.push(...(reply.value.take_over ?? []));
    else if (!replace || dryRun || !["host_taken", "id_taken"].includes(reply.problem.code)) return reply;
    else blocked.push(saved);
  }
  if (needsConfirmation(taken)) return unconfirmed(taken);
  if (blocked.length === 0) return answered(null);
  const again = [...blocked.map(({ declaration }) => emptied(declaration.namespace)), ...blocked];
  return applyAll(c, again, { ...options, replace: false });
}

function parsed(entries: NonNullable<GroupBackup["declarations"]>): Reply<SavedDeclaration[]> {
  const saved: SavedDeclaration[] = [];
  for (const { declaration, ...rest } of entries) {
    const { data, error } = storedDeclarationSchema.safeParse(declaration);
    if (!data)
      return refused(
        422,
        "backup_damaged",
        `The backup has invalid sites: ${error.issues[0]?.message}. Nothing was written.`,
      );
    saved.push({ ...rest, declaration: data });
  }
  return answered(saved);
}

function emptied(namespace: string): SavedDeclaration {
  return { version: 0, declaration: emptyDeclaration(namespace) };
}

function textOf(declaration: Declaration): string {
  return canonical(JSON.parse(JSON.stringify(declaration)) as Json);
}
