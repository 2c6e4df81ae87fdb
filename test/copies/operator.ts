/** Changes the items through the API, and records when the hubs had each change. */
import type { Federation } from "../../hub-core/base/config/index.ts";
import type { Random } from "../../hub-core/base/random.ts";
import type { Coordinates, DurationMs } from "../../hub-core/base/types.ts";
import { ownToken } from "../../infra/base/runtime/tokens.ts";
import { sleep, within } from "../../lib/waits.ts";
import { declarationOf } from "../bench/bill/count.ts";
import { USER_KEY } from "../bench/bill/platform.ts";
import { type Item, type ItemChange, isSameItem, type Value } from "./history.ts";
import { BUSY_ITEMS, FLEET, FLEET_SERVICES, ITEMS, NAMESPACE, type Stage } from "./stage.ts";

interface Answer {
  readonly status: number;
  // biome-ignore lint/suspicious/noExplicitAny: each caller reads the fields of its own route
  readonly body: any;
}

const RETRY_MS: DurationMs = 1_000;
/** A new write reaches the other hubs within a few round trips. */
const SPREAD_MS: DurationMs = 600;
const PATIENCE_MS: DurationMs = 15_000;
const BATCH = 64;

export class Operator {
  readonly #stage: Stage;
  readonly #random: Random;
  readonly #regions: Federation["regions"];
  readonly #writing = new Set<Item>();
  #isPaused = false;
  #serial = 0;
  #fleet = 0;

  constructor(stage: Stage, random: Random) {
    this.#stage = stage;
    this.#random = random;
    this.#regions = stage.federation.regions;
  }

