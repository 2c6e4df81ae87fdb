/** Runs several `Consensus` instances on virtual time and records a readable transcript. */
import { SmallWorld } from "../../../test/simulation/small-world.ts";
import { contextAt } from "../../base/machine/context.test-helper.ts";
import type { Reply } from "../../base/problem.ts";
import { Random } from "../../base/random.ts";
import { Metrics } from "../../base/telemetry/metrics.ts";
import type { DurationMs, HubId, Millis } from "../../base/types.ts";
import type { MemberState } from "../../base/wire/catalog.ts";
import type { Configuration } from "../../base/wire/log.ts";
import type { Message } from "../../base/wire/messages.ts";
import { Disk, GROUP, TestOutbox, TIMING } from "./consensus.test-helper.ts";
import { Consensus } from "./consensus.ts";
import { freshState } from "./group-state.test-helper.ts";
import type { ConsensusMessage } from "./raft/index.ts";
import type { GroupRequest } from "./requests.ts";
import type { RosterMember } from "./roster.ts";
import { formatConfiguration, formatMessage } from "./transcript-format.test-helper.ts";

export interface Player {
  readonly id: HubId;
  disk: Disk;
  /** The replica id, or 0 if the other hubs do not know this hub yet. */
  replica: number;
  incarnation: number;
  region: string;
  state: MemberState;
  stateSince: Millis;
  draining: boolean;
  /** Null while the hub is down. */
  consensus: Consensus | null;
}

export interface StageOptions {
  readonly hubs: readonly HubId[];
  /** The configured coordinator. By default, none of the hubs is. */
  readonly parent?: HubId;
  readonly seed?: number;
  readonly threshold?: number;
  readonly disks?: Readonly<Record<HubId, Disk>>;
  readonly latency?: (from: HubId, to: HubId) => DurationMs;
  readonly regions?: Readonly<Record<HubId, string>>;
}

const timeOf = (line = ""): number => Number.parseInt(line, 10);

interface Look {
  readonly role: string;
  readonly term: number;
  readonly commit: number;
  readonly quiet: boolean;
  readonly of: Configuration;
}

export class Stage extends SmallWorld {
  readonly players = new Map<HubId, Player>();
  readonly lines: string[] = [];
  readonly replies = new Map<string, Reply>();
  readonly cut = new Set<string>();
  /** Return true to drop a message. */
  lose: (from: HubId, to: HubId, message: Message) => boolean = () => false;
  readonly #options: StageOptions;
  #chapter = 0;
  #asked = 0;

