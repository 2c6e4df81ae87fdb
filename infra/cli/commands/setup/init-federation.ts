/** `mpreg init --federation` and `--worker`. Each step adds only what is missing, so the command can be repeated. */
import { existsSync, readFileSync } from "node:fs";
import { mkdir, writeFile } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { parse, parseDocument, stringify, visit } from "yaml";
import { type Federation, isPlaceholder, scriptOf } from "../../../../hub-core/base/config/index.ts";
import { covers, impliedNamespace } from "../../../../hub-core/base/namespaces.ts";
import { DEFAULT_NAMESPACE } from "../../../../hub-core/base/types.ts";
import { usageError } from "../../../base/errors.ts";
import { lastingPath, ROOT, ROSTER_FILE } from "../../../base/layout.ts";
import { quoted } from "../../../base/quoted.ts";
import { readDisposableJson, readJson, readText, refuseUnwritable } from "../../../base/runtime/files.ts";
import { type ServiceEntry, settingsOf, type WorkerSettings } from "../../../base/wrangler/worker-settings.ts";
import { federationName, keysText } from "../../../deploy/first-files.ts";
import {
  CF_CONFIG,
  developmentCommand,
  isClone,
  lostBindings,
  REGISTRY,
  REGISTRY_VARIABLE,
  workerConfigsIn,
  wranglerFolder,
  writeRepositoryFiles,
} from "../../../deploy/repository-files.ts";
import { parseSecrets } from "../../../deploy/secrets-file.ts";
import { BINDING, bindingText, type WorkerBinding, withBinding } from "../../../deploy/worker-binding.ts";
import { topologyToDeploy } from "../../files-to-deploy.ts";
import { type Consent, guard } from "../../guard.ts";
import { hideProjectSecrets } from "../../hide-secrets.ts";
import { print, progress } from "../../output.ts";
import { commandNamespace, FEDERATION_FILE, hasServers, SECRETS_FILE } from "../../project.ts";

export interface FederationOptions extends Consent {
  readonly worker?: boolean;
  readonly federation?: boolean;
  readonly namespace?: string;
  readonly name?: string;
  readonly json?: boolean;
}

/** A file's new text, and what it is for. */
interface Change {
  readonly file: string;
  readonly text: string;
  readonly purpose: string;
}

interface WorkerConfig {
  readonly file: string;
  readonly text: string;
  /** Empty for a configuration that is a program. */
  readonly settings: WorkerSettings;
}

const EXAMPLE = join(ROOT, "examples/worker");
const THREE_REGIONS = join(ROOT, "infra/topologies/three-regions.yaml");
const YAML_STYLE = { lineWidth: 0 };
const COMMANDS_COMMENT = "# Commands in this folder and below it use this namespace, unless they have --namespace.";
const MPREG = "npx --no-install mpreg";

