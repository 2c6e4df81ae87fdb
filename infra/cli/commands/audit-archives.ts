/** Saves the audit archives of hubs that are about to leave, because no other hub and no backup has them. */
import { join } from "node:path";
import type { AuditPage } from "../../../client/answers.ts";
import type { Target } from "../../base/api.ts";
import { useStateDirectory, writeJson } from "../../base/runtime/files.ts";
import { progress } from "../output.ts";
import { mustRead, orUnknown } from "./look-up.ts";

/** Returns the losses, which are the entries that could not be saved. */
export async function saveArchives(target: Target, hubs: readonly string[], stateDir: string): Promise<string[]> {
  const losses = await Promise.all(hubs.map((hub) => orUnknown(saveArchive(target, hub, stateDir))));
  return [...new Set(losses.flat())];
}

async function saveArchive(target: Target, hub: string, stateDir: string): Promise<string[]> {
  const pages: Partial<AuditPage>[] = [];
  do {
    const query = {
      hub,
      administrative: "true",
      limit: "1000",
      cursor: pages.at(-1)?.next_cursor ?? undefined,
    } as const;
    pages.push(await mustRead(target, ({ admin }) => admin.audit.$get({ query })));
  } while (pages.at(-1)?.next_cursor);
  const entries = pages.flatMap((page) => page.entries ?? []);
  const gaps = pages.flatMap(({ reach }) => reach?.gaps ?? []);
  if (entries.length > 0) {
    // An earlier file may have entries that can no longer be read, so each call writes a new one.
    const file = join(stateDir, "audit", `${encodeURIComponent(hub)}-${Date.now()}.json`);
    await useStateDirectory(stateDir);
    await writeJson(file, { entries, reach: pages[0]?.reach });
    progress(`saved the administrative changes at ${hub} to ${file}`);
  }
  // Without a time, the other hubs have all entries up to their last contact with this one.
  const before = gaps.find((gap) => gap.reason === "unreachable" && gap.before !== null)?.before;
  return before ? [`the audit archive of ${hub} cannot be read, so its entries before ${before} may be lost`] : [];
}
