/** Three servers whose hubs keep two hosts in Knot: the entrance of the nodes, and a site with `delivery: dns`. */
import { copyFileSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parse, stringify } from "yaml";
import { until } from "../planet/local-planet.ts";
import { INTERNET_PROGRAMS, Internet, type Machine } from "./internet.ts";
import type { Workspace } from "./workspace.ts";

export const DNS_LAB_PROGRAMS = [...INTERNET_PROGRAMS, "caddy"];
export const ENTRANCE = new URL("https://www.shop.example");
export const DIRECT = new URL("http://files.shop.example:3000");
/** The first server has the global hub, which writes the records. */
export const NAMES = ["london", "ashburn", "singapore"] as const;

const WITHIN_MS = 150_000;
const APPLICATION = `require("node:http").createServer((_, response) => response.end("hello")).listen(3000)`;

export class DnsLab {
  readonly net: Internet;

  /** Writes the sites file, but does not apply it. Both hosts lead to the first server. */
  static async start(workspace: Workspace, ttlSeconds: number): Promise<DnsLab> {
    const net = await Internet.start(workspace, { servers: NAMES.length, pebble: true });
    const lab = new DnsLab(net);
    const addresses = net.servers.map(({ address }) => address);
    const servers = addresses.flatMap((address, i) => ["--server", `${NAMES[i]}=${address}`]);
    await lab.mpreg("init", "--host", ENTRANCE.hostname, "--port", DIRECT.port, ...servers);
    const path = join(net.laptop.folder, "sites.yaml");
    const file = parse(readFileSync(path, "utf8"));
    const clusters = NAMES.map((place, i) => ({
      id: `files-${place}`,
      place,
      endpoints: [`http://${addresses[i]}:${DIRECT.port}`],
    }));
    file.sites.push({ hosts: [DIRECT.hostname], service: "files", delivery: "dns" });
    file.services.push({ name: "files", check: "/", clusters });
    writeFileSync(path, stringify({ ...file, dns: { ...net.dns, ttl: `${ttlSeconds}s` } }));
    for (const { hostname } of [ENTRANCE, DIRECT]) await net.setRecords(hostname, addresses.slice(0, 1));
    for (const [i, { folder }] of net.servers.entries())
      copyFileSync(join(net.laptop.folder, `${NAMES[i]}.join`), join(folder, "server.join"));
    await Promise.all(net.servers.map((server) => lab.boot(server)));
    await until("the hubs have a quorum", WITHIN_MS, () => lab.mpreg("apply", "--dry-run", "--take-over"));
    return lab;
  }

  private constructor(net: Internet) {
    this.net = net;
  }

  async boot(server: Machine): Promise<void> {
    server.start("node", ["--eval", APPLICATION]);
    const { output } = server.start("mpreg", ["join", "server.join"]);
    await until("the node is ready", WITHIN_MS, async () => output().includes('"event":"ready"'));
  }

  async mpreg(...words: readonly string[]): Promise<string> {
    const { code, stdout, stderr } = await this.net.laptop.run("mpreg", words);
    if (code !== 0) throw new Error(stdout + stderr);
    return stdout;
  }

  /** Waits until Knot names exactly these servers. Throws if it has named none meanwhile. */
  async publishes({ hostname }: URL, servers: readonly Machine[]): Promise<void> {
    const wanted = servers.map(({ address }) => address).join();
    const records = await until(`${hostname} has ${wanted}`, WITHIN_MS, async () => {
      const now = await this.net.records(hostname);
      return [wanted, ""].includes(now.join()) && now;
    });
    if (records.length === 0) throw new Error(`${hostname} had no address`);
  }

  /** True if the page arrives. */
  async curl({ href }: URL, withinSeconds: number): Promise<boolean> {
    return (
      (await this.net.laptop.run("curl", ["--silent", "--max-time", String(withinSeconds), href])).stdout === "hello"
    );
  }
}
