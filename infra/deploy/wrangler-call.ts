/** Finds out how the user called wrangler, which passes none of its arguments to a build command. */
import { parseArgs } from "node:util";
import type { Environment } from "../../hub-core/base/config/variables.ts";
import { ancestors } from "../base/runtime/processes.ts";

export interface WranglerCall {
  readonly region: string | undefined;
  readonly config: string | undefined;
  readonly secretsFile: string | undefined;
  /** Replaces the script's name in the wrangler file. */
  readonly name: string | undefined;
  readonly isDryRun: boolean;
  /** With this flag, `dev` uploads a preview. */
  readonly isRemote: boolean;
  /** True if the call names a script in the place of `main`. */
  readonly hasOwnEntry: boolean;
  /** True if `--bundle` overrides `no_bundle`. */
  readonly isBundled: boolean;
  /** The login that `--profile` names. */
  readonly profile: string | undefined;
  /** True if another flag selects the account, so that a call without that flag may see other scripts. */
  readonly hasOwnAccount: boolean;
}

const WRANGLER_PROGRAM = /wrangler-dist[\\/]cli\.js$/;
const TEXT = { type: "string" } as const;
const FLAGS = {
  env: { type: "string", short: "e" },
  config: { type: "string", short: "c" },
  name: { type: "string" },
  profile: { type: "string" },
  "secrets-file": { type: "string" },
  remote: { type: "boolean", short: "r" },
  "dry-run": { type: "boolean" },
  bundle: { type: "boolean" },
  script: { type: "string" },
  // The values of these flags may look like an entry file.
  ...Object.fromEntries(["message", "tag", "var", "define", "alias", "outfile"].map((flag) => [flag, TEXT])),
} as const;
/** These commands make a dry run of `deploy`. */
const ONLY_BUILDING = ["build", "check"];

/** The wrangler that runs this build command. Null where processes cannot be listed, as on Windows. */
export async function callingWrangler(): Promise<{ pid: number; args: readonly string[] } | null> {
  for await (const { pid, words } of ancestors()) {
    const at = words.findIndex((word) => WRANGLER_PROGRAM.test(word));
    if (at >= 0) return { pid, args: words.slice(at + 1) };
  }
  return null;
}

export function wranglerCall(args: readonly string[], env: Environment): WranglerCall {
  // wrangler's parser also accepts these spellings.
  const usual = args.map((arg, at) =>
    arg
      .replace(/^-e=/, "--env=")
      .replace(/^-c=/, "--config=")
      .replace(/^--secretsFile\b/, "--secrets-file")
      .replace(/^--dryRun\b/, "--dry-run")
      .replace(/^--dry-run$/, args[at + 1] === "false" ? "$&=false" : "$&")
      .replace(/^--no-bundle=false$/, "--bundle")
      .replace(/^--no-dry-run$/, "--dry-run=false"),
  );
  const { values, positionals } = parseArgs({ args: usual, options: FLAGS, strict: false });
  const text = (value: unknown): string | undefined => (typeof value === "string" ? value : undefined);
  return {
    region: text(values.env) ?? env.CLOUDFLARE_ENV,
    config: text(values.config),
    secretsFile: text(values["secrets-file"]),
    // Workers Builds sets this variable to the Worker that the repository is connected to.
    name: env.WRANGLER_CI_OVERRIDE_NAME || text(values.name),
    isDryRun: String(values["dry-run"]) === "true" || ONLY_BUILDING.includes(positionals[0] ?? ""),
    isRemote: String(values.remote) === "true",
    // `--var` and `--define` take several pairs such as `NAME:app.js`, and only a drive's colon precedes a slash.
    hasOwnEntry: [values.script, ...positionals].some((arg) => /^[^:]*(:[\\/].*)?\.[cm]?[jt]sx?$/.test(String(arg))),
    isBundled: String(values.bundle) === "true",
    profile: text(values.profile),
    hasOwnAccount: ["temporary", "env-file"].some((flag) => flag in values),
  };
}
