/** The keeper: it runs Caddy for one node after another, and ends when Caddy ends. It starts in Caddy's directory. */
import { randomBytes, timingSafeEqual } from "node:crypto";
import { once } from "node:events";
import { existsSync, rmSync, symlinkSync } from "node:fs";
import { createServer as createHttpServer } from "node:http";
import { createServer, type Socket } from "node:net";
import { AWAITS_NODE_MS } from "../../../../infra/base/runtime/hand-over.ts";
import { splitLines } from "../../../../infra/base/runtime/lines.ts";
import { listen } from "../../../../infra/base/runtime/listen.ts";
import { KEEPER_PID, type Ports, SOCKETS, servingConfig } from "./config.ts";
import { entryOf, runCaddy } from "./program.ts";
import { pemFor } from "./store.ts";

const KILLS_AFTER_MS = 3_000;
const CHECK_SOCKET_MS = 500;
/** Any stranger can ask for an unknown name, and this Caddy passes all challenges on. */
const HARMLESS = /got HTTP 404|no information found to solve challenge/;
const MAX_UNSENT_BYTES = 65_536;

const [ports, fingerprint, version] = JSON.parse(process.argv[2] as string) as [Ports, string, string?];

/** Caddy can fetch certificates only over TCP, where every user of the machine can connect. */
const secret = Buffer.from(`/${randomBytes(32).toHex()}`);
const certificates = createHttpServer({ keepAliveTimeout: 120_000 }, ({ url = "" }, response) => {
  const [path = "", query] = url.split("?");
  const given = Buffer.from(path);
  if (given.length !== secret.length || !timingSafeEqual(given, secret)) return void response.writeHead(403).end();
  const asked = new URLSearchParams(query);
  const pem = pemFor(".", asked.get("server_name") ?? asked.get("domain") ?? "");
  response.writeHead(pem === null ? 404 : 200).end(pem);
});
const url = `http://127.0.0.1:${await listen(certificates, 0)}${secret}`;

let node: Socket | null = null;
let isStopping = false;
let deadline = setTimeout(() => process.exit(1), AWAITS_NODE_MS);

function stop(): void {
  if (isStopping) return;
  isStopping = true;
  caddy.kill("SIGTERM");
  setTimeout(() => caddy.kill("SIGKILL"), KILLS_AFTER_MS);
}

/** A node sends its fingerprint, gets "held", and then gets Caddy's errors. It ends with "wait" or "stop". */
async function serve(socket: Socket): Promise<void> {
  socket.on("close", () => node === socket && stop());
  for await (const line of splitLines(socket)) {
    clearTimeout(deadline);
    if (line === fingerprint && !isStopping) {
      node = socket;
      socket.write("held\n");
    } else if (line === "wait") {
      node = null;
      deadline = setTimeout(stop, AWAITS_NODE_MS);
    } else stop();
  }
}

for (const name of [SOCKETS.keeper, SOCKETS.probes, KEEPER_PID]) rmSync(name, { force: true });
symlinkSync(String(process.pid), KEEPER_PID);
const nodes = createServer((socket) => void serve(socket.on("error", () => undefined)).catch(() => undefined));
await once(nodes.listen(SOCKETS.keeper), "listening");
process.send?.("listening");
// The first node must get the reason if Caddy cannot start.
const [first] = (await once(nodes, "connection")) as [Socket];
node = first;
const caddy = runCaddy(servingConfig(ports, url, version), process.cwd());
process.on("SIGTERM", stop);
// After the state directory was deleted, no node can find this process, and it would block the ports.
setInterval(() => existsSync(SOCKETS.keeper) || stop(), CHECK_SOCKET_MS);
for await (const line of caddy.lines) {
  const { level, msg, error = "" } = entryOf(line);
  if (level === "info" || level === "warn" || HARMLESS.test(error)) continue;
  const text = (error ? `${msg}: ${error}` : msg).replaceAll(String(secret), "");
  if (node && node.writableLength < MAX_UNSENT_BYTES) node.write(`${text}\n`);
}
process.exit(0);
