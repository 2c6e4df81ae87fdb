/** Caddy in front of a node, configured as docs/operation/OWN-MACHINES.md says. For `.localhost`, Caddy issues certificates itself. */
import { createHash, X509Certificate } from "node:crypto";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { createServer } from "node:http";
import { createConnection } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { connect } from "node:tls";
import { chromium } from "playwright-core";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { authorityOf, certificateFor } from "../../addons/servers/mesh/authority.ts";
import { SOCKETS, servingConfig } from "../../addons/servers/node/caddy/config.ts";
import { SiteServer } from "../../addons/servers/node/site/site-server.ts";
import type { Incoming } from "../../infra/base/http/incoming.ts";
import { HttpServer } from "../../infra/base/http/server.ts";
import { listen } from "../../infra/base/runtime/listen.ts";
import type { SiteEnv } from "../../workers/site/env.ts";
import { executable } from "../console/browser.ts";
import { until } from "../planet/local-planet.ts";
import { type Copy, type Echo, SHOP, sitesFile, startCopy } from "../planet/visitors.ts";
import { documented } from "./documented.ts";
import { describeWith, freePort, Sandbox } from "./programs.ts";

const PAGE = "../../sites/OWN-SITES.md";
const AUTHORITY = "caddy/pki/authorities/local/root.crt";
const WITHIN_MS = 60_000;

