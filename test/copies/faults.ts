/** The faults of a history. Those of hubs and copies come one at a time, and wrong clocks run beside them. */
import type { Random } from "../../hub-core/base/random.ts";
import type { DurationMs } from "../../hub-core/base/types.ts";
import { sleep } from "../../lib/waits.ts";
import type { DataCentre, Outage, Platform } from "../bench/bill/platform.ts";
import type { CacheEntries, KvValues } from "../bench/bill/stores.ts";
import type { HubFault } from "./history.ts";
import type { Operator } from "./operator.ts";
import { inReleasedForm } from "./released-form.ts";
import { between, ITEMS, type Stage } from "./stage.ts";
import type { Visitors } from "./visitors.ts";

/** Everything that a later fault can go back to. */
interface Checkpoint {
  readonly at: number;
  readonly disks: Platform["disks"];
  readonly stored: readonly KvValues[];
  readonly cached: CacheEntries;
}

const CLOCK_ERRORS_SECONDS = [40, 150, 420, 3_600, 5 * 3_600];

export class Faults {
  readonly #stage: Stage;
  readonly #operator: Operator;
  readonly #visitors: Visitors;
  readonly #random: Random;
  readonly #checkpoints: Checkpoint[] = [];
  #backup: unknown;

  constructor(stage: Stage, operator: Operator, visitors: Visitors, random: Random) {
    this.#stage = stage;
    this.#operator = operator;
    this.#visitors = visitors;
    this.#random = random;
  }

