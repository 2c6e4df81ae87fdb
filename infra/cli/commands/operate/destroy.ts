/** `mpreg destroy`: removes what `mpreg deploy` created, and restores the DNS records that it replaced. */
import { rm } from "node:fs/promises";
import { dirname } from "node:path";
import type { Command } from "commander";
import { usageError } from "../../../base/errors.ts";
import { readJson } from "../../../base/runtime/files.ts";
import { mayCreate, PERMISSIONS } from "../../../deploy/account.ts";
import { previousDeployment } from "../../../deploy/changed-deployment.ts";
import { type Replaced, replacedFile } from "../../../deploy/claims.ts";
import { AccountProblem } from "../../../deploy/cloudflare-api.ts";
import { removalOf } from "../../../deploy/removal.ts";
import { confirm } from "../../confirm.ts";
import { endSteps, print, progress, step } from "../../output.ts";
import { FEDERATION_FILE, projectFederation } from "../../project.ts";
import { jsonOption, stateDirOption } from "../../target.ts";
import { openAccount, platformSays } from "../run/deploy-account.ts";
import { topologyToDeploy } from "../run/plan.ts";

interface DestroyOptions {
  readonly dryRun?: boolean;
  readonly yes?: boolean;
  readonly stateDir: string;
  readonly json?: boolean;
}

export function destroyCommand(command: Command): Command {
  return command
    .argument("[topology]", `federation file (default: ${FEDERATION_FILE})`)
    .option("--dry-run", "list the steps, and change nothing")
    .option("--yes", "do not ask for confirmation")
    .addOption(stateDirOption())
    .addOption(jsonOption())
    .action((topology: string | undefined, options: DestroyOptions) => platformSays(() => destroy(topology, options)));
}

async function destroy(topology: string | undefined, { dryRun, yes, stateDir, json }: DestroyOptions): Promise<void> {
  const named = topology ?? projectFederation();
  if (named === undefined) throw usageError("name the federation file that was deployed");
  const deployable = await topologyToDeploy(named);
  const { name, regions } = deployable.federation;
  const account = await openAccount(deployable);
  const file = replacedFile(stateDir, name);
  const replaced = (await readJson<Replaced>(file)) ?? {};
  const earlier = (await previousDeployment(deployable.federation, stateDir))?.regions ?? [];
  const { steps, foreign } = await removalOf(account, { name, regions: [...regions, ...earlier] }, replaced);
  for (const script of foreign) progress(`warning: ${script} stays, because it was not deployed for ${name}`);
  const titles = steps.map(({ title }) => title);
  const body = { federation: name, dry_run: dryRun ?? false, steps: titles, left: foreign };
  if (steps.length === 0) return print(json, body, () => `nothing of ${name} is in this account`);
  if (dryRun) return print(json, body, () => titles.join("\n"));
  progress(titles.map((title) => `  ${title}`).join("\n"));
  for (const zone of new Set(Object.values(replaced).map((each) => each.zone)))
    if (!(await mayCreate(account, `/zones/${zone}/dns_records`)))
      throw new AccountProblem(
        `nothing was removed, because the token needs ${PERMISSIONS.dns} to restore records. To restore them yourself, move ${file} away`,
      );
  if (!yes) await confirm(`Remove ${name} and all its data for good?`, "--yes", "nothing was removed");
  for (const { title, run } of steps) {
    step(title);
    await run().catch((error: unknown) => {
      if (!(error instanceof AccountProblem)) throw error;
      throw new AccountProblem(`could not ${title}\n${error.message}\nTo continue, run the same command again.`);
    });
  }
  endSteps();
  await rm(dirname(file), { recursive: true, force: true });
  print(json, body, () => `${name} is removed. The account keeps its workers.dev subdomain and its plan`);
}
