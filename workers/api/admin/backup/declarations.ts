/** The declarations of sites, which a backup holds with the group `global`. A restore applies them as new versions. */
import { canonical } from "../../../../hub-core/base/json/canonical-json.ts";
import { answered, type Reply, refused } from "../../../../hub-core/base/problem.ts";
import type { Json } from "../../../../hub-core/base/types.ts";
import { GLOBAL_GROUP } from "../../../../hub-core/base/wire/log.ts";
import type { SavedDeclaration } from "../../../../hub-core/hub/index.ts";
import { type Declaration, emptyDeclaration } from "../../../../hub-core/sites/declaration/declaration.ts";
import { declarationSchema } from "../../../../hub-core/sites/declaration/declaration-schema.ts";
import { needsConfirmation, type TakenOver } from "../../../../hub-core/sites/dns/answers.ts";
import type { HubContext } from "../../../hub-client/index.ts";
import { applyHere, unconfirmed } from "../../sites/index.ts";
import { notEmpty } from "./not-empty.ts";
import { askHere } from "./reach.ts";
import { withRetries } from "./retries.ts";
import type { GroupBackup, RestoredDeclarations, RestoreOptions } from "./schemas.ts";

/** Leaves out the namespaces that declare nothing any more. */
export async function declarationsOf(c: HubContext): Promise<Reply<SavedDeclaration[]>> {
  const reply = await askHere(c, GLOBAL_GROUP, { kind: "sites-backup" }, { effect: "read" });
  // Nothing can be declared while a hub runs an older build.
  if (!reply.ok) return reply.problem.code === "hub_outdated" ? answered([]) : reply;
  const isUsed = ({ sites, services, notifications = [], dns }: Declaration): boolean =>
    sites.length + services.length + notifications.length > 0 || dns !== undefined;
  return answered(reply.value.declarations.filter(({ declaration }) => isUsed(declaration)));
}

export async function restoreDeclarations(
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
    ? answered({ entries: entries.length, written: wanted.length, deleted: surplus.length, ended: 0 })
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
    const { data, error } = declarationSchema.safeParse(declaration);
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