export async function initFederation(options: FederationOptions): Promise<void> {
  const here = process.cwd();
  if (hasServers()) throw usageError(`this folder has ${ROSTER_FILE}, for your own servers: use another folder`);
  if (wranglerFolder().directory !== here || (options.worker && isClone(here)))
    throw usageError("this folder belongs to MPREG's own code: run the command in your project, or in an empty folder");
  await refuseUnwritable(FEDERATION_FILE);
  const before = existsSync(FEDERATION_FILE) ? await topologyToDeploy(FEDERATION_FILE) : null;
  const existing = before?.federation ?? null;
  const name = nameOf(options, existing);
  // A mistake in the user's files must stop the command before it has written anything.
  const configs = workerConfigsIn(here).map((file) => readConfig(basename(file)));
  if (before) await guard(await lostBindings(before, wranglerFolder()), options);

  const written = await hideProjectSecrets("wrangler");
  const write = async (changes: readonly Change[], mode?: number): Promise<void> => {
    for (const { file, text, purpose } of changes) {
      await mkdir(dirname(file), { recursive: true });
      await writeFile(file, text, { mode });
      written.set(file, purpose);
    }
  };
  await write(await secretsChanges(existing), 0o600);
  await write(existing ? await roleChanges(existing, options) : [await newFederation(name, options)]);

  const deployable = await topologyToDeploy(FEDERATION_FILE);
  const { regions, settings } = deployable.federation;
  const scripts = regions.map(({ id }) => scriptOf(id));
  const bound = configs.flatMap((config) => entryIn(config.settings, scripts)?.props?.namespaces ?? []);
  const namespace = options.namespace ?? (await commandNamespace()) ?? impliedNamespace(bound) ?? DEFAULT_NAMESPACE;
  const binding = { service: scripts[0] ?? "", role: settings.security.highestBindingRole ?? "", namespace };
  const isExample = options.worker === true && configs.length === 0;
  if (isExample) await write(exampleChanges(binding, name));
  for (const config of options.worker ? configs : []) await write(bindingChanges(config, binding, scripts));
  for (const file of await writeRepositoryFiles(deployable, wranglerFolder()))
    written.set(file, "generated for wrangler. Commit it");

  if (existing) await nameMissingLines();
  await nameMissingNamespace(namespace);
  await warnOfTools();
  // The Worker cannot use a copy in a namespace that its binding lacks.
  const usable = bound.length === 0 || covers(bound, namespace) ? namespace : (impliedNamespace(bound) ?? namespace);
  const body = { name, regions: regions.map(({ id }) => id), files: [...written.keys()] };
  print(options.json, body, () =>
    [
      ...[...written].map(([file, purpose]) => `wrote ${file}: ${purpose}`),
      ...(written.size === 0 ? ["nothing changed"] : []),
      "",
      ...(options.worker ? stepsForWorker(usable, isExample) : STEPS_FOR_FEDERATION),
    ].join("\n"),
  );
}

function nameOf({ name, namespace }: FederationOptions, existing: Federation | null): string {
  const wanted = federationName(name ?? namespace ?? basename(process.cwd()));
  if (name !== undefined && wanted === "") throw usageError("--name needs a Latin letter or a digit");
  if (name !== undefined && existing && existing.name !== wanted)
    throw usageError(`${FEDERATION_FILE} already describes the federation ${existing.name}: leave out --name`);
  return existing?.name ?? (wanted || "first");
}

function readConfig(file: string): WorkerConfig {
  const text = readFileSync(file, "utf8");
  return { file, text, settings: file === CF_CONFIG ? {} : settingsOf(file, text) };
}

async function secretsChanges(existing: Federation | null): Promise<Change[]> {
  const text = existsSync(SECRETS_FILE) ? await readText(SECRETS_FILE) : "";
  const { values, errors } = parseSecrets(text, {});
  // A key in such a line may seem to be missing, and a new key would replace it.
  if (errors.length > 0) throw usageError(errors.map((error) => `${SECRETS_FILE}:${error}`).join("\n"));
  const lines = keysText().split(/(?<=\n)/);
  const missing = lines.filter((line) => line.includes("=") && !values.get(line.split("=")[0] ?? ""));
  if (missing.length === 0) return [];
  // This is a checkout of a deployed project. New keys would not be those of the regions.
  if (existing?.regions.some(({ url }) => url !== null && !isPlaceholder(url))) {
    progress(
      `warning: the keys are missing. Copy ${SECRETS_FILE} from the folder from which ${existing.name} was deployed`,
    );
    return [];
  }
  const added = text === "" ? lines : [text.replace(/\n?$/, "\n"), ...missing];
  return [{ file: SECRETS_FILE, text: added.join(""), purpose: "the federation's keys. Keep a copy" }];
}

async function newFederation(name: string, { worker, namespace, name: typed }: FederationOptions): Promise<Change> {
  const document = parseDocument(await readText(worker ? join(EXAMPLE, FEDERATION_FILE) : THREE_REGIONS));
  // `mpreg deploy` finds the subdomain.
  document.deleteIn(["federation", "workers_subdomain"]);
  const ids: string[] = document.toJS().regions.map(({ id }: { id: string }) => id);
  // A script is named after its region, so the name keeps two federations in one account apart.
  const renamed = (id: string): string => (typed === undefined ? id : `${name}-${id}`);
  visit(document, {
    Scalar(_, node) {
      if (ids.includes(String(node.value))) node.value = renamed(String(node.value));
    },
  });
  document.setIn(["federation", "name"], name);
  const text = `${document.toString(YAML_STYLE)}${namespace === undefined ? "" : `\n${COMMANDS_COMMENT}\n${commandsLine(namespace)}\n`}`;
  const purpose = `the regions ${ids.map(renamed).join(", ")}, of which any one may fail`;
  return { file: FEDERATION_FILE, text, purpose };
}

