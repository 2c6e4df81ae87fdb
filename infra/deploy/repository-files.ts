/** The files that `mpreg plan --write` writes for users who run wrangler themselves. */
import { existsSync, readFileSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { basename, dirname, join, relative, resolve, sep } from "node:path";
import { parse, TomlError } from "smol-toml";
import { type Federation, scriptOf } from "../../hub-core/base/config/index.ts";
import { IS_BUILT, lastingPath, programFile, ROOT } from "../base/layout.ts";
import { inProject } from "../base/project-folder.ts";
import { quoted } from "../base/quoted.ts";
import { readText, UnusablePath } from "../base/runtime/files.ts";
import { InvalidTopology } from "../local/topology.ts";
import { isGuarded, withGuard } from "./account-guard.ts";
import { type Deployable, readDeployable } from "./deployable.ts";
import { type EditedConfig, parseEdited, withOwnSettings } from "./own-settings.ts";
import { isOutdated, isWrittenByMpreg, OUTDATED_FILE, renderWranglerToml, sourceNote } from "./wrangler-toml.ts";

/** All paths are absolute. */
export interface WranglerFolder {
  readonly directory: string;
  /** The federation's wrangler file, which may not exist yet. */
  readonly config: string;
  /** The copy of the federation file that is bundled into the Workers. */
  readonly federation: string;
  /** The configuration of the user's own Worker, for wrangler or for `cf`. */
  readonly workerConfig: string | undefined;
}

const ALONE = "wrangler.toml";
const BESIDE = "wrangler.mpreg.toml";
/** wrangler prefers these to a wrangler.toml, even if it finds them in a folder above. */
const PREFERRED = ["wrangler.json", "wrangler.jsonc"];
/** Cloudflare's `cf` and its Vite plugin read this file instead of a wrangler file. */
export const CF_CONFIG = "cloudflare.config.ts";
/** wrangler and `cf` list their running Workers in different folders, unless this variable names one for both. */
export const REGISTRY_VARIABLE = "CLOUDFLARE_DEV_REGISTRY_PATH";
export const REGISTRY = ".wrangler/registry";
const WORKER_CONFIGS = [...PREFERRED, ALONE, CF_CONFIG];

const isGenerated = (file: string): boolean => existsSync(file) && isWrittenByMpreg(readFileSync(file, "utf8"));
export const isClone = (directory: string): boolean => !IS_BUILT && directory === ROOT;

/** Returns the user's folder. A folder within a clone counts as the clone, unless it is a project of its own. */
export function wranglerFolder(cwd = resolve(inProject())): WranglerFolder {
  const isProject = [...WORKER_CONFIGS, BESIDE, "package.json"].some((name) => existsSync(join(cwd, name)));
  const directory = !IS_BUILT && cwd.startsWith(ROOT + sep) && !isProject ? ROOT : cwd;
  const path = (name: string): string => join(directory, name);
  const workerConfig = workerConfigsIn(directory)[0];
  return {
    directory,
    // An existing file keeps its name, because the user's scripts refer to it.
    config: [BESIDE, ALONE].map(path).find(isGenerated) ?? path(workerConfig ? BESIDE : ALONE),
    federation: path(isClone(directory) ? "durable-objects/deployment/federation.json" : "wrangler.federation.json"),
    workerConfig,
  };
}

/** A project that moves from wrangler to `cf` has two. */
export function workerConfigsIn(directory: string): string[] {
  return WORKER_CONFIGS.map((name) => join(directory, name)).filter((file) => existsSync(file) && !isGenerated(file));
}

/** The folder whose settings `mpreg deploy` uses. A clone's settings apply wherever its command has written no file. */
export function settingsFolder(): WranglerFolder {
  const folder = wranglerFolder();
  return IS_BUILT || isGenerated(folder.config) ? folder : wranglerFolder(ROOT);
}

/** Returns file contents, keyed by path within the folder. */
export function repositoryFiles(
  deployable: Deployable,
  folder: WranglerFolder,
  own: EditedConfig | null = null,
): Readonly<Record<string, string>> {
  const { directory, config, workerConfig } = folder;
  const federation = relative(directory, folder.federation);
  const bound = boundScript(deployable.federation, folder);
  const toml = renderWranglerToml(deployable, {
    directory,
    federation,
    byHand: {
      // npm finds the clone's root from any of its folders.
      command: isClone(directory)
        ? "npm run --silent before-wrangler --"
        : `node ${quoted(lastingPath(directory, programFile("before-wrangler")))}`,
      watched: isClone(directory) ? ["workers", "addons", "durable-objects", "lib", "hub-core"] : [federation],
      boundScript: bound,
      nameBesideWorker: workerConfig && basename(config),
    },
  });
  const { account_id: account, ...edited } = own?.edited ?? {};
  return {
    [federation]: `${JSON.stringify(deployable.bundled, null, 2)}\n`,
    [basename(config)]:
      own && bound && typeof account === "string"
        ? withGuard(withOwnSettings(toml, { ...own, edited }), account)
        : withOwnSettings(toml, own),
  };
}

/** The first region's script that the user's Worker names, or else the first region's. Undefined if no Worker is expected. */
function boundScript({ regions, settings }: Federation, { workerConfig }: WranglerFolder): string | undefined {
  if (!workerConfig && !settings.security.highestBindingRole) return undefined;
  const scripts = regions.map(({ id }) => scriptOf(id));
  return textsIn(workerConfig).find((word) => scripts.includes(word)) ?? scripts[0];
}

/** Splits a Worker's configuration at its quotes, because it may be a program. */
function textsIn(workerConfig: string | undefined): string[] {
  const text = workerConfig ? readFileSync(workerConfig, "utf8").replace(/^\s*(#|\/\/).*/gm, "") : "";
  return text.split(/["']/);
}

/** Describes the bindings of the user's Worker to regions that `writeRepositoryFiles` would remove. */
export async function lostBindings({ federation }: Deployable, folder: WranglerFolder): Promise<string[]> {
  if (folder.workerConfig === undefined) return [];
  const file = basename(folder.workerConfig);
  const texts = textsIn(folder.workerConfig);
  const kept = federation.regions.map(({ id }) => scriptOf(id));
  const before = (await lastWritten(folder))?.federation.regions.map(({ id }) => scriptOf(id)) ?? [];
  return before
    .filter((script) => texts.includes(script) && !kept.includes(script))
    .map(
      (script) =>
        `${file} binds ${script}, which would be no region any more, so the Worker could not reach MPREG. Bind ${kept[0]} there instead`,
    );
}

/** The name under which `wrangler dev` runs the federation. It is the first name in the file. */
export function developmentScript({ config }: WranglerFolder): string | undefined {
  return isGenerated(config) ? /^name *= *["']([\w.-]+)/m.exec(readFileSync(config, "utf8"))?.[1] : undefined;
}

/** Returns the files that have changed. `account` is needed only to guard a file that names no account yet. */
export async function writeRepositoryFiles(
  deployable: Deployable,
  folder: WranglerFolder,
  account?: string,
): Promise<string[]> {
  const { config, directory } = folder;
  if (existsSync(config) && !isGenerated(config))
    throw new UnusablePath(`${config} was not written by mpreg: rename it, or run this command in another folder`);
  // A folder's first file takes over the clone's settings, which have applied to it until now. See `settingsFolder`.
  const inherited = IS_BUILT || isGenerated(config) ? null : await readEditedConfig(deployable, wranglerFolder(ROOT));
  const own =
    inherited?.federation === deployable.federation.name ? inherited : await readEditedConfig(deployable, folder);
  const needsAccount = own && account && boundScript(deployable.federation, folder);
  const settings = needsAccount ? { ...own, edited: { account_id: account, ...own.edited } } : own;
  const files = Object.entries(repositoryFiles(deployable, folder, settings)).filter(
    ([path, text]) => !existsSync(join(directory, path)) || readFileSync(join(directory, path), "utf8") !== text,
  );
  await Promise.all(files.map(([path, text]) => writeFile(join(directory, path), text)));
  return files.map(([path]) => path);
}

/** Names the flags that wrangler needs to find the federation's file. Empty if it needs none. */
export function configAdvice({ directory, config, workerConfig }: WranglerFolder): string[] {
  const name = basename(config);
  const other = workerConfig?.endsWith(CF_CONFIG) ? undefined : (workerConfig ?? preferredAbove(directory));
  if (other === undefined && name === ALONE) return [];
  return [
    `Without --config, wrangler ${other ? `reads ${relative(directory, other)}` : "does not find this file"}. For the federation, run:`,
    `  npx wrangler deploy --config ${name} --env REGION`,
    ...(workerConfig ? [`  ${developmentCommand({ config, workerConfig })}`] : []),
  ];
}

/** Runs the federation on this machine, together with the user's Worker if wrangler can read its configuration. */
export function developmentCommand({ config, workerConfig }: Pick<WranglerFolder, "config" | "workerConfig">): string {
  if (workerConfig?.endsWith(CF_CONFIG))
    return `${REGISTRY_VARIABLE}=${REGISTRY} npx wrangler dev -c ${basename(config)}`;
  return `npx wrangler dev ${[workerConfig ?? [], config]
    .flat()
    .map((file) => `-c ${basename(file)}`)
    .join(" ")}`;
}

/** The real script that wrangler's commands reach without `--env`. Undefined if they reach none. */
export function unguardedScript(folder: WranglerFolder): string | undefined {
  const script = developmentScript(folder);
  return script?.startsWith(scriptOf("")) && !isGuarded(parse(readFileSync(folder.config, "utf8")))
    ? script
    : undefined;
}

function preferredAbove(directory: string): string | undefined {
  const parent = dirname(directory);
  if (parent === directory) return undefined;
  return PREFERRED.map((name) => join(parent, name)).find(existsSync) ?? preferredAbove(parent);
}

/** True if the folder's wrangler file was generated from this federation file. */
export function isWrittenFrom({ file }: Deployable, { config }: WranglerFolder): boolean {
  return isGenerated(config) && readFileSync(config, "utf8").includes(sourceNote(file));
}

/** The federation for which the files were last written. Null if its copy is missing or invalid. */
export function lastWritten({ federation }: WranglerFolder): Promise<Deployable | null> {
  return readDeployable(federation).catch((error: unknown) => {
    if (error instanceof UnusablePath || error instanceof InvalidTopology) return null;
    throw error;
  });
}

/** Describes the files of something else that `writeRepositoryFiles` would overwrite. */
export async function replacedFiles(next: Deployable, folder: WranglerFolder): Promise<string[]> {
  const [config, copy] = [folder.config, folder.federation].map((file) => relative(folder.directory, file));
  if (!existsSync(folder.federation) || isWrittenFrom(next, folder)) return [];
  const previous = await lastWritten(folder);
  if (previous === null)
    return isGenerated(folder.config) ? [] : [`${copy} is not a copy of a federation file, and would be overwritten`];
  const { name } = previous.federation;
  // Files without addresses, such as those of a fresh clone, cannot have been uploaded.
  return name === next.federation.name || previous.obstacles.length > 0
    ? []
    : [`${config} and ${copy} belong to the federation ${name}, and would be overwritten for ${next.federation.name}`];
}

/** Null if there is no generated wrangler file. `federation` names the federation for which it was written. */
export async function readEditedConfig(
  current: Deployable,
  folder = settingsFolder(),
): Promise<(EditedConfig & { readonly federation: string; readonly file: string }) | null> {
  if (!isGenerated(folder.config)) return null;
  const file = basename(folder.config);
  const text = await readText(folder.config);
  if (isOutdated(text)) throw new UnusablePath(`${folder.config}: ${OUTDATED_FILE}`);
  const previous = (await lastWritten(folder)) ?? current;
  try {
    const base = parse(repositoryFiles(previous, folder)[file] ?? "");
    return { edited: parseEdited(text), base, federation: previous.federation.name, file };
  } catch (error) {
    if (!(error instanceof TomlError)) throw error;
    throw new UnusablePath(`${folder.config}:${error.line}: correct or delete this file. ${error.message}`);
  }
}
