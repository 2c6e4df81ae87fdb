/**
 * The build command of the wrangler file. It builds the console, and writes the module that `main` names. Its argument
 * is `--region ID --split` or `--development`.
 *
 * It stops an upload by leaving that module out, which wrangler reports in two lines. After an exit code, wrangler would
 * bury the reason under a stack trace and a dump of its sockets.
 */

import { mkdir, rm } from "node:fs/promises";
import { dirname, join, relative, resolve } from "node:path";
import { parseArgs } from "node:util";
import { scriptOf } from "../../hub-core/base/config/index.ts";
import { outgoingCallsOf } from "../../lib/outgoing-calls.ts";
import { DEVELOPMENT_ENTRY, DIST } from "../base/layout.ts";
import { readText, writeWhole } from "../base/runtime/files.ts";
import { buildConsole } from "../build/console/build.ts";
import { DEFAULT_STATE_DIR } from "../local/federation-state.ts";
import { readDeployable } from "./deployable.ts";
import { regionBuild } from "./region-build.ts";
import { regionScript, writeScript } from "./region-script.ts";
import { developmentScript, lastWritten, wranglerFolder } from "./repository-files.ts";
import { reserveScriptFolder } from "./script-folder.ts";
import { guardFile, uploadRefusal } from "./upload-check.ts";
import { callingWrangler, wranglerCall } from "./wrangler-call.ts";
import { entryOf, OUTDATED_FILE } from "./wrangler-toml.ts";

/** Values of `WRANGLER_COMMAND` that upload nothing. */
const LOCAL_COMMANDS = ["dev", "types"];

const { values } = parseArgs({
  options: { region: { type: "string" }, split: { type: "boolean" }, development: { type: "boolean" } },
  // An outdated wrangler file passes a path, and must get the refusal below.
  allowPositionals: true,
});
if (!values.development && !(values.region && values.split)) {
  console.error(`Nothing was uploaded. ${OUTDATED_FILE}`);
  process.exit(1);
}
const caller = await callingWrangler();
const call = wranglerCall(caller?.args ?? [], process.env);
const isLocal = LOCAL_COMMANDS.includes(process.env.WRANGLER_COMMAND ?? "");
/** In a clone, npm has left wrangler's folder for the project's. */
const cwd = (process.env.npm_lifecycle_event === "before-wrangler" && process.env.INIT_CWD) || process.cwd();
const split = values.region ? regionBuild(values.region, call, cwd) : null;
const folder = split?.folder ?? wranglerFolder();
const entry = join(folder.directory, entryOf(values.region));

async function refusal(): Promise<string | null> {
  if (values.development && call.isRemote)
    return "The development federation runs only locally, so leave out --remote.";
  if (split?.refusal) return split.refusal;
  if (isLocal) return null;
  if (values.region === undefined)
    return "Without --env this is the development federation, so name a region with --env REGION.";
  const deployable = await readDeployable(folder.federation);
  const upload = {
    call: { ...call, region: values.region },
    folder,
    env: process.env,
    stateDir: DEFAULT_STATE_DIR,
    warn: console.error,
  };
  const reason = await uploadRefusal(deployable, upload);
  if (reason === null) await guardFile(deployable, upload);
  return reason;
}

async function developmentEntry(file: string): Promise<string> {
  const source = JSON.stringify(relative(dirname(file), DEVELOPMENT_ENTRY));
  const calls = outgoingCallsOf(process.env.MPREG_OUTGOING_CALLS, "loopback");
  const allowed = calls !== "loopback" ? `import { allowCalls } from ${source};\nallowCalls("${calls}");\n` : "";
  const exported = `${allowed}export * from ${source};\nexport { default } from ${source};\n`;
  const federation = (await lastWritten(folder))?.federation;
  const region = federation?.regions.find(({ id }) => scriptOf(id) === developmentScript(folder));
  if (!federation || !region) return exported;
  const model = {
    id: region.id,
    coordinates: region.coordinates,
    role: federation.settings.security.highestBindingRole,
  };
  return `import { imitate } from ${source};\nimitate(${JSON.stringify(model)});\n${exported}`;
}

/** wrangler runs this command in its own working directory, so it may be about to read a module in another folder. */
function wranglerReadsEntry(): boolean {
  const isHere = resolve(call.config ?? folder.config) === folder.config || folder.directory === DIST;
  return caller !== null && isHere && !call.hasOwnEntry && !split?.refusal;
}

// The folder's script belongs to the other wrangler, so this refusal must leave it there.
if (split && caller && !(await reserveScriptFolder(dirname(entry), isLocal ? "local" : "upload", caller.pid))) {
  console.error(
    isLocal
      ? `${values.region} is being uploaded from this folder. Run this command again when the upload has ended.`
      : `Nothing was uploaded. wrangler dev --env ${values.region} runs in this folder, and uses the same files. Stop it, or upload with npx --no-install mpreg deploy.`,
  );
  process.exit(1);
}

const reason = await refusal();
if (reason === null) {
  await buildConsole();
  if (split) {
    const calls = isLocal ? outgoingCallsOf(process.env.MPREG_OUTGOING_CALLS, "loopback") : undefined;
    await writeScript(dirname(entry), await regionScript(await readText(folder.federation), calls));
  } else {
    await mkdir(dirname(entry), { recursive: true });
    await writeWhole(entry, await developmentEntry(entry));
  }
} else {
  console.error(`Nothing was uploaded. ${reason}`);
  await rm(entry, { force: true });
  // A `wrangler dev` beside this call may write the module again, and it must never replace a region of the same name.
  const isAtRisk = values.development && !call.isDryRun && developmentScript(folder)?.startsWith(scriptOf(""));
  if (isAtRisk || !wranglerReadsEntry()) process.exitCode = 1;
}
