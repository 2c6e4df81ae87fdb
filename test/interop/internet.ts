/** Servers and a laptop with a name server, a resolver and a certificate authority. No route leads out of it. */
import { randomBytes } from "node:crypto";
import { Resolver } from "node:dns/promises";
import { appendFileSync, mkdirSync, readdirSync, readlinkSync } from "node:fs";
import { join } from "node:path";
import { authorityOf, certificateFor } from "../../addons/servers/mesh/authority.ts";
import { until } from "../planet/local-planet.ts";
import { type Environment, findProgram, MPREG, type Outcome, type Running, type Workspace } from "./workspace.ts";

export const INTERNET_PROGRAMS = ["ip", "nft", "knotd", "knsupdate", "unbound", "pebble", "curl"];

/** RFC 2544 reserves this network for tests. */
const addressOf = (n: number): string => `198.18.0.${n}`;
export const LAPTOP = 100;
export const PEBBLE = addressOf(252);
export const KNOT = addressOf(253);
export const UNBOUND = addressOf(254);
const ZONE = "shop.example";
const WITHIN_MS = 60_000;

interface InternetOptions {
  readonly servers: number;
  readonly pebble?: boolean;
  /** How long Pebble's certificates are valid. */
  readonly certificateSeconds?: number;
}

async function succeeding(run: Promise<Outcome>): Promise<string> {
  const { code, stdout, stderr } = await run;
  if (code !== 0) throw new Error(stderr || stdout);
  return stdout;
}

/** It has its own network and its own mounts. */
export class Machine {
  readonly address: string;
  /** The working directory and the home of its programs. */
  readonly folder: string;
  readonly #workspace: Workspace;
  /** A process that keeps the namespaces. */
  readonly #pid: number;
  readonly #env: Environment;

  constructor(workspace: Workspace, address: string, pid: number, env: Environment) {
    this.address = address;
    this.folder = join(workspace.folder, address);
    this.#workspace = workspace;
    this.#pid = pid;
    this.#env = { ...env, HOME: this.folder };
    mkdirSync(this.folder);
  }

  /** Returns the command that runs `program` on this machine. */
  command(program: string, ...args: readonly string[]): [string, ...string[]] {
    const file = program === "mpreg" ? [process.execPath, MPREG] : [findProgram(program) ?? program];
    return ["nsenter", `--target=${this.#pid}`, "--net", "--mount", "env", `--chdir=${this.folder}`, ...file, ...args];
  }

  start(program: string, args: readonly string[], env: Environment = {}): Running {
    const [name, ...words] = this.command(program, ...args);
    return this.#workspace.start(name, words, { ...this.#env, ...env });
  }

  run(program: string, args: readonly string[], env: Environment = {}): Promise<Outcome> {
    const [name, ...words] = this.command(program, ...args);
    return this.#workspace.run(name, words, { ...this.#env, ...env });
  }

  /** Drops all packets and then kills all programs, so that no peer gets an error. */
  async powerOff(): Promise<void> {
    const chains = ["input", "output"].map(
      (hook) => `chain ${hook} { type filter hook ${hook} priority 0; policy drop; };`,
    );
    await succeeding(this.run("nft", [`table inet off { ${chains.join(" ")} }`]));
    this.killPrograms();
  }

  /** Starts no program. */
  async powerOn(): Promise<void> {
    await succeeding(this.run("nft", ["delete table inet off"]));
  }

  /** Includes programs that have left their process group. */
  killPrograms(): void {
    const own = readlinkSync(`/proc/${this.#pid}/ns/net`);
    for (const pid of readdirSync("/proc").map(Number)) {
      try {
        if (pid !== this.#pid && readlinkSync(`/proc/${pid}/ns/net`) === own) process.kill(pid, "SIGKILL");
      } catch {
        // The process has ended, or the entry is not a process.
      }
    }
  }
}

/** Use it inside `./private-network`, one at a time. The test's own process reaches all its addresses. */
export class Internet {
  readonly servers: Machine[] = [];
  laptop!: Machine;
  /** The block of a sites file that lets the hubs change Knot's zone. */
  readonly dns = {
    provider: "rfc2136",
    server: `${KNOT}:53`,
    zone: ZONE,
    key_name: "mpreg",
    secret: randomBytes(32).toBase64(),
  };
  /** A file with the roots of Pebble's API and of the certificates that it issues. */
  roots = "";
  pebble: Running | undefined;
  readonly #workspace: Workspace;
  #env: Environment = {};

