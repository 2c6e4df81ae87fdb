/** `mpreg apply` and `mpreg rollback`: change what a namespace declares, and print the difference. */

import { resolve } from "node:path";
import { type Command, Option } from "commander";
import { readRoster } from "../../../../addons/servers/deploy/roster.ts";
import type { Declaration } from "../../../../client/sites.ts";
import { APPLY_WITHIN_MS } from "../../../../client/timeouts.ts";
import { type Applied, type DeclarationChange, recipientText } from "../../../../hub-core/apply/answers.ts";
import { formatError } from "../../../../hub-core/base/config/index.ts";
import { nodeAddressOf } from "../../../../hub-core/base/network/endpoint-address.ts";
import { DEFAULT_NAMESPACE } from "../../../../hub-core/base/types.ts";
import { parseSitesFile, type SitesFile } from "../../../../hub-core/services/files/sites-file.ts";
import { needsConfirmation } from "../../../../hub-core/sites/dns/answers.ts";
import { takenOverText } from "../../../../hub-core/sites/dns/text.ts";
import { callOk, type Target } from "../../../base/api.ts";
import { CommandError, EXIT, usageError } from "../../../base/errors.ts";
import { readText } from "../../../base/runtime/files.ts";
import { pagesBeside } from "../../../base/runtime/sites-file.ts";
import { publicHosts } from "../../../deploy/deployable-sites.ts";
import { deployedHosts, undeployedHosts } from "../../../deploy/deployed-hosts.ts";
import { confirm } from "../../confirm.ts";
import { guard } from "../../guard.ts";
import { namespaceOption } from "../../namespace-option.ts";
import { print, progress, withProgress } from "../../output.ts";
import { wholeNumber } from "../../parse-number.ts";
import { commandNamespace, projectFederation, projectSites, refuseClone, SITES_FILE } from "../../project.ts";
import { firstOf } from "../../table.ts";
import { resolveTarget, type TargetOptions, withTarget } from "../../target.ts";
import { visibleLine } from "../../visible.ts";
import { movesTable } from "../consequences-text.ts";
import { orUnknown } from "../look-up.ts";
import { awaitSpread } from "../spread.ts";
import { guardApply, strandedLines, undoneRollback } from "./apply-guard.ts";
import { becomesSingleActive, failoverWarnings } from "./changed-fields.ts";
import { changeLines } from "./changes-text.ts";
import { receiversAt, warnOfMissingReceivers } from "./missing-receivers.ts";
import { isPipeline, type ReceiptOptions, withReceipts } from "./receipts.ts";

interface ChangeOptions extends TargetOptions {
  readonly yes?: boolean | undefined;
  readonly dryRun?: boolean;
  readonly force?: boolean;
  readonly overwrite?: boolean;
  readonly allow?: string[] | undefined;
  readonly takeOver?: boolean | undefined;
  readonly all?: boolean;
}

type GuardOptions = Omit<ChangeOptions, keyof TargetOptions>;

interface RollbackOptions extends ChangeOptions {
  readonly namespace?: string;
  readonly to?: number;
}

/** A command that signs its own token holds the key, so it may send stored secrets to new addresses. */
const OWN_ROLE = "admin";
const MOST_NAMED = 20;
const BRIEF = { prefer: "return=minimal" };
const SLOW = { timeoutMs: APPLY_WITHIN_MS };

function withChangeOptions(command: Command): Command {
  return withTarget(
    command
      .option("--dry-run", "change nothing; print the difference and the clients that would move")
      .option("--all", "print every change, even if many are alike")
      .option("--force", "go on even if a working site would be left without a healthy cluster")
      .option("--take-over", "let the hubs change the existing DNS records of new hosts, without asking")
      .option(
        "--allow <clusters>",
        "let these clusters get requests although they are standbys, are drained, or have a stopped or replaced version",
        (typed: string, earlier: string[] = []) => [...earlier, ...typed.split(/[\s,]+/).filter(Boolean)],
      ),
  );
}

