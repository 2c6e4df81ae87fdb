/**
 * Runs the registries of a whole federation on virtual time, with idealized membership and gossip. Messages pass
 * through the real codec.
 */

import { decodeMessage, encodeMessage, SmallWorld } from "../../../test/simulation/small-world.ts";
import type { LimitsConfig, RegistryConfig } from "../../base/config/hub-config.ts";
import { LocalHealth } from "../../base/load/local-health.ts";
import { contextAt } from "../../base/machine/context.test-helper.ts";
import type {
  Check,
  CheckOutcome,
  Context,
  Notice,
  Outbox,
  StoredOutcome,
  StoredWrite,
} from "../../base/machine/outbox.ts";
import { Random } from "../../base/random.ts";
import { Metrics } from "../../base/telemetry/metrics.ts";
import { downGroupOf, type GroupId, type HubId, type HubIdentity, type Millis, upGroupOf } from "../../base/types.ts";
import type { MemberState, Rumor } from "../../base/wire/catalog.ts";
import type { Message } from "../../base/wire/messages.ts";
import type { RecordKind } from "../../base/wire/record-kind.ts";
import { RECORD_KINDS } from "../../features.ts";
import type { Assign, Assigned } from "./owned/assignments.ts";
import { testConfig } from "./planet.test-helper.ts";
import { NO_STATES } from "./records/records.test-helper.ts";
import { Registry } from "./registry.ts";

export interface WorldOptions {
  readonly hubs: readonly HubIdentity[];
  readonly registry?: Partial<RegistryConfig>;
  readonly limits?: Partial<LimitsConfig>;
  readonly restMs?: number;
  /** By default the hubs are nodes, which store spares and past deletions, and whose files name no other hub. */
  readonly onCloudflare?: boolean;
  readonly seed?: number;
  readonly records?: readonly RecordKind[];
}

export interface Node {
  readonly identity: HubIdentity;
  registry: Registry;
  metrics: Metrics;
  up: boolean;
  frozen: boolean;
  /** Nodes with this flag are partitioned from the nodes without it. */
  island: boolean;
  incarnation: number;
  seqCeiling: number;
  firstStartedAt: Millis | null;
  readonly stored: Map<string, Uint8Array>;
  readonly outcomes: Map<string, StoredOutcome>;
  readonly checks: Check[];
  readonly published: Rumor[];
  readonly dialling: Set<HubId>;
  readonly sent: Message[];
}

const LINK_MS = 5;
const MAX_DIALS = 16;
const DIAL_TIMEOUT_MS = 2_000;
const DETECTION_MS = 500;
const SUSPICION_MS = 1_000;
const SILENT_DEATH_MS = 4_000;
const REPAIR_MS = 1_000;
const CHECK_MS = 10;

export class World extends SmallWorld<Node> {
  readonly nodes = new Map<HubId, Node>();
  readonly #options: WorldOptions;
  /** Determines the result of each health check. Tests replace it. */
  outcome: (clusterId: string, url: string, by: HubId) => CheckOutcome = () => ({
    kind: "answered",
    status: 200,
    latencyMs: CHECK_MS,
  });

  /** All hubs share it, because they are only ever delayed together. */
  readonly health = new LocalHealth();

