/** Remembers the version that a folder has last applied to each federation, so that hubs can tell what it has not seen. */
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import type { Applied } from "../../../../hub-core/apply/answers.ts";
import { DEFAULT_NAMESPACE } from "../../../../hub-core/base/types.ts";
import { problemIn } from "../../../base/api.ts";
import { EXIT } from "../../../base/errors.ts";
import { readDisposableJson, writeJson } from "../../../base/runtime/files.ts";
import { DEFAULT_STATE_DIR } from "../../../local/federation-state.ts";
import { confirm, isInCi } from "../../confirm.ts";
import { progress } from "../../output.ts";
import { defaultStateDir } from "../../project.ts";
import { visibleLine } from "../../visible.ts";

const MAX_FEDERATIONS = 50;

export interface ReceiptOptions {
  /** Without it, nothing is checked or remembered. */
  readonly stateDir?: string;
  /** The sites file. The receipts of its own folder come before those of the default state directory. */
  readonly source?: string;
  readonly namespace?: string | undefined;
  readonly overwrite?: boolean;
  readonly dryRun?: boolean;
}

async function receiptsIn(
  stateDir: string,
  namespace: string,
  source?: string,
): Promise<{ file: string; kept: string[] }> {
  const fileIn = (directory: string): string => join(directory, "applied", `${namespace}.json`);
  const beside =
    source && source !== "-" && stateDir === defaultStateDir() && fileIn(join(dirname(source), DEFAULT_STATE_DIR));
  const file = beside && existsSync(beside) ? beside : fileIn(stateDir);
  const kept = String(await readDisposableJson(file)).match(/\d+\.\d+\.\d+/g) ?? [];
  return { file, kept };
}

/** True if the hubs will not compare the caller's file with the changes of others. */
export async function isPipeline(stateDir: string, namespace: string, source: string): Promise<boolean> {
  return isInCi() || (!process.stdin.isTTY && (await receiptsIn(stateDir, namespace, source)).kept.length === 0);
}

export async function withReceipts(
  { stateDir, source, namespace = DEFAULT_NAMESPACE, overwrite, dryRun }: ReceiptOptions,
  send: (header: { "x-mpreg-seen"?: string }) => Promise<Applied>,
): Promise<Applied> {
  if (stateDir === undefined) return send({});
  const { file, kept } = await receiptsIn(stateDir, namespace, source);
  // A pipeline owns its file, also if its runner keeps the folder. A person in a new clone can be asked.
  const isOwner = overwrite || isInCi();
  const seen = isOwner ? [] : [...kept, ...(process.stdin.isTTY ? ["always"] : [])];
  const applied = await send({ "x-mpreg-seen": seen.join() || "none" }).catch(async (error: unknown) => {
    const { code, detail = "" } = problemIn(error);
    if (code !== "changes_unseen" || !(dryRun || process.stdin.isTTY)) throw error;
    progress(visibleLine(detail));
    if (dryRun) process.exitCode = EXIT.failed;
    else await confirm("Overwrite these changes?", "--overwrite", "nothing was changed");
    return send({ "x-mpreg-seen": "none" });
  });
  const { receipt } = applied;
  if (!receipt) return applied;
  const others = kept.filter((each) => each.split(".")[0] !== receipt.split(".")[0]);
  // The change has been made, so a read-only folder must not fail the command.
  await writeJson(file, [receipt, ...others].slice(0, MAX_FEDERATIONS)).catch(() => undefined);
  return applied;
}