describeWith(["caddy", "curl"], "a site behind Caddy", () => {
  const sandbox = new Sandbox();
  let copy: Copy;
  let port: number;
  let caddy: ReturnType<Sandbox["start"]>;

  /** Verifies the certificate with Caddy's own authority. */
  async function curl(...flags: readonly string[]): Promise<Echo & { readonly version: string }> {
    const authority = join(sandbox.folder, AUTHORITY);
    const { stdout, stderr } = await sandbox.run("curl", [
      ...["--silent", "--show-error", "--fail", "--cacert", authority, "--write-out", "\n%{http_version}"],
      ...["--resolve", `${SHOP}:${port}:127.0.0.1`, ...flags, `https://${SHOP}:${port}/cart`],
    ]);
    if (stderr) throw new Error(stderr);
    const [echo = "", version] = stdout.split("\n");
    return { ...JSON.parse(echo), version };
  }

  beforeAll(async () => {
    copy = await startCopy("Dublin");
    port = await freePort();
    const api = await freePort();
    const sites = await freePort();
    const node = `
node: { id: hub-1, region: eu-west, hub_tier: global, coordinates: { latitude: 53.35, longitude: -6.26 } }
profile: responsive
monitoring: { metrics_enabled: false }
${documented(PAGE, "yaml", { "8000": String(sites) })}`;
    const onThisMachine = `{
      admin off
      skip_install_trust
      auto_https disable_redirects
      default_bind 127.0.0.1
      storage file_system caddy
    }\n`;
    const site = documented(PAGE, "caddyfile", { "www.shop.example": `${SHOP}:${port}`, ":8000": `:${sites}` });
    caddy = sandbox.start("caddy", ["run", "--config", sandbox.write("Caddyfile", onThisMachine + site)]);
    await until("Caddy has its authority", WITHIN_MS, async () => existsSync(join(sandbox.folder, AUTHORITY)));
    sandbox.start("mpreg", ["start-node", "--config", sandbox.write("node.yaml", node), "--listen-port", String(api)], {
      NODE_EXTRA_CA_CERTS: join(sandbox.folder, AUTHORITY),
    });
    const file = JSON.parse(sitesFile({ Dublin: copy }));
    file.sites[0].outside_check = `https://${SHOP}:${port}`;
    const apply = ["apply", sandbox.write("sites.yaml", JSON.stringify(file))];
    await until("the site is applied", WITHIN_MS, async () => (await sandbox.run("mpreg", apply)).code === 0);
    await until("the site answers", WITHIN_MS, curl);
  }, 4 * WITHIN_MS);

  afterAll(() => copy.kill());

  test.each(["1.1", "2"])(
    "over HTTP/%s, the application sees the visitor's real address and scheme",
    async (version) => {
      const forged = ["--header", "x-forwarded-for: 203.0.113.7", "--header", "x-forwarded-proto: http"];
      const seen = await curl(`--http${version}`, "--interface", "127.0.0.9", "--data", "a cart", ...forged);
      expect(seen).toMatchObject({ version, path: "/cart", body: "a cart" });
      expect(seen.headers).toMatchObject({
        "x-forwarded-for": "127.0.0.9",
        "x-forwarded-host": `${SHOP}:${port}`,
        "x-forwarded-proto": "https",
      });
      expect(seen.headers).not.toHaveProperty("accept-encoding");
    },
  );

  test("a browser loads the site over HTTP/3", async () => {
    const args = [
      `--origin-to-force-quic-on=${SHOP}:${port}`,
      `--ignore-certificate-errors-spki-list=${await keyDigestAt(port)}`,
      // No other name resolves, so the browser cannot leave the machine.
      `--host-resolver-rules=MAP ${SHOP} 127.0.0.1, MAP * ~NOTFOUND`,
      "--no-proxy-server",
    ];
    const browser = await chromium.launch({ executablePath: executable(), args });
    try {
      const page = await browser.newPage();
      const response = await page.goto(`https://${SHOP}:${port}/`);
      expect(await response?.json()).toMatchObject({ headers: { "x-forwarded-proto": "https" } });
      expect(await page.evaluate('performance.getEntriesByType("navigation")[0].nextHopProtocol')).toBe("h3");
    } finally {
      await browser.close();
    }
  });

  test(
    "the check from outside shows the site as down once Caddy has stopped, and a person can end its incident",
    async () => {
      const json = async (...words: string[]) => JSON.parse((await sandbox.run("mpreg", [...words, "--json"])).stdout);
      const site = async () => (await json("sites")).sites[0];
      const poll = { timeout: WITHIN_MS, interval: 1_000 };
      await expect.poll(site, poll).toMatchObject({ state: "up", outside: [{ address: "127.0.0.1", state: "up" }] });
      await caddy.stop();
      // A slow start can leave an incident that has ended, and a busy machine can open one of another kind.
      const ofSite = async () =>
        (await json("incidents", "--open")).incidents.filter(({ kind }: { kind: string }) => kind === "site");
      await expect.poll(ofSite, poll).toMatchObject([{ severity: "critical" }]);
      await expect
        .poll(async () => (await sandbox.run("mpreg", ["sites"])).stdout, poll)
        .toMatch(/127\.0\.0\.1 +down +eu-west/);
      const { id } = await until("the incident is listed", WITHIN_MS, async () => (await ofSite())[0]);
      expect(await json("incidents", id, "--end")).toMatchObject({ state: "ended" });
      expect(await site()).toMatchObject({ state: "down" });
    },
    5 * WITHIN_MS,
  );

  test("the supervisor's marker of a nearly full disk opens an incident", async () => {
    sandbox.write(".mpreg/node-state/hub-1/disk/low", "");
    const listed = async () => (await sandbox.run("mpreg", ["incidents", "--open"])).stdout;
    await expect
      .poll(listed, { timeout: WITHIN_MS, interval: 1_000 })
      .toContain("The disk of hub hub-1 is nearly full");
  });
});

