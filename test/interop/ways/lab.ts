/** Puts each application behind nginx, a node and a planet's site Worker, with one host name for each way. */
import { randomBytes } from "node:crypto";
import { userInfo } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, vi } from "vitest";
import { Tunnel } from "../../../addons/tunnels/agent/tunnel.ts";
import { tunnelUrl } from "../../../hub-core/base/network/endpoint-address.ts";
import { startFederation, type TestFederation } from "../../../infra/local/testing/index.ts";
import { CertificateAuthority } from "../../hubs/certificates.ts";
import type { Workspace } from "../workspace.ts";

/** The order of the columns in FIRST-SITE.md. A way by `https` leads to nginx, which needs the site's SNI and `Host`. */
export const WAYS = ["nginx", "node-address", "node-https", "node-tunnel", "worker-https", "worker-tunnel"] as const;
export type Way = (typeof WAYS)[number] | "worker-address";

export const DOMAIN = "shop.localhost";
export const EVENTUALLY = { timeout: 120_000, interval: 250 };
/** A site process that finds no cluster asks for a new catalog only if its own is older than this. */
const CATALOG_IS_RECENT_MS = 2_000;

// The ports are free, because the test has a network namespace of its own.
const PORTS = { edge: 7000, tunnels: 7001, sites: 7002, nginx: 7003, grpc: 7004, tls: 7005, first: 7010 };
const PLACE = "coordinates: { latitude: 53.35, longitude: -6.26 }";
const NODE = `
node: { id: hub-1, region: eu-west, hub_tier: global, ${PLACE} }
profile: responsive
network: { listen_host: 127.0.0.1, listen_port: ${PORTS.edge}, tunnel_port: ${PORTS.tunnels}, site_port: ${PORTS.sites}, site_processes: 1 }
monitoring: { metrics_enabled: false }
proxy: { private_endpoints: true }
`;
const PLANET = `
federation: { name: ways, profile: responsive }
regions: [{ id: eu-west, ${PLACE} }]
hubs:
  - { id: global-hub, region: eu-west, hub_tier: global }
  - { id: regional-eu, region: eu-west, hub_tier: regional, parent_hub: global-hub }
`;

interface Served {
  readonly id: string;
  readonly isGrpc?: boolean;
}

export class Lab {
  readonly workspace: Workspace;
  readonly #served: readonly Served[];
  readonly #access = new Map<string, { readonly url: string; readonly token: string }>();
  readonly #tunnels: Tunnel[] = [];
  #planet: TestFederation | undefined;

  constructor(workspace: Workspace, served: readonly Served[]) {
    this.workspace = workspace;
    this.#served = served;
  }

  /** The port at which the application must listen. The next one is also free. */
  portOf(served: Served): number {
    return PORTS.first + 2 * this.#served.indexOf(served);
  }

  siteOf({ id, isGrpc }: Served, way: Way): URL {
    const control = isGrpc ? PORTS.grpc : PORTS.nginx;
    const site = new URL(
      way.startsWith("worker") ? `${this.#planet?.url}` : `http://host:${way === "nginx" ? control : PORTS.sites}`,
    );
    site.hostname = `${id}-${way}.${DOMAIN}`;
    return site;
  }

