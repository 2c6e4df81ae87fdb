/** Two copies of Gitea on machines that refuse every incoming connection, behind a node with TLS. */
import { createHash, randomBytes } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { ROOT } from "../../infra/base/layout.ts";
import { startBrowser } from "../console/browser.ts";
import { CertificateAuthority } from "../hubs/certificates.ts";
import { pageOf } from "../planet/visitors.ts";
import { ACCOUNT, Gitea } from "./gitea.ts";
import { PrivateMachine } from "./private-machine.ts";
import { describeInPrivateNetwork } from "./private-network.ts";
import { type Running, Sandbox } from "./programs.ts";

const COPIES = ["one", "two"] as const;
const EVENTUALLY = { timeout: 90_000, interval: 200 };
const MEGABYTE = 1_000_000;
// The ports are free, because the test has a network namespace of its own.
const EDGE = "https://10.244.0.1:8443";
const HOST = "gitea.localhost:8081";
const SITE = `http://${HOST}`;

const NODE = `
node: { id: hub-1, region: eu-west, hub_tier: global, coordinates: { latitude: 53.35, longitude: -6.26 } }
profile: responsive
network: { listen_host: 10.244.0.1, listen_port: 8443, tunnel_port: 8444, site_port: 8081, site_processes: 1 }
security: { tls_enabled: true, cert_file: node.crt, key_file: node.key, ca_file: authority.crt }
`;

const SITES = `
sites: [{ hosts: [gitea.localhost], service: gitea }]
services: [{ name: gitea, affinity: cookie }]
`;

const clusterFile = (copy: string): string => `
cluster: { id: gitea-${copy}, place: Dublin, endpoints: ["http://127.0.0.1:3000"], tunnel: true }
services: [{ name: gitea, health: /api/healthz }]
edges: ["${EDGE}"]
`;

const sha256 = (bytes: Uint8Array): string => createHash("sha256").update(bytes).digest("hex");
const healthOf = ({ address }: PrivateMachine) =>
  ["curl", "--silent", "--fail", `http://${address}:3000/api/healthz`] as const;
const copyIn = (html: string): string => / on (\w+)\s*<\/title>/.exec(html)?.[1] ?? html;

