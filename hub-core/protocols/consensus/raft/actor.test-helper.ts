/** Drives a single Raft replica. The test plays its peers, sends it messages and inspects its output. */
import { contextAt } from "../../../base/machine/context.test-helper.ts";
import { Random } from "../../../base/random.ts";
import type { HubId, Millis } from "../../../base/types.ts";
import type { Configuration, Snapshot } from "../../../base/wire/log.ts";
import type { Message, MessageOf } from "../../../base/wire/messages.ts";
import {
  type Disk,
  diskWith,
  GROUP,
  LINEAGE,
  type LogSetup,
  type Sent,
  TestOutbox,
  TIMING,
} from "../consensus.test-helper.ts";
import { Raft, type RaftMessage } from "./raft.ts";

type Free<K extends RaftMessage["kind"]> = Partial<Omit<MessageOf<K>, "kind">>;

/** Defaults for the message fields that a test omits. */
const PLAIN = {
  "raft-vote": { pre: false, transfer: false, lastIndex: 0, lastTerm: 0 },
  "raft-voted": { pre: false, granted: true },
  "raft-append": { prevIndex: 0, prevTerm: 0, commit: 0, round: 0, entries: [], proposers: [], quiesce: false },
  "raft-appended": { match: 0, round: 0 },
  "raft-append-refused": { prevIndex: 0, index: 0, conflictTerm: 0, round: 0 },
  "raft-snapshot": { index: 0, snapshotTerm: 0, size: 0, offset: 0, part: new Uint8Array(), round: 0 },
  "raft-snapshot-ack": { index: 0, offset: 0 },
  "raft-timeout-now": {},
} as const;

export function says<K extends RaftMessage["kind"]>(kind: K, term: number, fields: Free<K> = {}): MessageOf<K> {
  const envelope = { group: GROUP, lineage: LINEAGE, from: 1, to: 1, term };
  return { kind, ...envelope, ...PLAIN[kind], ...fields } as unknown as MessageOf<K>;
}

export class Actor {
  readonly id: HubId;
  readonly disk: Disk;
  readonly out: TestOutbox;
  readonly raft: Raft;
  readonly restored: Snapshot[] = [];
  now: Millis;
  /** The snapshot that this replica sends to lagging followers. */
  snapshot: Uint8Array = new Uint8Array(40_000);
  readable = true;

  constructor(id: HubId, disk: Disk, now: Millis = 0, seed = 1, timing = TIMING) {
    this.id = id;
    this.disk = disk;
    this.out = new TestOutbox(disk);
    this.now = now;
    const options = { group: GROUP, self: id, replica: 1, stored: disk.load(), timing };
    this.raft = new Raft(
      { ...options, random: new Random(seed) },
      {
        snapshot: () => {
          const { snapshotIndex: index, snapshotTerm: term } = this.raft.state.log;
          return { index, term, bytes: this.snapshot };
        },
        restore: (snapshot) => {
          if (this.readable) this.restored.push(snapshot);
          return this.readable;
        },
      },
    );
    this.raft.start(now);
  }

  static with(id: HubId, setup: LogSetup, seed = 1, timing = TIMING): Actor {
    return new Actor(id, diskWith(setup), 0, seed, timing);
  }

  /** Creates a leader that `by` elected in the next term. Its election messages are discarded. */
  static leading(id: HubId, setup: LogSetup, by: readonly HubId[]): Actor {
    const actor = Actor.with(id, setup);
    actor.elect(by);
    return actor;
  }

  get state() {
    return this.raft.state;
  }

  get role() {
    return this.raft.role.kind;
  }

  get leadership() {
    if (!this.raft.leadership) throw new Error(`${this.id} does not lead`);
    return this.raft.leadership;
  }

  get terms(): number[] {
    const { log } = this.state;
    return Array.from({ length: log.length }, (_, i) => log.termAt(log.snapshotIndex + 1 + i) as number);
  }

  elect(by: readonly HubId[]): void {
    this.timeOut();
    const term = this.state.term + 1;
    for (const from of by) this.hears(from, says("raft-voted", term, { pre: true }));
    for (const from of by) this.hears(from, says("raft-voted", term));
    this.leadership;
    this.out.take();
  }

  /** Delivers a message and returns the replica's responses. */
  hears(from: HubId, message: RaftMessage): Sent[] {
    this.out.take();
    this.raft.receive(from, message, contextAt(this.now, this.out));
    return [...this.out.sent];
  }

  /** Advances time to the replica's next deadline. */
  timeOut(): Sent[] {
    return this.passes(Math.max(0, this.raft.nextDeadline() - this.now));
  }

  /** Advances time by `ms` and fires the timers that come due. */
  passes(ms: number): Sent[] {
    this.out.take();
    const until = this.now + ms;
    while (this.raft.nextDeadline() <= until) {
      this.now = Math.max(this.now, this.raft.nextDeadline());
      this.raft.tick(contextAt(this.now, this.out));
    }
    this.now = until;
    return [...this.out.sent];
  }

  suspects(hubId: HubId, suspected = true): Sent[] {
    this.out.take();
    this.raft.setSuspected(hubId, suspected, contextAt(this.now, this.out));
    return [...this.out.sent];
  }

  /** Restarts the replica from a copy of its disk. */
  restarts(disk = this.disk): Actor {
    return new Actor(this.id, disk.copy(), this.now);
  }

  change(configuration: Configuration): boolean {
    this.out.take();
    return this.leadership.changeConfiguration(configuration, contextAt(this.now, this.out));
  }

  /** Proposes `n` entries with one command each. */
  propose(n = 1, hubId = this.id, bytes = 0): Sent[] {
    this.out.take();
    for (let i = 0; i < n; i++) {
      this.seq += 1;
      const session = { hubId, replica: 1, incarnation: 1, seq: this.seq, floor: 1 };
      const operation = {
        kind: "put",
        key: "k",
        value: `"${"x".repeat(bytes)}"`,
        expect: null,
        fence: null,
        lease: null,
      };
      this.leadership.propose(
        [{ session, idempotency: null, operation: operation as never }],
        contextAt(this.now, this.out),
      );
    }
    return [...this.out.sent];
  }

  seq = 0;

  /** Delivers an acknowledgement up to `match` from each hub in `by`. */
  acknowledged(match: number, by: readonly HubId[], round = 0): Sent[] {
    const sent: Sent[] = [];
    for (const from of by) sent.push(...this.hears(from, says("raft-appended", this.state.term, { match, round })));
    return sent;
  }
}

export function only<K extends Message["kind"]>(sent: readonly Sent[], kind: K): MessageOf<K>[] {
  return sent.flatMap(({ message }) => (message.kind === kind ? [message as MessageOf<K>] : []));
}
