/** Shows "Limits of the Worker runtime" of docs/sites/REQUESTS.md without MPREG. If a test fails, a limit has gone. */
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer, request } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { beforeAll, expect, test } from "vitest";
import WebSocket from "ws";
import { MAX_PLATFORM_MESSAGE_BYTES } from "../../addons/tunnels/protocol/limits.ts";
import { loadPlatformSettings } from "../../infra/base/runtime/platform-settings.ts";
import { openSharedSocket } from "../../infra/base/runtime/shared-socket.ts";
import { startWorkerd } from "../../infra/base/runtime/workerd-process.ts";
import { listen } from "./site-lab.ts";
import { ask } from "./tunnel-lab.ts";

const WORKER = `export default {
  async fetch({ url, method, headers, body }, env) {
    if (headers.get("upgrade") !== "websocket") return env.ORIGIN.fetch(url, { method, headers, body });
    const [client, server] = Object.values(new WebSocketPair());
    server.accept();
    for (const type of ["ping", "message"])
      server.addEventListener(type, () => (server.send(type + " " + typeof server.pause), scheduler.wait(1e6)));
    return new Response(null, { status: 101, webSocket: client });
  },
};`;

const origin = createServer((asked, answer) => {
  answer.writeHead(200, { "www-authenticate": ["Bearer", "Basic"] }).addTrailers({ "grpc-status": "0" });
  answer.end(`${asked.url} ${asked.headers.upgrade}`);
});
let url: string;

beforeAll(async () => {
  const [home, socket] = await Promise.all([
    mkdtemp(join(tmpdir(), "mpreg-limits-")),
    openSharedSocket("127.0.0.1", 0),
  ]);
  const { compatibilityDate } = await loadPlatformSettings();
  const config = `using Workerd = import "/workerd/workerd.capnp";
    const config :Workerd.Config = (sockets = [(name = "http", http = (), service = "main")], services = [
      (name = "origin", external = (address = "${new URL(await listen(origin)).host}", http = ())),
      (name = "main", worker = (modules = [(name = "main", esModule = ${JSON.stringify(WORKER)})],
        compatibilityDate = "${compatibilityDate}", bindings = [(name = "ORIGIN", service = "origin")]))]);`;
  await writeFile(join(home, "workerd.capnp"), config);
  const workerd = await startWorkerd(join(home, "workerd.capnp"), {}, () => undefined, { http: socket.fd });
  url = `http://127.0.0.1:${socket.port}`;
  return async () => {
    await socket.close(workerd.kill());
    origin.close();
    await rm(home, { recursive: true });
  };
});

test("the runtime refuses an unknown method, and a GET with a body", async () => {
  expect((await ask(url, { method: "MKCALENDAR" })).resume().statusCode).toBe(501);
  expect((await ask(url, { headers: { "content-length": 2 } }, "{}")).resume().statusCode).toBe(500);
});

test("the runtime changes URLs, joins headers, and drops trailers and other upgrades", async () => {
  const [answer] = await once(
    request(url, { path: "/a/../b?q='a'", headers: { connection: "upgrade", upgrade: "tcp" } }).end(),
    "response",
  );
  expect(await text(answer)).toBe("/b?q=%27a%27 undefined");
  expect([answer.headersDistinct["www-authenticate"], answer.rawTrailers]).toEqual([["Bearer, Basic"], []]);
});

test("a Worker sees no ping, cannot pause a WebSocket, and gets no message beyond the limit", async () => {
  const socket = new WebSocket(url, { perMessageDeflate: false });
  const seen: string[] = [];
  await once(
    socket.on("message", (data) => seen.push(String(data))),
    "open",
  );
  socket.ping();
  await once(socket, "pong");
  for (const message of ["one", "two"]) {
    socket.send(message);
    await once(socket, "message");
  }
  socket.send(Buffer.alloc(MAX_PLATFORM_MESSAGE_BYTES + 1));
  await once(socket, "close");
  expect(seen).toEqual(["message undefined", "message undefined"]);
});
