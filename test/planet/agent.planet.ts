/** Runs `mpreg agent` as a real process beside a service, and kills, stops and replaces it. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text as textOf } from "node:stream/consumers";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import type { Cluster } from "../../client/answers.ts";
import { clusterDetails } from "../../infra/cli/commands/catalog/cluster-text.ts";
import { everyoneAlive } from "../hubs/answers.ts";
import { call, type Planet, type Region, SOON, userToken } from "../hubs/region.ts";
import { crashAll, Service } from "../hubs/service.ts";
import { ALL_HUBS, startTwoRegions } from "../hubs/two-regions.ts";
import { Wire } from "../hubs/wire.ts";
import { until } from "./local-planet.ts";

const COMMAND = join(import.meta.dirname, "../../infra/bin/mpreg.js");
const PYTHON_EXAMPLE = join(import.meta.dirname, "../../examples/python/service.py");
const NOWHERE = "http://127.0.0.1:9";

let planet: Planet;
let us: Region;
let directory: string;
const agents: ChildProcess[] = [];

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "mpreg-agent-"));
  ({ planet, us } = await startTwoRegions());
  for (const region of planet.regions) await everyoneAlive(region, ALL_HUBS.length);
});

afterAll(async () => {
  for (const agent of agents) agent.kill("SIGKILL");
  crashAll();
  await planet?.stop();
  await rm(directory, { recursive: true, force: true });
});

interface Told {
  readonly event: string;
  readonly detail: string;
  readonly hub_id?: string;
}

/** A token like the one that docs/guides/AGENT.md recommends. */
const limitedToken = (claims = {}): Promise<string> =>
  userToken("operator", "agent", { namespaces: ["default"], ...claims });

class AgentProcess {
  readonly told: Told[] = [];
  readonly exited: Promise<number | null>;
  readonly #process: ChildProcess;

  /** The agent's first edge is unreachable on purpose. */
  constructor(file: string, env: Readonly<Record<string, string>>) {
    this.#process = spawn(process.execPath, [COMMAND, "agent", "--config", file, "--json"], {
      env: { ...process.env, ...env },
      stdio: ["ignore", "pipe", "inherit"],
    });
    agents.push(this.#process);
    this.exited = new Promise((resolve) => this.#process.once("close", resolve));
    let text = "";
    this.#process.stdout?.on("data", (chunk: Buffer) => {
      const lines = `${text}${chunk}`.split("\n");
      text = lines.pop() ?? "";
      this.told.push(...lines.map((line) => JSON.parse(line) as Told));
    });
  }

  static async beside(service: Service, id: string): Promise<AgentProcess> {
    const agent = await AgentProcess.start(service, id);
    await agent.says("registered");
    return agent;
  }

  static async start(service: Service, id: string, tokenFile?: string): Promise<AgentProcess> {
    const file = join(directory, `${id}.yaml`);
    await writeFile(
      file,
      `
cluster: { id: ${id}, place: New York, endpoints: ["${service.url}"] }
services: [{ name: ${id}, capacity: 10, health: "${service.url}/health" }]
edges: ["${NOWHERE}", "${us.wire.url}"]
${tokenFile === undefined ? `token: \${MPREG_TOKEN}` : `token_file: ${tokenFile}`}
agent: { interval: 0.2 }
`,
    );
    return new AgentProcess(file, tokenFile === undefined ? { MPREG_TOKEN: await limitedToken() } : {});
  }

  says(event: string): Promise<Told> {
    const said = async () => this.told.find((each) => each.event === event);
    return until(`the agent says ${event}`, SOON, said).catch((error: Error) => {
      throw new Error(`${error.message}. It said: ${this.told.map((each) => each.detail).join("; ")}`);
    });
  }

  kill(signal: NodeJS.Signals): void {
    this.#process.kill(signal);
  }
}