  constructor(options: StageOptions) {
    super(0, { delay: options.latency ?? (() => 10) });
    this.#options = options;
    options.hubs.forEach((id) => {
      const nextDeadline = (): Millis => Math.max(this.now, this.#deadlineOf(id));
      this.sleepers.push({ id, nextDeadline, tick: () => this.#tick(id) });
      this.players.set(id, {
        id,
        disk: options.disks?.[id] ?? new Disk(),
        replica: 1,
        incarnation: 0,
        region: options.regions?.[id] ?? id,
        state: "alive",
        stateSince: 0,
        draining: false,
        consensus: null,
      });
    });
  }

  // ── What happens ───────────────────────────────────────────────────────────────────────────────────────────────────

  begin(title: string): void {
    if (this.lines.length > 0) this.lines.push("");
    this.lines.push(`# ${title}`);
    this.#chapter = this.now;
  }

  /** The transcript, with repeated heartbeats collapsed. */
  get story(): string {
    const story: string[] = [];
    let lately = new Set<string>();
    for (const line of this.lines) {
      const said = line.slice(line.indexOf("ms  "));
      if (line.startsWith("#")) lately = new Set();
      const again = / (heartbeat|have) /.test(said) && lately.has(said);
      if (!again) story.push(line);
      else if (story.at(-1) !== "       ..." && timeOf(line) - timeOf(story.at(-1)) > 50) story.push("       ...");
      lately.add(said);
    }
    return `${story.join("\n")}\n`;
  }

  start(...ids: HubId[]): void {
    for (const id of ids.length > 0 ? ids : this.players.keys()) {
      const player = this.player(id);
      player.incarnation += 1;
      player.consensus = this.#open(player);
      this.step(id, (consensus, out) => consensus.start(contextAt(this.now, out)));
    }
    for (const id of ids.length > 0 ? ids : this.players.keys()) this.#acquaint(id);
    this.rosterChanged();
  }

  /** Reports the live peers to a starting hub, as membership would. */
  #acquaint(id: HubId): void {
    for (const other of this.players.values()) {
      if (other.id === id || !other.consensus || other.state !== "alive") continue;
      this.step(id, (consensus, out) => consensus.setSuspected(other.id, false, contextAt(this.now, out)));
    }
  }

  /** Crashes hubs. Their unpersisted state and the messages in flight to them are lost. */
  stop(...ids: HubId[]): void {
    for (const id of ids) {
      this.player(id).consensus = null;
      this.#say(id, "is down");
    }
  }

  /** Stops a hub and gives it an empty disk and a new replica id. */
  loseDisk(id: HubId): void {
    const player = this.player(id);
    player.consensus = null;
    player.disk = new Disk();
    player.replica += 1;
    this.#say(id, "has lost its disk");
  }

  /** Sets a hub's membership state as all other hubs see it. */
  judge(id: HubId, state: MemberState): void {
    const player = this.player(id);
    player.state = state;
    player.stateSince = this.now;
    for (const other of this.players.keys()) {
      if (other !== id)
        this.step(other, (consensus, out) => consensus.setSuspected(id, state !== "alive", contextAt(this.now, out)));
    }
    this.rosterChanged();
  }

  rosterChanged(): void {
    for (const id of this.players.keys())
      this.step(id, (consensus, out) => consensus.rosterChanged(contextAt(this.now, out)));
  }

  /** Cuts the links between the pairs in both directions, without notifying the hubs. */
  part(...pairs: (readonly [HubId, HubId])[]): void {
    for (const [a, b] of pairs) this.cut.add(`${a} ${b}`).add(`${b} ${a}`);
  }

  join(): void {
    this.cut.clear();
  }

  /** @returns the request id, under which the reply appears in `replies`. */
  ask(at: HubId, request: GroupRequest): string {
    this.#asked += 1;
    const name = `r${this.#asked}`;
    this.step(at, (consensus, out) => {
      consensus.request(name, request, contextAt(this.now, out));
      consensus.settle(contextAt(this.now, out));
    });
    return name;
  }

  put(at: HubId, key: string, value: string | number = key): string {
    return this.ask(at, { kind: "state-put", group: GROUP, key, value });
  }

  read(at: HubId, key: string): string {
    return this.ask(at, { kind: "state-get", group: GROUP, key, consistency: "linearizable" });
  }

  /** Checks the condition only when no hub has anything left to do at that time. */
  override runUntil(when: () => boolean, ms: DurationMs = 30_000): boolean {
    return when() || super.runUntil(() => this.upcoming().at > this.now && when(), ms);
  }

  // ── What is ────────────────────────────────────────────────────────────────────────────────────────────────────────

  player(id: HubId): Player {
    const player = this.players.get(id);
    if (!player) throw new Error(`nobody is called ${id}`);
    return player;
  }

  of(id: HubId): Consensus {
    const { consensus } = this.player(id);
    if (!consensus) throw new Error(`${id} is down`);
    return consensus;
  }

  get leaders(): HubId[] {
    return [...this.players.values()].filter(({ consensus }) => consensus?.raft.leadership).map(({ id }) => id);
  }

  configurationAt(id: HubId): Configuration {
    return this.of(id).raft.state.configuration;
  }

  get votersNow(): HubId[] {
    return this.configurationAt(this.leaders[0] as HubId).voters.map(({ hubId }) => hubId);
  }

  get isSilent(): boolean {
    return this.upcoming().at === Number.POSITIVE_INFINITY;
  }

  // ── Inside ─────────────────────────────────────────────────────────────────────────────────────────────────────────

  step(id: HubId, act: (consensus: Consensus, out: TestOutbox) => void): void {
    const player = this.player(id);
    const { consensus } = player;
    if (!consensus) return;
    const before = this.#look(consensus);
    const out = new TestOutbox(player.disk);
    for (const other of this.players.keys()) if (this.cut.has(`${id} ${other}`)) out.cutOff.add(other);
    act(consensus, out);
    const said = new Map<string, HubId[]>();
    for (const { to, message } of out.sent) {
      const lost = this.lose(id, to, message);
      this.#carry(id, to, message, lost);
      const line = `${formatMessage(message)}${lost ? "   (lost)" : ""}`;
      said.getOrInsert(line, []).push(to);
    }
    this.#tellChanges(id, before, this.#look(consensus));
    for (const [line, to] of said) this.#say(`${id} > ${to.join(" ")}`, line);
    for (const [name, reply] of out.replies) {
      this.replies.set(name, reply);
      this.#say(id, `answers ${name}: ${reply.ok ? reply.status : `${reply.problem.status} ${reply.problem.code}`}`);
    }
    for (const event of out.logged) if (/unreadable|contradicted|second/.test(event)) this.#say(id, event);
    if (consensus.takeLineageChange()) this.clock.after(10, () => this.rosterChanged());
  }

  #carry(from: HubId, to: HubId, message: Message, lost: boolean): void {
    const receiver = this.players.get(to)?.consensus;
    if (lost || !receiver) return;
    this.network.send(from, to, 0, () => {
      if (this.players.get(to)?.consensus !== receiver) return;
      this.step(to, (consensus, out) => consensus.receive(from, message as ConsensusMessage, contextAt(this.now, out)));
    });
  }

  #look({ raft }: Consensus): Look {
    const { state } = raft;
    return { role: raft.role.kind, term: state.term, commit: state.commit, quiet: raft.quiet, of: state.configuration };
  }

