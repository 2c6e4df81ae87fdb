/** Three real registries, one cluster id, and a network that delivers records only when the search says so. */
import { contextAt } from "../../../hub-core/base/machine/context.test-helper.ts";
import type { Context } from "../../../hub-core/base/machine/outbox.ts";
import { Random } from "../../../hub-core/base/random.ts";
import { Metrics } from "../../../hub-core/base/telemetry/metrics.ts";
import { recordKeys } from "../../../hub-core/base/wire/catalog.ts";
import { Registry, type RegistryRequest } from "../../../hub-core/catalog/registry/index.ts";
import { planet, testConfig } from "../../../hub-core/catalog/registry/planet.test-helper.ts";
import { NO_STATES } from "../../../hub-core/catalog/registry/records/records.test-helper.ts";
import type { Call, Request, View } from "../../histories/history.ts";
import { possibilities } from "../../histories/model.ts";
import type { Machine, Successor } from "../machine.ts";

const CONFIGS = planet(2, 0).map((hub) => testConfig(hub));
const HUBS = CONFIGS.map(({ hub }) => hub.hubId);
const ID = "web-1";
const KEY = recordKeys.cluster(ID);
const START = 1_000_000;
const CLOCKS = { skewMs: 0, agreedAt: [] };
const MAX_ROUNDS = 10;

/** `byInstance` names the namespace's first or last registration. */
export type Ask = Pick<Request, "kind" | "namespace"> & { readonly byInstance?: "first" | "last" | undefined };
/** Without `origin`, a delivery has all records that the sender holds. */
type Delivery = { readonly from: number; readonly origin?: number | undefined };
export type Step = { readonly hub: number } & ({ readonly ask: Ask } | Delivery);

export interface History {
  readonly steps: readonly Step[];
  readonly key: string;
}