/** Quotes a name that YAML would read as a number or a boolean. */
function commandsLine(namespace: string): string {
  return `commands: { namespace: ${stringify(namespace).trim()} }`;
}

async function roleChanges({ settings }: Federation, { worker }: FederationOptions): Promise<Change[]> {
  if (!worker || settings.security.highestBindingRole) return [];
  const document = parseDocument(await readText(FEDERATION_FILE));
  document.setIn(["security", "authorization", "highest_binding_role"], "operator");
  const purpose = "lets the Workers of your account use the role operator";
  return [{ file: FEDERATION_FILE, text: document.toString(YAML_STYLE), purpose }];
}

/** The settings of a new file change released answers, so only the user may add them to an existing one. */
async function nameMissingLines(): Promise<void> {
  const proxyOf = async (file: string): Promise<object> => parse(await readText(file), { merge: true }).proxy ?? {};
  const own = await proxyOf(FEDERATION_FILE);
  const missing = Object.entries(await proxyOf(THREE_REGIONS)).filter(([key]) => !(key in own));
  if (missing.length === 0) return;
  const lines = missing.map(([key, value]) => `${key}: ${value}`).join(", ");
  progress(
    `${FEDERATION_FILE} lacks this line of a new file. Add its keys to the section proxy once all regions run this version:\n  proxy: { ${lines} }`,
  );
}

async function nameMissingNamespace(namespace: string): Promise<void> {
  const own = await commandNamespace();
  if ((own ?? DEFAULT_NAMESPACE) === namespace) return;
  const advice =
    own === undefined
      ? `lacks this line, without which commands need --namespace ${namespace}`
      : `stays at the namespace ${own}. If commands should use ${namespace} instead, change its line to`;
  progress(`${FEDERATION_FILE} ${advice}:\n  ${commandsLine(namespace)}`);
}

function exampleChanges({ service, role, namespace }: WorkerBinding, name: string): Change[] {
  const read = (file: string): string => readFileSync(join(EXAMPLE, file), "utf8");
  // A file without a Worker's configuration is some other program.
  let main = "src/index.ts";
  for (let n = 1; existsSync(main); n++) main = `src/worker${n > 1 ? n : ""}.ts`;
  const config = read("wrangler.jsonc")
    .replace("src/index.ts", main)
    .replace('"name": "shop"', `"name": "${name}"`)
    .replace("mpreg-us-east", service)
    .replace('"operator", "namespaces": ["shop"]', `"${role}", "namespaces": ["${namespace}"]`);
  const code = read("src/index.ts").replaceAll('"shop/', `"${namespace}/`);
  return [
    { file: "wrangler.jsonc", text: config, purpose: `the Worker ${name}, with the binding ${BINDING}` },
    { file: main, text: code, purpose: "an example that forwards visitors to the service checkout" },
    { file: "tsconfig.json", text: read("tsconfig.json"), purpose: "for the types of npx wrangler types" },
  ].filter(({ file }) => !existsSync(file));
}

function entryIn({ services }: WorkerSettings, scripts: readonly string[]): ServiceEntry | undefined {
  return [services ?? []].flat().find((entry) => entry.binding === BINDING || scripts.includes(entry.service ?? ""));
}

