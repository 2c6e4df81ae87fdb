/** Machines for a test: Linux network namespaces on a switch of their own, with no route to anything else. */
import { execFileSync, spawnSync } from "node:child_process";
import { mkdir, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { within } from "../../lib/waits.ts";
import { type Outcome, ReadersShell } from "../docs/shell.ts";
import { until } from "./local-planet.ts";

/** Creating namespaces takes root. */
export const CAN_CREATE_HOSTS = process.platform === "linux" && process.getuid?.() === 0;

const PATIENCE_MS = 90_000;

const ip = (...args: string[]): string => execFileSync("ip", args, { encoding: "utf8" });

const PROGRAMS: Readonly<Record<string, string>> = {
  // The hosts' directories are siblings, and no host runs sshd.
  scp: `to=\${!#}; cp "\${@:1:$#-1}" "../\${to%%[.:]*}"`,
};

export class Hosts {
  readonly #directory: string;
  readonly #names: readonly string[];
  readonly #shells = new Map<string, ReadersShell>();
  readonly #namespaces: string[] = [];

  private constructor(directory: string, names: readonly string[]) {
    this.#directory = directory;
    this.#names = names;
  }

  /** Each host has a directory and a shell, and resolves the others as `NAME` and `NAME.internal`. */
  static async create(names: readonly string[]): Promise<Hosts> {
    const hosts = new Hosts(await mkdtemp(join(tmpdir(), "mpreg-hosts-")), names);
    await hosts.#build().catch(async (error: unknown) => {
      await hosts.remove();
      throw error;
    });
    return hosts;
  }

  async #build(): Promise<void> {
    const entries = this.#names.map((name) => `${this.address(name)} ${name}.internal ${name}\n`);
    await writeFile(join(this.#directory, "hosts"), `127.0.0.1 localhost\n${entries.join("")}`);
    for (const name of ["switch", ...this.#names]) {
      ip("netns", "add", this.#namespace(name));
      this.#namespaces.push(name);
    }
    this.#ip("switch", "link add lan up type bridge");
    for (const name of this.#names) {
      this.#ip("switch", `link add ${this.#port(name)} up type veth peer name eth0 netns ${this.#namespace(name)}`);
      this.#ip(name, `address add ${this.address(name)}/24 dev eth0`);
      this.#ip(name, "link set eth0 up");
      this.#ip(name, "link set lo up");
      this.connect(name);
      await mkdir(this.path(name));
      for (const [program, script] of Object.entries(PROGRAMS)) await this.install(name, program, script);
    }
  }

  address(host: string): string {
    return `10.77.0.${this.#names.indexOf(host) + 1}`;
  }

  path(host: string, file = ""): string {
    return join(this.#directory, host, file);
  }

  read(host: string, file: string): Promise<string> {
    return readFile(this.path(host, file), "utf8");
  }

  /** Puts a script on the host's `PATH`. */
  install(host: string, program: string, script: string): Promise<void> {
    return writeFile(this.path(host, program), `#!/bin/bash\n${script}\n`, { mode: 0o755 });
  }

  async type(host: string, text: string): Promise<Outcome> {
    const shell = this.#shells.get(host) ?? (await this.#login(host));
    const outcome = await within(PATIENCE_MS, shell.type(text));
    if (outcome) return outcome;
    const printed = shell.output.slice(-2_000);
    throw new Error(`no end on ${host}: ${text.slice(0, 500)}\nit printed\n${printed}\n${this.#stateOf(host)}`);
  }

  /** The host's processes, its connections and the end of its logs, which are gone after the test. */
  #stateOf(host: string): string {
    const namespace = this.#namespace(host);
    const script = `ps -o pid,stat,time,wchan,args -p "$(ip netns pids ${namespace} | xargs)" | cut -c -200
      ss -N ${namespace} -tnp; tail -n 40 *.log`;
    return spawnSync("sh", ["-c", `exec 2>&1; ${script}`], { cwd: this.path(host), encoding: "utf8" }).stdout;
  }

  /** @returns the output. Throws if a command fails. */
  async run(host: string, text: string): Promise<string> {
    const { output, failures } = await this.type(host, text);
    if (failures > 0) throw new Error(`failed on ${host}: ${text}\n${output}`);
    return output;
  }

  /** Repeats the commands until they succeed and their output is as expected. */
  async rerun(host: string, text: string, expected: string | ((output: string) => boolean) = ""): Promise<void> {
    await until(`${text} on ${host}`, PATIENCE_MS, async () => {
      const output = await this.run(host, text);
      if (typeof expected === "string" ? output.includes(expected) : expected(output)) return true;
      throw new Error(`it printed\n${output}`);
    });
  }

  /** Packets are dropped silently in both directions. */
  disconnect(host: string): void {
    this.#ip("switch", `link set ${this.#port(host)} nomaster`);
  }

  connect(host: string): void {
    this.#ip("switch", `link set ${this.#port(host)} master lan`);
  }

  /** Kills every process of the host, including its shell. Its files stay. */
  async powerOff(host: string): Promise<void> {
    this.#shells.delete(host);
    await until(`${host} is off`, PATIENCE_MS, async () => {
      const pids = ip("netns", "pids", this.#namespace(host)).match(/\d+/g);
      if (pids) spawnSync("sh", ["-c", `kill -9 ${pids.join(" ")}`]);
      return pids === null;
    });
  }

  async remove(): Promise<void> {
    for (const name of this.#namespaces) {
      await this.powerOff(name);
      ip("netns", "delete", this.#namespace(name));
    }
    await rm(this.#directory, { recursive: true, force: true });
  }

  async #login(host: string): Promise<ReadersShell> {
    const shell = await ReadersShell.open(this.path(host), ["ip", "netns", "exec", this.#namespace(host)]);
    this.#shells.set(host, shell);
    // `ip netns exec` has given the shell mounts of its own, so the machine's file is not affected.
    await this.run(host, "mount --bind ../hosts /etc/hosts; export no_proxy='*'; unset JWT_SECRET_KEY");
    // With npm's variable, a node would stop when the subshell that has started it ends.
    await this.run(host, "unset npm_command");
    return shell;
  }

  #ip(host: string, command: string): void {
    ip("-netns", this.#namespace(host), ...command.split(" "));
  }

  #namespace(host: string): string {
    return `${basename(this.#directory)}-${host}`;
  }

  #port(host: string): string {
    return `port${this.#names.indexOf(host)}`;
  }
}
