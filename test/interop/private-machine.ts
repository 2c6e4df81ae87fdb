/** A network namespace behind a firewall, like a server without a public address. Use it inside `./private-network`. */
import { expect, vi } from "vitest";
import { findProgram, type Workspace } from "./workspace.ts";

const FIREWALL = `
table inet firewall {
  chain input {
    type filter hook input priority 0; policy drop;
    iif lo accept
    ct state established,related accept
    meta l4proto tcp reject with tcp reset
  }
}`;

export class PrivateMachine {
  readonly address: string;
  readonly #workspace: Workspace;
  readonly #link: string;
  /** A process that keeps the namespace. */
  readonly #pid: number;

  /** Machine number `n` has the address 10.245.n.2, and reaches all addresses of the test's own namespace. */
  static async start(workspace: Workspace, n: number): Promise<PrivateMachine> {
    const holder = workspace.start("unshare", ["--net", "sh", "-c", "echo ready && exec sleep infinity"]);
    await vi.waitFor(() => expect(holder.output()).toContain("ready"), { timeout: 30_000 });
    const machine = new PrivateMachine(workspace, n, holder.pid);
    const link = machine.#link;
    const router = `10.245.${n}.1`;
    await machine.#run("ip", "link", "add", link, "type", "veth", "peer", "name", "eth0", "netns", `${holder.pid}`);
    await machine.#run("ip", "address", "add", `${router}/24`, "dev", link);
    await machine.#run("ip", "link", "set", link, "up");
    const steps = `link set lo up\naddress add ${machine.address}/24 dev eth0\nlink set eth0 up\nroute add default via ${router}\n`;
    await machine.#run(...machine.command("ip", "-batch", workspace.write(`${link}.ip`, steps)));
    await machine.#run(...machine.command("nft", "--file", workspace.write("firewall.nft", FIREWALL)));
    return machine;
  }

  private constructor(workspace: Workspace, n: number, pid: number) {
    this.address = `10.245.${n}.2`;
    this.#workspace = workspace;
    this.#link = `machine${n}`;
    this.#pid = pid;
  }

  /** Returns the command that runs `program` on this machine. */
  command(program: string, ...args: readonly string[]): [string, ...string[]] {
    return ["nsenter", `--net=/proc/${this.#pid}/ns/net`, findProgram(program) ?? program, ...args];
  }

  /** Drops all packets in both directions. Neither end gets an error, and no connection closes. */
  cut(): Promise<void> {
    const table = `table inet ${this.#link} { chain in { type filter hook input priority 0; iifname ${this.#link} drop; }; }`;
    const inside = "table inet cut { chain in { type filter hook input priority -1; iifname eth0 drop; }; }";
    return this.#onBothEnds(table, inside);
  }

  reconnect(): Promise<void> {
    return this.#onBothEnds(`delete table inet ${this.#link}`, "delete table inet cut");
  }

  async #onBothEnds(outside: string, inside: string): Promise<void> {
    await Promise.all([this.#run("nft", outside), this.#run(...this.command("nft", inside))]);
  }

  async #run(program: string, ...args: string[]): Promise<void> {
    const { code, stderr } = await this.#workspace.run(program, args);
    if (code !== 0) throw new Error(`${program} ${args.join(" ")} failed: ${stderr}`);
  }
}
