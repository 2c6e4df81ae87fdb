/** Several `EventualState` instances whose records a test can deliver out of order, twice, late or never. */

import type { HubConfig, StateConfig } from "../../../base/config/hub-config.ts";
import { resolveSettings } from "../../../base/config/resolve-settings.ts";
import type { HubView } from "../../../base/machine/catalog-view.ts";
import { contextAt } from "../../../base/machine/context.test-helper.ts";
import type { Outbox } from "../../../base/machine/outbox.ts";
import type { Reply } from "../../../base/problem.ts";
import { Metrics } from "../../../base/telemetry/metrics.ts";
import type { HubId, Millis } from "../../../base/types.ts";
import type { HubRecord, MemberState, RecordBody, Rumor } from "../../../base/wire/catalog.ts";
import { recordKeys, rumor as rumorCodec } from "../../../base/wire/catalog.ts";
import { decode, encode } from "../../../base/wire/codec.ts";
import { NEWEST_VERSION } from "../../../base/wire/versions.ts";
import { Confirmations } from "../../../catalog/registry/records/confirmations.ts";
import { StoredDeletions } from "../../../catalog/registry/records/stored-deletions.ts";
import type { Conflict, EventualOp, EventualValue, StateRequest } from "../requests.ts";
import { EventualState } from "./eventual-state.ts";
import type { EventualOptions } from "./options.ts";

export interface Node {
  readonly id: HubId;
  readonly metrics: Metrics;
  readonly logs: string[];
  replica: number;
  /** Offset of this hub's clock from the world's time. */
  skewMs: number;
  state: EventualState;
  confirmations: Confirmations;
  /** The newest records by `origin|key`. Only the hub's own records survive a restart. */
  records: Map<string, Rumor>;
  /** This hub's membership state as the others see it. */
  standing: MemberState | "unknown";
  since: Millis;
}

export class StateWorld {
  now: Millis = 1_000_000_000;
  readonly nodes = new Map<HubId, Node>();
  /** Hubs that are partitioned from the rest. */
  island = new Set<HubId>();
  /** If false, hubs deliver only their own records and relay none. */
  relays = true;
  #seq = 0;
  #version = 0;
  readonly #config: Partial<StateConfig>;

  constructor(ids: readonly HubId[], config: Partial<StateConfig> = {}) {
    this.#config = config;
    for (const [i, id] of ids.entries()) this.#build(id, i + 1);
  }

  node(id: HubId): Node {
    const node = this.nodes.get(id);
    if (!node) throw new Error(`no hub ${id}`);
    return node;
  }

