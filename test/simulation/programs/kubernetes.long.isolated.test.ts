/** Replicas of the Kubernetes agent keep one Service's cluster, against real edges and hubs. All times are virtual. */
import { expect, test } from "vitest";
import { type Settings, settingsOf } from "../../../addons/kubernetes/annotations.ts";
import { edgeCall } from "../../../addons/kubernetes/controller.ts";
import type { Service } from "../../../addons/kubernetes/objects.ts";
import { type EdgeCall, ServiceCluster, type WantedCluster } from "../../../addons/kubernetes/service-cluster.ts";
import { sleep } from "../../../lib/waits.ts";
import { realHubs } from "../hub-kind.ts";
import { federation } from "../topology.ts";
import { World } from "../world.ts";
import { onVirtualTime } from "./run.ts";

const PATH = "/api/clusters/c";
const SETTLE_MS = 20_000;

function wanted(version = "1", drain = false): WantedCluster {
  const metadata = { name: "s", annotations: { "mpreg.dev/service": "s", "mpreg.dev/drain": String(drain) } };
  const settings = settingsOf({ metadata, spec: { ports: [{ port: 80 }] } } as unknown as Service) as Settings;
  const offer = { endpoints: [{ url: "tcp://s.example:1" }], services: [{ name: "s", version }] };
  return { registration: { cluster_id: "c", ...offer, ttl_ms: 15_000 }, settings, pods: null, tunnel: null };
}

interface Scene {
  /** An operator's call. */
  readonly call: EdgeCall;
  readonly world: World;
  start(state: WantedCluster | null): Promise<{ readonly cluster: ServiceCluster; stop(): void }>;
  /** The cluster, or the error, after the replicas have had time to act. */
  settled(): Promise<unknown>;
}

function scenario(title: string, script: (scene: Scene) => Promise<void>): void {
  test(title, () => {
    const world = new World({ seed: 1, topology: federation(4, "responsive", 3), kind: realHubs });
    return onVirtualTime(world, "responsive", 600_000, (internet) => {
      const { edges } = internet;
      const context = { edges, token: async () => null, coordinates: null, namespace: null, log: () => undefined };
      const call = edgeCall({ ...context, stop: new AbortController().signal });
      const start: Scene["start"] = async (state) => {
        const stop = new AbortController();
        const isListed = (await call("GET", PATH).catch(() => null)) !== null;
        const own = { ...context, stop: stop.signal };
        const cluster = new ServiceCluster(state, { ...own, id: "c", isListed, call: edgeCall(own), onRemoved() {} });
        void cluster.run();
        return { cluster, stop: () => stop.abort() };
      };
      const settled = (): Promise<unknown> => sleep(SETTLE_MS).then(() => call("GET", PATH).catch((error) => error));
      return internet.run("main", edges[0] as string, () => script({ call, world, start, settled }));
    });
  });
}

scenario("replicas share one registration, and each can keep and remove the cluster", async ({ start, settled }) => {
  const [first, second] = await Promise.all([start(wanted()), start(wanted())]);
  await settled();
  for (const { cluster } of [first, second]) cluster.want(wanted("2"));
  const { registration, state_since_at } = (await settled()) as Record<string, unknown>;
  const same = { registration, state_since_at, state: "passing", services: [{ version: "2" }] };
  const third = await start(wanted("2"));
  expect(await settled()).toMatchObject(same);
  for (const replica of [second, third]) replica.stop();
  expect(await settled()).toMatchObject(same);
  first.cluster.want(null);
  expect(await settled()).toMatchObject({ code: "cluster_unknown" });
});

scenario("a replica with an outdated definition stands by until the other one stops", async ({ start, settled }) => {
  const [current] = await Promise.all([start(wanted()), start(wanted())]);
  await settled();
  current.cluster.want(wanted("2", true));
  expect(await settled()).toMatchObject({ state: "draining", services: [{ version: "2" }] });
  current.cluster.want(wanted("2"));
  expect(await settled()).toMatchObject({ state: "passing", services: [{ version: "2" }] });
  current.stop();
  expect(await settled()).toMatchObject({ state: "passing", services: [{ version: "1" }] });
});

scenario("an operator's drain outlasts a rollout, a restart and a change", async ({ call, start, settled }) => {
  const first = await start(wanted());
  await settled();
  await call("POST", `${PATH}/drain`);
  first.cluster.want(wanted("1", true));
  await settled();
  first.stop();
  const second = await start(wanted("1", true));
  await settled();
  second.cluster.want(wanted("2"));
  expect(await settled()).toMatchObject({ state: "draining", instance_draining: false });
  second.stop();
  await start(wanted("2"));
  expect(await settled()).toMatchObject({ state: "draining", drained_by: "operator" });
});

for (const by of ["nobody", "operator"])
  scenario(`hubs that restart without the owner soon have a cluster that is drained by ${by}`, async (scene) => {
    const { call, world, start, settled } = scene;
    await start(wanted());
    await settled();
    if (by === "operator") await call("POST", `${PATH}/drain`);
    const { hub_id: owner } = (await settled()) as { hub_id: string };
    const others = world.hubs.filter(({ id }) => id !== owner);
    expect(others).toHaveLength(world.hubs.length - 1);
    for (const hub of world.hubs) world.kill(hub, "process");
    for (const hub of others) world.start(hub);
    expect(await settled()).toMatchObject({ state: by === "nobody" ? "passing" : "draining" });
  });

scenario("a cluster that a late hub has brought back is removed with its Service", async (scene) => {
  const { world, start, settled } = scene;
  const { cluster } = await start(wanted());
  await settled();
  cluster.want(wanted("1", true));
  const { hub_id: owner } = (await settled()) as { hub_id: string };
  for (const hub of world.hubs) world.kill(hub, "process");
  for (const hub of world.hubs) if (hub.id !== owner) world.start(hub);
  await sleep(SETTLE_MS);
  for (const hub of world.hubs) if (hub.id === owner) world.start(hub);
  expect(await settled()).toMatchObject({ cluster_id: "c" });
  cluster.want(null);
  expect(await settled()).toMatchObject({ code: "cluster_unknown" });
});
