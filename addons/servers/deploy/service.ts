/** Installs a server's node as a systemd service with a user of its own. */
import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { chmod, mkdir, readFile, realpath, writeFile } from "node:fs/promises";
import { delimiter, dirname, join } from "node:path";
import { promisify } from "node:util";
import { parseNodeFile } from "../../../hub-core/base/config/index.ts";
import { CommandError, usageError } from "../../../infra/base/errors.ts";
import { INSTALLED_FILE, ROOT } from "../../../infra/base/layout.ts";
import { unitCommand } from "../../../infra/base/quoted.ts";
import { readText, writeWhole } from "../../../infra/base/runtime/files.ts";
import { beside } from "../node/certificates.ts";
import { homeOf } from "../node/node-access.ts";

const UNIT = "mpreg.service";
const USER = "mpreg";
export const SERVICE_STATE = "/var/lib/mpreg";
const SERVICE_LOGS = "/var/log/mpreg";
const COMMAND = [process.execPath, join(ROOT, "infra/bin/mpreg.js")];
/** The unit hides these folders. */
const HIDDEN = /^\/(home|root|run\/user|tmp|var\/tmp)\//;

async function run(program: string, ...args: string[]): Promise<void> {
  // After su without a dash, Debian's PATH lacks useradd.
  const env = { ...process.env, PATH: `${process.env.PATH}${delimiter}/usr/sbin` };
  await promisify(execFile)(program, args, { env }).catch(({ stderr, message }: Error & { stderr?: string }) => {
    throw new CommandError(`${program} ${args.join(" ")} failed: ${stderr?.trim() || message}`);
  });
}

function succeeds(program: string, ...args: string[]): Promise<boolean> {
  return run(program, ...args).then(
    () => true,
    () => false,
  );
}

export function refuseUninstallable(): void {
  // The test of sd_booted(3).
  if (!existsSync("/run/systemd/system"))
    throw usageError("--install needs systemd. On this machine, let your supervisor run the command without --install");
  if (process.getuid?.() !== 0)
    throw usageError(`--install needs root, so run it with sudo. The service then runs as the user ${USER}`);
  const hidden = COMMAND.find((path) => HIDDEN.test(path));
  if (hidden)
    throw usageError(
      `the service could not read ${hidden}. Install Node for the whole machine, and mpreg's tarball with npm install --global`,
    );
}

export function isServiceActive(): Promise<boolean> {
  return succeeds("systemctl", "is-active", "--quiet", UNIT);
}

async function userMayRead(path: string): Promise<boolean> {
  if (HIDDEN.test(await realpath(path).catch(() => path))) return false;
  return succeeds("setpriv", "--reuid", USER, "--regid", USER, "--init-groups", "test", "-r", path);
}

/** The service would start without these files, and only its log would show why https fails. */
export async function refuseUnreachableFiles(text: string, mayRead: (path: string) => Promise<boolean>): Promise<void> {
  // The service gets none of this command's variables.
  const parsed = parseNodeFile(text, {});
  if (!parsed.ok) return;
  const { caddy, tls, sites } = parsed.value;
  const named = [tls.ca, caddy?.acmeRoot, ...(caddy?.certificates ?? []).flatMap(({ cert, key }) => [cert, key])];
  const faults: string[] = [];
  for (const path of named.flatMap((each) => (each ? beside(INSTALLED_FILE, each) : [])))
    if (!(await mayRead(path)))
      faults.push(
        `the service could not read ${path}. Keep the file in ${dirname(INSTALLED_FILE)}, and run chown ${USER} on it`,
      );
  const log = sites.accessLog && beside(INSTALLED_FILE, sites.accessLog);
  if (log && ![SERVICE_LOGS, SERVICE_STATE].some((folder) => log.startsWith(`${folder}/`)))
    faults.push(`the service could not write ${log}. Set network.access_log to a file in ${SERVICE_LOGS}`);
  if (faults.length > 0)
    throw new CommandError(
      [...faults, "Nothing was started. If you have changed the unit to allow this, add --no-checks"].join("\n"),
    );
}

/** A service that runs is restarted. `stateDir` may hold the data of a run in the foreground. */
export async function installService(
  file: string,
  hubId: string,
  stateDir: string,
  checksFiles: boolean,
): Promise<void> {
  const text = await readText(file);
  if (!(await succeeds("id", USER)))
    await run("useradd", "--system", "--home-dir", SERVICE_STATE, "--shell", "/usr/sbin/nologin", USER);
  if (await mkdir(dirname(INSTALLED_FILE), { recursive: true })) await chmod(dirname(INSTALLED_FILE), 0o755);
  if (checksFiles) await refuseUnreachableFiles(text, userMayRead);
  await writeWhole(INSTALLED_FILE, text);
  await run("chown", USER, INSTALLED_FILE);
  const tried = homeOf(stateDir, hubId);
  const home = homeOf(SERVICE_STATE, hubId);
  if (existsSync(tried) && !existsSync(home)) {
    await mkdir(dirname(home), { recursive: true, mode: 0o700 });
    // A copy could later start with outdated votes.
    await run("mv", "--", tried, home);
    await run("chown", "-R", `${USER}:`, SERVICE_STATE);
  }
  const unit = await readFile(join(ROOT, "infra/systemd", UNIT), "utf8");
  await writeFile(
    join("/etc/systemd/system", UNIT),
    unit.replace("/usr/bin/env mpreg", () => unitCommand(COMMAND)),
  );
  await run("systemctl", "daemon-reload");
  await run("systemctl", "enable", UNIT);
  await run("systemctl", "restart", UNIT);
}
