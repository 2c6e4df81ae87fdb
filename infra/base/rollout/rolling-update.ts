/** The step of `mpreg rolling-update` for one region: drains, updates, verifies and undrains it, or else rolls it back. */
import { setTimeout as sleep } from "node:timers/promises";
import { messageOf } from "../errors.ts";
import { counted } from "../plural.ts";
import { type Access, type Drain, hasHandedOver, regionDrained, undrain } from "./hub-duties.ts";
import { awaitRegion, buildsOf, type RegionAddress } from "./region-health.ts";
import { clustersAt, isNeeded, probe } from "./region-probe.ts";
import { type Outcome, outcomeOf } from "./roll-out.ts";

/** Installs a build in a region, either on the local planet or on Cloudflare. */
export interface Installer {
  /** The build id that updated hubs will report. */
  readonly build: string;
  install(region: string): Promise<void>;
  /** Rolls the region back to its previous build. */
  restore(region: string): Promise<void>;
}

export interface UpdatedRegion extends RegionAddress {
  /** The region's hub ids by tier, lowest first. */
  readonly tiers: readonly (readonly string[])[];
}

export interface UpdateOptions {
  readonly installer: Installer;
  /** Every region of the federation. The others are asked whether they can do without this one. */
  readonly regions: readonly UpdatedRegion[];
  readonly token: Access["token"];
  /** Timeout for each step of a region's update. */
  readonly withinMs: number;
  /** How long an updated region is observed before the next one starts. */
  readonly watchMs: number;
  /** Update a region even if the global group loses its quorum during the restart. */
  readonly force: boolean;
  readonly progress: (region: string, doing: string) => void;
}

export function updateRegion(region: UpdatedRegion, options: UpdateOptions): Promise<Outcome> {
  return new RegionUpdate(region, options).run();
}

const HOME_WITHIN_MS = 30_000;
const SPARED_WITHIN_MS = 15_000;

class RegionUpdate {
  readonly #region: UpdatedRegion;
  readonly #o: UpdateOptions;
  readonly #access: Access;

  constructor(region: UpdatedRegion, options: UpdateOptions) {
    this.#region = region;
    this.#o = options;
    this.#access = { url: region.url, token: options.token };
  }

  async run(): Promise<Outcome> {
    const { installer } = this.#o;
    const before = await buildsOf(this.#region);
    const isCurrent = [...before.values()].every((hub) => hub?.build === installer.build);
    if (isCurrent && [...before.values()].every((hub) => !hub?.draining)) return outcomeOf(this.#region, "current");
    const clusters = await clustersAt(this.#access, this.#region);
    const obstacle = isCurrent ? null : await this.#leaveService().catch(messageOf);
    if (obstacle !== null) return outcomeOf(this.#region, "refused", await this.#backInService(obstacle));
    try {
      if (!isCurrent) {
        this.#say("restarting with the new build");
        await installer.install(this.#region.id);
      }
      await this.#well(installer.build);
      await this.#returnToService();
      await this.#clustersHome(clusters);
      await this.#watch();
      // Check again, because incompatibilities between builds appear only after hubs have exchanged messages.
      await this.#well(installer.build);
      return outcomeOf(this.#region, "updated");
    } catch (error) {
      return this.#restore(messageOf(error), [...before.values()][0]?.build ?? null);
    }
  }

  /** Drains the region. Returns null on success, or the reason why it cannot be taken out of service. */
  async #leaveService(): Promise<string | null> {
    const { withinMs, force } = this.#o;
    const { id, tiers } = this.#region;
    const progress = (answers: readonly Drain[]): void => {
      const left = answers.reduce((sum, { clusters }) => sum + clusters, 0);
      this.#say(`draining, ${counted(left, "cluster")} to hand over`);
    };
    const last = await regionDrained(this.#access, tiers, { withinMs, progress });
    const stuck = last.filter((answer) => !hasHandedOver(answer)).map(({ hub_id }) => hub_id);
    if (stuck.length > 0) return `${stuck.join(", ")} did not hand everything over in time`;
    if (force || (await this.#isSpared())) return null;
    return `the global group could not write while ${id} restarts: with --force its clients wait, or are refused`;
  }

  /** Waits until the global group has a quorum without this region. Moving votes and rejoining take a moment. */
  async #isSpared(): Promise<boolean> {
    const { regions, token, withinMs } = this.#o;
    const others = regions.filter(({ id }) => id !== this.#region.id);
    const deadline = Date.now() + Math.min(SPARED_WITHIN_MS, withinMs);
    while (await isNeeded(this.#region.id, others, token)) {
      if (Date.now() > deadline) return false;
      this.#say("the global group still needs its votes");
      await sleep(500);
    }
    return true;
  }

  #well(build: string | null): Promise<void> {
    const progress = (well: number, hubs: number): void => this.#say(`${well} of ${hubs} hubs are healthy`);
    return awaitRegion(this.#region, { build, least: "healthy" }, { withinMs: this.#o.withinMs, progress });
  }

  async #returnToService(): Promise<void> {
    const { hubs } = this.#region;
    const answers = await Promise.allSettled(hubs.map((hub) => undrain(this.#access, hub)));
    const lost = answers.flatMap((answer, i) =>
      answer.status === "rejected" ? [`${hubs[i]} may still drain: ${messageOf(answer.reason)}`] : [],
    );
    if (lost.length > 0) throw new Error(lost.join("\n"));
  }

  /** Undrains the region after a failure. Returns `reason`, with any undrain errors appended. */
  async #backInService(reason: string): Promise<string> {
    const lost = await this.#returnToService().then(() => null, messageOf);
    return lost === null ? reason : `${reason}\n${lost}`;
  }

  /** Waits for the region's clusters to be handed back. A timeout is harmless, because other hubs still own them. */
  async #clustersHome(wanted: number): Promise<void> {
    const deadline = Date.now() + Math.min(HOME_WITHIN_MS, this.#o.withinMs);
    for (;;) {
      const there = await clustersAt(this.#access, this.#region);
      if (there >= wanted || Date.now() > deadline) return;
      this.#say(`back in service, ${there} of ${wanted} clusters handed back`);
      await sleep(500);
    }
  }

  async #watch(): Promise<void> {
    this.#say("in service, running smoke tests");
    const failure = await probe(this.#access, this.#o.watchMs);
    if (failure !== null) throw new Error(`smoke test failed: ${failure}`);
  }

  async #restore(reason: string, build: string | null): Promise<Outcome> {
    this.#say(`failed, rolling back to ${build ?? "the previous build"}`);
    try {
      await this.#o.installer.restore(this.#region.id);
      await this.#well(build);
    } catch (error) {
      return outcomeOf(this.#region, "broken", `${reason}\nand could not be rolled back: ${messageOf(error)}`);
    }
    return outcomeOf(this.#region, "restored", await this.#backInService(reason));
  }

  #say(doing: string): void {
    this.#o.progress(this.#region.id, doing);
  }
}
