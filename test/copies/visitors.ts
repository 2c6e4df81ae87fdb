/** Sends requests to busy, quiet and new isolates, and records the answers. */
import { SignJWT } from "jose";
import type { Random } from "../../hub-core/base/random.ts";
import type { DurationMs } from "../../hub-core/base/types.ts";
import { sleep, within } from "../../lib/waits.ts";
import { arrivingAt, type DataCentre, USER_KEY } from "../bench/bill/platform.ts";
import { DATA_CENTRES } from "../bench/visitors/data-centres.ts";
import type { Flood, Item, Reading } from "./history.ts";
import {
  BUSY_ITEMS,
  between,
  FLEET,
  FLEET_SERVICES,
  FOLDER,
  ITEMS,
  LATE_ITEMS,
  NAMESPACE,
  type Stage,
} from "./stage.ts";

interface Machine {
  readonly role: "busy" | "quiet" | "new";
  readonly place: DataCentre;
  readonly region: string;
  /** A new number is a new isolate. */
  number: number;
}

type Outcome = Pick<Reading, "value" | "error" | "isSynced">;

const PATIENCE_MS: DurationMs = 20_000;
const FLOOD_MS: DurationMs = 20_000;
/** Three times the rate of syncs, so that a call for each name stands out. */
const FLOOD_EVERY_MS: DurationMs = 80;
const DAY_SECONDS = 86_400;
const TOKENS = ITEMS.filter(({ kind }) => kind === "token");
const SITE = ITEMS.find(({ kind }) => kind === "site") as Item;

export class Visitors {
  /** The data centres with busy or quiet isolates. */
  readonly places: readonly DataCentre[];
  /** Whether visitors also ask for the services by which the catalog has grown. */
  usesFleet = false;
  readonly #stage: Stage;
  readonly #random: Random;
  readonly #machines: Machine[];
  readonly #tokens = new Map<Item, string>();
  readonly #lateFrom: number;
  #numbers = 0;
  #visits = 0;
  #names = 0;

  constructor(stage: Stage, random: Random) {
    this.#stage = stage;
    this.#random = random;
    this.places = random.sample(DATA_CENTRES, 3);
    this.#lateFrom = between(random, 180, 720);
    this.#machines = this.places.flatMap((place, at) => [
      ...(at < 2 ? [this.#machine("busy", place)] : []),
      this.#machine("quiet", place),
      this.#machine("quiet", place),
    ]);
  }

  async start(): Promise<void> {
    for (const token of TOKENS) this.#tokens.set(token, await this.#sign(token.name));
    for (const machine of this.#machines)
      void this.#repeat(machine.role === "busy" ? 4_000 : 45_000, () => this.#visit(machine));
    void this.#repeat(40_000, () => this.visitNewIsolate());
    void this.#repeat(120_000, () => this.#replace(this.#random.pick(this.#machines) as Machine));
  }

  /** One in three is in a data centre that has probably had no visitor. */
  visitNewIsolate(): void {
    const place = this.#random.pick(this.#random.below(3) === 0 ? DATA_CENTRES : this.places) as DataCentre;
    this.#visit(this.#machine("new", place));
  }

  replaceIsolates(): void {
    for (const machine of this.#machines) this.#replace(machine);
    this.#stage.platform.isolates.replaceAll();
    this.#stage.platform.replaceCronIsolates();
  }

  /** Lets the visitors of a busy isolate name hundreds of flags or services, most of which do not exist. */
  async flood(): Promise<void> {
    const { history, now } = this.#stage;
    const machine = this.#random.pick(this.#machines.filter(({ role }) => role === "busy")) as Machine;
    const nameOf = this.#random.pick<(number: number) => Item>([
      (number) => ({ kind: "flag", name: `shop/tenant-${number}/closed` }),
      (number) => ({ kind: "flag", name: `shop/flags/user-${number}` }),
      (number) => ({ kind: "route", name: `typed-${number}` }),
      (number) => ({ kind: "route", name: `${FLEET}-${number % FLEET_SERVICES}` }),
    ]) as (number: number) => Item;
    const flood: Flood = {
      dataCentre: machine.place.colo ?? "",
      start: now(),
      end: Infinity,
      loadsServices: this.usesFleet && nameOf(0).kind === "route",
      hubCalls: 0,
      kvWrites: 0,
    };
    history.floods.push(flood);
    for (; now() < flood.start + FLOOD_MS; await sleep(FLOOD_EVERY_MS)) this.#read(machine, [nameOf(this.#names++)]);
    flood.end = now();
  }

  /** Most visitors use the first region's script, as the binding of the guides does. */
  #machine(role: Machine["role"], place: DataCentre): Machine {
    const { id } = this.#stage.federation.regions[this.#random.below(4) === 0 ? 1 : 0] as { id: string };
    return { role, place, region: id, number: this.#numbers++ };
  }