function bindingChanges(config: WorkerConfig, binding: WorkerBinding, scripts: readonly string[]): Change[] {
  const { file, settings } = config;
  const warn = (text: string): void => progress(`warning: ${file}: ${text}`);
  // A staging Worker would get the production's keys and clusters, which only the user can allow.
  for (const [id, environment] of Object.entries(settings.env ?? {}))
    if (!entryIn(environment, scripts))
      warn(`env.${id} inherits no bindings. To use MPREG there, copy the binding into it`);
  const entry = entryIn(settings, scripts);
  const limit = entry?.props?.namespaces ?? null;
  if (entry && !scripts.includes(entry.service ?? ""))
    warn(`the binding ${BINDING} stays, although ${entry.service} is no region of ${FEDERATION_FILE}`);
  else if (limit !== null && !Array.isArray(limit)) warn(`write the binding's namespaces as a list, such as ["shop"]`);
  else if (entry && !covers(limit, binding.namespace))
    warn(
      `the binding ${entry.binding} stays, although its namespaces lack ${binding.namespace}. To let the Worker use it, add "${binding.namespace}" to props.namespaces there`,
    );
  if (entry || (file === CF_CONFIG && new RegExp(`^[^/\\n]*\\b${BINDING}\\b`, "m").test(config.text))) return [];
  const text = withBinding(file, config.text, binding);
  if (text !== null) return [{ file, text, purpose: `the binding ${BINDING}, for the namespace ${binding.namespace}` }];
  warn(
    `add this binding to ${file === CF_CONFIG ? "the Worker's env" : "services"} yourself:\n${bindingText(file, binding)}`,
  );
  return [];
}

async function warnOfTools(): Promise<void> {
  const project = await readDisposableJson<Record<string, { readonly mpreg?: string } | undefined>>("package.json");
  const [, tarball] =
    /^file:((?:\.\.)?\/.*\.tgz)$/.exec(project?.dependencies?.mpreg ?? project?.devDependencies?.mpreg ?? "") ?? [];
  if (tarball !== undefined)
    progress(
      `note: other machines lack ${tarball}, so npm ci fails there. Copy it into this folder, run npm install ./${basename(tarball)}, and commit it`,
    );
  const own = await readJson<{ version: string }>("node_modules/wrangler/package.json");
  const manifest = await readJson<{ dependencies: { wrangler: string } }>(join(ROOT, "package.json"));
  const needed = manifest?.dependencies.wrangler ?? "";
  // pnpm links only a project's own dependencies.
  if (own ? own.version.localeCompare(needed, "en", { numeric: true }) < 0 : existsSync("node_modules/.pnpm"))
    progress(
      `warning: this project has ${own ? `wrangler ${own.version}` : "no wrangler"}. Install wrangler@${needed} or later`,
    );
}

const DEPLOY_STEPS = ["To put it on Cloudflare:", "  npx wrangler login", `  ${MPREG} deploy`];

const STEPS_FOR_FEDERATION = [
  "To run it on this machine:",
  `  ${MPREG} start --detach`,
  `  ${MPREG} status`,
  `  ${MPREG} stop`,
  ...DEPLOY_STEPS,
];

function stepsForWorker(namespace: string, isExample: boolean): string[] {
  const folder = wranglerFolder();
  const usesCf = folder.workerConfig?.endsWith(CF_CONFIG);
  const register = (id: string, endpoint: string): string =>
    `  ${MPREG} register --id ${id} --namespace ${namespace} --service checkout --place Dublin --endpoint ${endpoint} --check /health`;
  const code = [
    "To send your visitors to the nearest healthy copy of a service:",
    '  import { env } from "cloudflare:workers";',
    '  import { connect } from "mpreg/worker";',
    `  const mpreg = connect({ binding: env.${BINDING} });`,
    `  export default { fetch: (request${existsSync("tsconfig.json") ? ": Request" : ""}) => mpreg.fetch("checkout", request) };`,
  ];
  return [
    ...(isExample ? [] : code),
    "To run it all on this machine, start these in terminals of their own:",
    `  ${developmentCommand(folder)}`,
    ...(usesCf ? [`  ${REGISTRY_VARIABLE}=${REGISTRY} npx cf dev`] : []),
    `  node ${quoted(lastingPath(folder.directory, join(EXAMPLE, "checkout.mjs")))} 3000`,
    "Then register that service, and visit your Worker:",
    `${register("checkout-1", "http://127.0.0.1:3000")} --url wrangler`,
    `  curl localhost:${usesCf ? 5173 : 8787}`,
    ...DEPLOY_STEPS,
    ...(usesCf ? ["  npx cf auth login", "  npx cf deploy"] : ["  npx wrangler deploy"]),
    register("checkout-dublin", "URL"),
  ];
}
