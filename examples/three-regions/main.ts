/** `npm run example`: three services, an agent beside each, and a client that does not notice when the nearest one dies. */
import { type ChildProcess, execFile, spawn } from "node:child_process";
import { randomInt } from "node:crypto";
import { mkdtemp, rm } from "node:fs/promises";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
// In a project of your own: import { connect } from "mpreg/client";
import { type Client, connect } from "../../client/index.ts";

const MPREG = join(import.meta.dirname, "../../infra/bin/mpreg.js");
const CITIES = { "us-east": "Ashburn", "eu-west": "Dublin", "eu-central": "Frankfurt" } as const;
type Region = keyof typeof CITIES;

interface Planet {
  readonly regions: readonly { readonly region: string; readonly url: string }[];
}

const stateDir = await mkdtemp(join(tmpdir(), "mpreg-example-"));
const processes: ChildProcess[] = [];
/** The system never assigns these ports by itself, so no other program is given one before we bind it. */
let nextPort = randomInt(7_000, 8_000);
process.once("SIGINT", () => void end().then(() => process.exit(130)));

try {
  console.log("Starting three regions on this machine …");
  const topology = join(import.meta.dirname, "federation.yaml");
  const planet = JSON.parse(
    await mpreg("start", "--detach", "--json", "--topology", topology, "--port", await freePort()),
  ) as Planet;
  const pairs = new Map<Region, ChildProcess[]>();
  for (const region of Object.keys(CITIES) as Region[]) pairs.set(region, await deploy(region));

  const edge = planet.regions.find(({ region }) => region === "eu-central")?.url ?? "";
  const client = connect({ edges: [edge] });
  await until(() => routes(client, 3, "Frankfurt"));
  console.log("\nA client in Frankfurt asks for the service, not for a place:");
  const nearest = await greeting(client);

  console.log(`\nThe service in Frankfurt and its agent are killed while the client keeps sending requests:`);
  for (const each of pairs.get("eu-central") ?? []) each.kill("SIGKILL");
  let asked = 0;
  let failed = 0;
  const seen = new Set<string>();
  await until(async () => {
    const answer = await client.fetch("greeter", "/");
    asked += 1;
    if (!answer.ok) failed += 1;
    seen.add(await answer.text());
    return routes(client, 2, "Dublin");
  });
  const next = await greeting(client);
  console.log(`  ${failed} of ${asked + 1} requests failed; Frankfurt is out of all routes.`);

  console.log("\nIt is deployed again, and registered by its agent:");
  await deploy("eu-central");
  await until(() => routes(client, 3, "Frankfurt"));
  const back = await until(async () => {
    const answer = await (await client.fetch("greeter", "/")).text();
    return answer === nearest ? answer : null;
  });
  console.log(`  ${back}`);
  process.exitCode = failed === 0 && nearest !== next ? 0 : 1;
} finally {
  await end();
}

/** Starts the service and its agent. */
async function deploy(region: Region): Promise<ChildProcess[]> {
  const env = { ...process.env, CITY: CITIES[region], PORT: await freePort() };
  const config = join(import.meta.dirname, "cluster.yaml");
  const agent = [MPREG, "agent", "--config", config, "--region", region, "--state-dir", stateDir];
  const pair = [[join(import.meta.dirname, "greeter.ts")], agent].map((command) =>
    spawn(process.execPath, command, { env, stdio: ["ignore", "pipe", "inherit"] }),
  );
  pair[1]?.stdout?.on("data", (lines: Buffer) => process.stdout.write(lines.toString().replace(/^(?=.)/gm, "  ")));
  processes.push(...pair);
  return pair;
}

async function greeting(client: Client): Promise<string> {
  const answer = await client.fetch("greeter", "/");
  const text = await answer.text();
  console.log(`  ${text}  (cluster ${answer.headers.get("x-mpreg-cluster")})`);
  return text;
}

/** Whether `count` clusters are eligible and the one in `city` is chosen. A busy machine can make a near region seem far. */
async function routes(client: Client, count: number, city: string): Promise<boolean> {
  const route = await client.route({ service: "greeter", explain: true }).catch(() => null);
  const eligible = route?.explain?.candidates.filter((candidate) => candidate.eligible);
  return eligible?.length === count && route?.chosen.cluster_id === `greeter-${city}`;
}

async function until<T>(look: () => Promise<T | false | null>): Promise<T> {
  for (const deadline = Date.now() + 60_000; Date.now() < deadline; await sleep(50)) {
    const found = await look();
    if (found) return found;
  }
  throw new Error("this takes too long: is the machine busy?");
}

async function mpreg(...args: string[]): Promise<string> {
  const { stdout } = await promisify(execFile)(process.execPath, [MPREG, ...args, "--state-dir", stateDir]);
  return stdout;
}

async function freePort(): Promise<string> {
  const port = nextPort++;
  const isFree = await new Promise<boolean>((resolve) => {
    const server = createServer().once("error", () => resolve(false));
    server.listen(port, "127.0.0.1", () => server.close(() => resolve(true)));
  });
  return isFree ? String(port) : freePort();
}

async function end(): Promise<void> {
  for (const each of processes) each.kill("SIGKILL");
  await mpreg("stop").catch(() => undefined);
  await rm(stateDir, { recursive: true, force: true });
}