const routeTo = (service: string) => call(us, `/api/route?service=${service}`);
const named = (service: string) =>
  until(`a route names ${service}`, SOON, async () => (await routeTo(service)).status === 200);

test("AGENT-2: an agent and its service are killed: no route names them any more, long before a heartbeat is missed", async () => {
  const service = await Service.start();
  const agent = await AgentProcess.beside(service, "killed-both");
  await named("killed-both");
  service.crash();
  agent.kill("SIGKILL");
  await until("no route names it", SOON, async () => (await routeTo("killed-both")).status === 503);
  const { body } = await call(us, "/api/clusters/killed-both", { role: "viewer" });
  expect(body).toMatchObject({ state: "critical", reason: expect.stringMatching(/^endpoint: cannot connect to http/) });
});

test("AGENT-2: when only the agent is killed, its cluster passes the check and the next agent takes over", async () => {
  const service = await Service.start();
  const agent = await AgentProcess.beside(service, "killed-agent");
  await named("killed-agent");
  const before = service.served;
  agent.kill("SIGKILL");
  await until("its endpoint is asked", SOON, async () => service.served > before);
  expect((await routeTo("killed-agent")).status).toBe(200);
  await AgentProcess.beside(service, "killed-agent");
  expect((await routeTo("killed-agent")).status).toBe(200);
});

test("CLIENT-1: a cluster with a short TTL stays in service while its agent's edge is silent", async () => {
  const service = await Service.start();
  const wire = await Wire.open();
  const file = join(directory, "silent-edge.yaml");
  onTestFinished(() => wire.close());
  await wire.connectTo(us.url);
  // The TTL ends before the agent gives up on its socket, which takes 10 s.
  const cluster = { id: "silent-edge", place: "New York", endpoints: [service.url], ttl: 9 };
  await writeFile(
    file,
    JSON.stringify({ cluster, services: [{ name: cluster.id }], edges: [wire.url, us.url.origin] }),
  );
  const agent = new AgentProcess(file, { MPREG_TOKEN: await limitedToken() });
  await agent.says("registered");
  const read = async (): Promise<Cluster> =>
    (await call(us, "/api/clusters/silent-edge", { role: "viewer" })).body as Cluster;
  await named(cluster.id);
  const { state_since_at } = await read();
  await wire.lose("incoming");
  await agent.says("disconnected");
  expect(await read()).toMatchObject({ state: "passing", state_since_at });
});

test("an agent that is told to stop drains its cluster first: no request fails, or has to be sent twice", async () => {
  const staying = await Service.start(20);
  const leaving = await Service.start(20);
  const { cluster: body } = staying.registration("stays", { services: [{ name: "leaves" }] });
  expect((await call(us, "/api/clusters", { method: "POST", role: "operator", body })).status).toBe(201);
  const agent = await AgentProcess.beside(leaving, "leaves");
  let isOver = false;
  const answers = new Set<string>();
  const clients = Array.from({ length: 4 }, async () => {
    while (!isOver) {
      const { status, headers } = await call(us, "/proxy/leaves/slow", { method: "POST", body: 1 });
      answers.add(`${status} after ${headers.get("x-mpreg-attempts")}`);
    }
  });
  await until("both serve", SOON, async () => leaving.served > 5 && staying.served > 5);
  agent.kill("SIGTERM");
  expect(await agent.exited).toBe(0);
  leaving.crash();
  const served = staying.served;
  await until("the other goes on", SOON, async () => staying.served > served + 20);
  isOver = true;
  await Promise.all(clients);
  expect([...answers]).toEqual(["200 after 1"]);
  const events = agent.told.map(({ event }) => event).filter((event) => event !== "in_flight");
  expect(events.slice(-2)).toEqual(["draining", "left"]);
  expect((await call(us, "/api/clusters/leaves", { role: "viewer" })).status).toBe(404);
});