export function applyCommand(command: Command): Command {
  const description = `a sites file, a file with only notifications, or - for standard input (default: the ${SITES_FILE} of mpreg init)`;
  command.option("--overwrite", "discard the changes that others have made since the last apply from this folder");
  return withChangeOptions(command.argument("[file]", description)).action(apply);
}

export function rollbackCommand(command: Command): Command {
  const to = new Option("--to <version>", "a version that mpreg sites --versions lists (default: the previous one)");
  to.argParser((typed) => wholeNumber(typed, "--to", { least: 1 }));
  return withChangeOptions(command.addOption(to).addOption(namespaceOption())).action(rollBack);
}

async function apply(typed: string | undefined, options: ChangeOptions): Promise<void> {
  const file = typed ?? projectSites();
  if (file === undefined && options.url === undefined) await refuseClone();
  if (file === undefined) throw usageError(await missingFileText());
  const read = await sitesFileIn(file, { acceptsOnlyReceivers: true });
  const declaration = read.declaration as Declaration;
  const target = await resolveTarget(options, OWN_ROLE);
  const preview = previewOf(target, declaration, options);
  if (read.hasOnlyReceivers) await refuseRemovals(preview);
  if (target.servers && !options.force) {
    await refuseSecondFile(file, preview);
    await refuseFormerServers(preview, declaration);
  }
  const namespace = declaration.namespace ?? DEFAULT_NAMESPACE;
  const exported = `mpreg export --namespace ${namespace}`;
  const allow = await guardFile(target, declaration, options, preview);
  if (!options.dryRun && !options.overwrite) {
    const undone = await undoneByPipeline(target, declaration, { ...options, source: file }, preview);
    await guard(undone, options, `Correct the file, or copy the output of ${exported}`);
  }
  const applied = await applyDeclaration(target, declaration, { ...options, allow, source: file });
  report(applied, options);
  await awaitSingleActive(target, applied, options);
  warnOfMissingReceivers(await receiversAt(target), declaration.notifications?.length ? applied.namespace : undefined);
  const hostsWith = (delivery: string): string[] =>
    declaration.sites?.flatMap((site) => ((site.delivery ?? "proxy") === delivery ? publicHosts(site.hosts) : [])) ??
    [];
  const attached = (await deployedHosts(target.url, options.stateDir)) ?? [];
  for (const host of hostsWith("dns").filter((each) => attached.includes(each)))
    progress(`note: the visitors of ${host} pass the site script, and are billed, until you run mpreg deploy`);
  const undeployed = await undeployedHosts(hostsWith("proxy"), target.url, options.stateDir);
  if (undeployed.length > 0)
    progress(
      `note: at the last deployment from this folder, the site script did not have ${undeployed.join(", ")}. To attach new hosts, run mpreg deploy${typed === undefined ? "" : " FEDERATION-FILE --sites-only --sites SITES-FILE…"}`,
    );
}

function previewOf(target: Target, declaration: Declaration, options: Pick<ChangeOptions, "force" | "allow">): Preview {
  const json = { declaration, dry_run: true, force: options.force, allow: options.allow };
  return once(() => callOk(target, ({ api }) => api.sites.apply.$post({ header: BRIEF, json }), SLOW));
}

/** Guards what the file would remove. Returns the value of `allow` for the apply. */
export function guardFile(
  target: Target,
  declaration: Declaration,
  options: GuardOptions,
  preview: Preview = previewOf(target, declaration, options),
): Promise<string[] | undefined> {
  const exported = `mpreg export --namespace ${declaration.namespace ?? DEFAULT_NAMESPACE}`;
  const advice = `An apply replaces all that its namespace declares. To keep the rest, merge this file with the output of ${exported}`;
  return guardUnlessRefused(target, preview, options, advice);
}

/** Names what a pipeline's apply would undo of the latest rollback. Other callers have receipts, which the hubs check. */
export async function undoneByPipeline(
  target: Target,
  declaration: Declaration,
  { stateDir, source }: { readonly stateDir: string; readonly source: string },
  preview: Preview = previewOf(target, declaration, {}),
): Promise<string[]> {
  if (!(await isPipeline(stateDir, declaration.namespace ?? DEFAULT_NAMESPACE, source))) return [];
  return orUnknown(undoneRollback(target, await preview()));
}

