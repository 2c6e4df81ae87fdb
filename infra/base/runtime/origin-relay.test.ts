import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TLSSocket } from "node:tls";
import { expect, onTestFinished, test } from "vitest";
import { WebSocket, WebSocketServer } from "ws";
import { DESTINATION_HEADER, FAULT_HEADER } from "../../../lib/proxy/relays.ts";
import { CertificateAuthority } from "../../../test/hubs/certificates.ts";
import { originRelay } from "./origin-relay.ts";
import { RELAY_KEY_HEADER } from "./workerd-config.ts";

test("the relay sends Host and SNI, carries WebSockets, names a wrong certificate and demands its key", async () => {
  const directory = mkdtempSync(join(tmpdir(), "mpreg-relay-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const authority = await CertificateAuthority.create(directory);
  const server = createServer(
    await authority.issue("origin", { hosts: ["shop.test"] }),
    ({ headers, socket }, response) =>
      response.end(`${headers.host} ${(socket as TLSSocket).servername} ${headers[RELAY_KEY_HEADER]}`),
  );
  new WebSocketServer({ server }).on("connection", (socket) =>
    socket.on("message", (data) => socket.close(4000, String(data))),
  );
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => server.close().closeAllConnections());
  const relay = await originRelay();
  const url = `http://127.0.0.1:${relay.port}`;
  const to = {
    origin: `https://127.0.0.1:${(server.address() as AddressInfo).port}`,
    ca: readFileSync(authority.file, "utf8"),
  };
  const under = (host: string, key = relay.key) => ({
    headers: { [RELAY_KEY_HEADER]: key, [DESTINATION_HEADER]: JSON.stringify({ ...to, host, servername: host }) },
  });

  expect(await (await fetch(url, under("shop.test"))).text()).toBe("shop.test shop.test undefined");
  expect((await fetch(url, under("other.test"))).headers.get(FAULT_HEADER)).toBe("certificate_of_other");
  expect((await fetch(url, under("shop.test", "wrong"))).status).toBe(400);
  const socket = new WebSocket(url, under("shop.test"));
  socket.on("open", () => socket.send("bye"));
  expect((await once(socket, "close")).join()).toBe("4000,bye");
  expect(String(await once(new WebSocket(url, under("other.test")), "error"))).toContain("526");
});
