/** Checks the values in the `--secrets-file` of a user's own wrangler command. wrangler checks only their names. */
import { readFile, stat } from "node:fs/promises";
import { join } from "node:path";
import { parse } from "dotenv";
import { LEAST_KEY_LENGTH } from "../../hub-core/base/config/hub-config.ts";
import { bareKey } from "../../hub-core/base/input/shared-key.ts";
import { readDisposableJson, readText, writeJson } from "../base/runtime/files.ts";
import { fingerprintOf } from "../base/runtime/secrets.ts";
import type { Deployable } from "./deployable.ts";
import { previousOf, secretStates } from "./secrets.ts";
import { parseSecrets } from "./secrets-file.ts";
import type { WranglerCall } from "./wrangler-call.ts";

type Values = Readonly<Record<string, string | undefined>>;
/** For each region, the fingerprints of the keys in its last upload from this folder. */
type Fingerprints = Readonly<Record<string, Values>>;

interface FileContents {
  readonly values: Values;
  /** The names whose values come from the environment instead of the file. */
  readonly overridden: readonly string[];
  /** The names whose values wrangler would change in part, although the commands take them as they are written. */
  readonly altered: readonly string[];
  /** Each begins with the number of its line. */
  readonly errors: readonly string[];
}

export interface UploadedSecrets extends FileContents {
  readonly region: string;
  readonly file: string;
  /** The overridden names whose values wrangler has loaded from a file of the user's own Worker. */
  readonly foreign: readonly { readonly name: string; readonly source: string }[];
}

const ONLY_VARIABLE = /^\$(?:(\w+)|\{(\w+)(?::?-([^{}]*))?\})$/;
/** wrangler replaces a variable and `\$` also in single quotes. */
const EXPANDED = /\$[A-Za-z_{]|\\\$/;

/** Returns the reason why wrangler must not upload these secrets, or null. */
export async function secretsRefusal(
  deployable: Deployable,
  { region, file, values, overridden, altered, errors, foreign: [foreign] }: UploadedSecrets,
  stateDir: string,
): Promise<string | null> {
  const { federation, secrets, keys } = deployable;
  if (foreign)
    return `Your Worker's ${foreign.name} in ${foreign.source} would replace the federation's in ${file}. Move your Worker's variables to .dev.vars, which wrangler does not read for an upload.`;
  if (errors.length > 0) return errors.map((error) => `${file}:${error}`).join("\n");
  const changed = secrets.flatMap((name) => [name, previousOf(name)]).find((name) => altered.includes(name));
  if (changed)
    return `wrangler would replace a $ in ${changed} of ${file}, even in quotes, and upload another value. Export ${changed}, because wrangler takes a variable as it is. If wrangler has uploaded this file before, correct all regions with npx --no-install mpreg deploy --renew-secrets.`;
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
  return null;
}

/**
 * Cloudflare never returns the value of a secret, so uploads are recorded. `mpreg deploy` calls this too. Otherwise the
 * record would still demand a key that it has replaced.
 */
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

/**
 * Null without a secrets file that can be read twice. Reading a pipe would take its contents away from wrangler.
 * `workerFolder` is the folder that the federation shares with the user's Worker.
 */
export async function readSecrets(
  { region, secretsFile: file }: WranglerCall,
  env: Values,
  workerFolder: string | null,
): Promise<UploadedSecrets | null> {
  if (region === undefined || file === undefined || !(await stat(file).catch(() => null))?.isFile()) return null;
  const contents = contentsOf(await readText(file), env);
  const { overridden } = contents;
  const loadedFrom = async (source: string): Promise<UploadedSecrets["foreign"]> => {
    if (workerFolder === null || overridden.length === 0) return [];
    const loaded = parse(await readFile(join(workerFolder, source), "utf8").catch(() => ""));
    return overridden.filter((name) => loaded[name] === env[name]).map((name) => ({ name, source }));
  };
  const foreign = (
    await Promise.all([".env", ".env.local", `.env.${region}`, `.env.${region}.local`].map(loadedFrom))
  ).flat();
  return { region, file, ...contents, foreign };
}

/**
 * Reads the file as wrangler does. JSON is taken as it is. In lines of NAME=value, a variable of the environment
 * replaces the line of the same name, even if it is empty, and `$NAME` or `${NAME:-default}` is substituted.
 */
function contentsOf(text: string, env: Values): FileContents {
  try {
    const strings = Object.entries(JSON.parse(text.trim())).filter(([, value]) => typeof value === "string");
    return { values: Object.fromEntries(strings) as Values, overridden: [], altered: [], errors: [] };
  } catch {
    const written = parse(text);
    const substituted = (value = ""): string =>
      value.replace(
        ONLY_VARIABLE,
        (_, bare, braced, fallback = "") => env[bare ?? braced] || written[bare ?? braced] || fallback,
      );
    const isAltered = (value = ""): boolean => EXPANDED.test(value) && !ONLY_VARIABLE.test(value);
    const names = Object.keys(written);
    return {
      values: Object.fromEntries(names.map((name) => [name, env[name] ?? substituted(written[name])])),
      overridden: names.filter((name) => env[name] !== undefined && env[name] !== written[name]),
      altered: names.filter((name) => env[name] === undefined && isAltered(written[name])),
      errors: parseSecrets(text, env).errors,
    };
  }
}
