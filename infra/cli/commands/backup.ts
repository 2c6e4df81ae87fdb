/** `mpreg backup` and `mpreg restore`: save the strong keys to a file and load them again. */
import { type Command, Option } from "commander";
import type { Restored } from "../../../client/answers.ts";
import { BackupWriter, BadBackup, inspect, readBackup } from "../../backup/backup-file.ts";
import { type BackupDocument, type Summary, withoutGroups } from "../../backup/documents.ts";
import type { Secret } from "../../backup/seal.ts";
import { readText, refuseUnwritable, unreadable } from "../../local/files.ts";
import { callOk } from "../api.ts";
import { CommandError, usageError } from "../errors.ts";
import { endSteps, print, step, terminalWidth } from "../output.ts";
import { table } from "../table.ts";
import { resolveTarget, type Target, type TargetOptions, withTarget } from "../target.ts";

export interface SecretOptions {
  readonly keyFile?: string;
  readonly passphraseEnv?: string;
  readonly plain?: boolean;
}

interface BackupOptions extends TargetOptions, SecretOptions {
  readonly inspect?: boolean;
}

interface RestoreOptions extends TargetOptions, SecretOptions {
  readonly replace?: "everything";
  readonly without?: readonly string[];
}

/** Timeout per group. A restore commits thousands of keys. */
const GROUP_WITHIN_MS = 600_000;
const LEAST_PASSPHRASE = 12;
const KEY_BYTES = 32;
const GLOBAL = "global";

export function withSecret(command: Command): Command {
  return command
    .option("--key-file <file>", "file with the key: 32 bytes as 64 hexadecimal digits (openssl rand -hex 32)")
    .option("--passphrase-env <name>", "environment variable with a passphrase");
}

export function backupCommand(backup: Command): Command {
  return withSecret(withTarget(backup))
    .argument("<file>", "the backup file")
    .option("--plain", "do not encrypt the backup")
    .option("--inspect", "verify an existing backup and summarize its contents")
    .action(run);
}

export function restoreCommand(restore: Command): Command {
  return withSecret(withTarget(restore))
    .argument("<file>", "a backup")
    .addOption(
      new Option("--replace <what>", "restore even if other keys exist, and delete them").choices(["everything"]),
    )
    .option("--without <region...>", "skip the keys of these regions, which no longer exist")
    .action(async (file: string, options: RestoreOptions) => {
      const secret = await secretOf(options);
      const target = await resolveTarget(options, "admin");
      const restored = await restoreFrom(file, secret, target, options);
      endSteps();
      print(options.json, restored, () => restoredTable(restored));
    });
}

async function run(file: string, options: BackupOptions): Promise<void> {
  const secret = await secretOf(options);
  if (!options.inspect) {
    if (secret === null && !options.plain)
      throw usageError(
        "a backup contains every value: encrypt it with --key-file or --passphrase-env, or pass --plain",
      );
    await backupTo(file, secret, await resolveTarget(options, "admin"));
  }
  const summary = await checked(file, secret);
  endSteps();
  print(options.json, summary, () => summaryText(file, summary));
}

/** Fetches one group at a time, which bounds memory use. */
export async function backupTo(file: string, secret: Secret | null, target: Target): Promise<void> {
  await refuseUnwritable(file);
  const { federation_groups: groups } = await taken(target, []);
  const writer = await BackupWriter.create(file, secret);
  try {
    for (const [i, group] of groups.entries()) {
      step(`group ${i + 1} of ${groups.length}: ${group}`);
      await writer.add(await taken(target, [group]), i === groups.length - 1);
    }
    await writer.finish();
  } catch (error) {
    await writer.abandon();
    throw error;
  }
}

function taken(target: Target, groups: string[]): Promise<BackupDocument> {
  return callOk(target, ({ admin }) => admin.backup.$post({ json: { groups } }), { timeoutMs: GROUP_WITHIN_MS });
}