  /** It ends with the workspace. */
  static async start(workspace: Workspace, options: InternetOptions): Promise<Internet> {
    if (process.env.PRIVATE_NETWORK !== "1") throw new Error("Run this through test/interop/private-network.");
    const net = new Internet(workspace);
    const addresses = [PEBBLE, KNOT, UNBOUND].map((address) => `address add ${address}/24 dev internet`);
    // Without a fixed address, a bridge takes that of a port, which changes when a machine is added.
    await net.#ip(workspace, ["link add internet address 02:00:00:00:00:01 up type bridge", ...addresses]);
    workspace.beforeRemoval(() => net.#ip(workspace, ["link delete internet"]));
    await Promise.all([net.#startNameServers(), options.pebble && net.#startPebble(options.certificateSeconds)]);
    net.laptop = await net.#machine(LAPTOP);
    while (net.servers.length < options.servers) await net.addServer();
    return net;
  }

  private constructor(workspace: Workspace) {
    this.#workspace = workspace;
  }

  async addServer(): Promise<Machine> {
    const server = await this.#machine(this.servers.length + 1);
    this.servers.push(server);
    return server;
  }

  /** Replaces the A records of a host, as a person would. */
  async setRecords(host: string, addresses: readonly string[], ttlSeconds = 1): Promise<void> {
    const added = addresses.map((address) => `add ${host}. ${ttlSeconds} A ${address}`);
    const lines = [`server ${KNOT}`, `zone ${ZONE}.`, `del ${host}. A`, ...added, "send\n"];
    const file = this.#workspace.write(`${host}.update`, lines.join("\n"));
    await succeeding(this.#workspace.run("knsupdate", ["-y", `hmac-sha256:mpreg:${this.dns.secret}`, file]));
  }

  /** The sorted A records that Knot has now. */
  async records(host: string): Promise<string[]> {
    try {
      return (await resolverAt(KNOT).resolve4(host)).sort();
    } catch (error) {
      if (["ENOTFOUND", "ENODATA"].includes((error as NodeJS.ErrnoException).code ?? "")) return [];
      throw error;
    }
  }

  /** The number of certificates that Pebble has issued. */
  issued(): number {
    return this.pebble?.output().match(/Issued certificate serial/g)?.length ?? 0;
  }

  async #ip(where: Workspace | Machine, steps: readonly string[]): Promise<void> {
    await succeeding(where.run("ip", ["-batch", this.#workspace.write("steps.ip", `${steps.join("\n")}\n`)]));
  }

  async #machine(n: number): Promise<Machine> {
    const workspace = this.#workspace;
    const script = "mount --bind resolv.conf /etc/resolv.conf && echo ready && exec sleep infinity";
    const { pid, output } = workspace.start("unshare", ["--net", "--mount", "sh", "-c", script]);
    await until("the machine has its namespaces", WITHIN_MS, async () => output().includes("ready"));
    const machine = new Machine(workspace, addressOf(n), pid, this.#env);
    workspace.beforeRemoval(() => machine.killPrograms());
    await this.#ip(workspace, [`link add m${pid} master internet up type veth peer name eth0 netns ${pid}`]);
    await this.#ip(machine, ["link set lo up", `address add ${machine.address}/24 dev eth0`, "link set eth0 up"]);
    return machine;
  }

  async #startNameServers(): Promise<void> {
    const workspace = this.#workspace;
    const folder = join(workspace.folder, "knot");
    workspace.write("resolv.conf", `nameserver ${UNBOUND}\n`);
    for (const zone of [ZONE, `child.${ZONE}`])
      workspace.write(`knot/${zone}.zone`, `$TTL 1\n@ SOA ns admin 1 3600 600 86400 1\n@ NS ns\nns A ${KNOT}\n`);
    const knot = `
server:
  listen: ${KNOT}@53
  rundir: ${folder}
database:
  storage: ${folder}
key:
  - id: mpreg
    algorithm: hmac-sha256
    secret: ${this.dns.secret}
acl:
  - id: hubs
    key: mpreg
    action: update
zone:
  - domain: ${ZONE}
    storage: ${folder}
    acl: hubs
  - domain: child.${ZONE}
    storage: ${folder}
    acl: hubs
`;
    const unbound = `
server:
  interface: ${UNBOUND}
  access-control: ${addressOf(0)}/24 allow
  username: ""
  chroot: ""
  pidfile: ""
  use-syslog: no
  module-config: iterator
  local-zone: "." static
  local-zone: "${ZONE}." transparent
stub-zone:
  name: ${ZONE}
  stub-addr: ${KNOT}
`;
    workspace.start("knotd", ["--config", workspace.write("knot/knot.conf", knot)]);
    await until("Knot answers", WITHIN_MS, () => resolverAt(KNOT).resolve4(`ns.${ZONE}`));
    workspace.start("unbound", ["-d", "-c", workspace.write("unbound.conf", unbound)]);
    await until("Unbound answers", WITHIN_MS, () => resolverAt(UNBOUND).resolve4(`ns.${ZONE}`));
  }

  async #startPebble(certificateValidityPeriod = 90 * 86_400): Promise<void> {
    const workspace = this.#workspace;
    const secret = randomBytes(32).toHex();
    const { cert, key } = await certificateFor(PEBBLE, secret);
    this.roots = workspace.write("pebble/roots.pem", `${await authorityOf(secret)}\n`);
    const pebble = {
      listenAddress: `${PEBBLE}:14000`,
      managementListenAddress: `${PEBBLE}:15000`,
      certificate: workspace.write("pebble/cert.pem", cert),
      privateKey: workspace.write("pebble/key.pem", key),
      httpPort: 80,
      tlsPort: 443,
      certificateValidityPeriod,
    };
    const config = workspace.write("pebble/config.json", JSON.stringify({ pebble }));
    // Every order needs a challenge, and nothing is left to chance.
    const env = { PEBBLE_VA_NOSLEEP: "1", PEBBLE_WFE_NONCEREJECT: "0", PEBBLE_AUTHZREUSE: "0" };
    this.pebble = workspace.start("pebble", ["-config", config, "-dnsserver", `${KNOT}:53`], env);
    const root = (): Promise<string> =>
      succeeding(workspace.run("curl", ["-sSf", "--cacert", this.roots, `https://${PEBBLE}:15000/roots/0`]));
    await until("Pebble answers", WITHIN_MS, root);
    appendFileSync(this.roots, await root());
    this.#env = {
      MPREG_ACME_DIRECTORY: `https://${PEBBLE}:14000/dir`,
      MPREG_ACME_ROOT: this.roots,
      NODE_EXTRA_CA_CERTS: this.roots,
      CURL_CA_BUNDLE: this.roots,
    };
  }
}

function resolverAt(address: string): Resolver {
  const resolver = new Resolver({ timeout: 2_000 });
  resolver.setServers([address]);
  return resolver;
}
