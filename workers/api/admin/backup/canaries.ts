/** The canaries of a backup. The hubs decide what becomes of them, because a later stop must stand. */
import { answered, type Reply, refused } from "../../../../hub-core/base/problem.ts";
import { GLOBAL_GROUP } from "../../../../hub-core/base/wire/log.ts";
import { savedRunSchema } from "../../../../hub-core/sites/canary/restore.ts";
import type { HubContext } from "../../../hub-client/index.ts";
import { writeHere } from "./reach.ts";
import { writeAll } from "./retries.ts";

export async function restoreCanaries(c: HubContext, entries: readonly unknown[], check: boolean): Promise<Reply> {
  const { data: runs } = savedRunSchema.array().safeParse(entries);
  if (!runs) return refused(422, "backup_damaged", "The backup has an invalid canary. Nothing was written.");
  const writes = runs.map((saved) => {
    const { namespace, service } = saved;
    return { send: writeHere(c, GLOBAL_GROUP, { kind: "canary-restore", namespace, service, saved }) };
  });
  return check ? answered(null) : writeAll(writes);
}