  /** Gives each absent item a value, but revokes no token. */
  async fill(): Promise<void> {
    const absent = ITEMS.filter((item) => item.kind !== "token" && this.#valueOf(item) === null);
    await Promise.all(absent.map((item) => this.#write(item, this.#newValue(item))));
  }

  /** Starts the change of one item, unless one is under way. */
  changeAny(): void {
    const kind = this.#random.pick(["route", "route", "route", "flag", "flag", "flag", "flag", "site", "token"]);
    const item = this.#random.pick(BUSY_ITEMS.filter((it) => it.kind === kind)) as Item;
    if (this.#isPaused || this.#writing.has(item)) return;
    const exists = this.#valueOf(item) !== null;
    if (item.kind === "token" && exists) return;
    const isRemoval = exists && item.kind !== "site" && this.#random.below(6) === 0;
    void this.#write(item, isRemoval ? null : this.#newValue(item));
  }

  /** Runs `work` while no write is under way. */
  async paused<T>(work: () => Promise<T>): Promise<T> {
    this.#isPaused = true;
    while (this.#writing.size > 0) await sleep(RETRY_MS);
    return work().finally(() => (this.#isPaused = false));
  }

  /** Resolves once every hub has a quorum, has loaded its records, and has the writes since `since`. */
  async settled(since: number): Promise<void> {
    for (const { id } of this.#stage.federation.hubs) {
      for (const path of ["/api/state/absent", "/api/clusters/absent"])
        while ((await this.#askHub(id, path)).status !== 404) await sleep(RETRY_MS);
      const { changes } = this.#stage.history;
      const isChanged = (item: Item): boolean => changes.some((it) => isSameItem(it, item) && it.reached > since);
      for (const item of ITEMS.filter(isChanged))
        while (!this.#writing.has(item) && (await this.#shown(id, item)) !== this.#valueOf(item)) await sleep(RETRY_MS);
    }
  }

  /** Records what the hubs have after a restore or a rewind, once they agree. */
  async survey(cause: ItemChange["cause"], start: number): Promise<void> {
    const { federation, history, now } = this.#stage;
    const record = async (item: Item): Promise<void> => {
      const shown = new Set(await Promise.all(federation.hubs.map(({ id }) => this.#shown(id, item))));
      const [value] = shown;
      if (shown.size > 1 || value === undefined) return sleep(RETRY_MS).then(() => record(item));
      history.changes.push({ ...item, value, cause, start, reached: cause === "restore" ? now() : start });
    };
    await Promise.all(ITEMS.map(record));
  }

  async backUp(): Promise<unknown> {
    return (await this.#insist("POST", "/admin/backup", { sections: ["clusters"] })).body;
  }

  async restore(backup: unknown): Promise<void> {
    const start = this.#stage.now();
    await this.#insist("POST", "/admin/restore?replace=everything", backup);
    await this.survey("restore", start);
  }

  /** Registers further clusters. All offer one large service, and each offers one of many small ones. */
  async grow(count: number): Promise<void> {
    for (const end = this.#fleet + count; this.#fleet < end;) {
      const region = this.#random.pick(this.#regions) as Federation["regions"][number];
      const entries = Array.from({ length: Math.min(BATCH, end - this.#fleet) }, () => {
        const number = this.#fleet++;
        const services = [FLEET, `${FLEET}-${number % FLEET_SERVICES}`];
        const registration = registrationOf(`${FLEET}-${number}`, region.coordinates, `${FLEET}.test`, services);
        return { registration, draining: false, maintenance: null };
      });
      await this.#insist("POST", "/admin/restore/clusters", { entries }, region.url as string);
    }
  }

  #valueOf(item: Item): Value {
    return this.#stage.history.changes.findLast((it) => isSameItem(it, item))?.value ?? null;
  }

  #newValue({ kind, name }: Item): string {
    if (kind === "token") return "revoked";
    if (kind === "flag") return `v${++this.#serial}`;
    const host = `v${++this.#serial}.${name}.test`;
    this.#stage.platform.servers.set(host, { place: this.#placeOf(name), answer: () => new Response(host) });
    return host;
  }

  #placeOf(name: string): Coordinates {
    const index = ITEMS.findIndex((item) => item.name === name) % this.#regions.length;
    return this.#regions[index]?.coordinates as Coordinates;
  }

  async #write(item: Item, value: Value): Promise<void> {
    const { federation, history, now } = this.#stage;
    const change: ItemChange = { ...item, value, cause: "write", start: now(), reached: Infinity };
    history.changes.push(change);
    this.#writing.add(item);
    await this.#insist(...this.#requestFor(item, value));
    if (item.kind !== "token") {
      await sleep(SPREAD_MS);
      const awaitHub = async ({ id, region }: Federation["hubs"][number]): Promise<void> => {
        const isUp = (): boolean => this.#healthy.some((it) => it.id === region);
        // While all hubs are out, the write has reached none of the others.
        while ((isUp() || this.#healthy.length === 0) && (await this.#shown(id, item)) !== value) await sleep(RETRY_MS);
      };
      await Promise.all(federation.hubs.map(awaitHub));
    }
    change.reached = now();
    this.#writing.delete(item);
  }

  #requestFor({ kind, name }: Item, value: Value): [method: string, path: string, body?: unknown] {
    if (kind === "token") return ["POST", "/admin/revocations", { subject: name }];
    if (kind === "flag") return value ? ["PUT", `/api/state/${name}`, value] : ["DELETE", `/api/state/${name}`];
    if (value === null) return ["DELETE", `/api/clusters/${name}`];
    if (kind === "route") return ["POST", "/api/clusters", registrationOf(name, this.#placeOf(name), value, [name])];
    const clusters = [{ id: name, coordinates: this.#placeOf(name), endpoints: [`https://${value}`] }];
    const file = {
      sites: [{ hosts: [`${name}.test`], service: name }],
      services: [{ name, host_header: "endpoint", clusters }],
    };
    return ["POST", "/api/sites/apply", { declaration: declarationOf(JSON.stringify(file)) }];
  }

  /** Returns the value at one hub, or undefined after an error. */
  async #shown(hub: string, { kind, name }: Item): Promise<Value | undefined> {
    const paths = { flag: `/api/state/${name}?consistency=stale`, token: "/admin/revocations" };
    const { status, body } = await this.#askHub(hub, paths[kind as "flag"] ?? `/api/clusters/${name}`);
    if (status !== 200) return status === 404 ? null : undefined;
    if (kind === "token") return JSON.stringify(body).includes(`"${name}"`) ? "revoked" : null;
    return kind === "flag" ? body.value : new URL(body.endpoints[0].url).host;
  }

  get #healthy(): Federation["regions"] {
    return this.#regions.filter(({ coordinates }) => !this.#stage.platform.outages.has(coordinates));
  }

  /** A call to one hub makes no edge load a catalog or write a copy, which could hide a fault. */
  #askHub(hub: string, path: string): Promise<Answer> {
    const home = this.#stage.federation.hubs.find(({ id }) => id === hub)?.region;
    return this.#send("GET", `${this.#regions.find(({ id }) => id === home)?.url}/hubs/${hub}${path}`);
  }

  /** Repeats a request until it is acknowledged. */
  async #insist(method: string, path: string, body?: unknown, edge?: string): Promise<Answer> {
    for (; ; await sleep(3 * RETRY_MS)) {
      const url = edge ?? this.#random.pick(this.#healthy)?.url;
      if (!url) continue;
      const answer = await this.#send(method, url + path, body);
      if (answer.status < 300 || (method === "DELETE" && answer.status === 404)) return answer;
      if (answer.status < 500 && answer.status !== 409 && answer.status !== 429)
        throw new Error(`${method} ${path} answered ${answer.status}: ${JSON.stringify(answer.body)}`);
      this.#stage.lastRefusal = `${method} ${path}: ${answer.status} ${answer.body?.detail}`;
    }
  }

  async #send(method: string, url: string, body?: unknown): Promise<Answer> {
    const token = await ownToken({ key: USER_KEY, security: this.#stage.federation.settings.security }, "admin");
    const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" };
    const answering = fetch(url, { method, headers, ...(body !== undefined && { body: JSON.stringify(body) }) }).then(
      async (response) => ({ status: response.status, body: JSON.parse((await response.text()) || "null") }),
    );
    return (await within(PATIENCE_MS, answering)) ?? { status: 504, body: null };
  }
}

function registrationOf(id: string, coordinates: Coordinates, host: string, services: readonly string[]): object {
  return {
    cluster_id: id,
    namespace: NAMESPACE,
    coordinates,
    services: services.map((name) => ({ name })),
    endpoints: [{ url: `https://${host}` }],
  };
}
