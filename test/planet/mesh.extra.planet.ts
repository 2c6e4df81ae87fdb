/** Three nodes with a mesh. The site has a single copy, behind `b`, so no failover can hide a fault. */
import { execFile } from "node:child_process";
import { mkdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { afterAll, afterEach, beforeAll, expect, test } from "vitest";
import { authorityOf } from "../../addons/servers/mesh/authority.ts";
import { type Keyring, rotateSecret } from "../../addons/servers/mesh/rotation.ts";
import { hubApi } from "../../addons/servers/node/hub-api.ts";
import { nodeEndpoint } from "../../hub-core/base/network/endpoint-address.ts";
import { freshKey } from "../../infra/base/runtime/secrets.ts";
import { issueToken } from "../../infra/base/runtime/tokens.ts";
import { freePort } from "../ports.ts";
import { until } from "./local-planet.ts";
import { COMMAND, type Node, NodeProcesses } from "./node-process.ts";
import { PATIENCE_MS } from "./questions.ts";
import { type Copy, firstFrame, SHOP, sitesFile, startCopy, visit } from "./visitors.ts";

const port = await freePort();
const FIRST_SECRET = freshKey();
const SECURITY = { issuer: "shop", audience: null, adminRoles: ["admin"], operatorRoles: [] };
const serverAt = (name: string, address: string) => ({
  name,
  address,
  port: port + 1,
  key: freshKey(),
  hub: `https://${address}:${port}`,
  sites: `http://${address}:${port + 2}`,
});
const servers = [serverAt("a", "127.0.0.2"), serverAt("b", "127.0.0.3"), serverAt("c", "127.0.0.4")] as const;
const [a, b, c] = servers;
type Server = typeof a;

let processes: NodeProcesses;
let copy: Copy;
let keyring: Keyring = { secrets: [FIRST_SECRET] };
const nodes = new Map<Server, Node>();

const applicationPort = (): number => Number(new URL(copy.url).port);
const tokenOf = (secret: string): Promise<string> =>
  issueToken(secret, SECURITY, { role: "admin", subject: "test", expiresInMs: 600_000 });

async function written(name: string, text: string): Promise<string> {
  await writeFile(join(processes.directory, name), text);
  return join(processes.directory, name);
}

async function start(server: Server): Promise<void> {
  const { name, address, key } = server;
  const tier = server === a ? "global" : "regional, parent_hub: a";
  const file = await written(
    `${name}.yaml`,
    `node: { id: ${name}, region: ${name}, hub_tier: ${tier}, coordinates: { latitude: 53, longitude: -6 } }
network: { listen_host: ${address}, listen_port: ${port}, site_host: ${address}, site_port: ${port + 2}, site_processes: 1, seeds: ["${a.hub}", "${b.hub}"] }
mesh: { port: ${server.port}, application_ports: [${applicationPort()}], server_key: "${key}" }
proxy: { private_endpoints: false }
monitoring: { metrics_enabled: false }
security: { authentication: { issuer: shop }, authorization: { admin_roles: [admin] } }`,
  );
  nodes.set(server, processes.start(name, ["--config", file], { JWT_SECRET_KEY: FIRST_SECRET }));
  nodes.get(server)?.process.stderr?.pipe(process.stderr);
}

async function stop(server: Server, signal: NodeJS.Signals): Promise<unknown> {
  nodes.get(server)?.process.kill(signal);
  return nodes.get(server)?.ended;
}

async function clustersAt({ hub }: Server, secret = keyring.secrets[0] as string, trusted = secret): Promise<string> {
  return JSON.stringify(await hubApi(() => tokenOf(secret), [await authorityOf(trusted)])(hub, "/api/clusters"));
}

/** Sends writes through `a` meanwhile. */
async function failuresDuring(work: () => Promise<unknown>): Promise<string[]> {
  const failures: string[] = [];
  let isDone = false;
  const visitors = ["/", "/", "/slow"].map(async (path) => {
    for (; !isDone; await sleep(25))
      await visit(a.sites, { method: "POST", path, body: "order" }).catch((error) => failures.push(String(error)));
  });
  await work().finally(() => {
    isDone = true;
  });
  await Promise.all(visitors);
  return failures;
}

beforeAll(async () => {
  [copy, processes] = await Promise.all([startCopy("Dublin"), NodeProcesses.open()]);
  await Promise.all(servers.map(start));
  const file = await written(
    "sites.yaml",
    sitesFile({ Dublin: { ...copy, url: nodeEndpoint(b.address, applicationPort()) } }),
  );
  const env = {
    PATH: process.env.PATH,
    MPREG_TOKEN: await tokenOf(FIRST_SECRET),
    NODE_EXTRA_CA_CERTS: await written("ca.pem", await authorityOf(FIRST_SECRET)),
  };
  for (const server of servers) await until("the hub answers", PATIENCE_MS, () => clustersAt(server));
  await until("the site is applied", PATIENCE_MS, () =>
    promisify(execFile)(process.execPath, [COMMAND, "apply", file, "--url", a.hub], { env }),
  );
});

afterEach(({ task }) => {
  if (task.result?.state === "fail")
    for (const { events } of nodes.values()) console.error(events.slice(-15).map((event) => JSON.stringify(event)));
});

afterAll(async () => {
  copy.kill();
  await processes.close();
});

test("visitors of every node and the check reach an application on loopback", async () => {
  for (const { sites } of servers) {
    expect(await until(sites, PATIENCE_MS, () => visit(sites))).toMatchObject({ headers: { host: SHOP } });
    expect(await firstFrame(sites)).toBe("Dublin");
  }
  await until("the copy is checked", PATIENCE_MS, async () => copy.asked.has("/health"));
});

test("an interrupted change of the secret, with a restart and a dead server, fails no request", async () => {
  const save = async (next: Keyring): Promise<void> => {
    keyring = next;
  };
  const interrupt = (line: string): void => {
    if (line === "a signs with the new secret") throw new Error("interrupted");
  };
  const failures = await failuresDuring(async () => {
    await stop(c, "SIGTERM");
    await expect(rotateSecret(keyring, { servers, save, progress: interrupt })).rejects.toThrow("interrupted");
    expect(await stop(b, "SIGTERM")).toBe(0);
    await start(b);
    await until("b is back", PATIENCE_MS, () => clustersAt(b, keyring.secrets[0], FIRST_SECRET));
    expect(await rotateSecret(keyring, { servers, save, progress: () => undefined })).toEqual(["c"]);
  });
  expect(failures).toEqual([]);
}, 240_000);

test("the dead server fetches the secret, and the first one opens nothing any more", async () => {
  await start(c);
  for (const server of servers) {
    await until("the new secret works", PATIENCE_MS, () => clustersAt(server));
    await until("the site is served", PATIENCE_MS, () => visit(server.sites));
    await expect(clustersAt(server, FIRST_SECRET, keyring.secrets[0])).rejects.toThrow("refuses this node's token");
    await expect(clustersAt(server, FIRST_SECRET)).rejects.toThrow("not issued by a known authority");
  }
});

test("the site works while no hub can start", async () => {
  await Promise.all(servers.map((server) => stop(server, "SIGTERM")));
  for (const server of [a, b]) {
    const config = join(processes.directory, server.name, "node-state", server.name, "workerd.capnp");
    await rm(config);
    await mkdir(config);
    await start(server);
  }
  await until("the site is served", PATIENCE_MS, () => visit(a.sites));
  for (const server of servers) await expect(clustersAt(server)).rejects.toThrow("cannot connect");
});
