/** Completes a line in a real shell, with the script that `mpreg completion` prints. */
import { execFile, spawnSync } from "node:child_process";
import { mkdtemp, rm, symlink } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { promisify } from "node:util";

export const SHELLS = ["bash", "zsh", "fish"] as const;
type Shell = (typeof SHELLS)[number];

/** Bash and zsh complete only on a terminal, which zsh's zpty provides. After Tab, Ctrl-A turns the line into an `echo` of itself. */
const ON_TERMINAL = `zmodload zsh/zpty
zpty terminal $1
zpty -w terminal "$2; PS1=RE''ADY"
zpty -r terminal output '*READY*'
zpty -w terminal "$3"$'\\t\\C-a'"echo BE''GIN "$'\\C-e'" E''ND"
zpty -r terminal output '*BEGIN*END*'
print -r -- \${\${output% END*}##* }`;

const PROGRAMS: Readonly<Record<Shell, readonly [string, ...string[]]>> = {
  bash: ["zsh", "-fc", ON_TERMINAL, "zsh", "bash --norc", "source <(mpreg completion bash)"],
  zsh: [
    "zsh",
    "-fc",
    ON_TERMINAL,
    "zsh",
    "zsh -f",
    "bindkey -e; autoload compinit; compinit -uD; source <(mpreg completion zsh)",
  ],
  fish: ["fish", "--no-config", "-c", "mpreg completion fish | source; complete -C $argv[1] | cut -f1"],
};

export function canComplete(shell: Shell): boolean {
  return spawnSync(PROGRAMS[shell][0], ["--version"]).status === 0;
}

/** The last word of the line after Tab. The shell runs in `stateDir`. */
export async function completed(shell: Shell, line: string, stateDir: string): Promise<string> {
  const home = await mkdtemp(join(tmpdir(), "mpreg-shell-"));
  try {
    await symlink(join(import.meta.dirname, "../../infra/bin/mpreg.js"), join(home, "mpreg"));
    const env = { HOME: home, TERM: "xterm", PATH: [home, dirname(process.execPath), process.env.PATH].join(":") };
    const [file, ...args] = PROGRAMS[shell];
    return (await promisify(execFile)(file, [...args, line], { cwd: stateDir, env, timeout: 60_000 })).stdout.trim();
  } finally {
    await rm(home, { recursive: true, force: true, maxRetries: 5 });
  }
}