  #replace(machine: Machine): void {
    machine.number = this.#numbers++;
  }

  async #repeat(meanMs: DurationMs, work: () => void): Promise<void> {
    for (;;) {
      await sleep(1 - meanMs * Math.log(1 - this.#random.float()));
      work();
    }
  }

  #visit(machine: Machine): void {
    const random = this.#random;
    const usable = BUSY_ITEMS.filter((item) => this.#stage.now() >= this.#lateFrom || !LATE_ITEMS.includes(item));
    const any = (kind: Item["kind"]): Item => random.pick(usable.filter((item) => item.kind === kind)) as Item;
    const flags = random.below(machine.role === "new" ? 4 : 40) === 0 ? FOLDER : [any("flag")];
    const fleet: Item[] = this.usesFleet && random.below(20) === 0 ? [{ kind: "route", name: FLEET }] : [];
    const items = random.shuffle([flags, [any("route")], fleet, random.below(5) === 0 ? [SITE] : []]).flat();
    this.#read(machine, items, random.below(4) === 0 ? random.pick(TOKENS) : undefined);
  }

  /** Reads the items in turn, with the token or else through a binding. */
  #read({ role, place, region, number }: Machine, items: readonly Item[], token?: Item): void {
    const { scheduler, history, now } = this.#stage;
    const visit = this.#visits++;
    const isProxied = this.#random.below(3) === 0;
    const dataCentre = place.colo ?? "";
    scheduler.after(0, { place, machine: number }, async () => {
      for (const item of items) {
        const start = now();
        const startedAt = scheduler.now;
        const script = item.kind === "site" ? "" : region;
        const isolate = `${dataCentre}/${script || "site"}/${role}-${number}`;
        const answering = this.#ask(item, place, region, token, isProxied && !item.name.startsWith(FLEET)).then(
          (response) => outcomeOf(item, response),
          (error: unknown): Outcome => ({ value: undefined, error: String(error) }),
        );
        const outcome = (await within(PATIENCE_MS, answering)) ?? { value: undefined, error: "no answer" };
        const hasWaitedForHub = scheduler.waitsSince(startedAt).some(({ hubAt }) => hubAt !== null);
        const common = { isolate, dataCentre, region: script, visit, start, end: now() };
        const isRefused = outcome.error === "401 token_revoked";
        if (token && script && (isRefused || !outcome.error))
          history.readings.push({ ...token, ...common, value: isRefused ? "revoked" : null });
        if (isRefused) return;
        // A fleet's service has many clusters, so it counts only as a request.
        const judged = item.name.startsWith(FLEET) ? { value: null } : outcome;
        history.readings.push({ ...item, ...common, ...judged, hasWaitedForHub });
      }
    });
  }

  #ask(
    { kind, name }: Item,
    place: DataCentre,
    region: string,
    token: Item | undefined,
    isProxied: boolean,
  ): Promise<Response> {
    const { platform, federation } = this.#stage;
    const headers = { "cf-connecting-ip": "203.0.113.9", "x-mpreg-namespace": NAMESPACE };
    if (kind === "site") return platform.visit(new Request(`https://${name}.test/`, { headers }), place);
    const route = isProxied ? `/proxy/${name}/` : `/api/route?service=${name}&namespace=${NAMESPACE}`;
    const url =
      federation.regions.find(({ id }) => id === region)?.url + (kind === "flag" ? `/api/flags/${name}` : route);
    if (token) {
      const authorization = `Bearer ${this.#tokens.get(token)}`;
      return platform.call(new Request(url, { headers: { ...headers, authorization } }), place);
    }
    const send = platform.bind(`mpreg-${region}`, { role: "viewer", namespaces: [NAMESPACE] });
    return send(arrivingAt(place, new Request(url, { headers })));
  }

  /** The token is valid by every wrong clock. */
  #sign(subject: string): Promise<string> {
    const seconds = Math.floor(Date.now() / 1_000);
    return new SignJWT({ roles: ["viewer"], namespaces: [NAMESPACE] })
      .setProtectedHeader({ alg: "HS256", typ: "JWT" })
      .setIssuer(this.#stage.federation.settings.security.issuer)
      .setSubject(subject)
      .setIssuedAt(seconds - DAY_SECONDS)
      .setExpirationTime(seconds + DAY_SECONDS)
      .sign(new TextEncoder().encode(USER_KEY));
  }
}

async function outcomeOf({ kind }: Item, response: Response): Promise<Outcome> {
  const { status } = response;
  const text = await response.text();
  const body = text.startsWith("{") ? JSON.parse(text) : null;
  if (status === 404 && (kind === "site" || body?.code === "service_unknown")) return { value: null };
  if (status !== 200) return { value: undefined, error: `${status} ${body?.code ?? ""}` };
  if (!body) return { value: text };
  if (kind === "flag") return { value: body.value };
  return { value: new URL(body.chosen.url).host, isSynced: body.synced !== false };
}