  /** Begins faults for some time, and ends with an outage of all hubs, which shows what KV holds. */
  async run(forMs: DurationMs, grow: () => Promise<void>): Promise<void> {
    const random = this.#random;
    const faults = [
      () => this.#redeploy(),
      () => this.#rewind(),
      () => this.#restore(),
      () => this.#rollBack(),
      () => this.#breakRegion("region out", ["fail", "hang"]),
      () => this.#breakRegion("region cut off", ["cut", "isolated"]),
      () => this.#breakAllHubs(),
    ];
    this.#backup = await this.#operator.backUp();
    await grow();
    for (const until = this.#stage.now() + forMs; this.#stage.now() < until;) {
      await this.#operator.paused(async () => this.#saveCheckpoint());
      await sleep(between(random, 20, 150));
      await random.pick(faults)?.();
      await sleep(between(random, 0, 60));
    }
    const rewound = this.#stage.history.faults.findLast(({ kind }) => kind === "rewind")?.settled ?? -Infinity;
    await sleep(Math.max(between(random, 120, 400), rewound + 380_000 - this.#stage.now()));
    await this.#breakAllHubs();
    await sleep(45_000);
  }

  /** Sets the clock of a data centre wrong, and corrects it later. */
  async misleadClock(): Promise<void> {
    const { scheduler, history, now } = this.#stage;
    const random = this.#random;
    const place = random.pick(this.#visitors.places) as DataCentre;
    const wrongMs = 1_000 * (random.pick(CLOCK_ERRORS_SECONDS) as number) * (random.below(2) === 0 ? 1 : -1);
    for (const errorMs of [wrongMs, 0]) {
      await sleep(between(random, 60, 420));
      scheduler.clockErrors.set(place, errorMs);
      history.clockSteps.push({ dataCentre: place.colo ?? "", at: now(), errorMs });
    }
  }

  #saveCheckpoint(): void {
    const { platform, now } = this.#stage;
    const stored = platform.stored.map((values) => new Map(values));
    const cached = new Map(platform.cached);
    this.#checkpoints.push({ at: now(), disks: platform.disks, stored, cached });
  }

  #redeploy(): Promise<void> {
    const { platform, history } = this.#stage;
    const operator = this.#operator;
    const random = this.#random;
    return operator.paused(async () => {
      const keepsKv = random.below(2) === 0;
      const keepsIsolates = random.below(2) === 0;
      const fault = this.#begin(
        "redeployment",
        `KV ${keepsKv ? "stays" : "is empty"}, isolates ${keepsIsolates ? "stay" : "are new"}`,
      );
      const { start } = fault;
      platform.restartHubs();
      for (const item of ITEMS)
        history.changes.push({ ...item, value: null, cause: "redeployment", start, reached: start });
      if (!keepsIsolates) this.#visitors.replaceIsolates();
      if (!keepsKv) {
        for (const values of platform.stored) values.clear();
        history.rollbacks.push({ at: start, detail: "KV is emptied", affectsKv: true });
      }
      await this.#settle(fault);
      await sleep(between(random, 0, 40));
      await (random.below(3) === 0 ? operator.restore(this.#backup) : operator.fill());
    });
  }

  #rewind(): Promise<void> {
    const { at, disks } = this.#random.pick(this.#checkpoints.filter(({ at }) => at > this.#deployedAt)) as Checkpoint;
    return this.#operator.paused(async () => {
      const fault = this.#begin("rewind", `by ${Math.round((this.#stage.now() - at) / 1_000)} s`);
      this.#stage.platform.restartHubs(disks);
      await this.#settle(fault);
      await this.#operator.survey("rewind", fault.start);
    });
  }

  /** The storage of a destroyed object cannot be recovered. */
  get #deployedAt(): number {
    return this.#stage.history.faults.findLast(({ kind }) => kind === "redeployment")?.start ?? -Infinity;
  }

  #restore(): Promise<void> {
    return this.#operator.paused(async () => {
      const { history, now } = this.#stage;
      history.rollbacks.push({ at: now(), detail: "a backup is restored", affectsKv: false });
      await this.#operator.restore(this.#backup);
    });
  }

  async #rollBack(): Promise<void> {
    const { platform, federation, history, now } = this.#stage;
    const random = this.#random;
    const { at, stored, cached } = random.pick(this.#checkpoints) as Checkpoint;
    const kind = random.pick(["KV", "the cache", "the form"]);
    const detail =
      kind === "the form"
        ? "copies get the form of 0.5.0"
        : `${kind} goes back by ${Math.round((now() - at) / 1_000)} s`;
    if (kind === "KV")
      for (const [index, values] of platform.stored.entries()) refill(values, stored[index] as KvValues);
    if (kind === "the cache") refill(platform.cached, cached);
    if (kind === "the form")
      for (const entries of [...platform.stored, platform.cached] as Map<string, { bytes: ArrayBuffer }>[])
        for (const [key, entry] of entries) {
          const bytes = await inReleasedForm(entry.bytes, federation.name);
          if (bytes) entries.set(key, { ...entry, bytes });
          else entries.delete(key);
        }
    const replaces = kind === "the form" || random.below(2) === 0;
    if (replaces) this.#visitors.replaceIsolates();
    history.rollbacks.push({
      at: now(),
      detail: `${detail}${replaces ? ", isolates are new" : ""}`,
      affectsKv: kind !== "the cache",
      isToRelease: kind === "the form",
    });
  }

  async #breakRegion(kind: HubFault["kind"], outages: readonly Outage[]): Promise<void> {
    const { platform, federation } = this.#stage;
    const region = this.#random.pick(federation.regions);
    const outage = this.#random.pick(outages) as Outage;
    const fault = this.#begin(kind, `${region?.id}, ${outage}`);
    if (region) platform.outages.set(region.coordinates, outage);
    fault.end = Infinity;
    await sleep(between(this.#random, 40, 200));
    await this.#settle(fault);
  }

  async #breakAllHubs(): Promise<void> {
    const { platform, federation, now } = this.#stage;
    const outage = this.#random.pick<Outage>(["fail", "hang"]) as Outage;
    const fault = this.#begin("all hubs out", outage);
    for (const { coordinates } of federation.regions) platform.outages.set(coordinates, outage);
    fault.end = Infinity;
    for (const end = now() + between(this.#random, 40, 100); now() < end; await sleep(6_000))
      this.#visitors.visitNewIsolate();
    await this.#settle(fault);
  }

  #begin(kind: HubFault["kind"], detail: string): HubFault {
    const start = this.#stage.now();
    const fault = { kind, detail, start, end: start, settled: Infinity };
    this.#stage.history.faults.push(fault);
    return fault;
  }

  async #settle(fault: HubFault): Promise<void> {
    const { platform, now } = this.#stage;
    platform.outages.clear();
    fault.end = now();
    await this.#operator.settled(fault.start);
    fault.settled = now();
  }
}

function refill<Value>(entries: Map<string, Value>, earlier: ReadonlyMap<string, Value>): void {
  entries.clear();
  for (const [key, value] of earlier) entries.set(key, value);
}