/** An edge with an earlier catalog still sends writes to the standbys. */
async function awaitSingleActive(target: Target, { changes }: Applied, { dryRun }: ChangeOptions): Promise<void> {
  if (!dryRun && changes.some(becomesSingleActive)) await awaitSpread(target);
}

/** `mpreg init` writes no sites file into a folder that has a federation file. */
async function missingFileText(): Promise<string> {
  if (!projectFederation()) return "name a sites file, or write one with npx --no-install mpreg init";
  return [
    `name a file, or write ${SITES_FILE}. This one declares a copy of a service:`,
    `  namespace: ${(await commandNamespace()) ?? DEFAULT_NAMESPACE}`,
    "  services:",
    "    - name: checkout",
    "      check: /health",
    "      clusters: [{ id: checkout-1, place: Dublin, endpoints: [http://127.0.0.1:3000] }]",
  ].join("\n");
}

/** `edited` is read in place of the file's text, and repeats no warnings. */
export async function declarationIn(file: string, edited?: string): Promise<Declaration> {
  // The types differ only in that ours is read-only.
  return (await sitesFileIn(file, { edited })).declaration as Declaration;
}

async function sitesFileIn(
  file: string,
  { edited, ...options }: { readonly edited?: string | undefined; readonly acceptsOnlyReceivers?: boolean },
): Promise<SitesFile> {
  const name = file === "-" ? "standard input" : file;
  const text = edited ?? (await (file === "-" ? readText(name, process.stdin) : readText(file)));
  const read = parseSitesFile(text, process.env, pagesBeside(file), {
    ...options,
    folderNamespace: await commandNamespace(),
  });
  if (!read.ok) throw usageError(read.errors.map((error) => formatError(error, name)).join("\n"));
  if (edited === undefined) for (const warning of read.value.warnings) progress(`warning: ${warning}`);
  return read.value;
}

export function applyDeclaration(
  target: Target,
  declaration: Declaration,
  { force, allow, takeOver, ...options }: Pick<ChangeOptions, "force" | "allow" | "takeOver"> & ReceiptOptions,
): Promise<Applied> {
  const json = { declaration, dry_run: options.dryRun, force, allow };
  return withReceipts({ ...options, namespace: declaration.namespace }, (seen) => {
    const header = { prefer: "home-pages", ...seen };
    return confirmingTakeOver(takeOver, (take_over) =>
      withProgress(
        () => "waiting for the hubs",
        callOk(target, ({ api }) => api.sites.apply.$post({ header, json: { ...json, take_over } }), SLOW),
      ),
    );
  });
}

/** Repeats a change with the confirmation if the edge refuses it, because only that refusal names the records. */
export async function confirmingTakeOver<T>(
  isConfirmed: boolean | undefined,
  send: (takeOver?: true) => Promise<T>,
): Promise<T> {
  try {
    return await send();
  } catch (error) {
    const taken = error instanceof CommandError && (error.body as Partial<Applied> | undefined)?.take_over;
    if (!taken || !(isConfirmed || process.stdin.isTTY)) throw error;
    if (!isConfirmed) {
      for (const host of taken) progress(visibleLine(takenOverText(host)));
      await confirm("Let the hubs change these records?", "--take-over", "nothing was changed");
    }
    return send(true);
  }
}

async function rollBack(options: RollbackOptions): Promise<void> {
  const { namespace, to: version, dryRun, force } = options;
  const json = { namespace, version, dry_run: dryRun, force, allow: options.allow };
  const target = await resolveTarget(options, OWN_ROLE);
  const send = (
    header: Record<string, string>,
    more: { dry_run: true } | { take_over: true | undefined; allow: string[] | undefined },
  ): Promise<Applied> =>
    callOk(target, ({ api }) => api.sites.rollback.$post({ header, json: { ...json, ...more } }), SLOW);
  const preview = once(() => send(BRIEF, { dry_run: true }));
  if (target.servers && !force) await refuseFormerServers(preview);
  const allow = await guardUnlessRefused(
    target,
    preview,
    options,
    "mpreg sites --versions lists the versions for --to",
  );
  const applied = await confirmingTakeOver(options.takeOver, (take_over) =>
    withReceipts(options, (seen) => send(seen, { take_over, allow })),
  );
  report(applied, options);
  await awaitSingleActive(target, applied, options);
}

