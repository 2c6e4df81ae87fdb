/** `mpreg destroy`: removes what `mpreg deploy` created, and restores the DNS records that it replaced. */
import { rm } from "node:fs/promises";
import { dirname } from "node:path";
import type { Command } from "commander";
import { scriptOf } from "../../../../hub-core/base/config/index.ts";
import { CommandError, EXIT, messageOf, usageError } from "../../../base/errors.ts";
import { readJson } from "../../../base/runtime/files.ts";
import { mayCreate, PERMISSIONS } from "../../../deploy/account.ts";
import { boundText, boundWorkers } from "../../../deploy/bound-workers.ts";
import { previousDeployment } from "../../../deploy/changed-deployment.ts";
import { type Replaced, replacedFile } from "../../../deploy/claims.ts";
import { AccountProblem } from "../../../deploy/cloudflare-api.ts";
import { removalOf, strayRegions } from "../../../deploy/removal.ts";
import { readIntactState } from "../../../local/federation-state.ts";
import { confirm } from "../../confirm.ts";
import { topologyToDeploy } from "../../files-to-deploy.ts";
import { guard } from "../../guard.ts";
import { endSteps, print, progress, step } from "../../output.ts";
import { FEDERATION_FILE, projectFederation } from "../../project.ts";
import { mpregLine } from "../../shell.ts";
import { jsonOption, stateDirOption } from "../../target.ts";
import { openAccount, platformSays, warnOfIgnoredUrl } from "../run/deploy-account.ts";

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
  const purpose = `This command removes ${name}, the federation of ${named}, from Cloudflare`;
  warnOfIgnoredUrl(purpose);
  // Other commands address a running planet, so a user may expect this one to do so too.
  if (await readIntactState(stateDir))
    progress(`warning: ${purpose}. To end the one on this machine instead, run ${mpregLine("stop", stateDir)}`);
  const account = await openAccount(deployable);
  const file = replacedFile(stateDir, name);
  const replaced = (await readJson<Replaced>(file)) ?? {};
  const previous = await previousDeployment(deployable.federation, stateDir);
  const deployed = { name, regions: [...regions, ...(previous?.regions ?? [])] };
  const { steps, foreign, scripts, keptCopies, losses } = await removalOf(account, deployed, replaced);
  const [{ bound, unknown }, stray] = await Promise.all([
    boundWorkers(account, deployed, scripts),
    strayRegions(account, deployed).catch((error: unknown) => {
      progress(`note: regions of ${name} that ${named} lacks would go unnoticed. ${messageOf(error)}`);
      return [];
    }),
  ]);
  const renamed = foreign.filter(
    (script) => previous?.name !== name && previous?.regions.some(({ id }) => scriptOf(id) === script),
  );
  for (const script of foreign) progress(`warning: ${script} stays, because it was not deployed for ${name}`);
  for (const script of stray) progress(`warning: ${script} stays, because ${named} does not have its region`);
  for (const namespace of keptCopies)
    progress(
      `warning: the KV namespace ${namespace} stays with its copy of the catalog, because MPREG did not create it or the token lacks ${PERMISSIONS.storage}. Delete it before you deploy again`,
    );
  const titles = steps.map(({ title }) => title);
  const left = [...foreign, ...stray];
  const body = { federation: name, dry_run: dryRun ?? false, steps: titles, left, bound_workers: bound };
  const finish = (result: string): void => {
    const stays = `${left.join(", ")} ${left.length === 1 ? "stays" : "stay"} in the account, and the bill goes on`;
    const remedies = [
      ...(renamed.length > 0
        ? [
            `This folder deployed ${renamed.join(", ")} as ${previous?.name}. Write that name into ${named}, and run this command again.`,
          ]
        : []),
      ...stray.map(
        (script) =>
          `If ${script} is no longer needed, add the region ${script.slice(scriptOf("").length)} to ${named}, and run this command again.`,
      ),
    ];
    if (remedies.length > 0 && !dryRun) {
      const error = [`the removal of ${name} is incomplete: ${stays}`, ...remedies].join("\n");
      throw new CommandError(error, EXIT.failed, { ...body, error });
    }
    if (foreign.length > renamed.length)
      remedies.push(`If ${name} had another name before, write that name into ${named}, and run this command again.`);
    if (left.length > 0) progress([`warning: ${stays}`, ...remedies].join("\n"));
    print(json, body, () => result);
  };
  if (steps.length === 0) return finish(`nothing of ${name} is in this account`);
  if (!dryRun) progress(titles.map((title) => `  ${title}`).join("\n"));
  const failing = bound.map((each) => `${boundText(each)}, and would fail without it`);
  // The question below covers these losses too.
  await guard([...failing, ...unknown, ...losses], { yes: true });
  if (dryRun) return finish(titles.join("\n"));
  for (const zone of new Set(Object.values(replaced).map((each) => each.zone)))
    if (!(await mayCreate(account, `/zones/${zone}/dns_records`)))
      throw new AccountProblem(
        `nothing was removed, because the token needs ${PERMISSIONS.dns} to restore records. To restore them yourself, move ${file} away`,
      );
  if (!yes) await confirm(`Remove ${name} and all its data for good?`, "--yes", "nothing was removed");
  for (const { title, run } of steps) {
    // The steps are listed above, and only a terminal erases this line again.
    if (process.stderr.isTTY) step(title);
    await run().catch((error: unknown) => {
      if (!(error instanceof AccountProblem)) throw error;
      throw new AccountProblem(`could not ${title}\n${error.message}\nTo continue, run the same command again.`);
    });
  }
  endSteps();
  await rm(dirname(file), { recursive: true, force: true });
  finish(`${name} is removed. The account keeps its workers.dev subdomain and its plan`);
}
