/** A persistent shell, so that variables carry over from one code block to the next. */
import { type ChildProcess, spawn } from "node:child_process";
import { chmod, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { root } from "../conventions/source-files.ts";

export interface Outcome {
  /** Both streams, as a terminal shows them. */
  readonly output: string;
  readonly failures: number;
}

/** Runs this repository's `mpreg` from any directory, and ends watches that would otherwise run forever. */
const COMMAND = `#!/bin/sh
case "$1 $2" in "state watch" | "watch "*) timeout 3 "$NODE" "$MPREG" "$@"; [ $? = 124 ] ;; *) exec "$NODE" "$MPREG" "$@" ;; esac
`;

const MARK = "end of the block";

export class ReadersShell {
  readonly #bash: ChildProcess;
  #output = "";
  #heard: () => void = () => undefined;

  private constructor(bash: ChildProcess) {
    this.#bash = bash;
    bash.stdout?.on("data", (chunk: Buffer) => {
      this.#output += chunk.toString();
      this.#heard();
    });
    bash.once("exit", () => this.#heard());
  }

  /** In `directory`, where `.mpreg` is the planet's state. `wrapper` is a command that runs the shell. */
  static async open(directory: string, wrapper: readonly string[] = []): Promise<ReadersShell> {
    await writeFile(join(directory, "mpreg"), COMMAND);
    await chmod(join(directory, "mpreg"), 0o755);
    const env = {
      ...process.env,
      PATH: `${directory}:${process.env.PATH}`,
      NODE: process.execPath,
      MPREG: join(root, "infra/bin/mpreg.js"),
    };
    return ReadersShell.withVariables(directory, env, wrapper);
  }

  /** Finds `mpreg` only through the `PATH` of `variables`. */
  static async withVariables(
    directory: string,
    variables: NodeJS.ProcessEnv,
    wrapper: readonly string[] = [],
  ): Promise<ReadersShell> {
    // Make curl fail on HTTP error statuses.
    await writeFile(join(directory, ".curlrc"), "fail-with-body\nsilent\n");
    const env = { ...variables, CURL_HOME: directory, COLUMNS: "120" };
    const [program = "", ...args] = [...wrapper, "bash", "--noprofile", "--norc"];
    const bash = spawn(program, args, { cwd: directory, env, stdio: ["pipe", "pipe", "inherit"] });
    const shell = new ReadersShell(bash);
    await shell.type("exec 2>&1; trap 'failures=$((failures + 1))' ERR");
    return shell;
  }

  /** What the current commands have printed so far. */
  get output(): string {
    return this.#output;
  }

  async type(text: string): Promise<Outcome> {
    this.#output = "";
    // Redirect stdin, so that a command cannot consume the following input. The marker starts a new line, because
    // output may lack a final newline.
    this.#bash.stdin?.write(`failures=0\n{\n${text}\n:\n} </dev/null\necho "\n${MARK}: $failures"\n`);
    const end = new RegExp(`\n${MARK}: (\\d+)\n`);
    for (;;) {
      const found = end.exec(this.#output);
      if (found) return { output: this.#output.slice(0, found.index), failures: Number(found[1]) };
      const ending = this.#bash.exitCode ?? this.#bash.signalCode;
      if (ending !== null) throw new Error(`the shell ended with ${ending}:\n${this.#output}`);
      await new Promise<void>((resolve) => {
        this.#heard = resolve;
      });
    }
  }

  close(): void {
    this.#bash.stdin?.end("kill $(jobs -p) 2>/dev/null\nexit\n");
  }
}