describeInPrivateNetwork(["gitea", "git", "curl", "nft", "nsenter"], "Gitea behind tunnels", () => {
  const sandbox = new Sandbox();
  const machines = new Map<string, PrivateMachine>();
  const env: Record<string, string> = { JWT_SECRET_KEY: randomBytes(32).toHex() };
  let node: Running;
  let browser: Browser;
  let page: Page;

  beforeAll(async () => {
    const authority = await CertificateAuthority.create(sandbox.folder);
    await authority.issue("node", { hosts: ["10.244.0.1"] });
    node = sandbox.start("mpreg", ["start-node", "--config", sandbox.write("node.yaml", NODE)], env);
    const gitea = new Gitea(sandbox, SITE);
    [browser] = await Promise.all([startBrowser(), gitea.install()]);
    const token = await succeeds("mpreg", "token", "--role", "operator", "--config", "node.yaml");
    const access = { MPREG_TOKEN: token, NODE_EXTRA_CA_CERTS: authority.file };
    Object.assign(env, access, { MPREG_URL: EDGE });
    for (const [i, copy] of COPIES.entries()) {
      const machine = await PrivateMachine.start(sandbox, i + 1);
      machines.set(copy, machine);
      gitea.start(copy, 3000, machine);
      await vi.waitFor(() => succeeds(...machine.command(...healthOf(machine))), EVENTUALLY);
      const agent = [
        join(ROOT, "infra/cli/agent-main.ts"),
        "--config",
        sandbox.write(`${copy}.yaml`, clusterFile(copy)),
      ];
      const [program, ...args] = machine.command(process.execPath, ...agent);
      sandbox.start(program, args, access);
    }
    await vi.waitFor(() => succeeds("mpreg", "apply", sandbox.write("sites.yaml", SITES)), EVENTUALLY);
    page = await browser.newPage();
    page.setDefaultTimeout(EVENTUALLY.timeout);
  });

  afterAll(() => browser?.close());

  async function succeeds(program: string, ...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await sandbox.run(program, args, env);
    if (code !== 0) throw new Error(`${program} ended with ${code}: ${stdout}${stderr}`);
    return stdout.trim();
  }

  const git = (...args: string[]): Promise<string> =>
    succeeds("git", "-c", "user.name=Ada", "-c", "user.email=ada@example.com", ...args);
  const remote = `http://${ACCOUNT.name}:${encodeURIComponent(ACCOUNT.password)}@${HOST}/ada/shop.git`;

  /** The copies that answer at least `least` of 20 new visitors. Throws if one of them gets no page. */
  async function answering(least = 1): Promise<string[]> {
    const visits = Array.from({ length: 20 }, (_, i) =>
      pageOf("http://127.0.0.1:8081", { host: HOST, headers: { "user-agent": `Browser/${i}` } }),
    );
    const copies = Map.groupBy(await Promise.all(visits), copyIn);
    return [...copies].flatMap(([copy, pages]) => (pages.length >= least ? [copy] : [])).sort();
  }

  test("visitors reach both copies, although their machines refuse every connection", async () => {
    await expect.poll(() => answering(), EVENTUALLY).toEqual(COPIES);
    for (const machine of machines.values()) {
      expect(await succeeds(...machine.command(...healthOf(machine)))).toContain("pass");
      await expect(succeeds(...healthOf(machine))).rejects.toThrow("curl ended with 7");
    }
  });

  test("a visitor signs in and uploads a file, which arrives with git clone", async () => {
    await page.goto(`${SITE}/repo/create`);
    await page.getByLabel("Username or Email Address").fill(ACCOUNT.name);
    await page.getByLabel("Password").fill(ACCOUNT.password);
    await page.getByRole("button", { name: "Sign In", exact: true }).click();
    await page.getByLabel("Repository Name").fill("shop");
    await page.getByText("Initialize Repository").click();
    await page.getByRole("button", { name: "Create Repository" }).click();
    await page.waitForURL("**/ada/shop");
    await page.goto(`${SITE}/ada/shop/_upload/main/`);
    const buffer = randomBytes(2 * MEGABYTE);
    await page.locator(".dz-hidden-input").setInputFiles({ name: "photo.bin", mimeType: "text/plain", buffer });
    await page.locator(".dz-success").waitFor();
    await page.getByRole("button", { name: "Commit Changes" }).click();
    await page.waitForURL("**/ada/shop/src/branch/main**");
    await git("clone", remote, "clone");
    expect(sha256(readFileSync(join(sandbox.folder, "clone/photo.bin")))).toBe(sha256(buffer));
  });

  test("when the visitor's machine silently loses its network, the other answers until it returns", async () => {
    const lost = copyIn(await page.content());
    const other = COPIES.filter((copy) => copy !== lost);
    await machines.get(lost)?.cut();
    const [response, copies] = await Promise.all([page.goto(`${SITE}/ada/shop`), answering()]);
    expect([response?.status(), [copyIn(await page.content())], copies]).toEqual([200, other, other]);
    await git("-C", "clone", "commit", "--allow-empty", "--message", "Work on during the outage");
    await git("-C", "clone", "push");

    await machines.get(lost)?.reconnect();
    // A copy that is still suspect gets a single visitor now and then.
    await expect.poll(() => answering(3), EVENTUALLY).toEqual(COPIES);
  });

  test("the tunnels stay open while the hub's process hangs, and when it is killed", async () => {
    const config = join(sandbox.folder, ".mpreg/node-state/hub-1/workerd.capnp");
    const children = readdirSync(`/proc/${node.pid}/task`).flatMap(
      (task) => readFileSync(`/proc/${node.pid}/task/${task}/children`, "utf8").match(/\d+/g) ?? [],
    );
    const hub = Number(children.find((pid) => readFileSync(`/proc/${pid}/cmdline`, "utf8").includes(config)));
    for (const signal of ["SIGSTOP", "SIGKILL"]) {
      process.kill(hub, signal);
      expect(await answering()).toEqual(COPIES);
    }
  });
});
