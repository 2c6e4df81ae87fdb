/** `mpreg console`: prints or opens a sign-in link for the console. */
import { spawn } from "node:child_process";
import { type Command, Option } from "commander";
import { CommandError } from "../../../base/errors.ts";
import { ROLES, type Role } from "../../../base/runtime/tokens.ts";
import { claimsOf } from "../../../base/token-claims.ts";
import { print, progress } from "../../output.ts";
import { resolveTarget, type TargetOptions, withTarget } from "../../target.ts";

interface ConsoleOptions extends TargetOptions {
  readonly role: Role;
  readonly open?: boolean;
}

export function consoleCommand(command: Command): Command {
  return withTarget(command)
    .addOption(new Option("--role <role>", "the role to sign in with").choices(ROLES).default("admin"))
    .option("--open", "open it in the browser")
    .action(async (options: ConsoleOptions) => {
      const { url, token, servers, tokenAdvice } = await resolveTarget(options, options.role);
      const relay =
        servers && (await (await import("../../../../addons/servers/deploy/reach.ts")).openRelay(url, servers));
      if (relay) progress("The link works while this command runs. Press Ctrl-C to end it.");
      const link = consoleLink(relay ?? url, token);
      const fault = token === null ? "no token" : hasExpired(token) && "an expired token";
      const advice = fault ? (tokenAdvice?.(options.role) ?? []) : [];
      if (fault) progress([`warning: this link has ${fault}, so it does not sign you in`, ...advice].join("\n  "));
      if (options.open) await openInBrowser(link);
      print(options.json, { url: link }, () => link);
    });
}

function hasExpired(token: string): boolean {
  return (claimsOf(token)?.exp ?? Infinity) * 1_000 <= Date.now();
}

/** The token goes in the URL fragment, which browsers never send to a server. */
export function consoleLink(url: string, token: string | null): string {
  return `${url}/console/${token === null ? "" : `#token=${token}`}`;
}

const OPENERS: Partial<Record<NodeJS.Platform, readonly [string, ...string[]]>> = {
  darwin: ["open"],
  win32: ["rundll32", "url.dll,FileProtocolHandler"],
};

async function openInBrowser(link: string): Promise<void> {
  const [opener, ...args] = OPENERS[process.platform] ?? ["xdg-open"];
  const child = spawn(opener, [...args, link], { stdio: "ignore", detached: true });
  await new Promise<void>((resolve, reject) => {
    child.once("spawn", resolve);
    child.once("error", () =>
      reject(
        new CommandError(
          `cannot open a browser, because ${opener} is not installed. Open this link yourself:\n${link}`,
        ),
      ),
    );
  });
  child.unref();
}