  async start(): Promise<void> {
    const { workspace } = this;
    const authority = await CertificateAuthority.create(workspace.folder);
    await authority.issue("origin", { hosts: [`*.${DOMAIN}`] });
    const hosts = this.#served.flatMap(({ id }) => WAYS.map((way) => `${id}-${way}.${DOMAIN}`));
    workspace.write("hosts", ["localhost", ...hosts].map((host) => `127.0.0.1 ${host}\n`).join(""));
    this.startNginx("control", this.#control());
    const env = { JWT_SECRET_KEY: randomBytes(32).toHex() };
    workspace.start("mpreg", ["start-node", "--config", workspace.write("node.yaml", NODE)], env);
    vi.stubEnv("NODE_EXTRA_CA_CERTS", authority.file);
    const token = workspace.run("mpreg", ["token", "--role", "admin", "--config", "node.yaml"], env);
    this.#planet = await startFederation({ topology: workspace.write("planet.yaml", PLANET) });
    this.#access.set("worker", this.#planet);
    this.#access.set("node", { url: `http://127.0.0.1:${PORTS.edge}`, token: (await token).stdout.trim() });
    await Promise.all(
      Array.from(this.#access, ([runtime, { url, token }]) => {
        const apply = ["apply", workspace.write(`${runtime}-sites.yaml`, this.#sitesFile(runtime))];
        return vi.waitFor(async () => {
          const { code, stdout, stderr } = await workspace.run("mpreg", apply, { MPREG_URL: url, MPREG_TOKEN: token });
          expect(code, stdout + stderr).toBe(0);
        }, EVENTUALLY);
      }),
    );
  }

  /** The agent's end runs in this process, so an error that would end an agent fails the run. */
  async openTunnels(served: Served): Promise<void> {
    for (const [runtime, { url, token }] of this.#access) {
      const name = `${served.id}-${runtime}-tunnel`;
      const { signal: stop } = new AbortController();
      const tunnel = new Tunnel(
        { edges: [url], token: async () => token, coordinates: null, namespace: null, log: () => undefined, stop },
        { clusterId: name, namespace: null, endpoints: [`http://127.0.0.1:${this.portOf(served)}`] },
      );
      this.#tunnels.push(tunnel);
      tunnel.open();
      await tunnel.opened(AbortSignal.timeout(EVENTUALLY.timeout));
      const answer = await fetch(`${url}/api/clusters`, {
        method: "POST",
        headers: { authorization: `Bearer ${token}`, "content-type": "application/json" },
        body: JSON.stringify({ cluster_id: name, endpoints: [{ url: tunnelUrl(0) }], services: [{ name }] }),
      });
      expect(answer.status, await answer.text()).toBeLessThan(300);
    }
    // Polling would reach only one of the planet's site processes.
    await sleep(CATALOG_IS_RECENT_MS);
  }

  get openStreams(): number {
    return this.#tunnels.reduce((sum, { inFlight }) => sum + inFlight, 0);
  }

  async closeTunnels(): Promise<void> {
    await Promise.all(this.#tunnels.splice(0).map((tunnel) => tunnel.close(0)));
  }

  async stop(): Promise<void> {
    await this.#planet?.stop();
  }

  /** Runs a program for which the sites' names resolve, and returns its output. Throws if it fails. */
  async run(...command: readonly string[]): Promise<string> {
    const withHosts = ["--mount", "sh", "-c", 'mount --bind hosts /etc/hosts && exec "$@"', "sh"];
    const { code, stdout, stderr } = await this.workspace.run("unshare", [...withHosts, ...command]);
    if (code !== 0) throw new Error(`${command[0]} ended with ${code}: ${(stdout + stderr).slice(-2_000)}`);
    return stdout.trim();
  }

  startNginx(name: string, servers: string): void {
    const kinds = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"];
    const config = `daemon off; master_process off; user ${userInfo().username}; pid ${name}.pid; error_log stderr; events {}
      http { access_log off; ${kinds.map((kind) => `${kind}_temp_path ${name}-${kind};`).join(" ")} ${servers} }`;
    this.workspace.start("nginx", ["-p", this.workspace.folder, "-c", this.workspace.write(`${name}.conf`, config)]);
  }

  #control(): string {
    const servers = this.#served.map(
      (served) => `server {
        listen 127.0.0.1:${served.isGrpc ? `${PORTS.grpc} http2` : PORTS.nginx}; listen 127.0.0.1:${PORTS.tls} ssl;
        server_name ~^${served.id}-;
        location / { ${served.isGrpc ? "grpc_pass " : "proxy_pass http://"}127.0.0.1:${this.portOf(served)}; }
      }`,
    );
    return `ssl_certificate origin.crt; ssl_certificate_key origin.key; client_max_body_size 0;
      map $http_upgrade $hop { default upgrade; "" close; }
      proxy_http_version 1.1; proxy_set_header Host $http_host;
      proxy_set_header Upgrade $http_upgrade; proxy_set_header Connection $hop;
      server { listen 127.0.0.1:${PORTS.tls} ssl http2 default_server; ssl_reject_handshake on; return 421; }
      ${servers.join("\n")}`;
  }

  #sitesFile(runtime: string): string {
    const services = this.#served.flatMap((served) =>
      Object.entries({
        address: [`http://127.0.0.1:${this.portOf(served)}`],
        https: [`https://localhost:${PORTS.tls}`],
        tunnel: [],
      }).map(([kind, urls]) => {
        const name = `${served.id}-${runtime}-${kind}`;
        const clusters = urls.map((url) => ({ id: name, place: "Dublin", endpoints: [url] }));
        return { name, host_header: "site", clusters, ...(kind === "https" && { ca_file: "authority.crt" }) };
      }),
    );
    const sites = services.map(({ name }) => ({ hosts: [`${name}.${DOMAIN}`], service: name }));
    return JSON.stringify({ sites, services });
  }
}