for (const program of ["caddy", "current-caddy"])
  describeWith([program], `uploads through a node's own ${program}`, () => {
    const sandbox = new Sandbox();
    const sites = new SiteServer({} as SiteEnv, { isPublicOnly: true, gateway: undefined }, []);
    const seen: Incoming[] = [];
    const server = new HttpServer((incoming) => {
      seen.push(incoming);
      // This host is refused without a catalog.
      incoming.headers.set("Host", "no host");
      return incoming.target === "/read" ? incoming.body?.discard() : sites.serve(incoming, "caddy");
    });
    let port: number;

    beforeAll(async () => {
      port = await freePort();
      await server.listen({ path: join(sandbox.folder, SOCKETS.sites) });
      const { stdout: version } = await sandbox.run(program, ["version"]);
      const ports = { httpPort: port, httpsPort: await freePort(), trustedProxies: [] };
      const config = JSON.parse(JSON.stringify(servingConfig(ports, "http://127.0.0.1", version)));
      config.apps = {
        http: { servers: { http: { ...config.apps.http.servers.http, listen: [`127.0.0.1:${port}`] } } },
      };
      sandbox.start(program, ["run", "--config", sandbox.write("caddy.json", JSON.stringify(config))]);
      await until("Caddy answers", WITHIN_MS, () => fetch(`http://127.0.0.1:${port}`));
    }, WITHIN_MS);

    afterAll(() => server.close(0));

    async function begin(path: string, framing: string) {
      seen.length = 0;
      const socket = createConnection(port, "127.0.0.1");
      onTestFinished(() => void socket.destroy());
      socket.write(`POST ${path} HTTP/1.1\r\nHost: ${SHOP}\r\n${framing}\r\n\r\n1\r\nx\r\n`);
      await until("the upload has begun", WITHIN_MS, async () => Boolean(seen[0]?.body?.bytes));
      return socket;
    }

    test.each([
      ["/read", "Content-Length: 100"],
      ["/read", "Content-Length: 5000000"],
      ["/read", "Transfer-Encoding: chunked"],
      ["/refuse", "Content-Length: 100"],
    ])("a stalled upload to %s with %s loses its connection", async (path, framing) => {
      // Caddy 2.6 closes the connection in a race, which it rarely loses.
      const sockets = [];
      for (let n = 0; n < (program === "caddy" ? 3 : 1); n++) sockets.push(await begin(path, framing));
      server.sweep(61_000);
      expect(await Promise.any(sockets.map((socket) => text(socket)))).toMatch(/^HTTP.1.1 408/);
    });

    test.each(["Content-Length: 5000000", "Transfer-Encoding: chunked"])(
      "a refusal does not wait for a stalled upload with %s",
      async (framing) => expect(String(await once(await begin("/refuse", framing), "data"))).toMatch(/^HTTP.1.1 400/),
    );

    test("a slow upload gets its response", async () => {
      const socket = await begin("/refuse", "Content-Length: 9");
      for (const bytes of [7, 8, 9]) {
        server.sweep(40_000);
        socket.write("x");
        await until("the byte has arrived", WITHIN_MS, async () => seen[0]?.body?.bytes === bytes);
      }
      expect(String(await once(socket, "data"))).toMatch(/^HTTP.1.1 400/);
    });
  });

describeWith(["current-caddy"], "a Caddy that gets `permission` instead of `ask`", () => {
  const sandbox = new Sandbox();

  test("serves the certificates that the keeper has, and no other name", async () => {
    const secret = "a secret of this test";
    const ca = await authorityOf(secret);
    const { cert, key } = await certificateFor(SHOP, secret);
    const keeper = createServer(({ url = "" }, response) => {
      const query = new URLSearchParams(url.split("?")[1]);
      response.writeHead((query.get("server_name") ?? query.get("domain")) === SHOP ? 200 : 404).end(cert + key);
    });
    onTestFinished(() => void keeper.close().closeAllConnections());
    const url = `http://127.0.0.1:${await listen(keeper, 0)}/certificates`;
    const ports = { httpPort: await freePort(), httpsPort: await freePort(), trustedProxies: [] };
    const configOf = (version: string) => JSON.parse(JSON.stringify(servingConfig(ports, url, version)));
    // The installed version has `permission`, but not the newer keys of servers. It does not start with a wrong module or key.
    const config = configOf("v2.11.2");
    config.apps.tls = configOf("v2.12.0").apps.tls;
    expect(Object.keys(config.apps.tls.automation.on_demand)).toEqual(["permission"]);
    config.apps.http.servers = {
      https: { ...config.apps.http.servers.https, listen: [`127.0.0.1:${ports.httpsPort}`] },
    };
    sandbox.start("current-caddy", ["run", "--config", sandbox.write("caddy.json", JSON.stringify(config))]);
    const greet = (servername: string): Promise<unknown> => {
      const socket = connect({ host: "127.0.0.1", port: ports.httpsPort, servername, ca });
      return once(socket, "secureConnect").finally(() => socket.destroy());
    };
    await until("Caddy serves the certificate", WITHIN_MS, () => greet(SHOP));
    await expect(greet("other.localhost")).rejects.toThrow(/alert/);
  });
});

/** The form in which Chromium is told to accept one certificate. */
async function keyDigestAt(port: number): Promise<string> {
  const socket = connect({ host: "127.0.0.1", port, servername: SHOP, rejectUnauthorized: false });
  await once(socket, "secureConnect");
  const { publicKey } = new X509Certificate(socket.getPeerCertificate().raw);
  socket.destroy();
  return createHash("sha256")
    .update(publicKey.export({ type: "spki", format: "der" }))
    .digest("base64");
}