  ask(id: HubId, request: StateRequest): Reply {
    return this.node(id).state.request(request, contextAt(this.#clockOf(id), this.#outbox(id)));
  }

  put(id: HubId, key: string, op: EventualOp): Reply {
    return this.ask(id, { kind: "state-eventual-put", key, op });
  }

  add(id: HubId, key: string, ...values: string[]): Reply {
    return this.put(id, key, { type: "set", op: "add", values });
  }

  count(id: HubId, key: string, by: number): Reply {
    return this.put(id, key, { type: "counter", op: by < 0 ? "decrement" : "increment", by: Math.abs(by) });
  }

  remove(id: HubId, key: string): Reply {
    return this.ask(id, { kind: "state-eventual-delete", key });
  }

  read(id: HubId, key: string): EventualValue | undefined {
    return this.node(id).state.read(key);
  }

  values(key: string): unknown[] {
    return [...this.nodes.keys()].map((id) => this.read(id, key)?.value);
  }

  conflicts(id: HubId): readonly Conflict[] {
    const reply = this.ask(id, { kind: "state-conflicts" });
    return reply.ok ? (reply.value as { conflicts: Conflict[] }).conflicts : [];
  }

  /** Delivers all records to all reachable hubs, in the order that `shuffle` returns. */
  spread(shuffle: (rumors: Rumor[]) => Rumor[] = (rumors) => rumors): void {
    const all = [...this.nodes.values()].flatMap(({ id, records }) =>
      [...records.values()].filter(({ origin }) => this.relays || origin === id),
    );
    for (const to of this.nodes.values()) {
      for (const rumor of shuffle([...all])) this.deliver(to.id, rumor);
    }
  }

  /** Delivers one record through the wire codec. */
  deliver(to: HubId, rumor: Rumor): "applied" | "stale" {
    const node = this.node(to);
    const known = node.records.get(`${rumor.origin}|${rumor.key}`);
    if (rumor.origin === to || this.island.has(to) !== this.island.has(rumor.origin)) return "stale";
    if (known && known.seq >= rumor.seq) return "stale";
    const read = decode(rumorCodec, encode(rumorCodec, rumor, NEWEST_VERSION), NEWEST_VERSION);
    if (read instanceof Error) throw read;
    node.records.set(`${rumor.origin}|${rumor.key}`, read);
    changed(node, rumor.origin, rumor.key, read.body, this.#clockOf(to));
    return "applied";
  }

  /** Advances time in steps. Each step ticks the hubs and delivers all records. */
  run(forMs: number, stepMs = 1_000): void {
    for (let left = forMs; left > 0; left -= stepMs) {
      this.now += Math.min(stepMs, left);
      for (const { id, state, confirmations, standing } of this.nodes.values()) {
        if (standing === "failed" || standing === "left") continue;
        if (state.nextDeadline() <= this.#clockOf(id)) state.tick(contextAt(this.#clockOf(id), this.#outbox(id)));
        confirmations.tick(contextAt(this.#clockOf(id), this.#outbox(id)));
      }
      this.spread();
    }
  }

  stands(id: HubId, standing: Node["standing"]): void {
    Object.assign(this.node(id), { standing, since: this.now });
    this.#version += 1;
    for (const node of this.nodes.values()) node.confirmations.censusChanged(this.#clockOf(node.id));
  }

  /** Restarts a hub with only its own records, or with none if its storage is lost. */
  restart(id: HubId, storage: "kept" | "lost"): void {
    const { records, replica } = this.node(id);
    const own = [...records.values()].filter(
      ({ origin, key }) => origin === id && storage === "kept" && key !== recordKeys.stateGraves,
    );
    const node = this.#build(id, storage === "kept" ? replica : replica + 100);
    for (const rumor of own) {
      node.records.set(`${id}|${rumor.key}`, rumor);
      node.state.changed(id, rumor.key, rumor.body, this.now);
    }
    this.#version += 1;
  }

  /** Lets a hub recover its records from its peers and republish them (REG-12). */
  echo(id: HubId): void {
    const own = this.node(id).records;
    for (const { records } of [...this.nodes.values()]) {
      for (const rumor of [...records.values()])
        if (rumor.origin === id && !own.has(`${id}|${rumor.key}`)) this.sayAgain(id, rumor);
    }
  }

  sayAgain(id: HubId, rumor: Rumor | undefined): void {
    if (rumor?.body.kind !== "state") return;
    const { key, body, priority, expiresAt } = rumor;
    this.#publish(id, { key, body: { ...body, saidIn: this.node(id).replica }, priority, expiresAt }, this.now);
  }

  /** Removes a hub's records from all other hubs. */
  collect(origin: HubId): void {
    for (const node of this.nodes.values()) {
      if (node.id === origin) continue;
      for (const [place, rumor] of [...node.records]) {
        if (rumor.origin !== origin) continue;
        node.records.delete(place);
        changed(node, origin, rumor.key, null, this.now);
      }
    }
  }

  /** Returns the publishers of the key's current contributions. */
  words(key: string): { readonly origin: HubId; readonly onBehalf: boolean }[] {
    return [...this.nodes.values()].flatMap(({ id, records }) =>
      [...records.values()].flatMap(({ origin, key: recordKey, body }) =>
        origin === id && body.kind === "state" && body.contribution !== null && recordKey.endsWith(`/${key}`)
          ? [{ origin, onBehalf: !recordKey.startsWith(`state/${body.saidIn.toString(36)}/`) }]
          : [],
      ),
    );
  }

  #build(id: HubId, replica: number): Node {
    const metrics = new Metrics();
    const settings = resolveSettings({}, null);
    const config = {
      ...settings,
      hub: this.#view(id),
      seeds: [],
      above: [],
      named: [id],
      state: { ...settings.state, ...this.#config },
    } satisfies HubConfig & { profile: unknown };
    const confirmations = new Confirmations({
      absences: { lastContact: (_, { now }) => now },
      self: id,
      census: () =>
        new Map(
          [...this.nodes.values()].map((each) => [each.id, each.standing === "unknown" ? "failed" : each.standing]),
        ),
      holders: () => [state.tombstones],
      leanness: () => "full",
      hasLogToReport: () => true,
      publish: (body, { now }) =>
        this.#publish(id, { key: recordKeys.stateGraves, body, priority: "bulk", expiresAt: null }, now),
    });
    const state: EventualState = new EventualState({
      self: id,
      replica,
      config,
      metrics,
      confirmer: confirmations,
      pastDeletions: new StoredDeletions({ self: id, isNode: false, metrics }, new Map()),
      catalog: this.#catalog(),
      refusal: () => null,
      publish: (key, body, priority, expiresAt, { now }) => this.#publish(id, { key, body, priority, expiresAt }, now),
    });
    const node: Node = {
      id,
      metrics,
      logs: [],
      replica,
      skewMs: this.nodes.get(id)?.skewMs ?? 0,
      state,
      confirmations,
      records: new Map(),
      standing: "alive",
      since: this.now,
    };
    this.nodes.set(id, node);
    return node;
  }

  #publish(origin: HubId, said: Pick<Rumor, "key" | "priority" | "expiresAt"> & { body: RecordBody }, now: Millis) {
    this.#seq += 1;
    const node = this.node(origin);
    node.records.set(`${origin}|${said.key}`, { origin, seq: this.#seq, ...said });
    changed(node, origin, said.key, said.body, now);
    return true;
  }

  #clockOf(id: HubId): Millis {
    return this.now + this.node(id).skewMs;
  }

  #catalog(): EventualOptions["catalog"] {
    const world = this;
    const known = () => [...world.nodes.values()].filter(({ standing }) => standing !== "unknown");
    return {
      get changes() {
        return { presence: world.#version };
      },
      hubs: () => known().map(({ id }) => world.#view(id)),
      hub: (id: HubId) => (known().some((node) => node.id === id) ? world.#view(id) : undefined),
      hubSince: (id: HubId) => world.nodes.get(id)?.since ?? 0,
    } as unknown as EventualOptions["catalog"];
  }

  #view(hubId: HubId): HubView {
    const standing = this.nodes.get(hubId)?.standing ?? "alive";
    return {
      hubId,
      tier: "local",
      region: "r",
      coordinates: { latitude: 0, longitude: 0 },
      parent: "p",
      address: "",
      state: standing === "unknown" ? "alive" : standing,
      incarnation: 1,
      record: { replica: this.nodes.get(hubId)?.replica ?? 0 } as HubRecord,
    };
  }

  #outbox(id: HubId): Outbox {
    return {
      send: () => true,
      connected: () => true,
      dial: () => true,
      persist: () => {},
      check: () => {},
      notify: () => {},
      log: (_level, event) => this.node(id).logs.push(event),
    };
  }
}

function changed(node: Node, origin: HubId, key: string, body: RecordBody | null, now: Millis): void {
  if (key === recordKeys.stateGraves) node.confirmations.receive(origin, body, now);
  else node.state.changed(origin, key, body, now);
}
