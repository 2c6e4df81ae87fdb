/** `mpreg apply` and `mpreg rollback`: change what a namespace declares, and print the difference. */
import { type Command, Option } from "commander";
import type { Declaration } from "../../../client/sites.ts";
import { APPLY_WITHIN_MS } from "../../../client/timeouts.ts";
import { formatError } from "../../../hub-core/base/config/index.ts";
import type { Applied, Change } from "../../../hub-core/sites/apply/answers.ts";
import { needsConfirmation } from "../../../hub-core/sites/dns/answers.ts";
import { takenOverText } from "../../../hub-core/sites/dns/text.ts";
import { parseSitesFile } from "../../../hub-core/sites/files/sites-file.ts";
import { callOk, type Target } from "../../base/api.ts";
import { CommandError, EXIT, usageError } from "../../base/errors.ts";
import { publicHosts } from "../../deploy/deployable-sites.ts";
import { deployedHosts, undeployedHosts } from "../../deploy/deployed-hosts.ts";
import { readText } from "../../runtime/files.ts";
import { pagesBeside } from "../../runtime/sites-file.ts";
import { confirm } from "../confirm.ts";
import { print, progress } from "../output.ts";
import { wholeNumber } from "../parse-number.ts";
import { projectSites, refuseClone, SITES_FILE } from "../project.ts";
import { resolveTarget, type TargetOptions, withTarget } from "../target.ts";
import { visibleLine } from "../visible.ts";
import { changedFields, failoverWarnings } from "./changed-fields.ts";
import { movesTable } from "./consequences-text.ts";
import { refuseFormerServers, refuseSecondFile } from "./folder-guards.ts";
import { namespaceOption } from "./sites.ts";

interface ChangeOptions extends TargetOptions {
  readonly dryRun?: boolean;
  readonly force?: boolean;
  readonly allow?: string[];
  readonly takeOver?: boolean | undefined;
}

interface RollbackOptions extends ChangeOptions {
  readonly namespace?: string;
  readonly to?: number;
}

/** A command that signs its own token holds the key, so it may send stored secrets to new addresses. */
const OWN_ROLE = "admin";
const SLOW = { timeoutMs: APPLY_WITHIN_MS };

