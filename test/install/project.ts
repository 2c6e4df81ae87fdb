/** A user's folder and shell. The shell sees neither this repository's packages nor the variables of the npm that runs the tests. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import { OFFLINE } from "../deploy/offline.ts";
import { ReadersShell } from "../docs/shell.ts";

export interface Running {
  /** Both streams so far. */
  output(): string;
  /** The exit code. */
  readonly ended: Promise<number | null>;
  /** Sends SIGTERM and returns the exit code. */
  stop(): Promise<number | null>;
}

/** Settings for the registry stay, because the machine may need them. */
const OF_THIS_RUN =
  /^(npm_(?!config_)|npm_config_(local_prefix|allow_scripts)|INIT_CWD|NODE$|NODE_(ENV|PATH)|VITEST|MPREG_)/;

export class Project {
  readonly folder: string;
  readonly #env: NodeJS.ProcessEnv;

  constructor(folder: string, nodeFolder = dirname(process.execPath)) {
    this.folder = folder;
    const path = (process.env.PATH ?? "").split(delimiter).filter((entry) => !entry.includes("node_modules"));
    this.#env = {
      ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !OF_THIS_RUN.test(name))),
      ...OFFLINE,
      PATH: [nodeFolder, ...path].join(delimiter),
      NO_COLOR: "1",
      npm_config_audit: "false",
      npm_config_prefer_offline: "true",
      // Where an installation has failed, npx must not download a package of the same name.
      npm_config_yes: "false",
    };
  }

  static async empty(nodeFolder?: string): Promise<Project> {
    const project = new Project(await mkdtemp(join(tmpdir(), "mpreg-install-")), nodeFolder);
    await project.write("package.json", '{ "type": "module" }');
    return project;
  }

  path(name: string): string {
    return join(this.folder, name);
  }

  write(name: string, text: string): Promise<void> {
    return writeFile(this.path(name), text);
  }

  /** Returns the output, or throws it when the command fails. */
  async run(line: string): Promise<string> {
    const { ended, output } = this.start(line);
    const code = await ended;
    if (code !== 0) throw new Error(`${line} ended with ${code}:\n${output()}`);
    return output();
  }

  start(line: string): Running {
    const child = spawn("bash", ["-c", line], { cwd: this.folder, env: this.#env, stdio: ["ignore", "pipe", "pipe"] });
    const chunks: Buffer[] = [];
    for (const stream of [child.stdout, child.stderr]) stream.on("data", (chunk: Buffer) => chunks.push(chunk));
    const ended = once(child, "close").then(() => child.exitCode);
    return {
      output: () => Buffer.concat(chunks).toString(),
      ended,
      stop: () => {
        child.kill("SIGTERM");
        return ended;
      },
    };
  }

  /** A shell for the blocks of a page. */
  shell(variables: NodeJS.ProcessEnv = {}): Promise<ReadersShell> {
    return ReadersShell.withVariables(this.folder, { ...this.#env, ...variables });
  }

  remove(): Promise<void> {
    return rm(this.folder, { recursive: true, force: true });
  }
}
