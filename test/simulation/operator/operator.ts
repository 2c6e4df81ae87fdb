/** An operator who runs one command after another at random hubs, whatever has failed, and records each decision. */
import type { Random } from "../../../hub-core/base/random.ts";
import type { DurationMs } from "../../../hub-core/base/types.ts";
import {
  type Declaration,
  type DeclaredCluster,
  emptyDeclaration,
} from "../../../hub-core/services/declaration/declaration.ts";
import type { Theatre } from "../faults/fault.ts";
import type { Receipt } from "../lost-disks.ts";
import type { World } from "../world.ts";
import { type Backup, Commands, perform, type Script } from "./commands.ts";
import { Decisions } from "./decisions.ts";
import { Estate } from "./estate.ts";
import { BROKEN } from "./site-worker.ts";
import {
  EDITS,
  firstFile,
  NAMESPACE,
  SERVERS,
  type Server,
  serverOf,
  serviceIn,
  withClusters,
  withHosts,
} from "./sites-file.ts";

const PAUSE_MS: DurationMs = 1_500;
const POLL_MS: DurationMs = 500;
const CANARY_PLAN = { steps: [50, 100], everyMs: 1_000, minRequests: 10, slowMs: null } as const;

const ACTIONS = [
  "promote",
  "fail-promotion",
  "canary",
  "stop-canary",
  "clear-canary",
  "hotfix",
  "finish-rollout",
  "drain",
  "undrain",
  "rollback",
  "rename-host",
  "backup",
  "restore",
  "lose-server",
  "restart-hubs",
] as const;
type Action = (typeof ACTIONS)[number];

export const ALL_ACTIONS: readonly string[] = [...ACTIONS, ...Object.keys(EDITS)];

/** An action's mark counts only its successes. An edit's mark counts attempts, because some must always be refused. */
export const OPERATOR_MARKS: readonly string[] = [
  ...[...ALL_ACTIONS, "recovery", "objection", "sees-stopped", "sees-promoted"].map((name) => `operator:${name}`),
  "promotion:db",
  "promotion:queue",
];

interface Drain {
  readonly clusterId: string;
  readonly server: Server;
  readonly receipt: Receipt;
}

export class Operator {
  readonly #world: World;
  readonly #random: Random;
  readonly #first: Declaration;
  readonly #decisions: Decisions;
  readonly #allowed: readonly string[];
  #estate: Estate;
  #commands: Commands;
  readonly #backups: Backup[] = [];
  /** The acknowledged drains that some hub has not shown yet. */
  readonly #spreading = new Set<Drain>();
  /** Counts the actions, and makes new names and versions. */
  #number = 1;
  #lastReplaced: readonly string[] = [];
  #task: string | null = null;
  #isResting = false;