function withChangeOptions(command: Command): Command {
  return withTarget(
    command
      .option("--dry-run", "change nothing; print the difference and the clients that would move")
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
  const description = `a sites file, or - for standard input (default: the ${SITES_FILE} of mpreg init)`;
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
  if (file === undefined) throw usageError("name a sites file, or write one with npx --no-install mpreg init");
  const declaration = await declarationIn(file);
  const target = await resolveTarget(options, OWN_ROLE);
  if (target.servers && !options.force) {
    const preview = (): Promise<Applied> => applyDeclaration(target, declaration, { dryRun: true });
    await refuseSecondFile(file, preview);
    await refuseFormerServers(preview, declaration);
  }
  report(await applyDeclaration(target, declaration, options), options);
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

/** `edited` is read in place of the file's text, and repeats no warnings. */
export async function declarationIn(file: string, edited?: string): Promise<Declaration> {
  const name = file === "-" ? "standard input" : file;
  const text = edited ?? (await (file === "-" ? readText(name, process.stdin) : readText(file)));
  const read = parseSitesFile(text, process.env, pagesBeside(file));
  if (!read.ok) throw usageError(read.errors.map((error) => formatError(error, name)).join("\n"));
  if (edited === undefined) for (const warning of read.value.warnings) progress(`warning: ${warning}`);
  // The types differ only in that ours is read-only.
  return read.value.declaration as Declaration;
}

export function applyDeclaration(
  target: Target,
  declaration: Declaration,
  { dryRun, force, allow, takeOver }: Pick<ChangeOptions, "dryRun" | "force" | "allow" | "takeOver"> = {},
): Promise<Applied> {
  const json = { declaration, dry_run: dryRun, force, allow };
  const header = { prefer: "home-pages" };
  return confirmingTakeOver(takeOver, (take_over) =>
    callOk(target, ({ api }) => api.sites.apply.$post({ header, json: { ...json, take_over } }), SLOW),
  );
}

/** The confirmation is sent only when the edge asks for it, because an older edge refuses the field. */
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
  const { namespace, to: version, dryRun, force, allow } = options;
  const json = { namespace, version, dry_run: dryRun, force, allow };
  const target = await resolveTarget(options, OWN_ROLE);
  const send = (more: { dry_run: true } | { take_over: true | undefined }): Promise<Applied> =>
    callOk(target, ({ api }) => api.sites.rollback.$post({ header: {}, json: { ...json, ...more } }), SLOW);
  if (target.servers && !force) await refuseFormerServers(() => send({ dry_run: true }));
  report(await confirmingTakeOver(options.takeOver, (take_over) => send({ take_over })), options);
}

function report(applied: Applied, { json, force = false, takeOver }: ChangeOptions): void {
  // An older edge reports neither revived clusters nor dropped hosts.
  const { changes, unserved, failing, pending, revived = [], dropped_hosts: dropped = [] } = applied;
  const unasked = revived.filter(({ allowed }) => !allowed).map(({ cluster_id }) => cluster_id);
  const missing = [
    ...(unserved.length > 0 && !force ? ["--force"] : []),
    ...(needsConfirmation(applied.take_over) && !takeOver ? ["--take-over"] : []),
    ...(unasked.length > 0 ? [`--allow ${unasked.join(",")}`] : []),
  ];
  // A pipeline that checks a change with a dry run must learn that the change itself would fail.
  const wouldBeRefused = applied.dry_run && missing.length > 0;
  if (wouldBeRefused) process.exitCode = EXIT.failed;
  const paragraphs = (): string[][] => [
    changes.flatMap(changeLines),
    (applied.take_over ?? []).map((host) => visibleLine(takenOverText(host))),
    applied.dry_run && applied.changed
      ? movesLines(applied.moves, dropped.length + revived.length + unserved.length > 0)
      : [],
    dropped.map((host) => `warning: ${host} loses its site, so its visitors get 404`),
    revived.map(({ cluster_id, reason }) => `warning: ${cluster_id} can get requests, although ${visibleLine(reason)}`),
    changes.flatMap(failoverWarnings),
    failing.map(({ cluster_id, reason }) => `warning: ${cluster_id} fails its check: ${visibleLine(reason)}`),
    homePageWarnings(applied.home_pages),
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
      ...(pending.length > 0 ? [`hubs are still updating these clusters: ${pending.join(", ")}`] : []),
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

const ACTIONS: Readonly<Record<Change["action"], { readonly sign: string; readonly done: string }>> = {
  add: { sign: "+", done: "added" },
  change: { sign: "~", done: "changed" },
  remove: { sign: "-", done: "removed" },
};

function changeLines(change: Change): string[] {
  const { action, kind, name } = change;
  return [
    `${ACTIONS[action].sign} ${kind} ${name}`,
    ...changedFields(change).map((line) => `    ${visibleLine(line)}`),
  ];
}

/** The simulation follows the clients of each service, so it misses those whose host loses or changes its service. */
function movesLines(moves: Applied["moves"], areHostsAffected: boolean): string[] {
  if (moves === null) return ["the clients that would move could not be simulated"];
  if (moves.length > 0) return [movesTable(moves)];
  return areHostsAffected ? [] : ["no clients would move"];
}

function summary({ namespace, version, changed, dry_run, changes }: Applied): string {
  if (!changed) return `nothing changed: the namespace ${namespace} stays at version ${version}`;
  const counts = Object.entries(ACTIONS)
    .map(([action, { done }]) => `${changes.filter((change) => change.action === action).length} ${done}`)
    .join(", ");
  return dry_run
    ? `dry run, nothing is applied: the namespace ${namespace} would have ${counts}`
    : `the namespace ${namespace} is now at version ${version}: ${counts}`;
}
