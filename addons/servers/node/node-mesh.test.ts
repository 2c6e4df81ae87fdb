import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import type { NodeFile } from "../../../hub-core/base/config/index.ts";
import { keptFor, REPLACED, sendOrder } from "../mesh/key-orders.ts";
import { NodeMesh } from "./node-mesh.ts";

const address = "127.0.0.1";

async function twoNodes() {
  const home = await mkdtemp(join(tmpdir(), "mpreg-mesh-"));
  onTestFinished(() => rm(home, { recursive: true }));
  const spare = createServer().listen(0, address);
  await once(spare, "listening");
  const { port } = spare.address() as AddressInfo;
  const node = { hub: { address: `https://${address}` }, listenHost: address } as NodeFile;
  const open = (serverKey: string): Promise<NodeMesh> =>
    NodeMesh.open({ node, home, port, serverKey, applicationPorts: [], secrets: ["old"], log: vi.fn() });
  const mesh = await open("own");
  const removed = await open("removed");
  spare.close();
  await mesh.listen({ isSettled: async () => true });
  onTestFinished(async () => void (await mesh.stop(0)));
  return { mesh, removed, port, open };
}

test("a replaced machine learns that from another node, remembers it, and keeps its secret for the sites", async () => {
  const { mesh, removed, port, open } = await twoNodes();
  const own = { address, port, key: "own" };
  await sendOrder(own, null, await keptFor("removed", REPLACED));
  await sendOrder(own, { generation: 1, secrets: ["new"], kept: {} });
  await removed.follow(() => [`https://${address}`]);
  await removed.stop(0);
  const nodes = [mesh, removed, await open("removed"), await open("current file")];
  expect(nodes.map(({ replaced }) => replaced.aborted)).toEqual([false, true, true, false]);
  expect(nodes[2]?.userKey).toBe("old");
});

test("a node obeys only newer orders under its own key, keeps them, and then refuses the former secret", async () => {
  const { mesh, removed, port, open } = await twoNodes();
  mesh.answer("echo", (value) => value);
  const order = (key: string, generation: number, secret: string): Promise<unknown> =>
    sendOrder({ address, port, key }, { generation, secrets: [secret] });

  expect(await removed.ask(address, "echo", 1)).toBe(1);
  await expect(order("removed", 9, "other")).rejects.toThrow("untrusted");
  expect(await order("own", 2, "new")).toMatchObject({ generation: 2, isSettled: false });
  mesh.use(mesh.certificates([]));
  expect(await order("own", 1, "old")).toMatchObject({ generation: 2, isSettled: true });
  await expect(removed.ask(address, "echo", 1)).rejects.toThrow("untrusted");
  expect([mesh, await open("own"), await open("replaced")].map(({ userKey }) => userKey)).toEqual([
    "new",
    "new",
    "old",
  ]);
});
