/** Routes that back up and restore a federation. */
import { createRoute, OpenAPIHono, z } from "@hono/zod-openapi";
import type { AnswerTo } from "../../../../../hub-core/hub/index.ts";
import { refusalOfRevoked, requires } from "../../../filters/auth/index.ts";
import type { EdgeEnv } from "../../../filters/edge-env.ts";
import {
  body,
  exactBody,
  idempotencyHeader,
  invalidInput,
  json,
  jsonOf,
  mayBeEmpty,
  problems,
  refuseInvalid,
  sendProblem,
} from "../../../filters/http/index.ts";
import { ask, writeOptions } from "../../../hub-client/index.ts";
import { registeredSchema } from "../../catalog/clusters/index.ts";
import { MAX_BATCH, RESTORE_CLUSTER, RESTORE_CLUSTERS, restoring, writeFromHere } from "./cluster-writes.ts";
import { atGlobalGroup, isHere } from "./reach.ts";
import { restoreBackup } from "./restore.ts";
import {
  askedPageSchema,
  askedSchema,
  type Backup,
  type BackupPart,
  backupSchema,
  type ClusterBackup,
  clusterBackupSchema,
  groupPageSchema,
  restoredSchema,
  restoreQuerySchema,
} from "./schemas.ts";
import { takeBackup, takeGroupPage } from "./take.ts";

const admin = { tags: ["Administration"], middleware: requires("admin") };

const postBackup = createRoute({
  ...admin,
  middleware: [admin.middleware, mayBeEmpty] as const,
  operationId: "createBackup",
  method: "post",
  path: "/admin/backup",
  summary: "Back up keys, clusters, pending proposals and federation decisions",
  request: { body: { required: false, content: { "application/json": { schema: askedSchema } } } },
  responses: {
    200: json(backupSchema, "The backup. It is not encrypted, so treat it as a secret"),
    ...problems,
  },
});

const postGroupPage = createRoute({
  ...admin,
  operationId: "backUpGroupPage",
  method: "post",
  path: "/admin/backup/group",
  summary: "Back up one group in pages of about 1 MiB",
  request: { body: body(askedPageSchema) },
  responses: { 200: json(groupPageSchema, "The page. It is not encrypted, so treat it as a secret"), ...problems },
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
  responses: { 200: json(restoredSchema, "The result for each group and section"), ...problems },
});

const postCluster = createRoute({
  ...admin,
  operationId: "restoreCluster",
  method: "post",
  path: RESTORE_CLUSTER,
  summary: "Restore one cluster from a backup, with its drain and maintenance window",
  request: { headers: idempotencyHeader, body: body(clusterBackupSchema) },
  responses: {
    200: jsonOf<AnswerTo<"cluster-register">>()(registeredSchema, "The cluster is registered as in the backup"),
    ...problems,
  },
});

const postClusters = createRoute({
  ...admin,
  operationId: "restoreClusters",
  method: "post",
  path: RESTORE_CLUSTERS,
  summary: "Restore several clusters of this region from a backup",
  request: { body: body(z.object({ entries: z.array(clusterBackupSchema).min(1).max(MAX_BATCH) })) },
  responses: { 200: json(z.object({ written: z.int() }), "All clusters are registered as in the backup"), ...problems },
});

/** Validation rounds the large numbers in a user's metadata. */
function withMetadataOf(exact: ClusterBackup | undefined, entry: ClusterBackup): ClusterBackup {
  return { ...entry, registration: { ...entry.registration, metadata: exact?.registration.metadata } };
}

export const backupRoutes = (feature?: BackupPart) =>
  new OpenAPIHono<EdgeEnv>({ defaultHook: refuseInvalid })
    .openapi(postBackup, async (c) => {
      // Even an empty backup reveals the group names, so check for revocation first.
      const revoked = await refusalOfRevoked(c);
      if (revoked) return revoked;
      const asked = c.req.valid("json") ?? {};
      const reply = await atGlobalGroup(c, asked, () => takeBackup(c, asked, feature));
      if (!reply.ok) return sendProblem(c, reply.problem);
      return c.json(reply.value, 200);
    })
    .openapi(postGroupPage, async (c) => {
      const revoked = await refusalOfRevoked(c);
      if (revoked) return revoked;
      const asked = c.req.valid("json");
      const take = () => takeGroupPage(c, asked, feature);
      const reply = await (isHere(c, asked.group) ? take() : atGlobalGroup(c, asked, take));
      if (!reply.ok) return sendProblem(c, reply.problem);
      return c.json(reply.value, 200);
    })
    .openapi(postRestore, async (c) => {
      // Use the exact numbers, because the checksums cover their original digits.
      const backup = exactBody(c) as unknown as Backup;
      // Validate this form too, because a number such as 1.0 must not reach a hub outside a user's value.
      const error = backup === (await c.req.json()) ? undefined : backupSchema.safeParse(backup).error;
      if (error) return sendProblem(c, invalidInput("json", error));
      const { replace, check, take_over, ignore_clock } = c.req.valid("query");
      const options = {
        replace: replace === "everything",
        check: check === "only",
        ignoreClock: ignore_clock === "true",
        takeOver: take_over === "true",
        feature,
      };
      const reply = await atGlobalGroup(c, backup, () => restoreBackup(c, backup, options));
      if (!reply.ok) return sendProblem(c, reply.problem);
      return c.json(reply.value, 200);
    })
    .openapi(postClusters, async (c) => {
      const exact = exactBody(c) as unknown as { entries: ClusterBackup[] };
      const entries = c.req.valid("json").entries.map((entry, i) => withMetadataOf(exact.entries[i], entry));
      const reply = await writeFromHere(c, entries);
      if (!reply.ok) return sendProblem(c, reply.problem);
      return c.json({ written: entries.length }, 200);
    })
    .openapi(postCluster, async (c) => {
      const question = restoring(withMetadataOf(exactBody(c) as unknown as ClusterBackup, c.req.valid("json")));
      const reply = await ask(c, { ...question, ...writeOptions(c) });
      if (!reply.ok) return sendProblem(c, reply.problem);
      return c.json(reply.value, 200);
    });
