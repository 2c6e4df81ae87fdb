import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { createServer, type RequestListener, type ServerResponse } from "node:http";
import { createServer as createHttp2Server } from "node:http2";
import { type AddressInfo, connect, createServer as createTcpServer, type Server } from "node:net";
import { setImmediate } from "node:timers/promises";
import { createSecureContext } from "node:tls";
import { expect, onTestFinished, test, vi } from "vitest";
import { nodeAddressOf, nodeEndpoint } from "../../../hub-core/base/network/endpoint-address.ts";
import { ConnectionLimit } from "../../../infra/base/http/connection-limit.ts";
import { HeaderList } from "../../../infra/base/http/header-list.ts";
import type { OriginAnswer, OriginRequest } from "../../../infra/base/http/messages.ts";
import type { Origin } from "../../../infra/base/http/origin.ts";
import { mayFetch } from "../../../lib/proxy/endpoint.ts";
import { type Restarting, Unsent } from "../../../lib/proxy/transport.ts";
import { authorityOf, certificateFor } from "./authority.ts";
import { MeshClient, type MeshSettings } from "./mesh-client.ts";
import { MeshServer } from "./mesh-server.ts";

const HOST = "127.0.0.1";
/** No test waits this long unless it fails. */
const PATIENCE_MS = 100_000;
const keyPair = await certificateFor(HOST, "secret");
const authorities = [await authorityOf("secret")];
const echo: RequestListener = (request, response) => request.pipe(response);

async function behindNode(application: Server, limit?: ConnectionLimit) {
  await once(application.listen(0, HOST), "listening");
  onTestFinished(() => void application.close());
  const own = (application.address() as AddressInfo).port;
  const start = async (at: number) => {
    const credentials = { secureContext: createSecureContext(keyPair), peerKeys: ["key"] };
    const server = new MeshServer({ applicationPorts: [own], credentials: () => credentials, limit });
    onTestFinished(async () => void (await server.close(0)));
    return { server, port: await server.listen({ host: HOST, port: at }, PATIENCE_MS) };
  };
  const { server, port } = await start(0);
  const originAt = (at: number, settings: Partial<MeshSettings> = {}, key = "key") =>
    new MeshClient({ address: "other", port, applicationPorts: [own], authorities, ...settings }, [key]).originOf(
      nodeEndpoint(HOST, at),
    ) as Origin;
  return { server, own, port, originAt, origin: originAt(own), restart: () => start(port) };
}

/** Call after `behindNode`, whose server needs a real timer to close. */
function freeze(...toFake: ("setTimeout" | "clearTimeout" | "performance")[]): void {
  vi.useFakeTimers({ toFake });
  onTestFinished(() => void vi.useRealTimers());
}

const send = (origin: Origin, request: Partial<OriginRequest> = {}): Promise<OriginAnswer> =>
  origin.send({
    method: "POST",
    path: "/",
    headers: new HeaderList(["host", "shop"]),
    body: Buffer.from("hello"),
    ...request,
  }).answer;
const textOf = async (answer: Promise<OriginAnswer>): Promise<string> => String(await (await answer).body.collect());

async function unsentBecause(origin: Origin): Promise<unknown> {
  const error = await send(origin).catch((thrown) => thrown);
  expect(error).toBeInstanceOf(Unsent);
  return error.cause;
}

test.each(["192.0.2.1", "2001:db8::1", "2001:db8::", "a.shop.example"])(
  "%s has an endpoint and a certificate for any date",
  async (address) => {
    const url = new URL(nodeEndpoint(address, 3_000)).href;
    expect(nodeAddressOf(url)).toBe(address);
    expect(mayFetch(url, { mayBePrivate: true, mayBeBare: true })).toBe(false);
    expect(mayFetch(url, { mayBePrivate: false, mayBeBare: false, hasMesh: true })).toBe(true);
    const own = new X509Certificate((await certificateFor(address, "secret")).cert);
    expect(address.endsWith("example") ? own.checkHost(address) : own.checkIP(address)).toBe(address);
    for (const { validFrom, validTo } of [own, new X509Certificate(authorities.join())])
      expect([validFrom, validTo].map((date) => new Date(date).getUTCFullYear())).toEqual([1970, 9999]);
  },
);