test("AGENT-4: when its hub drains, the agent reconnects to the cluster's new owner", async () => {
  const service = await Service.start();
  const agent = await AgentProcess.beside(service, "moves");
  const owner = async () => (await call(us, "/api/clusters/moves", { role: "viewer" })).body as { hub_id: string };
  const first = (await owner()).hub_id;
  expect(await call(us, `/hubs/${first}/admin/drain`, { method: "POST", role: "admin" })).toMatchObject({
    status: 200,
  });
  const registrations = () => agent.told.filter(({ event }) => event === "registered");
  await until("another registration", SOON, async () => registrations().length > 1);
  expect(registrations().at(-1)?.hub_id).not.toBe(first);
  expect((await owner()).hub_id).toBe(registrations().at(-1)?.hub_id);
  await call(us, `/hubs/${first}/admin/undrain`, { method: "POST", role: "admin" });
});

test("when its token expires, an agent reads the new one from the token file", async () => {
  const service = await Service.start();
  const tokenFile = join(directory, "token");
  await writeFile(tokenFile, await limitedToken());
  // The agent waits for its service, so that its start on a busy machine does not use up the short token.
  service.isHealthy = false;
  const agent = await AgentProcess.start(service, "renewed", tokenFile);
  await agent.says("waiting");
  await writeFile(tokenFile, await limitedToken({ exp: Math.ceil(Date.now() / 1_000) + 6 }));
  service.isHealthy = true;
  await agent.says("registered");
  await writeFile(tokenFile, await limitedToken());
  const registrations = () => agent.told.filter(({ event }) => event === "registered");
  await until("another registration", { ...SOON, withinMs: 40_000 }, async () => registrations().length > 1);
  expect(agent.told.filter(({ event }) => event === "refused")).toEqual([]);
  await named("renewed");
});

test("an agent moves to an edge that its file does not name, and its cluster stays registered when its region returns", async () => {
  const service = await Service.start();
  const agent = await AgentProcess.beside(service, "waits");
  await us.stop();
  await agent.says("unreachable");
  const registrations = () => agent.told.filter(({ event }) => event === "registered");
  await until("another registration", { ...SOON, withinMs: 40_000 }, async () => registrations().length > 1).finally(
    () => us.start(),
  );
  for (const region of planet.regions) await everyoneAlive(region, ALL_HUBS.length);
  await named("waits");
});

test("a replaced agent goes on standby, and does not deregister the cluster when it stops", async () => {
  const service = await Service.start();
  const first = await AgentProcess.beside(service, "twice");
  await AgentProcess.beside(service, "twice");
  await first.says("replaced");
  first.kill("SIGTERM");
  expect(await first.exited).toBe(0);
  expect((await routeTo("twice")).status).toBe(200);
});

test("a standby agent takes over when its replacement stops", async () => {
  const service = await Service.start();
  const first = await AgentProcess.beside(service, "taken-back");
  const second = await AgentProcess.beside(service, "taken-back");
  await first.says("replaced");
  second.kill("SIGTERM");
  expect(await second.exited).toBe(0);
  const registrations = () => first.told.filter(({ event }) => event === "registered");
  await until("another registration", SOON, async () => registrations().length > 1);
  await named("taken-back");
});

test("a standby agent takes over when its replacement crashes together with its service", async () => {
  const old = await Service.start();
  const next = await Service.start();
  const first = await AgentProcess.beside(old, "outlived");
  const second = await AgentProcess.beside(next, "outlived");
  await first.says("replaced");
  next.crash();
  second.kill("SIGKILL");
  const registrations = () => first.told.filter(({ event }) => event === "registered");
  await until("another registration", { ...SOON, withinMs: 40_000 }, async () => registrations().length > 1);
  await named("outlived");
});

test("a standby agent takes over when its replacement is killed while it drains", async () => {
  const service = await Service.start();
  const first = await AgentProcess.beside(service, "half-left");
  const second = await AgentProcess.beside(service, "half-left");
  await first.says("replaced");
  second.kill("SIGTERM");
  await second.says("draining");
  second.kill("SIGKILL");
  const registrations = () => first.told.filter(({ event }) => event === "registered");
  await until("another registration", { ...SOON, withinMs: 40_000 }, async () => registrations().length > 1);
  await named("half-left");
});