/** Checks all groups before writing any. The global group comes last, because its decisions may remove regions. */
export async function restoreFrom(
  file: string,
  secret: Secret | null,
  target: Target,
  { replace, without = [] }: Pick<RestoreOptions, "replace" | "without"> = {},
): Promise<Restored> {
  const all = (await checked(file, secret)).groups.map(({ group }) => group);
  const unknown = without.find((region) => region === GLOBAL || !all.includes(region));
  if (unknown !== undefined)
    throw usageError(`--without ${unknown}: regions in ${file}: ${all.filter((group) => group !== GLOBAL).join(", ")}`);
  const groups = all.filter((group) => !without.includes(group));
  const send = async (query: { check?: "only" }, doing: string): Promise<Restored["groups"]> => {
    const answered: Restored["groups"][number][] = [];
    for (const withGlobal of [false, true]) {
      for await (const read of readBackup(file, secret)) {
        const document = withoutGroups(read, without);
        if (document?.groups.some(({ group }) => group === GLOBAL) !== withGlobal) continue;
        step(
          `${doing} ${answered.length + 1} of ${groups.length}: ${document.groups.map(({ group }) => group).join(", ")}`,
        );
        const input = { query: { replace, ...query }, json: document };
        const answer = await callOk(target, ({ admin }) => admin.restore.$post(input), { timeoutMs: GROUP_WITHIN_MS });
        answered.push(...answer.groups);
      }
    }
    return answered;
  };
  await send({ check: "only" }, "checking group");
  return { groups: await send({}, "restoring group") };
}

export async function checked(file: string, secret: Secret | null): Promise<Summary> {
  try {
    return await inspect(file, secret);
  } catch (error) {
    if (error instanceof BadBackup) throw new CommandError(error.message);
    throw error instanceof Error && "syscall" in error ? unreadable(file, error) : error;
  }
}

export async function secretOf({ keyFile, passphraseEnv, plain }: SecretOptions): Promise<Secret | null> {
  if ([keyFile, passphraseEnv, plain].filter((given) => given !== undefined).length > 1)
    throw usageError("--key-file, --passphrase-env and --plain exclude each other");
  if (passphraseEnv !== undefined) {
    const passphrase = process.env[passphraseEnv] ?? "";
    if (passphrase.length >= LEAST_PASSPHRASE) return { passphrase };
    throw usageError(
      `the environment variable ${passphraseEnv} must contain a passphrase of at least ${LEAST_PASSPHRASE} characters`,
    );
  }
  if (keyFile === undefined) return null;
  const text = (await readText(keyFile)).trim();
  if (/^[0-9a-f]+$/i.test(text) && text.length === 2 * KEY_BYTES) return { key: Buffer.from(text, "hex") };
  throw usageError(`--key-file ${keyFile}: 64 hexadecimal digits, as openssl rand -hex 32 prints them`);
}

function summaryText(file: string, { federation, created_at, groups }: Summary): string {
  const rows = table(
    [
      { title: "group", value: (one) => one.group },
      { title: "keys", value: (one) => one.keys, align: "right" },
      { title: "leased, left out", value: (one) => one.leased_keys, align: "right", spare: 2 },
      { title: "revision", value: (one) => one.revision, align: "right", spare: 1 },
      { title: "taken at", value: (one) => one.taken_at },
    ],
    groups,
    terminalWidth(),
  );
  return `${file}: ${federation}, ${created_at}\n\n${rows}`;
}

function restoredTable({ groups }: Restored): string {
  return table(
    [
      { title: "group", value: (one) => one.group },
      { title: "keys", value: (one) => one.keys, align: "right" },
      { title: "written", value: (one) => one.written, align: "right" },
      { title: "deleted", value: (one) => one.deleted, align: "right", spare: 1 },
      { title: "revision", value: (one) => one.revision, align: "right", spare: 2 },
    ],
    groups,
    terminalWidth(),
  );
}