test("large bodies, upgrades and HTTP/2 pass", async () => {
  const { origin } = await behindNode(
    createServer(echo).on("upgrade", (_, socket) => {
      socket.write("HTTP/1.1 101 OK\r\nUpgrade: echo\r\nConnection: upgrade\r\n\r\n");
      socket.pipe(socket);
    }),
  );
  expect(await textOf(send(origin, { method: "PROPFIND", body: Buffer.alloc(3e6) }))).toHaveLength(3e6);
  const headers = new HeaderList(["host", "shop", "connection", "upgrade", "upgrade", "echo"]);
  const { socket } = await send(origin, { method: "GET", headers, body: null });
  socket?.write("ping");
  expect(String(await once(socket?.resume() as NonNullable<typeof socket>, "data"))).toBe("ping");
  const grpc = await behindNode(createHttp2Server((request, response) => request.pipe(response)));
  expect(await textOf(send(grpc.origin, { isHttp2: true }))).toBe("hello");
  expect(await grpc.server.close(PATIENCE_MS)).toBe(true);
});

test("a response without a length is whole only if the application has ended it", async () => {
  const application = createTcpServer((socket) =>
    socket.once("data", () => socket.write("HTTP/1.1 200 OK\r\n\r\nsome")),
  );
  const { origin } = await behindNode(application);
  const endedBy = async (how: string): Promise<string> => {
    const [[socket], { body }] = await Promise.all([once(application, "connection"), send(origin)]);
    socket[how]();
    return body.collect().then(String, () => "cut");
  };
  expect([await endedBy("end"), await endedBy("resetAndDestroy")]).toEqual(["some", "cut"]);
});

test("a response that comes before the end of the upload arrives", async () => {
  const refusal = "HTTP/1.1 413 Too Large\r\nContent-Length: 2\r\n\r\nno";
  const { origin } = await behindNode(
    createTcpServer((socket) => socket.once("data", () => socket.write(refusal, () => socket.destroy()))),
  );
  freeze("setTimeout", "clearTimeout");
  expect(await textOf(send(origin, { body: Buffer.alloc(8e6) }))).toBe("no");
});

test("another port, key or authority reaches nothing, and the request can go elsewhere", async () => {
  let connections = 0;
  const application = createServer(echo).on("connection", () => connections++);
  const { origin, originAt, own, port } = await behindNode(application);
  await once(connect(port, HOST).end("GET / HTTP/1.1\r\n\r\n").resume(), "close");
  const refused = [
    originAt(port),
    originAt(port, { address: HOST }),
    originAt(own, {}, "another key"),
    originAt(own, { authorities: [await authorityOf("another secret")] }),
  ];
  expect(await Promise.all(refused.map(unsentBecause))).toMatchObject(
    ["port_not_offered", "port_not_offered", "node_untrusted", "node_untrusted"].map((fault) => ({ fault })),
  );
  expect(connections).toBe(0);
  application.close();
  expect(await unsentBecause(origin)).toMatchObject({ fault: "not_listening" });
});

test("silent connections count towards the limit of the process, and give way to those of nodes", async () => {
  const application = createServer();
  const { origin, port } = await behindNode(application, new ConnectionLimit(8));
  // Only the limit can now close a silent connection.
  freeze("setTimeout", "clearTimeout");
  const early = send(origin);
  const [, response] = await once(application, "request");
  await new Promise<void>((fewAreOpen) => {
    let open = 20;
    for (let n = open; n > 0; n--)
      connect(port, HOST)
        .on("error", () => undefined)
        .on("close", () => --open < 8 && fewAreOpen())
        .resume();
  });
  application.on("request", echo);
  expect(await textOf(send(origin))).toBe("hello");
  response.end("early");
  expect(await textOf(early)).toBe("early");
});

test("a node that stops finishes its requests, and its return is noticed", async () => {
  const application = createServer((request, response) => request.url === "/slow" || echo(request, response));
  const { origin, originAt, own, server, restart } = await behindNode(application);
  const slow = textOf(send(origin, { path: "/slow" }));
  const [, response] = (await once(application, "request")) as [unknown, ServerResponse];
  await textOf(send(origin));
  const closed = server.close(PATIENCE_MS);
  response.end("finished");
  expect([await slow, await closed]).toEqual(["finished", true]);
  // The node's own requests do not pass its mesh port.
  expect(await textOf(send(originAt(own, { address: HOST })))).toBe("hello");
  const cause = (await unsentBecause(origin)) as Restarting;
  expect(await cause.isBack(1)).toBe(false);
  const isBack = cause.isBack(30_000);
  await restart();
  expect([await isBack, await textOf(send(origin))]).toEqual([true, "hello"]);
});

test("a request waits while the port passes to another process", async () => {
  const { origin, server, restart } = await behindNode(createServer(echo));
  freeze("performance");
  const next = restart();
  await setImmediate();
  await server.close(0);
  expect(await textOf(send(origin))).toBe("hello");
  await next;
});
