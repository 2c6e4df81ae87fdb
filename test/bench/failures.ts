/**
 * Counts the requests that the failure of one of two copies harms, with the files of `mpreg init` and behind HAProxy.
 * All cells run at once, in a network namespace of their own. It needs root, `ip`, `nft` and `haproxy`.
 *   npm run bench -- failures [--quick] [--json]
 */
import { type ChildProcess, execFileSync, spawn, spawnSync } from "node:child_process";
import { appendFile, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { createServer, request, type ServerResponse } from "node:http";
import { networkInterfaces, tmpdir } from "node:os";
import { join } from "node:path";
import { json, text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { parse } from "yaml";
import { LocalPlanet, until } from "../planet/local-planet.ts";
import { printReport, thisMachine } from "./table.ts";

if (Object.keys(networkInterfaces()).length > 0) {
  const again = ["--net", process.execPath, ...process.execArgv, ...process.argv.slice(1)];
  process.exit(spawnSync("unshare", again, { stdio: "inherit" }).status ?? 1);
}
execFileSync("ip", ["link", "set", "lo", "up"]);

const LASTS_MS = process.argv.includes("--quick") ? 60_000 : 120_000;
const WARM_UP_MS = 20_000;
const HARMED_AFTER_MS = 1_000;
const PATIENCE_MS = 35_000;
const PORTS = { healthy: 7_000, receiver: 7_001, failing: 7_100, haproxy: 7_200 };

/** What the copy does with a request. Unless `isTotal`, its check still passes. */
const FAULTS: readonly { name: string; isTotal?: boolean; respond(response: ServerResponse): void }[] = [
  { name: "drops packets", isTotal: true, respond: () => undefined },
  { name: "is frozen", isTotal: true, respond: () => undefined },
  { name: "answers 500 to every page", respond: (response) => response.writeHead(500).end() },
  { name: "takes 10 s for every page", respond: (response) => setTimeout(() => response.end("near"), 10_000) },
  {
    name: "stalls in every body",
    respond: (response) => response.writeHead(200, { "content-length": 8 }).write("half"),
  },
  { name: "works", respond: (response) => response.end("near") },
];

const cells = FAULTS.flatMap((_, fault) =>
  [30, 6].map((perMinute) => ({ fault, perMinute, name: `f${fault}-r${perMinute}` })),
);
const urlOf = (port: number): string => `http://127.0.0.1:${port}`;
let failsAt = Number.POSITIVE_INFINITY;
let visitors = 0;
const alertMs = new Map<string, number>();
const servers = [
  createServer((_, response) => response.end("far")).listen(PORTS.healthy),
  createServer(async (posted, response) => {
    const { type, data } = (await json(posted)) as { type: string; data: { namespace: string } };
    if (/opened|worsened/.test(type) && Date.now() > failsAt && !alertMs.has(data.namespace))
      alertMs.set(data.namespace, Date.now() - failsAt);
    response.end();
  }).listen(PORTS.receiver),
  ...FAULTS.map(({ isTotal, respond }, fault) =>
    createServer({ keepAliveTimeout: 75_000 }, ({ url }, response) =>
      Date.now() >= failsAt && (isTotal || url !== "/health") ? respond(response) : response.end("near"),
    ).listen(PORTS.failing + fault),
  ),
];

const home = await mkdtemp(join(tmpdir(), "mpreg-failures-"));
const planet = await LocalPlanet.at(join(home, "mpreg-federation.yaml"));
let haproxy: ChildProcess | undefined;
try {
  await startMpreg();
  haproxy = await startHaproxy();
  const lanes = cells.flatMap((cell, at) =>
    [urlOf(PORTS.haproxy + at), planet.state.url].map((url) => ({ ...cell, url })),
  );
  const cookies = await Promise.all(
    lanes.map((lane) =>
      until(`the near copy of ${lane.name}`, 120_000, async () => {
        const [{ body, cookie }] = await Promise.all([visit(lane, "GET", ""), sleep(1_000)]);
        return body === "near" && cookie;
      }),
    ),
  );
  failsAt = Date.now() + WARM_UP_MS;
  const rule = `table inet lost { chain in { type filter hook input priority 0; tcp dport ${PORTS.failing} drop; }; }`;
  setTimeout(() => execFileSync("nft", [rule]), WARM_UP_MS);
  const harmed = await Promise.all(lanes.map((lane, at) => harmedIn(lane, cookies[at] ?? "", 200 + 100 * (at >> 1))));
  printReport(
    {
      title: `Requests that fail or take over 1 s, while one of two copies fails for ${LASTS_MS / 1_000} s`,
      machine: thisMachine(),
      columns: ["the copy", "requests", "HAProxy", "MPREG", "MPREG's message"],
      rows: cells.map(({ fault, perMinute, name }, at) => [
        FAULTS[fault]?.name ?? "",
        (perMinute * LASTS_MS) / 60_000,
        ...harmed.slice(2 * at, 2 * at + 2),
        alertMs.has(name) ? `${Math.round((alertMs.get(name) ?? 0) / 1_000)} s` : "none",
      ]),
      notes: ["each request is by another visitor, half have a session at the failing copy, and half are writes"],
    },
    process.argv.includes("--json"),
  );
} finally {
  haproxy?.kill();
  for (const server of servers) server.close().closeAllConnections();
  await planet.remove();
  await rm(home, { recursive: true, force: true });
}

/** Each cell gets the site of `init` in a namespace of its own, which keeps the messages apart. */
async function startMpreg(): Promise<void> {
  const copies = ["--copy", `London=${urlOf(PORTS.failing)}`, "--copy", `us-east-1=${urlOf(PORTS.healthy)}`].map(
    (each) => each.replace("127.0.0.1", "localhost"),
  );
  const command = join(import.meta.dirname, "../../infra/bin/mpreg.js");
  execFileSync(process.execPath, [command, "init", "--host", "www.shop.example", "--check", "/health", ...copies], {
    cwd: home,
  });
  // This is the default on Cloudflare.
  await appendFile(planet.topology, "proxy: { site_freshness: 15s }\n");
  await planet.start("--site-processes", "1");
  const written = await readFile(join(home, "sites.yaml"), "utf8");
  const receiver = {
    name: "hook",
    type: "webhook",
    url: urlOf(PORTS.receiver),
    secret: btoa("a secret of twenty-four!"),
  };
  for (const { name, fault } of cells) {
    const { services } = parse(written.replaceAll(`:${PORTS.failing}`, `:${PORTS.failing + fault}`));
    for (const cluster of services[0].clusters) cluster.id = `${name}-${cluster.id}`;
    const sites = [{ hosts: [`${name}.localhost`], service: services[0].name }];
    const file = join(home, `${name}.yaml`);
    await writeFile(file, JSON.stringify({ namespace: name, sites, services, notifications: [receiver] }));
    await planet.mpregJson("apply", file);
  }
}

/** It prefers the near copy, keeps sessions, watches responses, and repeats no write, as MPREG does. */
async function startHaproxy(): Promise<ChildProcess> {
  const lines = [
    ...[
      "global",
      "maxconn 1000",
      "nbthread 1",
      "defaults",
      "mode http",
      "balance first",
      "cookie copy insert indirect",
    ],
    ...["timeout connect 3s", "timeout client 60s", "timeout server 30s", "option httpchk GET /health"],
    ...["retries 3", "option redispatch 1", "retry-on all-retryable-errors"],
    "default-server check inter 2s fall 3 rise 2 observe layer7 error-limit 5 on-error mark-down maxconn 500",
    ...cells.flatMap(({ name, fault }, at) => [
      `listen ${name}`,
      `bind 127.0.0.1:${PORTS.haproxy + at}`,
      "http-request disable-l7-retry if METH_POST",
      `server near 127.0.0.1:${PORTS.failing + fault} cookie near`,
      `server far 127.0.0.1:${PORTS.healthy} cookie far`,
    ]),
  ];
  await writeFile(join(home, "haproxy.cfg"), `${lines.join("\n")}\n`);
  return spawn("haproxy", ["-db", "-f", join(home, "haproxy.cfg")], { stdio: "ignore" });
}

interface Lane {
  readonly name: string;
  readonly url: string;
  readonly perMinute: number;
}

async function harmedIn(lane: Lane, cookie: string, offsetMs: number): Promise<number> {
  const everyMs = 60_000 / lane.perMinute;
  const harmed: Promise<boolean>[] = [];
  for (let n = -WARM_UP_MS / everyMs; n * everyMs < LASTS_MS; n++) {
    await sleep(Math.max(0, failsAt + offsetMs + n * everyMs - Date.now()));
    const sentAt = Date.now();
    const answer = visit(lane, n & 1 ? "POST" : "GET", n & 2 ? "" : cookie);
    if (n >= 0) harmed.push(answer.then(({ body }) => body === null || Date.now() - sentAt > HARMED_AFTER_MS));
  }
  return (await Promise.all(harmed)).filter(Boolean).length;
}

/** The body is null unless the visitor has got a whole page. */
function visit({ name, url }: Lane, method: string, cookie: string): Promise<{ body: string | null; cookie?: string }> {
  const headers = { host: `${name}.localhost`, "user-agent": `browser ${visitors++}`, ...(cookie && { cookie }) };
  return new Promise((resolve) => {
    const options = { method, headers, agent: false, signal: AbortSignal.timeout(PATIENCE_MS) };
    request(`${url}/page`, options, async (response) => {
      const body = await text(response).catch(() => null);
      resolve({
        body: response.statusCode === 200 ? body : null,
        cookie: response.headers["set-cookie"]?.[0]?.split(";")[0] ?? "",
      });
    })
      .on("error", () => resolve({ body: null }))
      .end();
  });
}
