/** Plays one outage or piece of planned work after another, and keeps PagerDuty's list of open alerts. */
import type { DurationMs, Millis } from "../../../hub-core/base/types.ts";
import { emptyDeclaration } from "../../../hub-core/services/declaration/declaration.ts";
import type { Theatre } from "../faults/fault.ts";
import { Commands, perform, type Script } from "../operator/commands.ts";
import { NAMESPACE } from "../operator/sites-file.ts";
import type { World } from "../world.ts";
import { ADDRESSES, type Defect, Shop } from "./shop.ts";
import { NOTICED_WITHIN_MS, Truth } from "./truth.ts";

export const EPISODES = [
  "deploy",
  "failing-checks",
  "dead-copies",
  "dead-active",
  "dead-agent",
  "quiet-errors",
  "dead-proxy",
  "dead-proxies",
  "test-message",
] as const;
export type Episode = (typeof EPISODES)[number];

const ROUND_MS: DurationMs = 1_000;
const OUTAGE_MS: DurationMs = NOTICED_WITHIN_MS + 5_000;
/** The hubs get this long to recover from faults of their own. */
const RECOVERY_MS: DurationMs = 60_000;
/** Longer than an alarm lasts without requests, and than the end of a flapping subject is held. */
const LEAP_MS: DurationMs = 660_000;
const COPIES = ["web-1", "web-2"] as const;

export class Outages {
  readonly #world: World;
  readonly #shop: Shop;
  readonly #commands: Commands;
  readonly #truth = new Truth();
  readonly #alerts = new Map<string, string>();
  #theatre: Theatre | null = null;
  #excusedUntil: Millis = 0;
  #isCalm = false;
  #isResting = false;
  #task: string | null = "apply the sites";

  constructor(world: World) {
    this.#world = world;
    this.#shop = new Shop(world);
    this.#commands = new Commands(world, new Set());
    world.answerPost = ({ body }) => {
      const { event_action, dedup_key, payload } = JSON.parse(body);
      world.note("pager", event_action ?? "change", payload.summary);
      if (event_action === "trigger") this.#alerts.set(dedup_key, payload.summary);
      if (event_action === "resolve") this.#alerts.delete(dedup_key);
      return { after: 50, outcome: { kind: "answered", status: 202, retryAfterMs: 0, text: "" } };
    };
    perform(this.#open());
  }

  begin(theatre: Theatre, episodes: readonly Episode[]): void {
    this.#theatre = theatre;
    perform(this.#work(episodes));
  }

  /** The running episode is played to its end. */
  rest(): void {
    this.#isResting = true;
  }

  /** Returns null once the sites are open, and again once they are removed. */
  complaint(): string | null {
    return this.#task && `cannot ${this.#task}. The open alerts are: ${[...this.#alerts.values()].join(" | ")}`;
  }

  *#open(): Script {
    this.#shop.hasVisitors = false;
    this.#round();
    yield* this.#insist(() => this.#commands.apply({ kind: "apply", declaration: this.#shop.file }, true));
    yield* this.#until(() => this.#isCalm);
    this.#shop.hasVisitors = true;
    yield* this.#commands.wait(3 * ROUND_MS);
    this.#task = null;
  }

  *#work(episodes: readonly Episode[]): Script {
    const world = this.#world;
    const random = world.random("outages");
    while (!this.#isResting) {
      const episode = random.pick(episodes) as Episode;
      world.note("outages", episode);
      this.#task = `recover from ${episode}`;
      yield* this.#play(episode);
      this.#shop.defects.clear();
      yield* this.#until(() => this.#isCalm);
      world.marks.reach(`outage:${episode}`);
    }
    this.#task = "close the alerts";
    this.#theatre = null;
    do {
      if (this.#alerts.size > 0) world.stepClocks(LEAP_MS);
      yield* this.#commands.wait(10 * ROUND_MS);
    } while (this.#alerts.size > 0);
    this.#shop.hasVisitors = false;
    yield* this.#insist(() => this.#commands.apply({ kind: "apply", declaration: emptyDeclaration(NAMESPACE) }, true));
    this.#task = null;
  }

  *#play(episode: Episode): Script<unknown> {
    const shop = this.#shop;
    switch (episode) {
      case "deploy":
        for (const clusterId of COPIES) {
          yield* this.#insist(() => this.#commands.ask({ kind: "cluster-drain", clusterId }));
          yield* this.#break([clusterId], "dead", 8_000);
          shop.defects.clear();
          yield* this.#insist(() => this.#commands.ask({ kind: "cluster-undrain", clusterId }));
        }
        return;
      case "failing-checks":
        return yield* this.#break(COPIES, "fails-checks");
      case "dead-copies":
        yield* this.#break(COPIES, "dead");
        shop.defects.clear();
        yield* this.#break(["web-2"], "dead", 3 * OUTAGE_MS);
        return yield* this.#break(COPIES, "dead");
      case "dead-active":
        return yield* this.#break(["db-1"], "dead");
      case "dead-agent":
        return yield* this.#withoutVisitors(this.#break(["home-1"], "dead"));
      case "quiet-errors":
        yield* this.#break(COPIES, "fails-pages", 10_000);
        this.#world.clock.after(ROUND_MS, () => this.#world.stepClocks(LEAP_MS));
        return yield* this.#withoutVisitors(this.#commands.wait(10_000));
      case "dead-proxy":
        return yield* this.#break(ADDRESSES.slice(2), "dead");
      case "dead-proxies":
        return yield* this.#break(ADDRESSES, "dead");
      case "test-message":
        return yield* this.#commands.ask({
          kind: "notifications-test",
          namespace: NAMESPACE,
          eventId: `test-${this.#world.elapsed}`,
        });
    }
  }

  #break(parts: readonly string[], defect: Defect, forMs = OUTAGE_MS): Script {
    for (const part of parts) this.#shop.defects.set(part, defect);
    return this.#commands.wait(forMs);
  }

  *#withoutVisitors(script: Script): Script {
    this.#shop.hasVisitors = false;
    yield* script;
    this.#shop.hasVisitors = true;
  }

  *#insist(attempt: () => Script<unknown>): Script {
    while (!(yield* attempt())) yield* this.#commands.wait(ROUND_MS);
  }

  *#until(isDone: () => boolean): Script {
    do yield* this.#commands.wait(ROUND_MS);
    while (!isDone());
  }

  #round(): void {
    const world = this.#world;
    const { now } = world.clock;
    const visits = this.#shop.round();
    const hub = world.hubs.find(({ alive }) => alive);
    const incidents = (hub && world.inspect(hub)?.incidents()) ?? [];
    const isServed = [...visits.values()].flat().every((result) => result === "served");
    this.#isCalm = isServed && incidents.every(({ state }) => state === "ended");
    if (this.#theatre?.active) this.#excusedUntil = now + RECOVERY_MS;
    if (now < this.#excusedUntil) this.#truth.excuse(now);
    else if (this.#theatre) this.#truth.judge(visits, incidents, now);
    world.clock.after(ROUND_MS, () => this.#round());
  }
}
