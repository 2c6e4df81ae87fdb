/** Routes that back up and restore the strong keys. */
import { createRoute, OpenAPIHono } from "@hono/zod-openapi";
import type { Context } from "hono";
import { parseExactly } from "../../hub-core/common/exact-json.ts";
import { answered, type Problem, type Reply } from "../../hub-core/common/problem.ts";
import type { GroupId } from "../../hub-core/common/types.ts";
import { GLOBAL_GROUP } from "../../hub-core/wire/log.ts";
import { noted } from "../audit/index.ts";
import { refusalOfRevoked, requires } from "../auth/index.ts";
import type { EdgeEnv } from "../edge-env.ts";
import { exactBody, json, mayBeEmpty, problems, refuseInvalid, sendProblem } from "../http/index.ts";
import { groupsOf } from "./groups.ts";
import { askElsewhere, isHere } from "./reach.ts";
import { restoreHere } from "./restore.ts";
import {
  askedSchema,
  type Backup,
  backupSchema,
  checksumOf,
  FORMAT,
  type GroupBackup,
  MAX_BACKUP_BYTES,
  type RestoredGroup,
  restoredSchema,
  restoreQuerySchema,
  VERSION,
} from "./schemas.ts";
import { snapshotOf } from "./snapshot.ts";

const admin = { tags: ["Administration"], middleware: requires("admin") };

const postBackup = createRoute({
  ...admin,
  middleware: [admin.middleware, mayBeEmpty] as const,
  operationId: "createBackup",
  method: "post",
  path: "/admin/backup",
  summary: "Back up all strong keys and federation decisions",
  request: { body: { required: false, content: { "application/json": { schema: askedSchema } } } },
  responses: {
    200: json(backupSchema, "A consistent snapshot of each group. It is not encrypted, so treat it as a secret"),
    ...problems,
  },
});

const postRestore = createRoute({
  ...admin,
  operationId: "restoreBackup",
  method: "post",
  path: "/admin/restore",
  summary: "Restore a backup into an empty federation, or resume an interrupted restore",
  request: {
    query: restoreQuerySchema,
    body: { required: true, content: { "application/json": { schema: backupSchema } } },
  },
  responses: { 200: json(restoredSchema, "The result for each group"), ...problems },
});

export const backupRoutes = new OpenAPIHono<EdgeEnv>({ defaultHook: refuseInvalid })
  .openapi(postBackup, async (c) => {
    // Even an empty backup reveals the group names, so check for revocation first.
    const revoked = await refusalOfRevoked(c);
    if (revoked) return revoked;
    const known = await groupsOf(c);
    const { groups: wanted = known } = c.req.valid("json") ?? {};
    const groups: GroupBackup[] = [];
    let characters = 0;
    for (const group of wanted) {
      const taken = await backupOf(c, group);
      if (!taken.ok) return sendProblem(c, taken.problem);
      groups.push(taken.value);
      for (const { key, value } of taken.value.keys) characters += key.length + JSON.stringify(value).length;
      if (characters > MAX_BACKUP_BYTES && wanted.length > 1) return sendProblem(c, tooLarge(known));
    }
    return c.json(await documentOf(c, known, groups), 200);
  })
  .openapi(postRestore, async (c) => {
    // Use the exact numbers, because the checksum covers their original digits.
    const { groups: given } = exactBody(c) as unknown as Pick<Backup, "groups">;
    const backup = { ...c.req.valid("json"), groups: given };
    const { replace, check } = c.req.valid("query");
    const fault = await faultOf(backup, c.env.deployment.federation.name);
    if (fault) return sendProblem(c, fault);
    const groups = backup.groups.toSorted((a, b) => rank(a) - rank(b));
    const restored: RestoredGroup[] = [];
    // Check all groups before writing any.
    for (const isCheck of check === "only" ? [true] : [true, false]) {
      restored.length = 0;
      for (const group of groups) {
        const reply = await restore(c, backup, group, { replace: replace === "everything", check: isCheck });
        if (!reply.ok) return sendProblem(c, reply.problem);
        restored.push(reply.value);
      }
    }
    return c.json({ groups: restored }, 200);
  });

async function restore(
  c: Context<EdgeEnv>,
  backup: Backup,
  group: GroupBackup,
  { replace, check }: { readonly replace: boolean; readonly check: boolean },
): Promise<Reply<RestoredGroup>> {
  if (isHere(c, group.group)) {
    const note = check ? answered(null) : await noted(c, "restore", group.group);
    return note.ok ? restoreHere(c, group, { replace, check }) : note;
  }
  const query = { ...(replace && { replace: "everything" }), ...(check && { check: "only" }) };
  const part = await documentOf(c, backup.federation_groups, [group]);
  const reply = await askElsewhere<{ groups: [RestoredGroup] }>(c, group.group, query, part);
  return reply.ok ? answered(reply.value.groups[0]) : reply;
}

/** Restore the global group last, because it holds decisions that may remove other regions. */
const rank = ({ group }: GroupBackup): number => Number(group === GLOBAL_GROUP);

async function backupOf(c: Context<EdgeEnv>, group: GroupId): Promise<Reply<GroupBackup>> {
  if (!isHere(c, group)) {
    const reply = await askElsewhere<Backup>(c, group, {}, { groups: [group] });
    return reply.ok ? answered(reply.value.groups[0] as GroupBackup) : reply;
  }
  const note = await noted(c, "backup", group);
  if (!note.ok) return note;
  const taken = await snapshotOf(c, group);
  if (!taken.ok) return taken;
  const { revision, keys, leased } = taken.value;
  return answered({
    group,
    revision,
    taken_at: new Date().toISOString(),
    keys: [...keys].sort(([a], [b]) => (a < b ? -1 : 1)).map(([key, value]) => ({ key, value: parseExactly(value) })),
    leased_keys: leased.size,
  });
}

async function documentOf(c: Context<EdgeEnv>, known: readonly GroupId[], groups: GroupBackup[]): Promise<Backup> {
  return {
    format: FORMAT,
    version: VERSION,
    federation: c.env.deployment.federation.name,
    federation_groups: [...known],
    created_at: new Date().toISOString(),
    groups,
    checksum: await checksumOf(groups),
  };
}

async function faultOf({ federation, groups, checksum }: Backup, name: string): Promise<Problem | null> {
  if (federation !== name) {
    const detail = `This backup belongs to the federation ${federation}, not ${name}. Nothing was written.`;
    return { status: 409, code: "wrong_federation", detail };
  }
  if ((await checksumOf(groups)) === checksum) return null;
  const detail = "The backup's checksum does not match its contents. Nothing was written.";
  return { status: 422, code: "backup_damaged", detail };
}

function tooLarge(groups: readonly GroupId[]): Problem {
  const limit = MAX_BACKUP_BYTES;
  const detail = `The backup exceeds the limit of ${limit} bytes. Request fewer groups at a time with {"groups": […]}, or use mpreg backup.`;
  return { status: 413, code: "backup_too_large", detail, extra: { groups, limit } };
}