const shown = async (id: string): Promise<Cluster> =>
  (await call(us, `/api/clusters/${id}`, { role: "viewer" })).body as unknown as Cluster;

test("an agent that is replaced while it drains leaves the cluster to its successor", async () => {
  const old = await Service.start(600_000);
  const next = await Service.start();
  const first = await AgentProcess.beside(old, "redeployed");
  // An open request keeps the first agent draining until the second one has registered.
  const open = new AbortController();
  void fetch(`${old.url}/slow`, { signal: open.signal }).catch(() => null);
  await until("the request is open", SOON, async () => old.served > 0);
  first.kill("SIGTERM");
  await first.says("in_flight");
  const second = await AgentProcess.beside(next, "redeployed");
  open.abort();
  expect(await first.exited).toBe(0);
  await expect.poll(() => shown("redeployed")).toMatchObject({ state: "passing", endpoints: [{ url: next.url }] });
  expect(second.told.filter(({ event }) => event === "registered")).toHaveLength(1);
});

test("AGENT-2: the hub tells an agent that its cluster was removed, and the agent registers it again", async () => {
  const agent = await AgentProcess.beside(await Service.start(), "removed");
  await named("removed");
  expect((await call(us, "/api/clusters/removed", { method: "DELETE", role: "operator" })).status).toBe(204);
  expect((await agent.says("disconnected")).detail).toContain("needs a new registration");
  await expect.poll(() => agent.told.filter(({ event }) => event === "registered")).toHaveLength(2);
  await named("removed");
});

test("a second agent does not end an operator's drain", async () => {
  const old = await Service.start();
  const next = await Service.start();
  await AgentProcess.beside(old, "kept-out");
  await named("kept-out");
  expect((await call(us, "/api/clusters/kept-out/drain", { method: "POST", role: "operator" })).status).toBe(200);
  await AgentProcess.beside(next, "kept-out");
  await expect.poll(() => shown("kept-out")).toMatchObject({ endpoints: [{ url: next.url }] });
  expect(await shown("kept-out")).toMatchObject({ state: "draining", drained_by: "operator" });
});

test("a maintenance window outlasts a restart of the agent", async () => {
  const service = await Service.start();
  const { cluster: body } = service.registration("stands-in", { services: [{ name: "rebooted" }] });
  expect((await call(us, "/api/clusters", { method: "POST", role: "operator", body })).status).toBe(201);
  const agent = await AgentProcess.beside(service, "rebooted");
  const window = { starts_at: new Date().toISOString(), ends_at: new Date(Date.now() + 7_200_000).toISOString() };
  const schedule = () =>
    call(us, "/api/clusters/rebooted/maintenance", { method: "POST", role: "operator", body: window });
  await expect.poll(schedule).toMatchObject({ status: 200 });
  agent.kill("SIGTERM");
  expect(await agent.exited).toBe(0);
  await expect.poll(() => shown("rebooted")).toMatchObject({ code: "cluster_unknown" });
  await AgentProcess.beside(service, "rebooted");
  await expect.poll(() => shown("rebooted")).toMatchObject({ state: "maintenance" });
});

test("REG-141: a hub of another region repeats a failed check, and `clusters show` names both hubs", async () => {
  const service = await Service.start();
  const health_check = { url: `${service.url}/`, interval_ms: 1_000, body_contains: "all is well" };
  const { cluster: body } = service.registration("confirmed", { health_check });
  expect((await call(us, "/api/clusters", { method: "POST", role: "operator", body })).status).toBe(201);
  const cluster = await until("two hubs have checked", SOON, async () => {
    const shown = (await call(us, "/api/clusters/confirmed", { role: "viewer" })).body as unknown as Cluster;
    return shown.check_views && shown;
  });
  expect(cluster.state).toBe("critical");
  expect(new Set(cluster.check_views?.map(({ region }) => region)).size).toBe(2);
  for (const { hub_id, region } of cluster.check_views ?? [])
    expect(clusterDetails(cluster)).toMatch(new RegExp(`${hub_id} +${region} +failing: the answer of`));
});