function once(preview: Preview): Preview {
  let answer: Promise<Applied> | undefined;
  return () => (answer ??= withProgress(() => "waiting for the hubs", preview()));
}

/**
 * Skips the guard for a change that the edge will refuse, because a question would then mislead. Returns the value of
 * `allow`, with the recipients of new secrets that the user has accepted.
 */
async function guardUnlessRefused(
  target: Target,
  preview: Preview,
  options: GuardOptions,
  advice: string,
): Promise<string[] | undefined> {
  const { dryRun, allow } = options;
  if (dryRun) return allow;
  const planned = await preview();
  if (missingFlags(planned, { ...options, takeOver: true }).length > 0) return allow;
  await guardApply(target, planned, options, advice);
  return planned.recipients?.map(({ cluster_id }) => cluster_id).concat(allow ?? []) ?? allow;
}

/** The flags without which the edge refuses the change. */
function missingFlags({ unserved, take_over, revived }: Applied, { force, takeOver }: GuardOptions): string[] {
  const unasked = revived.filter(({ allowed }) => !allowed).map(({ cluster_id }) => cluster_id);
  return [
    ...(unserved.length > 0 && !force ? ["--force"] : []),
    ...(needsConfirmation(take_over) && !takeOver ? ["--take-over"] : []),
    ...(unasked.length > 0 ? [`--allow ${unasked.join(",")}`] : []),
  ];
}

function report(applied: Applied, options: ChangeOptions): void {
  const { json, all } = options;
  const { changes, unserved, failing, pending, revived, dropped_hosts: dropped } = applied;
  const missing = missingFlags(applied, options);
  // A pipeline that checks a change with a dry run must learn that the change itself would fail.
  const wouldBeRefused = applied.dry_run && missing.length > 0;
  if (wouldBeRefused) process.exitCode = EXIT.failed;
  const paragraphs = (): string[][] => [
    changeLines(changes, all),
    (applied.take_over ?? []).map((host) => visibleLine(takenOverText(host))),
    applied.dry_run && applied.changed
      ? movesLines(applied.moves, dropped.length + revived.length + unserved.length + strandedLines(applied).length > 0)
      : [],
    firstOf(
      dropped.map((host) => `warning: ${host} loses its site, so its visitors get 404`),
      MOST_NAMED,
    ),
    revived.map(({ cluster_id, reason }) => `warning: ${cluster_id} can get requests, although ${visibleLine(reason)}`),
    firstOf(
      (applied.recipients ?? []).map((each) => `warning: ${visibleLine(recipientText(each))}`),
      MOST_NAMED,
    ),
    changes.flatMap(failoverWarnings),
    failing.map(({ cluster_id, reason }) => `warning: ${cluster_id} fails its check: ${visibleLine(reason)}`),
    homePageWarnings(applied.home_pages),
    firstOf(
      strandedLines(applied).map((line) => `warning: ${visibleLine(line)}`),
      MOST_NAMED,
    ),
    unserved.flatMap(({ service, hosts, reasons, similar_host }) =>
      similar_host
        ? [`warning: ${similar_host} may be a typo, because it replaces ${hosts[0]}, which has visitors`]
        : [
            `warning: no healthy cluster of the service ${service} is left for ${hosts.join(", ")}`,
            ...reasons.map((reason) => `  ${visibleLine(reason)}`),
          ],
    ),
    [
      `${summary(applied)}${wouldBeRefused ? `. Without ${missing.join(" and ")}, this change would be refused` : ""}`,
      ...(pending.length > 0
        ? [`hubs are still updating these clusters: ${firstOf(pending, MOST_NAMED).join(", ")}`]
        : []),
    ],
  ];
  print(json, applied, () =>
    paragraphs()
      .filter((lines) => lines.length > 0)
      .map((lines) => lines.join("\n"))
      .join("\n\n"),
  );
}

