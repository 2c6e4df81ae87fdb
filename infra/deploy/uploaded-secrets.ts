/** Checks the values in the `--secrets-file` of a user's own wrangler command. wrangler checks only their names. */
import { stat } from "node:fs/promises";
import { join } from "node:path";
import { parseArgs, parseEnv } from "node:util";
import { LEAST_KEY_LENGTH } from "../../hub-core/base/config/hub-config.ts";
import { bareKey } from "../../hub-core/base/input/shared-key.ts";
import { readDisposableJson, readText, writeJson } from "../base/runtime/files.ts";
import { fingerprintOf } from "../base/runtime/secrets.ts";
import type { Deployable } from "./deployable.ts";
import { previousOf, secretStates } from "./secrets.ts";

type Values = Readonly<Record<string, string | undefined>>;
/** For each region, the fingerprints of the keys in its last upload from this folder. */
type Fingerprints = Readonly<Record<string, Values>>;

interface Upload {
  readonly region: string;
  readonly file: string;
  readonly isDryRun: boolean;
}

const FLAGS = {
  env: { type: "string", short: "e" },
  "secrets-file": { type: "string" },
  "dry-run": { type: "boolean" },
} as const;
const ONLY_VARIABLE = /^\$(?:(\w+)|\{(\w+)(?::?-([^{}]*))?\})$/;

/**
 * Returns the reason why wrangler must not run with these arguments, or null. An upload that may go on is recorded in
 * `stateDir`, because Cloudflare never returns the value of a secret.
 */
export async function secretsRefusal(
  deployable: Deployable,
  args: readonly string[],
  env: Values,
  stateDir: string,
): Promise<string | null> {
  const { federation, secrets, keys } = deployable;
  const upload = await uploadOf(args, env);
  if (upload === null) return null;
  const { region, file, isDryRun } = upload;
  const { values, overridden } = valuesOf(await readText(file), env);
  const subject = (name: string): string =>
    overridden.includes(name) ? `The environment variable ${name}, which overrides ${file},` : `${name} in ${file}`;

  // A secret that the file lacks keeps its deployed value. wrangler refuses the upload if there is none.
  const given = secrets.filter((name) => values[name] !== undefined);
  const unusable = secretStates(given, keys, values).find(({ state }) => state !== "set");
  if (unusable) {
    const fault = unusable.state === "missing" ? "is empty" : `has fewer than ${LEAST_KEY_LENGTH} characters`;
    const remedy = keys.includes(unusable.name) ? "the output of: openssl rand -hex 32" : "its value.";
    return `${subject(unusable.name)} ${fault}. Set it to ${remedy}`;
  }

  const record = recordOf(deployable, stateDir);
  const earlier = (await readDisposableJson<Fingerprints>(record)) ?? {};
  const others = federation.regions.map(({ id }) => id).filter((id) => id !== region);
  for (const name of keys.filter((key) => given.includes(key))) {
    // During a rotation, a region also accepts the previous keys.
    const accepted = [values[name], ...(values[previousOf(name)]?.split("\n") ?? [])].map(markOf);
    const other = others.find((id) => earlier[id]?.[name] !== undefined && !accepted.includes(earlier[id][name]));
    if (other)
      return `${subject(name)} differs from the value that ${other} got, but all regions need the same one. Use that value, or delete ${record} and upload every region with the new one.`;
  }
  if (!isDryRun) await recordKeys(deployable, region, values, stateDir);
  return null;
}

/** `mpreg deploy` calls this too. Otherwise the record would still demand a key that it has replaced. */
export async function recordKeys(
  deployable: Deployable,
  region: string,
  values: Values,
  stateDir: string,
): Promise<void> {
  const marks = deployable.keys.filter((name) => values[name]).map((name) => [name, markOf(values[name])]);
  if (marks.length === 0) return;
  const record = recordOf(deployable, stateDir);
  const earlier = (await readDisposableJson<Fingerprints>(record)) ?? {};
  await writeJson(record, { ...earlier, [region]: { ...earlier[region], ...Object.fromEntries(marks) } });
}

const recordOf = ({ federation }: Deployable, stateDir: string): string =>
  join(stateDir, "deploy", federation.name, "uploaded-keys.json");

const markOf = (key: string | undefined): string => fingerprintOf(bareKey(key ?? ""));

/** Null without a secrets file that can be read twice. Reading a pipe would take its contents away from wrangler. */
async function uploadOf(args: readonly string[], env: Values): Promise<Upload | null> {
  // wrangler's parser also accepts these spellings.
  const usual = args.map((arg) =>
    arg
      .replace(/^-e=/, "--env=")
      .replace(/^--secretsFile\b/, "--secrets-file")
      .replace(/^--dryRun\b/, "--dry-run"),
  );
  const { values } = parseArgs({ args: usual, options: FLAGS, strict: false });
  const { env: region = env.CLOUDFLARE_ENV, "secrets-file": file, "dry-run": dryRun = false } = values;
  if (typeof region !== "string" || typeof file !== "string") return null;
  const isFile = (await stat(file).catch(() => null))?.isFile();
  return isFile ? { region, file, isDryRun: String(dryRun) === "true" } : null;
}

/**
 * Reads the file as wrangler does. JSON is taken as it is. In lines of NAME=value, a variable of the environment
 * replaces the line of the same name, even if it is empty, and `$NAME` or `${NAME:-default}` is substituted.
 */
function valuesOf(text: string, env: Values): { readonly values: Values; readonly overridden: readonly string[] } {
  try {
    const strings = Object.entries(JSON.parse(text.trim())).filter(([, value]) => typeof value === "string");
    return { values: Object.fromEntries(strings) as Values, overridden: [] };
  } catch {
    const written = parseEnv(text);
    const substituted = (value = ""): string =>
      value.replace(
        ONLY_VARIABLE,
        (_, bare, braced, fallback = "") => env[bare ?? braced] || written[bare ?? braced] || fallback,
      );
    const names = Object.keys(written);
    return {
      values: Object.fromEntries(names.map((name) => [name, env[name] ?? substituted(written[name])])),
      overridden: names.filter((name) => env[name] !== undefined && env[name] !== written[name]),
    };
  }
}
