/** `mpreg state`: reads and writes strong and eventual keys. */

import { type Command, Option } from "commander";
import type { Key } from "../../../../client/answers.ts";
import { type KeyMethods, keyMethods, type PutOptions } from "../../../../client/state.ts";
import { typedValue } from "../../../../hub-core/base/input/typed-value.ts";
import { call, checkKey, problemError, problemIn, type Target } from "../../../base/api.ts";
import { CommandError, usageError } from "../../../base/errors.ts";
import { counted } from "../../../base/plural.ts";
import { quoted } from "../../../base/quoted.ts";
import { warnIfPartial } from "../../catalog.ts";
import type { Consent } from "../../guard.ts";
import { describedValue, givenValue, type ValueOptions, withValue } from "../../key-value.ts";
import { print, progress } from "../../output.ts";
import { wholeNumber } from "../../parse-number.ts";
import { resolveTarget, type TargetOptions, withTarget } from "../../target.ts";
import { withHint } from "../look-up.ts";
import { scopeOf } from "../values.ts";
import { guardDeletion, guardWrite, peek } from "./key-guards.ts";
import { absenceHint, warnIfOutside, warnOfNewKey } from "./key-hints.ts";
import { listKeys } from "./list-keys.ts";
import { scopeOption } from "./scopes.ts";
import { type WatchOptions, watchKeys } from "./watch-keys.ts";

interface ReadOptions extends TargetOptions {
  readonly consistency?: "linearizable" | "stale" | "eventual";
  readonly scope?: string;
}

interface WriteOptions extends TargetOptions, ValueOptions, Consent {
  readonly consistency?: "strong" | "eventual";
  readonly scope?: string;
  readonly ifVersion?: string;
  readonly ifAbsent?: boolean;
  readonly lease?: string;
  readonly fence?: string;
  readonly idempotencyKey?: string;
}

const TIMEOUT_MS = 30_000;

export function stateCommand(state: Command): Command {
  const part = (name: string, description: string, scopes = "global"): Command =>
    withTarget(state.command(name).description(description)).addOption(scopeOption(scopes));
  const read = (): Option =>
    new Option("--consistency <c>", "how current the answer must be").choices(["linearizable", "stale", "eventual"]);
  const write = (): Option => new Option("--consistency <c>", "the kind of key").choices(["strong", "eventual"]);
  part("get", "Read a strong key, or else the eventual key of that name.")
    .argument("<key>", "name of the key")
    .addOption(read())
    .action(get);
  withValue(
    part("put", "Write a key, by default a strong one.")
      .argument("<key>", "name of the key")
      .argument("[value]", "text or JSON, or an operation on an eventual key"),
  )
    .addOption(write())
    .option("--if-version <n>", "only if the key has this version")
    .option("--if-absent", "only if the key does not exist")
    .option("--lease <id>", "delete the key when this lease ends")
    .option("--fence <key@token>", "only while that key is held with that fencing token")
    .option("--idempotency-key <key>", "a retry with the same key is applied only once")
    .action(put);
  part("delete", "Delete a strong key, or else the eventual key of that name.")
    .argument("<key>", "name of the key")
    .addOption(write())
    .option("--if-version <n>", "only if the key has this version")
    .option("--fence <key@token>", "only while that key is held with that fencing token")
    .option("--idempotency-key <key>", "a retry with the same key is applied only once")
    .action(remove);
  part("list", "List the strong keys of every scope, and the eventual keys.", "all scopes")
    .argument("[prefix]", "only keys that begin with this")
    .addOption(read())
    .option("--limit <n>", "the most keys to list per scope (default: 100)")
    .option("--cursor <cursor>", "continue after an earlier page of one scope")
    .action(listKeys);
  part("watch", "Print changes of strong keys as they happen.")
    .argument("[prefix]", "only keys that begin with this")
    .option("--since <revision>", "begin after this revision (default: now)")
    .action((prefix: string | undefined, options: WatchOptions) => watchKeys(prefix ?? "", options));
  return state;
}

/** Every refusal ends the command, even that of a missing key, so the methods return the edge's whole answer. */
function keysAt(target: Target, answered?: (status: number) => void): KeyMethods {
  return keyMethods(async (made) => {
    const answer = await call(target, made, { timeoutMs: TIMEOUT_MS });
    if (!answer.ok) throw problemError(answer);
    answered?.(answer.status);
    return answer.body;
  });
}

async function get(key: string, options: ReadOptions): Promise<void> {
  checkKey(key);
  const target = await resolveTarget(options, "viewer");
  const read = { ...options, scope: await scopeOf(target, options.scope) };
  const found = (await hinted(target, key, read, (keys) => keys.get(key, read))) as Key;
  warnIfPartial([found as object]);
  print(options.json, found, () => {
    const values = found.siblings ?? [found.value];
    return [standing(found), ...values.map((value) => JSON.stringify(value, null, 2))].join("\n");
  });
}

