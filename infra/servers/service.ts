/** Installs a server's node as a systemd service with a user of its own. */
import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { chmod, mkdir, readFile, writeFile } from "node:fs/promises";
import { delimiter, dirname, join } from "node:path";
import { promisify } from "node:util";
import { CommandError, usageError } from "../base/errors.ts";
import { INSTALLED_FILE, ROOT } from "../base/layout.ts";
import { homeOf } from "../node/node-access.ts";
import { readText, writeWhole } from "../runtime/files.ts";

const UNIT = "mpreg.service";
const USER = "mpreg";
export const SERVICE_STATE = "/var/lib/mpreg";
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

/** A service that runs is restarted. `stateDir` may hold the data of a run in the foreground. */
export async function installService(file: string, hubId: string, stateDir: string): Promise<void> {
  if (!(await succeeds("id", USER)))
    await run("useradd", "--system", "--home-dir", SERVICE_STATE, "--shell", "/usr/sbin/nologin", USER);
  if (await mkdir(dirname(INSTALLED_FILE), { recursive: true })) await chmod(dirname(INSTALLED_FILE), 0o755);
  await writeWhole(INSTALLED_FILE, await readText(file));
  await run("chown", USER, INSTALLED_FILE);
  const [tried, home] = [homeOf(stateDir, hubId), homeOf(SERVICE_STATE, hubId)];
  if (existsSync(tried) && !existsSync(home)) {
    await mkdir(dirname(home), { recursive: true, mode: 0o700 });
    // A copy could later start with outdated votes.
    await run("mv", "--", tried, home);
    await run("chown", "-R", `${USER}:`, SERVICE_STATE);
  }
  const unit = await readFile(join(ROOT, "infra/systemd", UNIT), "utf8");
  const words = COMMAND.map((word) => JSON.stringify(word).replaceAll("%", "%%")).join(" ");
  await writeFile(
    join("/etc/systemd/system", UNIT),
    unit.replace("/usr/bin/env mpreg", () => words),
  );
  await run("systemctl", "daemon-reload");
  await run("systemctl", "enable", UNIT);
  await run("systemctl", "restart", UNIT);
}
