import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { PROBE_PATH } from "../../../lib/proxy/transport.ts";
import { CLOSED_PORT } from "../../../test/ports.ts";
import { HeaderList } from "./header-list.ts";
import type { Incoming } from "./incoming.ts";
import { originOf } from "./origin.ts";
import { NodeTransport } from "./transport.ts";

function probe(port: number): Promise<boolean> {
  const url = `http://127.0.0.1:${port}`;
  const incoming = { upgrade: null, body: null, headers: new HeaderList() } as Incoming;
  const route = { sender: originOf({ url }), host: "shop.example", path: "/" };
  const transport = new NodeTransport(incoming, new HeaderList(), () => route);
  return transport.probe({ cluster_id: "a", hub_id: "h", url }, PROBE_PATH);
}

test("a server that closes a probe's connection lives, and one that refuses it does not", async () => {
  const server = createServer(({ socket }) => socket.destroy()).listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  expect([await probe((server.address() as AddressInfo).port), await probe(CLOSED_PORT)]).toEqual([true, false]);
});
