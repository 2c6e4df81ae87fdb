/**
 * Two instances of one cluster, in generated orders of events. They are the real agent and the real `register()`,
 * against real edges and hubs. All times are virtual. `SEEDS=500` tries more orders, and `SEED=7` repeats one.
 */
import { expect, test } from "vitest";
import { connect } from "../../../client/index.ts";
import type { Heartbeat } from "../../../client/registration.ts";
import type { Random } from "../../../hub-core/base/random.ts";
import { parseClusterFile } from "../../../hub-core/services/files/cluster-file.ts";
import { Agent } from "../../../infra/agent/agent.ts";
import { sleep } from "../../../lib/waits.ts";
import { realHubs } from "../hub-kind.ts";
import { federation } from "../topology.ts";
import { World } from "../world.ts";
import type { Internet } from "./internet.ts";
import { Machines, Process } from "./machines.ts";
import { onVirtualTime } from "./run.ts";

const { SEED, SEEDS = "12" } = process.env;
const STEPS = 16;
const TTL_MS = 15_000;
/** A drain takes 10 s, and a dead instance is noticed within a TTL. */
const SETTLE_MS = 22_000;
/** After an outage, a standby gives its successor 45 s. */
const RECOVERY_MS = 75_000;
const PATH = "/api/clusters/c";

class Release extends Process {
  readonly url: string;
  readonly stop = new AbortController();
  hasRegistered = false;
  /** Only a client reports this. */
  isHealthy = true;

  constructor(number: number) {
    super();
    this.url = `http://release-${number}.example`;
  }

  /** True if nobody has asked it to end, and it is not paused. */
  get isWilling(): boolean {
    return this.state === "running" && !this.stop.signal.aborted;
  }

  async asAgent(edges: readonly string[], more: object = {}): Promise<void> {
    const cluster = { id: "c", coordinates: { latitude: 0, longitude: 0 }, endpoints: [this.url], ...more };
    const file = parseClusterFile(JSON.stringify({ cluster, services: [{ name: "s" }] }), {});
    if (!file.ok) throw new Error("the cluster file is invalid");
    const log = (event: string): void => {
      this.hasRegistered ||= event === "registered";
    };
    const context = { edges, token: async () => null, coordinates: null, namespace: null, log };
    await new Agent({ ...context, file: file.value, stop: this.stop.signal }).run();
  }

  async asClient(edges: readonly string[], ttl_ms = TTL_MS): Promise<void> {
    const cluster = { cluster_id: "c", endpoints: [{ url: this.url }], services: [{ name: "s" }], ttl_ms };
    const stopped = new Promise((resolve) => this.stop.signal.addEventListener("abort", resolve));
    const report = (): Heartbeat => (this.isHealthy ? {} : { services: { s: { healthy: false } } });
    await using _registered = await connect({ edges, transport: "http" }).register(cluster, { report });
    this.hasRegistered = true;
    await stopped;
  }
}

class Scene {
  readonly story: string[] = [];
  readonly #world: World;
  readonly #internet: Internet;
  readonly #machines: Machines;
  readonly #random: Random;
  readonly #releases: Release[] = [];
  /** The instance that must have the cluster. Null after an event that lets the other one take over. */
  #holder: Release | null = null;
  #isDrained = false;
  #calmAt = 0;

  constructor(world: World, internet: Internet, machines: Machines) {
    this.#world = world;
    this.#internet = internet;
    this.#machines = machines;
    this.#random = world.random("orders");
    world.answerCheck = (_, { url }) => {
      const isUp = this.#alive.some((release) => url.startsWith(release.url));
      return { after: 5, outcome: isUp ? { kind: "answered", status: 200, latencyMs: 5 } : { kind: "refused" } };
    };
  }

