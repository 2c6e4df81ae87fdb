/** Real DNS clients against the agent, with the configurations of docs/guides/integrations. */
import { once } from "node:events";
import { createServer, type Server } from "node:http";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { startFederation, type TestFederation } from "../../infra/local/testing/index.ts";
import { documented } from "./documented.ts";
import { describeInPrivateNetwork } from "./private-network.ts";
import { describeWith, freePort, type Running, Sandbox } from "./programs.ts";

const TOPOLOGY = `
federation: { name: dns, profile: responsive }
regions:
  - { id: us-east, coordinates: { latitude: 39.04, longitude: -77.49 } }
  - { id: eu-west, coordinates: { latitude: 53.35, longitude: -6.26 } }
hubs:
  - { id: global, region: us-east, hub_tier: global }
  - { id: us, region: us-east, hub_tier: regional, parent_hub: global }
  - { id: eu, region: eu-west, hub_tier: regional, parent_hub: global }
`;
const NEAR = "127.0.0.2";
const FAR = "127.0.0.3";
const EVENTUALLY = { timeout: 60_000, interval: 100 };

describeWith(["dig"], "DNS", () => {
  const sandbox = new Sandbox();
  const servers: Server[] = [];
  let federation: TestFederation;
  let agent: Running;
  let dnsPort: number;

  beforeAll(async () => {
    federation = await startFederation({ topology: sandbox.write("federation.yaml", TOPOLOGY) });
    dnsPort = await freePort();
    const edges = [federation.regions["eu-west"], federation.regions["us-east"]].join();
    agent = sandbox.start("mpreg", ["agent", "--dns", `${dnsPort}`, "--place", "London", "--edges", edges]);
    await vi.waitUntil(() => agent.output().includes("answering DNS"), EVENTUALLY);
  });

  afterAll(async () => {
    for (const server of servers) server.close().closeAllConnections();
    await federation?.stop();
  });

  const digAt = async (port: number, ...args: string[]): Promise<string> =>
    (await sandbox.run("dig", ["@127.0.0.1", "-p", `${port}`, ...args])).stdout.trim();
  const dig = (...args: string[]): Promise<string> => digAt(dnsPort, ...args);
  const firstWord = (text: string): string | undefined => text.split(/\s/)[0];
  const page = async (port: number): Promise<string> => (await fetch(`http://127.0.0.1:${port}/`)).text();

  async function register(id: string, service: string, urls: readonly string[]): Promise<void> {
    const endpoints = urls.map((url) => ({ url }));
    const response = await fetch(`${federation.regions["us-east"]}/api/clusters`, {
      method: "POST",
      headers: { authorization: `Bearer ${federation.token}`, "content-type": "application/json" },
      body: JSON.stringify({ cluster_id: id, endpoints, services: [{ name: service }] }),
    });
    expect(response.status).toBe(201);
  }

  async function serve(host: string, port: number): Promise<Server> {
    const server = createServer((_, response) => response.end(host)).listen(port, host);
    servers.push(server);
    await once(server, "listening");
    return server;
  }

  /** Kills the near cluster with its agent. `reached` returns the address that the client uses. */
  async function followsFailover(service: string, port: number, reached: () => Promise<unknown>): Promise<string> {
    await serve(FAR, port);
    await register(`${service}-far`, service, [`http://${FAR}:${port}`]);
    const near = await serve(NEAR, port);
    const cluster = { id: `${service}-near`, place: "Dublin", endpoints: [`http://${NEAR}:${port}`] };
    const file = {
      cluster,
      services: [{ name: service }],
      edges: [federation.regions["eu-west"]],
      token: federation.token,
    };
    const itsAgent = sandbox.start("mpreg", ["agent", "--config", sandbox.write("cluster.yaml", JSON.stringify(file))]);
    await expect.poll(() => dig("+short", `${service}.service.mpreg`), EVENTUALLY).toBe(`${NEAR}\n${FAR}`);
    await expect
      .poll(async () => [await reached(), await reached(), await reached()], EVENTUALLY)
      .toEqual([NEAR, NEAR, NEAR]);
    const killedAt = performance.now();
    near.close().closeAllConnections();
    await itsAgent.stop();
    await expect.poll(reached, EVENTUALLY).toBe(FAR);
    return `followed after ${Math.round(performance.now() - killedAt)} ms`;
  }

  test("dig follows a failover", async ({ annotate }) => {
    const reached = async () => firstWord(await dig("+short", "dig.service.consul"));
    await annotate(await followsFailover("dig", await freePort(), reached));
  });

  test("the targets of SRV records resolve", async () => {
    await register("db", "db", ["tcp://127.0.0.9:5432", "tls://[::1]:5433", "grpc://localhost:5434"]);
    await expect.poll(() => dig("+short", "db.service.mpreg", "SRV"), EVENTUALLY).toContain("5432");
    const records = (await dig("+short", "+tcp", "_db._tcp.service.us-east.consul", "SRV")).split("\n");
    const targets = Object.fromEntries(records.map((record) => record.split(" ").slice(2)));
    expect(await dig("+short", targets[5432])).toBe("127.0.0.9");
    expect(await dig("+short", targets[5433], "AAAA")).toBe("::1");
    expect(await dig("+short", targets[5434])).toBe("127.0.0.1");
    expect(await dig("+short", "db.service.mpreg", "TXT")).toContain(
      '"cluster=db" "region=us-east" "url=tcp://127.0.0.9:5432"',
    );
  });

  test("a long answer is truncated without EDNS, and dig gets all of it over TCP", async () => {
    await register(
      "wide",
      "wide",
      Array.from({ length: 16 }, (_, index) => `tcp://127.0.1.${index}:80`),
    );
    const question = ["wide.service.mpreg", "SRV"];
    await expect.poll(() => dig("+ignore", ...question), EVENTUALLY).toContain("flags: qr aa rd; QUERY: 1, ANSWER: 16");
    expect(await dig("+noedns", "+ignore", ...question)).toContain("flags: qr aa tc rd;");
    expect(await dig("+noedns", ...question)).toMatch(
      /retrying in TCP mode.*ANSWER: 16, AUTHORITY: 0, ADDITIONAL: 16/s,
    );
    expect(await dig("+edns=1", "+noednsnegotiation", ...question)).toContain("status: BADVERS");
  });

  test("an edge on the real runtime answers DNS over HTTPS", async () => {
    const response = await fetch(`${federation.regions["us-east"]}/dns-query?name=db.service.mpreg&type=SRV`);
    expect(await response.text()).toContain("5432 7f000009.addr.mpreg.");
  });

  describeWith(["nginx"], "nginx", () => {
    test("follows a failover", async ({ annotate }) => {
      const front = await freePort();
      const back = await freePort();
      const server = documented("load-balancers.md", "nginx", {
        checkout: "nginx",
        ":8000": `:${front}`,
        ":8080": `:${back}`,
        ":8600": `:${dnsPort}`,
      });
      const folders = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((name) => `${name}_temp_path ${name};`);
      const config = `daemon off; master_process off; user root; pid nginx.pid; events {}
        http { access_log off; ${folders.join(" ")} ${server} }`;
      sandbox.start("nginx", ["-p", sandbox.folder, "-e", "stderr", "-c", sandbox.write("nginx.conf", config)]);
      await annotate(await followsFailover("nginx", back, () => page(front)));
    });
  });

  describeWith(["haproxy"], "HAProxy", () => {
    test("follows a failover", async ({ annotate }) => {
      const front = await freePort();
      const config = documented("load-balancers.md", "haproxy", {
        checkout: "haproxy",
        ":8000": `:${front}`,
        ":8600": `:${dnsPort}`,
      });
      sandbox.start("haproxy", ["-n", "100", "-f", sandbox.write("haproxy.cfg", config)]);
      await annotate(await followsFailover("haproxy", await freePort(), () => page(front)));
    });
  });

  function startCoreDns(host: string, port: number): void {
    const config = documented("dns.md", "corefile", {
      ":53": `:${port}`,
      ":8600": `:${dnsPort}`,
      "{": `{\nbind ${host}`,
    });
    sandbox.start("coredns", ["-conf", sandbox.write(`Corefile-${port}`, config)]);
  }

  describeWith(["coredns"], "CoreDNS", () => {
    test("follows a failover", async ({ annotate }) => {
      const port = await freePort();
      startCoreDns("127.0.0.1", port);
      const reached = async () => firstWord(await digAt(port, "+short", "coredns.service.mpreg"));
      await annotate(await followsFailover("coredns", await freePort(), reached));
    });
  });

  describeInPrivateNetwork(["coredns", "getent", "unshare"], "getaddrinfo", () => {
    test("follows a failover", async ({ annotate }) => {
      startCoreDns("10.244.0.53", 53);
      sandbox.write("etc/resolv.conf", "nameserver 10.244.0.53\n");
      sandbox.write("etc/nsswitch.conf", "hosts: dns\n");
      // Only this process sees the mount.
      const script = "mount --bind etc /etc && getent ahosts libc.nearest.mpreg";
      const reached = async () => firstWord((await sandbox.run("unshare", ["--mount", "sh", "-c", script])).stdout);
      await annotate(await followsFailover("libc", await freePort(), reached));
    });
  });

  test("the agent fails over to the next edge, and answers from its cache when none is left", async () => {
    await register("cached", "cached", ["tcp://127.0.0.7:1000"]);
    await federation.killRegion("eu-west");
    const address = (): Promise<string> => dig("+short", "cached.service.mpreg");
    await expect.poll(address, EVENTUALLY).toBe("127.0.0.7");
    await federation.stop();
    const logged = agent.output().length;
    await expect.poll(() => address().then(() => agent.output().slice(logged)), EVENTUALLY).toContain("from the cache");
    expect(await address()).toBe("127.0.0.7");
    expect(await dig("never-asked.service.mpreg")).toContain("status: SERVFAIL");
    expect((await agent.stop("SIGTERM")).code).toBe(0);
  });
});
