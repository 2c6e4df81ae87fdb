/** The users who did not cause the load: clusters with heartbeats, holders of leases, and a client with another token. */
import { setTimeout as sleep } from "node:timers/promises";
import { isServed } from "./offer.ts";
import { type Call, Sender } from "./sender.ts";
import { BUSY_CLUSTERS, type Target } from "./targets.ts";

const TTL_MS = 6_000;
const RENEW_MS = 2_000;
const CLUSTERS = 20;
const LEASES = 5;
const ASK_EVERY_MS = 200;
const PATIENCE_MS = 10_000;
const PLACE = { latitude: 53.35, longitude: -6.26 };

export interface Harm {
  /** Healthy clusters that were declared dead, leases that expired, and hubs that were declared failed. */
  readonly lost: number;
  readonly elections: number;
  /** The other token's writes and routes that did not succeed. */
  readonly othersFailed: number;
  readonly othersLatencies: readonly number[];
  /** The time until a cluster and a lease that fell silent at the start were both found. Null if they were not. */
  readonly deadFoundAfterMs: number | null;
}

export class Bystanders {
  readonly #target: Target;
  readonly #token: string;
  readonly #senders: readonly Sender[];
  readonly #timers: NodeJS.Timeout[] = [];
  readonly #lostLeases = new Set<string>();
  #deaths = 0;

  constructor(target: Target, token: string) {
    this.#target = target;
    this.#token = token;
    this.#senders = target.urls.map((url) => new Sender(url));
  }

  async start(): Promise<void> {
    for (const id of BUSY_CLUSTERS) await this.#register(id, 3_600_000);
    for (let n = 0; n < CLUSTERS; n++) {
      await this.#register(`steady-${n}`, TTL_MS);
      this.#every(RENEW_MS, () =>
        this.#send(n, { method: "PUT", path: `/api/clusters/steady-${n}/heartbeat`, body: "{}" }),
      );
    }
    for (let n = 0; n < LEASES; n++) {
      const lease = await this.#grant();
      this.#every(RENEW_MS, async () => {
        const { status } = await this.#send(n, { method: "PUT", path: `/api/leases/${lease}` });
        if (status === 404) this.#lostLeases.add(lease);
      });
    }
  }

  stop(): void {
    for (const timer of this.#timers) clearInterval(timer);
    for (const sender of this.#senders) sender.close();
  }

  /** Runs `load`, and reports what happened to the bystanders meanwhile. */
  async during<T>(load: () => Promise<T>): Promise<[T, Harm]> {
    const before = await this.#counters();
    const cluster = `doomed-${++this.#deaths}`;
    const lease = await this.#grant();
    await this.#register(cluster, TTL_MS);
    const start = performance.now();
    const outcomes: (number | null)[] = [];
    const asking = this.#every(ASK_EVERY_MS, async () => void outcomes.push(await this.askOnce(outcomes.length)));
    let isOver = false;
    let deadFoundAfterMs = null as number | null;
    const watching = (async (): Promise<void> => {
      for (; !isOver && deadFoundAfterMs === null; await sleep(ASK_EVERY_MS))
        if (await this.#areFoundDead(cluster, lease).catch(() => false)) deadFoundAfterMs = performance.now() - start;
    })();
    const result = await load();
    isOver = true;
    clearInterval(asking);
    await watching;
    await sleep(TTL_MS);
    const after = await this.#counters();
    await this.#json("DELETE", `/api/clusters/${cluster}`);
    const othersLatencies = outcomes.filter((ms) => ms !== null);
    // The doomed cluster is one of the deaths.
    const lost = after.lost - before.lost - 1;
    const othersFailed = outcomes.length - othersLatencies.length;
    return [
      result,
      { lost, elections: after.elections - before.elections, othersFailed, othersLatencies, deadFoundAfterMs },
    ];
  }

  /** Makes a write or a route. Returns its time, or null if it did not succeed. */
  async askOnce(n: number): Promise<number | null> {
    const sentAt = performance.now();
    const write = { method: "PUT", path: "/api/state/other", body: "1" };
    const outcome = await this.#send(n, n % 2 ? write : { method: "GET", path: "/api/route?service=web&lat=1&lon=1" });
    return isServed(outcome) ? performance.now() - sentAt : null;
  }

  async #areFoundDead(cluster: string, lease: string): Promise<boolean> {
    const { state } = await this.#json<{ state?: string }>("GET", `/api/clusters/${cluster}`);
    return (
      state === "critical" && (await this.#send(0, { method: "GET", path: `/api/leases/${lease}` })).status === 404
    );
  }

  async #counters(): Promise<{ readonly lost: number; readonly elections: number }> {
    const texts = await Promise.all(
      this.#target.urls.map(async (url) => (await this.#fetch(url, "GET", "/metrics")).text()),
    );
    const lines = texts.join("\n").split("\n");
    const sum = (pattern: RegExp): number =>
      lines.reduce((total, line) => total + (pattern.test(line) ? Number(line.split(" ").at(-1)) : 0), 0);
    const dead = sum(/^registry_cluster_transitions_total\{.*to="critical"|^membership_failures_total/);
    return { lost: dead + this.#lostLeases.size, elections: sum(/^consensus_leader_changes_total/) };
  }

  #every(ms: number, act: () => Promise<unknown>): NodeJS.Timeout {
    const timer = setInterval(act, ms);
    this.#timers.push(timer);
    return timer;
  }

  #send(n: number, call: Call): ReturnType<Sender["send"]> {
    return (this.#senders[n % this.#senders.length] as Sender).send({ ...call, token: this.#token }, PATIENCE_MS);
  }

  async #register(id: string, ttlMs: number): Promise<void> {
    const { region } = this.#target;
    const offers = { endpoints: [{ url: "tcp://127.0.0.1:9" }], services: [{ name: "web" }] };
    const cluster = { cluster_id: id, region, coordinates: PLACE, ttl_ms: ttlMs, ...offers };
    const { code, detail } = await this.#json<{ code?: string; detail?: string }>("POST", "/api/clusters", cluster);
    if (code) throw new Error(`${id} was not registered: ${detail}`);
  }

  async #grant(): Promise<string> {
    return (await this.#json<{ lease_id: string }>("POST", "/api/leases", { ttl_ms: TTL_MS })).lease_id;
  }

  async #json<T>(method: string, path: string, body?: object): Promise<T> {
    return JSON.parse((await (await this.#fetch(this.#target.urls[0] as string, method, path, body)).text()) || "{}");
  }

  #fetch(url: string, method: string, path: string, body?: object): Promise<Response> {
    const headers = { authorization: `Bearer ${this.#token}`, "content-type": "application/json" };
    const signal = AbortSignal.timeout(PATIENCE_MS);
    return fetch(url + path, { method, headers, signal, ...(body && { body: JSON.stringify(body) }) });
  }
}