test.each([
  ["dead", "at any time"],
  ["dead-in-check", "during a check"],
])(
  "REG-145: the agent of %s, paused %s, never reports the service as healthy that died meanwhile",
  async (id, when) => {
    const shown = await Service.start();
    const behind = await Service.start();
    const file = join(directory, `${id}.yaml`);
    await writeFile(
      file,
      `
cluster: { id: ${id}, place: New York, endpoints: ["${shown.url}"], ttl: 3 }
services: [{ name: ${id}, health: { url: "${behind.url}/health", body_contains: in_flight } }]
edges: ["${us.wire.url}"]
agent: { interval: 0.2 }
`,
    );
    const agent = new AgentProcess(file, { MPREG_TOKEN: await limitedToken() });
    await agent.says("registered");
    const read = async () => (await call(us, `/api/clusters/${id}`, { role: "viewer" })).body as unknown as Cluster;
    const { hub_id } = await read();
    if (when === "during a check") {
      // The healthy answer then waits in the agent's socket until the pause ends.
      await new Promise<void>((resolve) => {
        behind.onCheck = () => {
          agent.kill("SIGSTOP");
          setImmediate(resolve);
        };
      });
    } else agent.kill("SIGSTOP");
    behind.crash();
    const before = await until("its heartbeats are missed", SOON, async () => {
      const cluster = await read();
      return cluster.state === "critical" ? cluster : undefined;
    });
    // Moving the cluster makes the agent register again.
    await call(us, `/hubs/${hub_id}/admin/drain`, { method: "POST", role: "admin" });
    await until("it has moved", SOON, async () => (await read()).hub_id !== hub_id);
    agent.kill("SIGCONT");
    const after = await until("the agent has reported", SOON, async () => {
      const cluster = await read();
      return cluster.services?.[0]?.healthy === false ? cluster : undefined;
    });
    await call(us, `/hubs/${hub_id}/admin/undrain`, { method: "POST", role: "admin" });
    expect(after).toMatchObject({ state: "critical", state_since_at: before.state_since_at });
  },
);

test("the Python example registers itself with an agent's token, and leaves without dropping a request", async () => {
  const token = await userToken("agent", "python", { clusters: ["python-1"], services: ["greeter"] });
  const python = spawn("python3", [PYTHON_EXAMPLE, "python-1", "Ashburn", "0"], {
    env: { ...process.env, MPREG_URL: us.url.origin, MPREG_TOKEN: token },
    stdio: "inherit",
  });
  agents.push(python);
  const exited = once(python, "exit");
  const routed = async (): Promise<string | undefined> =>
    ((await routeTo("greeter")).body as { chosen?: { url: string } }).chosen?.url;
  const url = await until("the service gets clients", SOON, routed);
  const open = connect(Number(new URL(url).port), "127.0.0.1");
  open.write("GET / HTTP/1.0\r\n");
  const answer = textOf(open);

  python.kill("SIGTERM");
  // These requests have no failover, so the service must answer for as long as routes name it.
  do expect(await (await fetch(url)).text()).toBe("Hello from Ashburn\n");
  while (await routed());
  expect((await call(us, "/api/clusters/python-1", { role: "viewer" })).status).toBe(404);
  const isClosed = (): Promise<boolean> =>
    fetch(url)
      .then((response) => response.text())
      .then(
        () => false,
        () => true,
      );
  await until("the service accepts no more connections", SOON, isClosed);
  open.write("\r\n");
  expect(await answer).toContain("Hello from Ashburn");
  expect(await exited).toEqual([0, null]);
});