async function put(key: string, typed: string | undefined, options: WriteOptions): Promise<void> {
  const [, name, assigned] = /^([^=]+)=(.+)$/s.exec(key) ?? [];
  if (name && assigned && (typed ?? options.file) === undefined)
    throw usageError(`give the value behind a space, as in mpreg state put ${quoted(name)} ${quoted(assigned)}`);
  const value = await givenValue(typed, options);
  const { target, ...write } = await writeOf(key, options);
  const isEventual = options.consistency === "eventual";
  const isOutside = await warnIfOutside(key, value);
  const peeked = await peek(target, key, write.scope);
  const { shown } = peeked;
  if (shown?.consistency === "eventual" && !namesKind(options))
    throw new CommandError(
      `${key} is an eventual key (${shown.type}), which a strong key would hide from readers. Change it with --consistency eventual, reset it with mpreg state delete, or hide it with --consistency strong.`,
    );
  // Any value with a `type` counts, so that a misspelt operation is refused instead of stored.
  const isOperation = isEventual && typeof value === "object" && value !== null && "type" in value;
  const next = isOperation ? (value as { readonly value?: unknown }).value : value;
  // The hubs refuse an operation of another type, and only a register's operation replaces the whole value.
  const isRegister = shown?.type === (isOperation ? value.type : "lww") && /^(lww|mv)$/.test(shown?.type ?? "");
  const mayReplace = !isOperation || /^(lww|mv)$/.test(String(value.type));
  const replacesShown = isEventual ? isRegister && next !== undefined : shown?.consistency !== "eventual";
  if (shown ? replacesShown : mayReplace) await guardWrite(key, peeked, next, options);
  let isNew = false;
  const keys = keysAt(target, (status) => (isNew = status === 201));
  const written = (await (isOperation ? keys.apply(key, value as never, write) : keys.put(key, value, write))) as Key;
  print(options.json, written, () => {
    const done = `${isNew ? "created" : "written"}: ${standing(written)}`;
    return isEventual ? done : `${done}\nvalue: ${describedValue(written.value ?? value)}`;
  });
  if ("warning" in written) progress(`warning: ${written.warning}`);
  if (isNew && !shown && !isOutside) await warnOfNewKey(target, key, value, write);
  if (isEventual && shown?.consistency === "stale")
    progress(`warning: The strong key ${key} hides this one from reads without --consistency eventual.`);
}

async function remove(key: string, options: WriteOptions): Promise<void> {
  const { target, ...write } = await writeOf(key, options);
  if (options.consistency !== "eventual") await guardDeletion(await peek(target, key, write.scope), options);
  // An eventual key belongs to all regions, so a deletion in one region's scope must not reach it.
  const mayBeEventual = !namesKind(options) && (write.scope ?? "global") === "global";
  const deleted = (await hinted(target, key, { ...options, ...write }, (keys) =>
    keys.delete(key, write).catch((error: unknown) => {
      if (!mayBeEventual || !isAbsent(error)) throw error;
      return keys.delete(key, { ...write, consistency: "eventual" }).catch((second: unknown) => {
        throw isAbsent(second) ? error : second;
      });
    }),
  )) as Key;
  warnIfPartial([deleted as object]);
  print(options.json, deleted, () => `deleted: ${standing(deleted)}`);
}

/** Only strong keys have numbered versions, leases and fences. */
function namesKind({ consistency, ifVersion, lease, fence }: WriteOptions): boolean {
  return (consistency ?? ifVersion ?? lease ?? fence) !== undefined;
}

function isAbsent(error: unknown): boolean {
  return problemIn(error).code === "key_unknown";
}

/** Adds the key that is probably meant to the message about an absent one. `--json` prints only the edge's answer. */
function hinted<T>(
  target: Target,
  key: string,
  place: Parameters<typeof absenceHint>[2] & Pick<TargetOptions, "json">,
  use: (keys: KeyMethods) => Promise<T>,
): Promise<T> {
  return withHint(use(keysAt(target)), place.json ? [] : ["key_unknown"], () => absenceHint(target, key, place));
}

async function writeOf(key: string, options: WriteOptions): Promise<PutOptions & { readonly target: Target }> {
  checkKey(key);
  const version = options.ifVersion?.replace(/"/g, "");
  if (version !== undefined && options.ifAbsent) throw usageError("--if-version and --if-absent exclude each other");
  const ifVersion = version === undefined ? undefined : wholeNumber(version, "--if-version", { least: 1 });
  const idempotencyKey = idempotency(options.idempotencyKey)["idempotency-key"];
  const target = await resolveTarget(options, "operator");
  return {
    consistency: "strong",
    ...options,
    ifVersion,
    idempotencyKey,
    target,
    scope: await scopeOf(target, options.scope),
  };
}

/** Builds the Idempotency-Key header, rejecting characters that are invalid in a header. */
export function idempotency(typed: string | undefined): { readonly "idempotency-key"?: string } {
  if (typed === undefined) return {};
  const key = typedValue(typed, "header");
  if (key.ok) return { "idempotency-key": key.value };
  throw usageError(`--idempotency-key ${key.reason}`);
}

function standing(key: Key): string {
  const told = [
    ...(key.version === undefined ? [] : [`version ${key.version}`]),
    ...(key.revision === undefined || key.type !== undefined ? [] : [`revision ${key.revision}`]),
    ...(key.group === undefined ? [] : [key.group]),
    ...(key.type === undefined ? [] : [key.type]),
    ...(key.consistency === undefined ? [] : [key.consistency]),
    ...(key.siblings === undefined ? [] : [counted(key.siblings.length, "concurrent value")]),
  ];
  return `${key.key}${told.length > 0 ? ` (${told.join(", ")})` : ""}`;
}
