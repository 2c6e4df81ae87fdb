/** Three servers with the Caddy that their nodes run, and with Pebble as the authority. */
import { once } from "node:events";
import { copyFileSync, readFileSync, writeFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { connect } from "node:http2";
import { Agent, type RequestOptions, request } from "node:https";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { beforeAll, expect, test } from "vitest";
import { parse, stringify } from "yaml";
import { authorityOf, certificateFor } from "../../addons/servers/mesh/authority.ts";
import { until } from "../planet/local-planet.ts";
import { INTERNET_PROGRAMS, Internet, type Machine } from "./internet.ts";
import { describeInPrivateNetwork } from "./private-network.ts";
import { type Running, Sandbox } from "./programs.ts";

const WWW = "www.shop.example";
const APEX = "shop.example";
const WILDCARD = "*.team.shop.example";
const NAMES = ["london", "ashburn", "singapore"];
const WITHIN_MS = 90_000;

const APPLICATION = `
require("node:http").createServer(async (request, response) => {
  if (request.url === "/echo") return request.pipe(response);
  const body = await require("node:stream/consumers").text(request);
  if (request.url === "/upload") return response.setHeader("x-content-type-options", "nosniff").end("<html>");
  const copy = require("node:os").networkInterfaces().eth0[0].address;
  response.end(JSON.stringify({ ...request.headers, body, copy }));
}).on("upgrade", (_, socket) => {
  socket.write("HTTP/1.1 101 OK\\r\\nconnection: upgrade\\r\\nupgrade: websocket\\r\\n\\r\\n");
  socket.on("error", () => {}).pipe(socket);
}).listen(3000, "127.0.0.1");
require("node:http2").createServer(({ url }, response) => {
  const health = Buffer.from([0, 0, 0, 0, 2, 8, require("node:fs").existsSync("serving") ? 1 : 2]);
  response.addTrailers({ "grpc-status": "0" });
  response.writeHead(200, { "content-type": "application/grpc" });
  response.end(url === "/grpc.health.v1.Health/Check" ? health : "reply");
}).listen(3001, "127.0.0.1");`;

/** Serves a host by itself, and passes challenges on to a node. */
const OLD_SERVER = `
const [http, { KEY: key, CERT: cert, NODE: host }] = [require("node:http"), process.env];
require("node:https").createServer({ key, cert }, (_, response) => response.end("old")).listen(443);
http.createServer(({ url: path, headers }, response) => {
  if (!path.startsWith("/.well-known/acme-challenge/")) return response.end("old");
  http.get({ host, path, headers }, (answer) => answer.pipe(response.writeHead(answer.statusCode)));
}).listen(80);`;

describeInPrivateNetwork([...INTERNET_PROGRAMS, "caddy"], "the Caddy of a node", () => {
  const sandbox = new Sandbox();
  const nodes = new Map<Machine, Running>();
  let net: Internet;
  let london: Machine;
  let ashburn: Machine;
  let singapore: Machine;
  let ca: string[];

  const start = (server: Machine): unknown => nodes.set(server, server.start("mpreg", ["join", "server.join"]));
  const logs = (server: Machine, words: string): Promise<unknown> =>
    until(`the node logs ${words}`, WITHIN_MS, async () => nodes.get(server)?.output().includes(words));
  const serves = (server: Machine, host = WWW, status = 200): Promise<unknown> =>
    until(`${server.address} serves ${host}`, WITHIN_MS, async () => (await visit(server, host)).status === status);

  function edit(machine: Machine, name: string, change: (file: ReturnType<typeof parse>) => unknown): void {
    const file = parse(readFileSync(join(machine.folder, name), "utf8"));
    change(file);
    writeFileSync(join(machine.folder, name), stringify(file));
  }

  async function mpreg(...words: string[]): Promise<true> {
    const { code, stderr } = await net.laptop.run("mpreg", words);
    if (code !== 0) throw new Error(stderr);
    return true;
  }

  function send({ address }: Machine, host: string, options: RequestOptions) {
    return request({ host: address, ca, agent: false, ...options, headers: { host, ...options.headers } });
  }

  async function visit(server: Machine, host = WWW, options: RequestOptions = {}, body = "") {
    const [response] = (await once(send(server, host, options).end(body), "response")) as [IncomingMessage];
    const cookie = response.headers["set-cookie"]?.[0]?.split(";")[0] ?? "";
    return { status: response.statusCode, cookie, text: await text(response) };
  }

  beforeAll(async () => {
    net = await Internet.start(sandbox, { servers: 3, pebble: true });
    [london, ashburn, singapore] = net.servers as [Machine, Machine, Machine];
    const { secret } = net.dns;
    ca = [readFileSync(net.roots, "utf8"), await authorityOf(secret)];
    const own = await certificateFor(WILDCARD, secret);
    const files = { cert_file: sandbox.write("own.crt", own.cert), key_file: sandbox.write("own.key", own.key) };
    const servers = net.servers.flatMap(({ address }, i) => ["--server", `${NAMES[i]}=${address}`]);
    await mpreg("init", "--host", WWW, "--port", "3000", ...servers);
    for (const [i, server] of net.servers.entries()) {
      copyFileSync(join(net.laptop.folder, `${NAMES[i]}.join`), join(server.folder, "server.join"));
      edit(server, "server.join", (file) => {
        const { caddy, mesh, network } = file;
        file.proxy = { private_endpoints: true };
        network.site_processes = 1;
        mesh.application_ports.push(3_001);
        if (server === london) caddy.certificates = [files];
      });
      server.start("node", ["--eval", APPLICATION]);
      start(server);
    }
    for (const server of net.servers) await logs(server, '"event":"ready"');
    await until("the site is applied", WITHIN_MS, () => mpreg("apply"));
  });

  test("a server outside DNS orders the certificate through another one while the third is dead, and all share it", async () => {
    await logs(london, "it has no address in DNS yet");
    await singapore.powerOff();
    // Without a resolver, Ashburn never orders.
    await ashburn.run("ip", ["rule", "add", "dport", "53", "prohibit"]);
    await net.setRecords(WWW, [ashburn.address]);
    await Promise.all([serves(london), serves(ashburn)]);
    await ashburn.run("ip", ["rule", "delete", "dport", "53", "prohibit"]);
    await singapore.powerOn();
    singapore.start("node", ["--eval", APPLICATION]);
    start(singapore);
    await serves(singapore);
    await net.setRecords("unknown.shop.example", [london.address]);
    await expect(visit(london, "unknown.shop.example")).rejects.toThrow(/alert/);
    expect(net.pebble?.output().match(/Added order/g)).toHaveLength(1);
  });

  test("the application gets the visitor's real address and scheme, and its own challenges", async () => {
    const forged = ["--header", "x-forwarded-for: 203.0.113.7", "--header", "x-forwarded-proto: http"];
    const url = `https://${WWW}/.well-known/acme-challenge/${"a".repeat(43)}`;
    const seen = JSON.parse((await net.laptop.run("curl", [...forged, url])).stdout);
    expect(seen).toMatchObject({ host: WWW, "x-forwarded-for": net.laptop.address, "x-forwarded-proto": "https" });
    expect(seen).not.toHaveProperty("accept-encoding");
  });

  test("a file without a type does not become a page", async () => {
    for (const version of ["--http1.1", "--http2"]) {
      const words = [version, "--write-out", " type=%{content_type}", `https://${WWW}/upload`];
      expect((await net.laptop.run("curl", words)).stdout).toBe("<html> type=");
    }
  });

  test("an upload over HTTP/1.1 stays whole if the response begins first", async () => {
    const half = "x".repeat(50_000);
    const headers = { connection: "keep-alive", "content-length": 2 * half.length };
    const upload = send(london, WWW, { method: "POST", path: "/echo", headers });
    upload.write(half);
    const [response] = await once(upload, "response");
    upload.end(half);
    expect(Buffer.concat(await response.toArray())).toHaveLength(2 * half.length);
  });

  test("new hosts and a restart of the node fail no POST, close no WebSocket and end no session", async () => {
    const headers = { connection: "upgrade", upgrade: "websocket" };
    const [, socket] = await once(send(london, WWW, { headers }).end(), "upgrade");
    const { cookie } = await until("a visitor has a session in London", WITHIN_MS, async () => {
      const first = await visit(london, WWW, { headers: { "user-agent": String(Math.random()) } });
      return first.text.includes(`"copy":"${london.address}"`) ? first : null;
    });
    const [, relayed] = await once(send(ashburn, WWW, { headers: { ...headers, cookie } }).end(), "upgrade");
    const outcomes = new Set<unknown>();
    let isOver = false;
    const visitors = [false, new Agent({ keepAlive: true })].map(async (agent) => {
      for (const body = "x".repeat(100_000); !isOver; await sleep(25)) {
        const posted = visit(london, WWW, { method: "POST", agent }, body);
        outcomes.add(await posted.then(({ status, text }) => text.includes(body) || status, String));
      }
    });
    try {
      edit(net.laptop, "sites.yaml", ({ sites, services }) => {
        sites.push({ hosts: [APEX], redirect_to: `https://${WWW}` }, { hosts: [WILDCARD], service: "grpc" });
        const endpoints = [`http://${london.address}.node.internal:3001`];
        services.push({ name: "grpc", check: "/", clusters: [{ id: "grpc", place: "London", endpoints }] });
      });
      await net.setRecords(APEX, [singapore.address]);
      await mpreg("apply");
      await serves(london, APEX, 301);
      expect(await nodes.get(london)?.stop("SIGTERM")).toMatchObject({ code: 0 });
      expect((await visit(ashburn, WWW, { headers: { cookie } })).text).toContain(`"copy":"${london.address}"`);
      start(london);
      await logs(london, '"event":"ready"');
    } finally {
      isOver = true;
      await Promise.all(visitors);
    }
    expect([...outcomes]).toEqual([true]);
    for (const each of [socket, relayed]) {
      each.write("still open");
      expect(String(await once(each, "data"))).toBe("still open");
      each.destroy();
    }
    expect(net.issued()).toBe(2);
  });

  test("a wildcard host has the user's certificate, and gRPC keeps its trailers", async () => {
    await logs(ashburn, "a wildcard needs one of your own");
    const host = "Blue.team.shop.example";
    const session = connect(`https://${london.address}`, { ca, servername: host });
    const headers = { ":authority": host, ":method": "POST", "content-type": "application/grpc", te: "trailers" };
    const call = session.request(headers).end("call");
    const trailers = once(call, "trailers");
    expect(await text(call)).toBe("reply");
    expect((await trailers)[0]).toMatchObject({ "grpc-status": "0" });
    session.destroy();
  });

  test("a server that speaks only gRPC is as healthy as its health service reports", async () => {
    const shows = (words: RegExp): Promise<unknown> =>
      until(`sites shows ${words}`, WITHIN_MS, async () =>
        words.test((await net.laptop.run("mpreg", ["sites"])).stdout),
      );
    await shows(/grpc is critical: .* reports that it is not serving/);
    writeFileSync(join(london.folder, "serving"), "");
    await shows(/^grpc +up/m);
  });

  test("Caddy gives no key to other programs of its machine, starts again after its death, and ends with Ctrl-C", async () => {
    const listeners = async (): Promise<string> => (await london.run("ss", ["-Hltnp"])).stdout;
    const own = [...(await listeners()).matchAll(/:(\d+) .*"caddy",pid=(\d+)/g)];
    expect(own.map(([, port]) => port).sort()).toEqual(["443", "80"]);
    const pid = Number(own[0]?.[2]);
    const keeper = /PPid:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1];
    const address = new RegExp(`(127.0.0.1:\\d+) .*pid=${keeper},`).exec(await listeners())?.[1];
    const asked = await london.run("curl", ["--write-out", "%{http_code}", `http://${address}/?server_name=${WWW}`]);
    expect(asked.stdout).toBe("403");
    process.kill(pid, "SIGKILL");
    await logs(london, "Caddy runs again");
    await serves(london);
    await nodes.get(london)?.stop("SIGINT");
    const ports = async (): Promise<unknown> => (await listeners()).match(/(?<=:)\d+(?= )/g)?.sort();
    await expect.poll(ports, { timeout: WITHIN_MS, interval: 250 }).toEqual(["3000", "3001"]);
  });

  test("a host moves from delivery by DNS onto the nodes and back, and every published address serves it", async () => {
    const host = "files.shop.example";
    const old = await net.addServer();
    const { key, cert } = await certificateFor(host, net.dns.secret);
    old.start("node", ["--eval", OLD_SERVER], { KEY: key, CERT: cert, NODE: ashburn.address });
    await serves(old, host);
    await net.setRecords(host, [old.address]);
    const deliver = (delivery: string): Promise<true> => {
      const clusters = [{ id: "files", place: "Ashburn", endpoints: [`http://${old.address}`] }];
      edit(net.laptop, "sites.yaml", (file) => {
        file.dns = { ...net.dns, ttl: "1s" };
        file.sites = [{ hosts: [host], service: "files", delivery }];
        file.services = [{ name: "files", check: "/", clusters }];
      });
      return mpreg("apply", "--take-over", "--force");
    };
    const publishes = (...servers: Machine[]): Promise<void> =>
      expect.poll(() => net.records(host), { timeout: WITHIN_MS }).toEqual(servers.map(({ address }) => address));
    await deliver("dns");
    const outcomes = new Set<unknown>();
    let isOver = false;
    const visitor = (async () => {
      while (!isOver) {
        const published = await net.records(host);
        await sleep(200);
        for (const server of net.servers.filter(({ address }) => published.includes(address)))
          outcomes.add(await visit(server, host).then(({ text }) => text, String));
      }
    })();
    try {
      await mpreg("dns", "pause");
      await deliver("proxy");
      await Promise.all([serves(ashburn, host), serves(singapore, host)]);
      await mpreg("dns", "resume", "--yes");
      await publishes(ashburn, singapore);
      await deliver("dns");
      await publishes(old);
    } finally {
      isOver = true;
      await visitor;
    }
    expect([...outcomes]).toEqual(["old"]);
  });
});
