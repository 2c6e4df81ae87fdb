/** Checks that every kind of request succeeds in time, once the faults have ended and a quorum of each group runs. */
import { RECORDS_MISSING } from "../../../hub-core/base/missing-records.ts";
import type { Reply } from "../../../hub-core/base/problem.ts";
import type { DurationMs, Millis } from "../../../hub-core/base/types.ts";
import type { AnswerTo, Request, RequestOf } from "../../../hub-core/hub/index.ts";
import { newDiskBound, servingBounds } from "../bounds.ts";
import { Groups } from "../consensus/groups.ts";
import { Violation } from "../failure.ts";
import { perform, type Script } from "../operator/commands.ts";
import type { SimHub } from "../sim-hub.ts";
import { type Answer, converse } from "../workload/conversation.ts";
import type { World } from "../world.ts";
import { CATALOG_ERRANDS, type Errand, errandsIn, siteChanges, siteReports } from "./errands.ts";

/** The time for a request that is first sent near its limit, because it needed an earlier answer. */
const ANSWER_MS: DurationMs = 2_000;
const RETRY_MS: DurationMs = 250;
/** A log crosses up to three groups. */
const REPAIR_ROUNDS = 3;
const ASKED_HUBS = 5;

export type Occasion = "healing" | "restart";

export class Liveness {
  readonly #world: World;
  readonly #occasion: Occasion;
  readonly #since: Millis;
  #begun = 0;
  #ended = 0;
  #sent = 0;

  /** The errands start at once, and run beside whatever else the world does. */
  constructor(world: World, occasion: Occasion) {
    this.#world = world;
    this.#occasion = occasion;
    this.#since = world.clock.now;
    const random = world.random(`errands after the ${occasion}`);
    const running = world.hubs.filter(({ alive }) => alive);
    const groups = new Groups(world).all();
    const mayRecover = running.some((hub) => mayRecoverLog(hub, world));
    for (const [at, hub] of random.sample(running, ASKED_HUBS).entries()) {
      const { ownGroupMs, anythingMs } = servingBounds(hub.config, world.hubs.length, occasion);
      const own = groups.filter(({ members }) => members.includes(hub));
      const other = random.pick(groups.filter((group) => !own.includes(group)));
      const errands = [...CATALOG_ERRANDS, ...(other ? errandsIn(other.id) : [])];
      const hasSites = world.inspect(hub)?.incidents() && world.hubs[0]?.identity.tier === "global";
      if (hasSites) errands.push(siteReports);
      // Two applies at the same time would conflict, and a workload may still have one under way after the healing.
      if (hasSites && at === 0 && occasion === "restart") errands.push(siteChanges);
      const recoveryMs = mayRecover ? newDiskBound(hub.config) : 0;
      for (const errand of errands) perform(this.#run(errand, hub, anythingMs + recoveryMs));
      for (const errand of own.flatMap(({ id }) => errandsIn(id))) perform(this.#run(errand, hub, ownGroupMs));
    }
  }

  /** Runs the world until all errands are done. A late request throws. */
  finish(): void {
    while (this.#ended < this.#begun) this.#world.run(RETRY_MS);
    this.#world.marks.reach(`liveness:${this.#occasion}`);
  }

  *#run(errand: Errand, hub: SimHub, boundMs: DurationMs): Script {
    yield* errand({
      name: `errand-${++this.#begun}-${this.#occasion}`,
      hub: hub.identity,
      now: () => this.#world.hubNow(hub),
      get: <K extends Request["kind"]>(request: RequestOf<K>) =>
        this.#insist<AnswerTo<K>>(hub, request, boundMs, (reply) => reply.ok && reply.synced !== false),
      commit: (request) => this.#insist(hub, request, boundMs, (reply) => reply.ok || reply.problem.status === 412),
      miss: (request) => this.#miss(hub, request, boundMs),
    });
    this.#ended += 1;
  }

  /** A hub does not deny what missing logs may have (ROUTE-95). Anti-entropy must soon bring those of running hubs. */
  *#miss(hub: SimHub, request: Request, boundMs: DurationMs): Script {
    const isMiss = (reply: Reply, mayLack: (id: string) => boolean): boolean => {
      if (reply.ok) return false;
      const { status, code, extra } = reply.problem;
      return code === RECORDS_MISSING ? ((extra?.missing_hubs ?? []) as string[]).every(mayLack) : status === 404;
    };
    yield* this.#insist(hub, request, boundMs, (reply) => isMiss(reply, () => true));
    const repairedMs = boundMs + REPAIR_ROUNDS * hub.config.gossip.antiEntropyIntervalMs;
    yield* this.#insist(hub, request, repairedMs, (reply) => isMiss(reply, (id) => !this.#world.hub(id)?.alive));
  }

  *#insist<T>(hub: SimHub, request: Request, boundMs: DurationMs, isRight: (reply: Reply) => boolean): Script<T> {
    const { clock } = this.#world;
    let attempt = ++this.#sent;
    const keyed = (): Request => Object.assign({ idempotencyKey: `${this.#occasion} ${attempt}` }, request);
    const sent = (redirects: number): Request => ({ ...keyed(), ...(redirects > 0 && { assigned: true, redirects }) });
    let last: Reply | null = null;
    clock.at(Math.max(this.#since + boundMs, clock.now + ANSWER_MS), () => {
      if (last && isRight(last)) return;
      const asked = "group" in request ? `${request.kind} of ${request.group}` : request.kind;
      const after = `${((clock.now - this.#since) / 1_000).toFixed(1)} s after the ${this.#occasion}`;
      throw new Violation("quorum-serves", `${after}, ${asked} at ${hub.id} gets ${describe(last)}`);
    });
    for (;;) {
      last = ((yield (resume) => converse(this.#world, hub, sent, resume)) as Answer).reply;
      if (last && isRight(last)) return (last.ok ? last.value : undefined) as T;
      // A hub repeats its final answer for the same key.
      if (last?.ok === false && last.problem.status === 404) attempt = ++this.#sent;
      yield (resume) => clock.after(RETRY_MS, resume);
    }
  }
}

/** REG-12: a local hub also asks for its log after its parent has lost a disk, and goes on while the parent is down. */
function mayRecoverLog({ storage, identity: { tier, parent } }: SimHub, world: World): boolean {
  return storage.epoch > 0 || (tier === "local" && (world.hub(parent ?? "")?.storage.epoch ?? 0) > 0);
}

function describe(reply: Reply | null): string {
  if (!reply) return "no answer";
  if (!reply.ok) return `${reply.problem.code}: ${reply.problem.detail}`;
  return reply.synced === false ? "an incomplete answer" : `the status ${reply.status}`;
}