export function homePageWarnings(faults: Applied["home_pages"] = []): string[] {
  return faults.map(({ cluster_id, reason }) => `warning: the home page of ${cluster_id}: ${visibleLine(reason)}`);
}

const ACTIONS: Readonly<Record<DeclarationChange["action"], string>> = {
  add: "added",
  change: "changed",
  remove: "removed",
};

/** The simulation follows the clients of each service, so it misses those whose host loses or changes its service. */
function movesLines(moves: Applied["moves"], areHostsAffected: boolean): string[] {
  if (moves === null) return ["the clients that would move could not be simulated"];
  if (moves.length > 0) return [movesTable(moves)];
  return areHostsAffected ? [] : ["no clients would move"];
}

function summary({ namespace, version, changed, dry_run, changes }: Applied): string {
  if (!changed) return `nothing changed: the namespace ${namespace} stays at version ${version}`;
  const counts = Object.entries(ACTIONS)
    .map(([action, done]) => `${changes.filter((change) => change.action === action).length} ${done}`)
    .join(", ");
  return dry_run
    ? `dry run, nothing is applied: the namespace ${namespace} would have ${counts}`
    : `the namespace ${namespace} is now at version ${version}: ${counts}`;
}

type Preview = () => Promise<Applied>;

/** An apply replaces the whole namespace. A file with only receivers is not meant to remove sites or services. */
async function refuseRemovals(preview: Preview): Promise<void> {
  const { namespace, changes } = await preview();
  const lost = changes.filter(({ action, kind }) => action === "remove" && (kind === "site" || kind === "service"));
  if (lost.length === 0) return;
  const named = firstOf(
    lost.map(({ kind, name }) => `the ${kind} ${name}`),
    MOST_NAMED,
  );
  throw new CommandError(
    `this file has only notifications, so it would remove ${named.join(", ")} from the namespace ${namespace}. Nothing was changed. Move the notifications into that namespace's sites file, or write services: [] to remove everything else`,
  );
}

/** A second file in the folder is usually meant as an addition, but an apply replaces the whole namespace. */
async function refuseSecondFile(file: string, preview: Preview): Promise<void> {
  const main = projectSites();
  // In a subfolder of the project, only the guard applies.
  if (main !== SITES_FILE || resolve(file) === resolve(main)) return;
  // The main file is not parsed, because this run may lack its variables.
  const words = (await readText(main)).toLowerCase().split(/[^\w.*-]+/);
  const { dropped_hosts } = await preview();
  const lost = dropped_hosts.filter((host) => words.includes(host));
  if (lost.length > 0)
    throw new CommandError(
      `this file would replace all of ${main}, so ${lost.join(", ")} would answer 404. Nothing was changed. Move its lines into ${main}, give it another namespace, or add --force`,
    );
}

/** An earlier version names machines that were replaced or removed since. They may still run, with outdated data. */
async function refuseFormerServers(preview: Preview, wanted?: Declaration): Promise<void> {
  const own = (await readRoster()).servers.map(({ address }) => address);
  const othersIn = (text: string | null): string[] =>
    (text?.split(/[\s",]+/) ?? []).flatMap((word) => nodeAddressOf(word) ?? []).filter((each) => !own.includes(each));
  if (wanted && othersIn(JSON.stringify(wanted)).length === 0) return;
  const fields = (await preview()).changes.flatMap((change) => change.fields);
  const present = fields.flatMap(({ from }) => othersIn(from));
  const former = fields.flatMap(({ to }) => othersIn(to)).find((each) => !present.includes(each));
  if (former)
    throw new CommandError(
      `visitors would go to ${former}, which is not among the servers of this folder. Nothing was changed. Apply a ${SITES_FILE} with the addresses of mpreg servers, or add --force`,
    );
}