  constructor(options: WorldOptions) {
    super(1_000_000, { delay: () => LINK_MS });
    this.#options = options;
    for (const identity of options.hubs) {
      const node = {
        identity,
        metrics: new Metrics(),
        up: false,
        frozen: false,
        island: false,
        incarnation: 0,
        seqCeiling: 0,
        firstStartedAt: null,
        stored: new Map(),
        outcomes: new Map(),
        checks: [],
        published: [],
        dialling: new Set<HubId>(),
        sent: [],
      };
      const built: Node = Object.assign(node, { registry: this.#build(identity, node) });
      this.nodes.set(identity.hubId, built);
      this.sleepers.push({
        id: identity.hubId,
        nextDeadline: () => (built.up ? built.registry.nextDeadline() : Number.POSITIVE_INFINITY),
        tick: () => built.registry.tick(this.#contextOf(built)),
      });
    }
    for (const id of this.nodes.keys()) this.start(id);
    this.#repairLater();
  }

  node(id: HubId): Node {
    const node = this.nodes.get(id);
    if (!node) throw new Error(`no hub ${id}`);
    return node;
  }

  registry(id: HubId): Registry {
    return this.node(id).registry;
  }

  /** Registers a cluster at the given hub, bypassing placement. */
  register(hub: HubId, clusterId: string, more: object = {}): void {
    const cluster = { clusterId, endpoints: [{ url: `http://${clusterId}` }], services: [{ name: "web" }], ...more };
    const reply = this.registry(hub).request(
      { kind: "cluster-register", cluster, assigned: true },
      this.#contextOf(this.node(hub)),
    );
    if (!reply.ok) throw new Error(reply.problem.detail);
  }

  owners(seenBy: HubId, clusterIds: readonly string[]): Record<string, string | undefined> {
    const { catalog } = this.registry(seenBy);
    return Object.fromEntries(clusterIds.map((id) => [id, catalog.cluster(id)?.owner]));
  }

  kill(id: HubId, storage: "kept" | "lost" = "kept", to: MemberState = "failed"): void {
    const node = this.node(id);
    node.up = false;
    if (storage === "lost") {
      node.stored.clear();
      node.outcomes.clear();
      node.seqCeiling = 0;
      node.firstStartedAt = null;
    }
    for (const mate of this.#mates(id)) {
      const run = mate.registry;
      this.clock.after(DETECTION_MS, () => {
        if (!node.up && mate.registry === run) this.#tell(mate, node, to);
      });
    }
  }

  /** Simulates a paused process with open sockets. Peers suspect it after one second and later declare it failed. */
  freeze(id: HubId): void {
    const node = this.node(id);
    node.up = false;
    node.frozen = true;
    const tell = (to: MemberState) => () => {
      if (node.frozen) for (const mate of this.#mates(id)) this.#tell(mate, node, to);
    };
    this.clock.after(SUSPICION_MS, tell("suspect"));
    this.clock.after(SILENT_DEATH_MS, tell("failed"));
  }

  thaw(id: HubId): void {
    const node = this.node(id);
    node.up = true;
    node.frozen = false;
    for (const mate of this.#mates(id)) this.#tell(mate, node, "alive");
  }

  /** Partitions these hubs from the rest. Each side later declares the other failed. */
  cut(ids: readonly HubId[]): void {
    for (const id of ids) this.node(id).island = true;
    this.clock.after(SILENT_DEATH_MS, () => this.#tellAcross(ids, "failed", (id, mate) => !this.#joined(id, mate)));
  }

  heal(ids: readonly HubId[]): void {
    const across = ids.flatMap((id) => this.#mates(id).filter((mate) => !this.#joined(this.node(id), mate)));
    const was = new Set(across);
    for (const id of ids) this.node(id).island = false;
    this.#tellAcross(ids, "alive", (_, mate) => was.has(mate));
  }

  /** Lets two hubs find each other, after they have come to the same side of a partition. */
  meet(a: HubId, b: HubId): void {
    this.#tellAcross([a], "alive", (_, mate) => mate === this.node(b));
  }

  start(id: HubId): void {
    const node = this.node(id);
    node.incarnation += 1;
    node.firstStartedAt ??= this.now;
    node.up = true;
    node.frozen = false;
    node.registry = this.#build(node.identity, node);
    node.registry.start(this.#contextOf(node));
    for (const mate of this.#mates(id)) {
      this.clock.after(LINK_MS, () => this.#tell(mate, node, "alive"));
      this.clock.after(LINK_MS, () => {
        if (mate.up) this.#tell(node, mate, "alive");
        else if (this.#someoneKnows(id, mate.identity.hubId)) this.#tell(node, mate, "failed");
      });
    }
  }

  /** Lets a long time pass at once, as if every hub had been paused. */
  leap(ms: number): void {
    this.health.expect(this.now, this.now);
    this.now += ms;
    this.health.notice(this.now);
  }

  outbox(node: Node): Outbox & Pick<Context, "health"> {
    return {
      health: this.health,
      send: (to, message) => this.#send(node, to, message),
      connected: (to) => this.#reaches(node, to),
      dial: (to) => this.#visit(node, to),
      persist: (write) => persist(node, write),
      check: (check) => {
        node.checks.push(check);
        const { registry } = node;
        this.clock.after(CHECK_MS, () => {
          if (!node.up || node.registry !== registry) return;
          registry.checked(
            check.clusterId,
            check.token,
            this.outcome(check.clusterId, check.url, node.identity.hubId),
            this.#contextOf(node),
          );
        });
      },
      notify: (notice) => this.#spread(node, notice),
      log: () => {},
    };
  }

  #build(identity: HubIdentity, node: Omit<Node, "registry">): Registry {
    return new Registry({
      records: this.#options.records ?? RECORD_KINDS,
      states: NO_STATES,
      formerPeers: [],
      replica: 1,
      self: identity,
      incarnation: node.incarnation,
      seqCeiling: node.seqCeiling,
      firstStartedAt: node.firstStartedAt ?? this.now,
      storedRecords: new Map(node.stored),
      storedOutcomes: new Map(node.outcomes),
      config: {
        ...testConfig(identity, this.#options.registry, this.#options.limits, this.#options.restMs),
        ...(this.#options.onCloudflare && { named: this.#options.hubs.map(({ hubId }) => hubId) }),
      },
      configured: this.#options.onCloudflare ? this.#options.hubs : [],
      softwareVersion: "1.0.0",
      random: new Random((this.#options.seed ?? 1) + node.incarnation),
      metrics: node.metrics,
      reserveSeq: (upTo) => {
        node.seqCeiling = upTo;
      },
    });
  }

  #contextOf(node: Node): Context {
    return contextAt(this.now, this.outbox(node));
  }

  #mates(id: HubId): Node[] {
    return [...this.nodes.values()].filter(({ identity }) => identity.hubId !== id && this.#group(id, identity.hubId));
  }

  /** A restarted hub can learn about a dead hub only from a third, live member of their group. */
  #someoneKnows(id: HubId, dead: HubId): boolean {
    const group = this.#group(id, dead);
    return this.#mates(id).some((mate) => mate.up && this.#group(mate.identity.hubId, dead) === group);
  }

  /** The group that two hubs share. */
  #group(a: HubId, b: HubId): GroupId | undefined {
    const groups = (id: HubId) => [upGroupOf(this.node(id).identity), downGroupOf(this.node(id).identity)];
    return groups(a).find((group) => group !== null && groups(b).includes(group)) ?? undefined;
  }

  #joined(a: Node, b: Node): boolean {
    return a.island === b.island;
  }

  #reaches(node: Node, to: HubId): boolean {
    const other = this.node(to);
    return other.up && this.#joined(node, other) && this.#group(node.identity.hubId, to) !== undefined;
  }

  #tellAcross(ids: readonly HubId[], to: MemberState, of: (node: Node, mate: Node) => boolean): void {
    for (const node of ids.map((id) => this.node(id))) {
      for (const mate of this.#mates(node.identity.hubId).filter((each) => of(node, each))) {
        this.#tell(mate, node, to);
        this.#tell(node, mate, to);
      }
    }
  }

  #tell(node: Node, about: Node, to: MemberState): void {
    if (!node.up) return;
    const group = this.#group(node.identity.hubId, about.identity.hubId) ?? "";
    const { identity, incarnation } = about;
    const notice = { kind: "member-changed", group, hub: identity, incarnation, from: null, to } as const;
    node.registry.memberChanged(notice, this.#contextOf(node));
  }

  #send(from: Node, to: HubId, message: Message): boolean {
    if (!this.#reaches(from, to)) return false;
    from.sent.push(message);
    const bytes = encodeMessage(message);
    const node = this.node(to);
    this.network.send(from, node, bytes.length, () => {
      const received = decodeMessage(bytes, this.#options.records ?? RECORD_KINDS) as Assign | Assigned;
      if (node.up) node.registry.receive(from.identity.hubId, received, this.#contextOf(node));
    });
    return true;
  }

  /** Simulates a probe dial, with the real links' concurrency limit and timeout. */
  #visit(from: Node, to: HubId): boolean {
    if (this.#group(from.identity.hubId, to)) return true;
    if (!from.dialling.has(to) && from.dialling.size >= MAX_DIALS) return false;
    from.dialling.add(to);
    const answers = () => !this.node(to).frozen && this.#joined(from, this.node(to));
    this.clock.after(LINK_MS, () => {
      if (!answers()) return;
      from.dialling.delete(to);
      if (from.up) from.registry.probed(to, this.node(to).up, this.#contextOf(from));
    });
    this.clock.after(DIAL_TIMEOUT_MS, () => from.dialling.delete(to));
    return true;
  }

  #spread(node: Node, notice: Notice): void {
    if (notice.kind !== "rumor-applied") return;
    node.published.push(notice.rumor);
    this.#push(node, notice.rumor.origin, notice.rumor.seq, null);
  }

  #push(node: Node, origin: HubId, seq: number, except: HubId | null): void {
    for (const mate of this.#mates(node.identity.hubId)) {
      if (mate.identity.hubId === except || !mate.up) continue;
      const group = this.#group(node.identity.hubId, mate.identity.hubId) ?? null;
      const rumor = node.registry.storeFor(group).get(origin, seq);
      if (rumor) this.network.send(node, mate, 0, () => this.#deliver(mate, node, group, rumor));
    }
  }

  #deliver(to: Node, from: Node, group: GroupId | null, rumor: Rumor): void {
    if (!to.up || !this.#joined(to, from)) return;
    if (to.registry.storeFor(group).apply(rumor, from.identity.hubId, this.now) !== "applied") return;
    to.registry.rumorsApplied(this.#contextOf(to));
    this.#push(to, rumor.origin, rumor.seq, from.identity.hubId);
  }

  /** Runs anti-entropy between all hubs that share a group. */
  repair(): void {
    for (const node of this.nodes.values()) {
      if (!node.up) continue;
      for (const mate of this.#mates(node.identity.hubId))
        if (mate.up && this.#joined(node, mate)) this.#pull(node, mate);
    }
  }

  #pull(to: Node, from: Node): void {
    const group = this.#group(to.identity.hubId, from.identity.hubId) ?? null;
    const mine = to.registry.storeFor(group);
    const theirs = from.registry.storeFor(group);
    const have = mine.vector();
    for (const [origin, complete] of theirs.vector()) {
      const after = have.get(origin) ?? 0;
      if (complete <= after) continue;
      const { rumors, upTo } = theirs.changesSince(origin, after, Number.POSITIVE_INFINITY);
      for (const rumor of rumors) this.#deliver(to, from, group, rumor);
      mine.completeUpTo(origin, upTo);
    }
  }

  #repairLater(): void {
    this.clock.after(REPAIR_MS, () => {
      this.repair();
      this.#repairLater();
    });
  }
}

function persist(node: Node, write: StoredWrite): void {
  if (write.table === "outcome") {
    if (write.value) node.outcomes.set(write.key, write.value);
    else node.outcomes.delete(write.key);
  }
  if (write.table !== "record") return;
  if (write.bytes) node.stored.set(write.key, write.bytes);
  else node.stored.delete(write.key);
}