/** No hub knows the others, so each accepts every request, as if all three were cut off from each other. */
class Hubs {
  readonly calls: Call[] = [];
  #now = START;
  readonly #all = CONFIGS.map((config) => {
    const registry = new Registry({
      ...{ self: config.hub, config, incarnation: 1, replica: 1, seqCeiling: 0, firstStartedAt: START },
      ...{ storedRecords: new Map(), storedOutcomes: new Map(), configured: [], formerPeers: [], records: [] },
      ...{ softwareVersion: "1.0.0", random: new Random(1), metrics: new Metrics(), states: NO_STATES },
      reserveSeq: () => {},
    });
    registry.start(this.#context());
    return registry;
  });

  constructor(steps: readonly Step[]) {
    for (const step of steps) this.take(step);
  }

  /** Returns false if the step has no effect. */
  take(step: Step): boolean {
    return "ask" in step ? this.#ask(step.hub, step.ask) : this.#deliver(step.from, step.hub, step.origin);
  }

  get key(): string {
    const held = this.#all.map((registry) => HUBS.map((origin) => registry.storeFor(null).newest(origin, KEY)?.body));
    return JSON.stringify([this.calls, held]);
  }

  /** Delivers everything, and lets a minute pass. Returns false if the hubs do not come to rest. */
  heal(): boolean {
    for (const waitMs of [0, 60_000]) {
      this.#now += waitMs;
      for (const registry of this.#all) registry.rumorsApplied(this.#context());
      let rounds = 0;
      while (HUBS.flatMap((_, from) => HUBS.filter((_, to) => this.#deliver(from, to))).length > 0)
        if (++rounds > MAX_ROUNDS) return false;
    }
    return true;
  }

  views(): View["cluster"][] {
    return this.#all.map(({ catalog }) => {
      const record = catalog.cluster(ID)?.record;
      if (!record) return null;
      const { namespace, endpoints, state, draining, maintenance } = record;
      const shown = { namespace, address: endpoints[0]?.url ?? "", metadata: undefined, draining };
      return { ...shown, window: maintenance?.endsAt ?? null, isInWindow: state === "maintenance" };
    });
  }

  get owners(): number {
    return this.#all.filter((registry) => registry.clustersOwned > 0).length;
  }

  #ask(hub: number, { kind, namespace, byInstance }: Ask): boolean {
    const registry = this.#all[hub] as Registry;
    const registrations = this.calls.filter((call) => call.kind === "register" && call.namespace === namespace);
    const named = byInstance && registrations.at(byInstance === "first" ? 0 : -1);
    const known = registry.catalog.cluster(ID)?.record;
    // A token of one namespace cannot act on another's cluster.
    const holder = known?.namespace ?? registry.keptFor(ID, this.#now) ?? namespace;
    if ((byInstance && !named) || (holder !== namespace && (known || kind !== "register"))) return false;
    const now = START + 10 * (this.calls.length + 1);
    const instance = named?.registration;
    const address = named?.address ?? `http://${now}`;
    const window = now + 86_400_000;
    const own = { clusterId: ID, ifRegistration: instance };
    const cluster = { clusterId: ID, namespace, endpoints: [{ url: address }], services: [] };
    const requests: Record<Request["kind"], RegistryRequest> = {
      register: { kind: "cluster-register", cluster, ifRegistration: instance },
      heartbeat: { kind: "cluster-heartbeat", ...own },
      drain: { kind: "cluster-drain", ...own },
      undrain: { kind: "cluster-undrain", ...own },
      remove: { kind: "cluster-remove", ...own },
      window: { kind: "cluster-maintenance", clusterId: ID, startsAt: START, endsAt: window, replaces: true },
      "end-window": { kind: "cluster-maintenance-end", clusterId: ID },
    };
    this.#now = now;
    const reply = registry.request(requests[kind], this.#context());
    if (!reply.ok) return false;
    const { registration } = kind === "register" ? (reply.value as Pick<Call, "registration">) : {};
    const details = { ...(instance && { instance }), ...(registration && { registration, address }) };
    const call = { kind, namespace, window, shown: known?.endpoints[0]?.url ?? "", ...details };
    this.calls.push({ ...call, outcome: "acknowledged", hub: HUBS[hub] as string, start: now, end: now });
    return true;
  }

  #deliver(from: number, to: number, only?: number): boolean {
    const sender = this.#all[from] as Registry;
    const receiver = this.#all[to] as Registry;
    const applied = HUBS.filter((origin, index) => {
      const rumor = index === to || index !== (only ?? index) ? undefined : sender.storeFor(null).newest(origin, KEY);
      return rumor && receiver.storeFor(null).apply(rumor, HUBS[from] as string, this.#now) === "applied";
    });
    if (applied.length > 0) receiver.rumorsApplied(this.#context());
    return applied.length > 0;
  }

  #context(): Context {
    const ignore = () => false;
    const outbox = { send: ignore, connected: ignore, dial: ignore, persist: ignore, check: ignore };
    return contextAt(this.#now, { ...outbox, notify: ignore, log: ignore });
  }
}

/** All histories of at most `requests` requests, with any deliveries between them. */
export class Histories implements Machine<History> {
  readonly initial = [{ steps: [], key: "" }];
  readonly #steps: readonly Step[];
  readonly #requests: number;

  constructor(asks: readonly Ask[], requests: number) {
    this.#requests = requests;
    this.#steps = HUBS.flatMap((_, hub) => [
      ...asks.map((ask) => ({ hub, ask })),
      ...HUBS.flatMap((_, from) => (from === hub ? [] : [{ hub, from }])),
    ]);
  }

  *successors({ steps }: History): Iterable<Successor<History>> {
    const mayAsk = steps.filter((step) => "ask" in step).length < this.#requests;
    let hubs = new Hubs(steps);
    for (const step of this.#steps) {
      if (("ask" in step && !mayAsk) || !hubs.take(step)) continue;
      const what = "ask" in step ? JSON.stringify(step.ask) : `receives the records of ${HUBS[step.from]}`;
      yield { action: `${HUBS[step.hub]} ${what}`, state: { steps: [...steps, step], key: hubs.key } };
      hubs = new Hubs(steps);
    }
  }

  key({ key }: History): string {
    return key;
  }

  violations({ steps }: History): string[] {
    const hubs = new Hubs(steps);
    if (!hubs.heal()) return ["the hubs come to rest"];
    const [shown = null, ...others] = hubs.views();
    const possible = (namespace: string) =>
      possibilities(
        hubs.calls.filter((call) => call.namespace === namespace),
        CLOCKS,
      );
    const isDecided = shown
      ? possible(shown.namespace).some(
          ({ definition, draining, window }) =>
            definition?.address === shown.address && draining === shown.draining && window === shown.window,
        )
      : hubs.calls.every(({ namespace }) => possible(namespace).some(({ definition }) => definition === null));
    return Object.entries({
      "all hubs agree": others.every((other) => JSON.stringify(other) === JSON.stringify(shown)),
      "each decision holds until a later one": isDecided,
      "a cluster has one owner": hubs.owners === Number(shown !== null),
    }).flatMap(([promise, holds]) => (holds ? [] : [promise]));
  }
}

export function describeHistory({ steps }: History): string {
  const hubs = new Hubs(steps);
  hubs.heal();
  return JSON.stringify(hubs.views());
}

const shop = (kind: Ask["kind"]): Ask => ({ kind, namespace: "shop" });
const instance = (kind: Ask["kind"]): Ask => ({ ...shop(kind), byInstance: "first" });

/** Each scenario has the requests that can interfere with each other. */
export const SCENARIOS: Readonly<Record<string, readonly Ask[]>> = {
  operators: (["register", "drain", "undrain", "window", "remove"] as const).map(shop),
  instances: [shop("register"), shop("drain"), instance("register"), instance("drain"), instance("remove")],
  namespaces: ["shop", "lab"].flatMap((namespace) =>
    (["register", "drain", "remove"] as const).map((kind) => ({ kind, namespace })),
  ),
};