  constructor(world: World, allowed: readonly string[]) {
    this.#allowed = allowed;
    this.#world = world;
    this.#random = world.random("operator");
    this.#first = firstFile([...new Set(world.hubs.map(({ identity }) => identity.region))]);
    this.#decisions = new Decisions(this.#first);
    this.#estate = new Estate(world, this.#decisions);
    this.#commands = new Commands(world, this.#estate.failing);
    perform(this.#insist("apply the first file", () => this.#apply(this.#first)));
  }

  begin(theatre: Theatre): void {
    this.#estate.isDisturbed = () => theatre.active > 0;
    perform(this.#work(theatre));
  }

  rest(): void {
    this.#isResting = true;
    this.#estate.failing.clear();
  }

  /** Takes a last backup. It then removes the sites, which lets the global group come to rest. */
  leave(): void {
    this.#estate.isOpen = false;
    perform(this.#leave());
  }

  /** Restores the last backup in another world. Its visitors arrive at once. */
  moveTo(world: World): void {
    this.#estate = new Estate(world, this.#decisions);
    this.#commands = new Commands(world, this.#estate.failing);
    perform(this.#insist("restore the backup", () => this.#commands.restore(this.#backups.at(-1) as Backup)));
  }

  /** Returns null once the operator is idle and every visitor is served. */
  complaint(): string | null {
    return this.#task === null ? this.#estate.complaint() : `the operator cannot ${this.#task}`;
  }

  *#work(theatre: Theatre): Script {
    const world = this.#world;
    const random = this.#random;
    const actions = this.#actions(theatre);
    // As with faults, each seed has its own subset, so that the same few actions meet often.
    const drawn = [...ALL_ACTIONS.filter(() => random.below(2) === 0), "promote", "canary"];
    this.#task = "finish a command";
    yield* this.#commands.wait(PAUSE_MS);
    while (!this.#isResting) {
      const name = random.pick(this.#allowed === ALL_ACTIONS ? drawn : this.#allowed) as string;
      this.#number += 1;
      world.note("operator", name);
      this.#estate.readFile();
      if (yield* name in EDITS ? this.#edit(name) : actions[name as Action]()) world.marks.reach(`operator:${name}`);
      yield* this.#commands.wait(random.jitter(PAUSE_MS, 0.9));
    }
    for (const drain of this.#spreading) {
      this.#task = `see the acknowledged drain of ${drain.clusterId} at every hub`;
      while (this.#spreading.has(drain)) yield* this.#commands.wait(POLL_MS);
    }
    yield* this.#insist("undrain", () => this.#undrain());
  }

  *#leave(): Script {
    yield* this.#insist("take a backup", () => this.#backUp());
    const nothing = { kind: "apply", declaration: emptyDeclaration(NAMESPACE) } as const;
    // Routes can then reach the standby of the agents.
    yield* this.#insist("remove the sites", () => this.#commands.apply(nothing, true, SERVERS.queue));
  }

  #actions(theatre: Theatre): Record<Action, () => Script<boolean>> {
    return {
      promote: () => this.#promote(),
      "fail-promotion": () => this.#failPromotion(),
      canary: () => this.#canary(),
      "stop-canary": () => this.#stopCanary(),
      "clear-canary": () => this.#clearCanary(),
      hotfix: () => this.#hotfix(),
      "finish-rollout": () => this.#deploy(this.#random.pick(this.#decisions.openVersions), () => true),
      drain: () => this.#drain(),
      undrain: () => this.#undrain(),
      rollback: () => this.#rollBack(),
      "rename-host": () => this.#renameHost(),
      backup: () => this.#backUp(),
      restore: () => this.#restore(),
      "lose-server": () => this.#loseServer(),
      "restart-hubs": () => this.#restartHubs(theatre),
    };
  }

  *#insist(task: string, attempt: () => Script<boolean>): Script {
    this.#task = task;
    do yield* this.#commands.wait(POLL_MS);
    while (!(yield* attempt()));
    this.#task = null;
  }

  // ── The sites file ─────────────────────────────────────────────────────────────────────────────────────────────────

  *#apply(declaration: Declaration, force = false): Script<boolean> {
    const isApplied = yield* this.#commands.apply({ kind: "apply", declaration }, force);
    this.#estate.readFile();
    return isApplied;
  }

  *#edit(name: string): Script<boolean> {
    const application = this.#random.below(2) === 0 ? "db" : "web";
    const editing = { application, random: this.#random, number: this.#number, first: this.#first } as const;
    if (yield* this.#apply(EDITS[name]?.(this.#decisions.file, editing) as Declaration))
      this.#world.marks.reach(`operator:${name}-applied`);
    return true;
  }

  *#rollBack(): Script<boolean> {
    const kept = yield* this.#commands.ask({ kind: "sites-versions", namespace: NAMESPACE });
    const version = this.#random.pick(kept?.versions.slice(1, 5) ?? [])?.version;
    return yield* this.#commands.apply({ kind: "rollback", version });
  }

  *#renameHost(): Script<boolean> {
    const application = this.#random.pick(["db", "queue", "web"] as const) ?? "web";
    const file = withHosts(this.#decisions.file, application, [`${application}.h${this.#number}.test`]);
    this.#decisions.moveVisitorsTo(file);
    return yield* this.#apply(file, true);
  }

  *#backUp(): Script<boolean> {
    const backup = yield* this.#commands.backUp();
    if (backup) this.#backups.push(backup);
    return backup !== undefined;
  }

  *#restore(): Script<boolean> {
    if (this.#backups.length === 0) yield* this.#backUp();
    const backup = this.#random.pick(this.#backups);
    if (!backup) return false;
    this.#decisions.moveVisitorsTo(backup.sites.declaration);
    return yield* this.#commands.restore(backup);
  }

  // ── Servers ────────────────────────────────────────────────────────────────────────────────────────────────────────

  *#promote(): Script<boolean> {
    const { name: service, clusters } = serviceIn(this.#decisions.file, this.#random.below(4) === 0 ? "queue" : "db");
    const declared = this.#random.pick(clusters);
    const clusterId = declared?.id ?? (this.#random.pick(SERVERS.queue) as Server);
    this.#decisions.wanted.set(declared ? serverOf(declared) : clusterId, this.#world.clock.now);
    const idempotencyKey = `readmit ${this.#number}`;
    yield* this.#commands.ask({ kind: "active-readmit", namespace: NAMESPACE, service, clusterId, idempotencyKey });
    const asked = { clusterId, force: false, skipPromotion: false, idempotencyKey: `promote ${this.#number}` };
    return (
      (yield* this.#commands.ask({ kind: "active-promote", namespace: NAMESPACE, service, ...asked })) !== undefined
    );
  }

  /** The operator tries to end the outage by taking the promotion out of the file, and by a rollback. */
  *#failPromotion(): Script<boolean> {
    const estate = this.#estate;
    estate.unprepared = [];
    if (yield* this.#promote())
      for (let polls = 0; polls < 16 && estate.unprepared.length === 0; polls++) yield* this.#commands.wait(POLL_MS);
    const hasFailed = estate.unprepared.length > 0;
    if (hasFailed) {
      const { file } = this.#decisions;
      const { promotion, ...plain } = serviceIn(file, "db");
      yield* this.#apply({ ...file, services: file.services.map((each) => (each.name === plain.name ? plain : each)) });
      yield* this.#rollBack();
    }
    estate.unprepared = null;
    return hasFailed;
  }

  *#drain(): Script<boolean> {
    const chosen = this.#random.pick(this.#clusters) as DeclaredCluster;
    if (this.#estate.drained.size > 1) return false;
    this.#estate.drained.add(serverOf(chosen));
    const receipt = yield* this.#commands.drain(chosen.id);
    if (!receipt) return false;
    const drain = { clusterId: chosen.id, server: serverOf(chosen), receipt };
    this.#spreading.add(drain);
    perform(this.#follow(drain));
    yield* this.#commands.wait(2 * POLL_MS);
    return true;
  }

  /** Every hub must come to show an acknowledged drain, unless a later decision ends it, or a lost disk has taken it. */
  *#follow(drain: Drain): Script {
    const { clusterId, server } = drain;
    const stands = (): boolean =>
      this.#spreading.has(drain) &&
      !drain.receipt.mayBeLost &&
      this.#clusters.some((each) => each.id === clusterId && serverOf(each) === server);
    for (const hub of this.#world.hubs)
      while (stands()) {
        const shown = yield* this.#commands.ask({ kind: "cluster-get", clusterId }, hub);
        if (shown?.draining && serverOf(shown) === server) break;
        yield* this.#commands.wait(POLL_MS);
      }
    if (stands()) this.#decisions.close(server, "drained", this.#world.clock.now);
    this.#spreading.delete(drain);
  }

  *#undrain(): Script<boolean> {
    this.#spreading.clear();
    this.#decisions.lift("drained");
    for (const { id: clusterId } of this.#estate.drained.size > 0 ? this.#clusters : [])
      if (!(yield* this.#commands.ask({ kind: "cluster-undrain", clusterId }))) return false;
    this.#estate.drained.clear();
    return true;
  }

  *#loseServer(): Script<boolean> {
    const server = serverOf(this.#random.pick(this.#clusters) as DeclaredCluster);
    this.#estate.failing.add(server);
    this.#world.clock.after(this.#random.below(20_000), () => this.#estate.failing.delete(server));
    yield* this.#commands.wait(POLL_MS);
    return true;
  }

  /** The outage is long enough for agents to reach their longest pause. It is no reason for a promotion. */
  *#restartHubs(theatre: Theatre): Script<boolean> {
    const world = this.#world;
    if (theatre.active > 0 || world.marks.count("operator:restart-hubs") > 0) return false;
    for (const hub of world.hubs) {
      hub.trouble();
      world.kill(hub, "process");
    }
    for (let polls = 40 + this.#random.below(30); polls > 0 && !this.#isResting; polls--)
      yield* this.#commands.wait(POLL_MS);
    for (const hub of world.hubs) {
      if (!hub.alive) world.start(hub);
      hub.relieve(world.clock.now);
    }
    return true;
  }

  get #clusters(): DeclaredCluster[] {
    return this.#decisions.file.services.flatMap(({ clusters }) => clusters);
  }

  // ── Versions ───────────────────────────────────────────────────────────────────────────────────────────────────────

  get #web(): { readonly namespace: string; readonly service: string } {
    return { namespace: NAMESPACE, service: serviceIn(this.#decisions.file, "web").name };
  }

  *#deploy(version: string | undefined, isChosen: (cluster: DeclaredCluster) => boolean): Script<boolean> {
    const updated = (all: readonly DeclaredCluster[]): DeclaredCluster[] =>
      all.map((each) => (isChosen(each) ? { ...each, version } : each));
    return version !== undefined && (yield* this.#apply(withClusters(this.#decisions.file, "web", updated)));
  }

  #hotfix(): Script<boolean> {
    const fixed = this.#random.pick(this.#decisions.openVersions);
    return this.#deploy(fixed?.replace(/\d+$/, String(this.#number)), ({ version }) => version === fixed);
  }

  *#canary(): Script<boolean> {
    const version = `${this.#number}${this.#random.below(3) === 0 ? BROKEN : ".0.0"}`;
    const start = {
      kind: "canary-start",
      id: `canary-${this.#number}`,
      ...this.#web,
      version,
      ...CANARY_PLAN,
    } as const;
    const isStarted = (yield* this.#commands.ask(start)) !== undefined;
    const { clusters } = serviceIn(this.#decisions.file, "web");
    const spare = clusters.find((each) => this.#decisions.closed.has(each.version as string));
    const chosen = spare ?? this.#random.pick(clusters);
    if (isStarted && (yield* this.#deploy(version, (each) => each === chosen))) yield* this.#watch(version, 12);
    else {
      const listed = yield* this.#commands.ask({ kind: "canary-list", ...this.#web });
      if (listed?.canaries[0]?.state === "running") yield* this.#stopCanary();
    }
    return isStarted;
  }

  /** The stop of a canary that has passed asks for the version that it replaced. */
  *#stopCanary(): Script<boolean> {
    this.#decisions.lift("replaced", this.#lastReplaced);
    const canary = yield* this.#commands.ask({ kind: "canary-stop", id: `stop-${this.#number}`, ...this.#web });
    if (canary) yield* this.#watch(canary.version, 2);
    return canary !== undefined;
  }

  *#clearCanary(): Script<boolean> {
    this.#decisions.lift("replaced");
    this.#decisions.lift("stopped");
    return (yield* this.#commands.ask({ kind: "canary-clear", ...this.#web })) !== undefined;
  }

  /** Records the end of a canary once `canary status` shows it at every hub. */
  *#watch(version: string, polls: number): Script {
    for (let poll = 0; poll < polls; poll++) {
      yield* this.#commands.wait(POLL_MS);
      const states = new Set<string | undefined>();
      for (const hub of this.#world.hubs) {
        const listed = yield* this.#commands.ask({ kind: "canary-list", ...this.#web }, hub);
        if (!listed) return;
        states.add(listed.canaries.find((each) => each.version === version)?.state);
      }
      const [state] = states;
      if (states.size > 1 || (state !== "stopped" && state !== "promoted")) continue;
      this.#lastReplaced = state === "promoted" ? this.#decisions.openVersions.filter((each) => each !== version) : [];
      const { now } = this.#world.clock;
      if (state === "stopped") this.#decisions.close(version, "stopped", now);
      for (const other of this.#lastReplaced) this.#decisions.close(other, "replaced", now);
      this.#world.note("operator", `sees ${version} ${state}`);
      return this.#world.marks.reach(`operator:sees-${state}`);
    }
  }
}
