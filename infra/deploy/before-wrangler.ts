/**
 * The build command of wrangler.toml. It stops an upload that could not work, and builds the console. A region's environment passes
 * the bundled federation as the argument. The development environment passes none. A second argument names the required
 * secret at which wrangler will stop the upload, so that a dry run can go on.
 */
import { ancestors } from "../base/runtime/processes.ts";
import { buildConsole } from "../build/console/build.ts";
import { DEFAULT_STATE_DIR } from "../local/federation-state.ts";
import { readDeployable } from "./deployable.ts";
import { secretsRefusal } from "./uploaded-secrets.ts";

/** Values of `WRANGLER_COMMAND` that upload nothing. */
const LOCAL_COMMANDS = ["dev", "types"];
const WRANGLER_PROGRAM = /wrangler-dist[\\/]cli\.js$/;

/** wrangler passes none of its arguments to a build command. Returns none where processes cannot be listed, as on Windows. */
async function wranglerArguments(): Promise<readonly string[]> {
  for await (const words of ancestors()) {
    const at = words.findIndex((word) => WRANGLER_PROGRAM.test(word));
    if (at >= 0) return words.slice(at + 1);
  }
  return [];
}

async function refusal(federationFile: string | undefined): Promise<string | null> {
  if (LOCAL_COMMANDS.includes(process.env.WRANGLER_COMMAND ?? "")) return null;
  if (federationFile === undefined)
    return "Without --env this is the development federation, which has no authentication. Name a region: wrangler deploy --env REGION";
  const deployable = await readDeployable(federationFile);
  const { obstacles } = deployable;
  if (obstacles.length === 0)
    return secretsRefusal(deployable, await wranglerArguments(), process.env, DEFAULT_STATE_DIR);
  return [
    "The regions could not reach each other. Missing:",
    ...obstacles.map((obstacle) => `  ${obstacle}`),
    "Correct your federation file, then write wrangler.toml again: npx --no-install mpreg plan FILE --write",
  ].join("\n");
}

const reason = await refusal(process.argv[2]);
const guard = process.argv[3];
if (reason !== null && guard) console.error(`Only a dry run works. An upload stops at ${guard}. ${reason}`);
if (reason === null || guard) await buildConsole();
else {
  console.error(`Nothing was uploaded. ${reason}`);
  process.exitCode = 1;
}