  get #alive(): Release[] {
    return this.#releases.filter(({ state }) => state !== "dead");
  }

  async play(): Promise<void> {
    for (let step = 0; step < STEPS; step++) {
      await this.#act();
      const waitMs = this.#random.pick([0, 30, 300, 2_000, 6_000, null, null]) ?? null;
      await (waitMs === null ? this.#settle() : sleep(waitMs));
    }
    for (const release of this.#alive) release.resume();
    await this.#settle();
  }

  async #act(): Promise<void> {
    const release = this.#random.pick(this.#alive);
    if (!release || (this.#alive.length < 2 && this.#random.below(3) > 0)) return this.#start();
    const disturb = (action: () => void) => (): void => {
      if (this.#holder === release) this.#holder = null;
      action();
    };
    const actions: Record<string, () => unknown> = {
      SIGTERM: disturb(() => release.deliver(() => release.stop.abort())),
      SIGKILL: disturb(() => release.kill()),
      "SIGSTOP or SIGCONT": () =>
        release.state === "paused" ? release.resume() : disturb(() => Object.assign(release, { state: "paused" }))(),
      reconnection: () => release.disconnect(),
      "SIGTERM without WebSockets": disturb(() => {
        release.hasSockets = false;
        release.disconnect();
        release.deliver(() => release.stop.abort());
      }),
      operator: () => this.#operate(),
      outage: () => this.#outage(),
    };
    const name = this.#random.pick(Object.keys(actions)) as string;
    this.#note(`${name} (${release.url})`);
    await actions[name]?.();
  }

  async #start(): Promise<void> {
    // Only a start that no other registration overlaps is certain to be the later one.
    const isCertain = this.#alive.every((other) => other === this.#holder) && this.#world.elapsed >= this.#calmAt;
    const release = new Release(this.#releases.length);
    const { edges } = this.#internet;
    const first = this.#random.below(edges.length);
    const own = [...edges.slice(first), ...edges.slice(0, first)];
    const kind = this.#random.below(4) > 0 ? "asAgent" : "asClient";
    this.#releases.push(release);
    this.#note(`start ${kind} at ${own[0]} (${release.url})`);
    this.#internet
      .run(release.url, own[0] as string, () => release.run(() => release[kind](own)))
      .catch((error: Error) => this.#note(`${release.url} fails: ${error.message}`))
      .finally(() => release.kill());
    this.#holder = null;
    if (this.#random.below(4) === 0) return;
    while (!release.hasRegistered && release.state !== "dead") await sleep(20);
    if (isCertain && release.hasRegistered) this.#holder = release;
  }

  async #operate(): Promise<void> {
    const action = this.#random.below(4) === 0 ? "remove" : this.#isDrained ? "undrain" : "drain";
    const answer = await (action === "remove" ? this.#ask(PATH, "DELETE") : this.#ask(`${PATH}/${action}`, "POST"));
    this.#note(`${action}: ${answer.status}`);
    if (answer.ok) this.#isDrained = action === "drain";
    if (action === "remove") this.#holder = null;
  }

  /** The region of the cluster's owner fails. The two instances go on running. */
  async #outage(): Promise<void> {
    const { region } = (await (await this.#ask(PATH)).json()) as { region?: string };
    const hubs = this.#world.hubs.filter(({ identity }) => identity.region === region);
    for (const hub of this.#world.hubs) hub.trouble();
    for (const hub of hubs) this.#machines.lose(hub);
    await sleep(this.#random.pick([1_000, 20_000]) as number);
    for (const hub of hubs) this.#world.start(hub);
    await sleep(10_000);
    this.#calmAt = this.#world.elapsed + RECOVERY_MS;
  }

  async #settle(): Promise<void> {
    await sleep(Math.max(SETTLE_MS, this.#calmAt - this.#world.elapsed));
    const willing = this.#releases.filter(({ isWilling }) => isWilling);
    const allowed = this.#holder ? [this.#holder] : willing;
    for (const edge of this.#internet.edges) {
      const cluster = (await (await this.#ask(PATH, "GET", edge)).json()) as {
        state?: string;
        endpoints?: { url: string }[];
      };
      const url = cluster.endpoints?.[0]?.url;
      this.#note(`${edge} shows ${url} as ${cluster.state}`);
      if (willing.length === 0) expect(cluster.state).not.toBe("passing");
      else expect(cluster.state).toBe(this.#isDrained ? "draining" : "passing");
      if (willing.length === 0 || this.#isDrained) continue;
      expect(allowed.map((release) => release.url)).toContain(url);
      this.#holder = allowed.find((release) => release.url === url) ?? null;
    }
  }

  #ask(path: string, method = "GET", edge = this.#random.pick(this.#internet.edges) as string): Promise<Response> {
    return this.#internet.run("operator", edge, () => fetch(`${edge}${path}`, { method }));
  }

  #note(line: string): void {
    this.story.push(`${(this.#world.elapsed / 1_000).toFixed(2)} s: ${line}`);
  }
}

test.each(["SIGTERM", "SIGKILL"])("a standby takes over without a gap if only the new agent gets %s", (signal) => {
  const world = new World({ seed: 1, topology: federation(4, "responsive", 3), kind: realHubs });
  world.answerCheck = () => ({ after: 5, outcome: { kind: "answered", status: 200, latencyMs: 5 } });
  return onVirtualTime(world, "responsive", 120_000, async (internet, _, loop) => {
    new Machines(world, loop, internet);
    const edge = internet.edges[0] as string;
    const old = new Release(0);
    const next = new Release(1);
    const read = async (): Promise<unknown> => (await internet.run("client", edge, () => fetch(edge + PATH))).json();
    for (const release of [old, next]) {
      void internet.run(release.url, edge, () => release.run(() => release.asAgent([edge])));
      await sleep(5_000);
    }
    if (signal === "SIGTERM") next.stop.abort();
    else next.kill();
    for (let i = 0; i < 400; i++, await sleep(50)) expect(await read()).toMatchObject({ state: "passing" });
    expect(await read()).toMatchObject({ endpoints: [{ url: old.url }] });
  });
});

test.each([
  ["asAgent", "SIGTERM"],
  ["asAgent", "SIGKILL"],
  ["asClient", "SIGTERM"],
  ["asClient", "SIGKILL"],
] as const)("a rollback returns to the newer standby, or to the older if that one hangs (%s, %s)", (kind, signal) => {
  const world = new World({ seed: 1, topology: federation(4, "responsive", 3), kind: realHubs });
  world.answerCheck = () => ({ after: 5, outcome: { kind: "answered", status: 200, latencyMs: 5 } });
  return onVirtualTime(world, "responsive", 300_000, async (internet, _, loop) => {
    new Machines(world, loop, internet);
    const edge = internet.edges[0] as string;
    const read = async (): Promise<unknown> => (await internet.run("client", edge, () => fetch(edge + PATH))).json();
    let count = 0;
    const start = async (): Promise<Release> => {
      const release = new Release(count++);
      void internet.run(release.url, edge, () => release.run(() => release[kind]([edge])));
      // The varying pause changes which standby reads the cluster first.
      await sleep(7_000 + 170 * count);
      return release;
    };
    const older = await start();
    const newer = await start();
    for (const expected of [newer, newer, newer, older]) {
      // Flap damping delays the recovery of a client that crashes more than once a minute.
      if (kind === "asClient" && signal === "SIGKILL") await sleep(30_000);
      const faulty = await start();
      if (expected === older) newer.state = "paused";
      if (signal === "SIGTERM") faulty.stop.abort();
      else faulty.kill();
      if (kind === "asAgent" && signal === "SIGTERM")
        for (let i = 0; i < 40; i++, await sleep(100)) expect(await read()).toMatchObject({ state: "passing" });
      await sleep(signal === "SIGTERM" ? 5_000 : SETTLE_MS);
      expect(await read()).toMatchObject({ state: "passing", endpoints: [{ url: expected.url }] });
    }
  });
});

test.each([1_000, 8_000])("close() hands over without a gap after %i ms, and is quick without a standby", (ms) => {
  const world = new World({ seed: 1, topology: federation(4, "responsive", 3), kind: realHubs });
  return onVirtualTime(world, "responsive", 120_000, async (internet, _, loop) => {
    new Machines(world, loop, internet);
    const edge = internet.edges[0] as string;
    const old = new Release(0);
    const next = new Release(1);
    const read = async (): Promise<unknown> => (await internet.run("client", edge, () => fetch(edge + PATH))).json();
    for (const release of [old, next]) {
      const own = release === old ? edge : (internet.edges.at(-1) as string);
      void internet.run(release.url, own, () => release.run(() => release.asClient([own])));
      await sleep(ms);
    }
    expect(await read()).toMatchObject({ endpoints: [{ url: next.url }] });
    next.stop.abort();
    for (let i = 0; i < 120; i++, await sleep(50)) expect(await read()).toMatchObject({ state: "passing" });
    expect(await read()).toMatchObject({ endpoints: [{ url: old.url }] });
    old.stop.abort();
    await sleep(400);
    expect(await read()).toMatchObject({ code: "cluster_unknown" });
  });
});

test.each([
  ["agent client", 1_000, 0],
  ["agent client", 7_000, 0],
  ["client agent", 1_000, 0],
  ["client agent", 7_000, 0],
  ["slow client", 1_000, 0],
  ["slow agent", 7_000, 0],
  ["agent unhealthy unhealthy agent", 5_700, 0],
  ["client slow client", 5_700, 1],
  ["agent client agent", 1_000, 1],
  ["client client client client", 1_000, 2],
  ["client client unhealthy unhealthy client", 5_700, 1],
])("REG-60: a rollback of the last of [%s], %i ms apart, goes to release %i without a gap", (kinds, ms, expected) => {
  const world = new World({ seed: 1, topology: federation(4, "responsive", 3), kind: realHubs });
  world.answerCheck = () => ({ after: 5, outcome: { kind: "answered", status: 200, latencyMs: 5 } });
  return onVirtualTime(world, "responsive", 120_000, async (internet, _, loop) => {
    new Machines(world, loop, internet);
    const edge = internet.edges[0] as string;
    const read = async (): Promise<unknown> => (await internet.run("client", edge, () => fetch(edge + PATH))).json();
    const releases: Release[] = [];
    for (const kind of kinds.split(" ")) {
      const release = new Release(releases.length);
      releases.push(release);
      const run = (): Promise<void> =>
        kind === "agent" ? release.asAgent([edge]) : release.asClient([edge], kind === "slow" ? 60_000 : TTL_MS);
      void internet.run(release.url, edge, () => release.run(run));
      await sleep(ms);
      release.isHealthy = kind !== "unhealthy";
    }
    releases.at(-1)?.stop.abort();
    for (let left = kinds.includes("slow") ? 22_000 : 8_000; left > 0; left -= 100, await sleep(100))
      expect(await read()).toMatchObject({ state: "passing" });
    expect(await read()).toMatchObject({ endpoints: [{ url: releases[expected]?.url }] });
  });
});

test("AGENT-2: a cluster that only its own region reaches returns with that region, before its next heartbeat", () => {
  const world = new World({ seed: 1, topology: federation(4, "responsive", 3), kind: realHubs });
  let home: string | undefined;
  world.answerCheck = ({ identity: { region } }) => ({
    after: 5,
    outcome: region === (home ?? region) ? { kind: "answered", status: 200, latencyMs: 5 } : { kind: "refused" },
  });
  return onVirtualTime(world, "responsive", 120_000, async (internet, _, loop) => {
    const machines = new Machines(world, loop, internet);
    const edge = internet.edges[0] as string;
    const release = new Release(0);
    const read = async (): Promise<unknown> => (await internet.run("client", edge, () => fetch(edge + PATH))).json();
    void internet.run(release.url, edge, () =>
      release.run(() => release.asAgent(internet.edges, { check: release.url })),
    );
    await sleep(5_000);
    home = ((await read()) as { region: string }).region;
    const hubs = world.hubs.filter(({ identity }) => identity.region === home);
    for (const hub of world.hubs) hub.trouble();
    for (const hub of hubs) machines.lose(hub);
    await sleep(25_000);
    for (const hub of hubs) world.start(hub);
    await sleep(25_000);
    expect(await read()).toMatchObject({ state: "passing" });
  });
});

const seeds = SEED ? [Number(SEED)] : Array.from({ length: Number(SEEDS) }, (_, index) => index + 1);

test.each(seeds)("order %i: the newest instance that runs has the cluster, and an operator's drain holds", (seed) => {
  const world = new World({ seed, topology: federation(4, "responsive", 3), kind: realHubs });
  return onVirtualTime(world, "responsive", 3_600_000, async (internet, _, loop) => {
    const scene = new Scene(world, internet, new Machines(world, loop, internet));
    await scene.play().catch((error: Error) => {
      throw new Error(`${scene.story.join("\n")}\n${error.message}`, { cause: error });
    });
  });
});