  #tellChanges(id: HubId, before: Look, after: Look): void {
    if (before.role !== after.role && after.role !== "candidate") {
      const what = after.role === "leader" ? "leads" : before.role === "leader" ? "leads no more," : "stands no more,";
      this.#say(id, `${what} term ${after.term}`);
    }
    if (before.of !== after.of) this.#say(id, formatConfiguration(after.of));
    if (before.commit !== after.commit) this.#say(id, `commits ${after.commit}`);
    if (!before.quiet && after.quiet) this.#say(id, "falls silent");
  }

  #say(who: string, what: string): void {
    const at = String(Math.round(this.now - this.#chapter)).padStart(6);
    this.lines.push(`${at} ms  ${who.padEnd(10)} ${what}`);
  }

  #deadlineOf(id: HubId): Millis {
    return this.player(id).consensus?.nextDeadline() ?? Number.POSITIVE_INFINITY;
  }

  /** Throws if ticks do not clear the deadline. A hub that leaves quiescence needs another one immediately. */
  #tick(id: HubId): void {
    for (let again = 0; this.#deadlineOf(id) <= this.now; again++) {
      if (again === 3) throw new Error(`${id} wants to be woken at ${this.#deadlineOf(id)}, and it is ${this.now}`);
      this.step(id, (consensus, out) => consensus.tick(contextAt(this.now, out)));
    }
  }

  #open({ id, disk, replica, incarnation }: Player): Consensus {
    const { hubs, parent = "none", seed = 1, threshold = 0.5 } = this.#options;
    return new Consensus({
      group: GROUP,
      self: id,
      parent,
      witnesses: () => hubs.filter((id) => this.player(id).state !== "left"),
      replica,
      incarnation,
      stored: disk.vote.lineage === 0 ? undefined : disk.copy().load(),
      state: freshState(),
      config: { threshold, proposalTimeoutMs: 5_000, maxProposals: () => 100 },
      timing: TIMING,
      members: () => this.#members(),
      random: new Random(seed * 1_000 + hubs.indexOf(id) * 10 + incarnation),
      metrics: new Metrics(),
    });
  }

  #members(): RosterMember[] {
    return [...this.players.values()].map(({ id, region, replica, state, stateSince, draining, disk }) => {
      const isParent = id === this.#options.parent;
      const lineage = replica === 0 ? null : disk.vote.lineage;
      return { hubId: id, region, isParent, replica, lineage, state, stateSince, draining, leaving: false };
    });
  }
}
