/** Bugs that show only after hours or days, or when the clock steps. */
import type { Mutant } from "./mutant.ts";

const REGISTRY = "hub-core/catalog/registry";

function lasting(faults: string): string[] {
  const few = ["--hubs", "4", "--regions", "2", "--clusters", "1", "--clients", "0"];
  return [...few, "--minutes", "3", "--every", "20", "--exactly", "--faults", faults];
}

export const MONTH_MUTANTS: readonly Mutant[] = [
  {
    name: "discards its clusters after a stop of more than a day",
    file: `${REGISTRY}/registry.ts`,
    find: 'if (body.kind === "cluster") this.#owned.restore(body, ctx);',
    replace: `if (body.kind === "cluster" && now - body.updatedAt > 86_400_000) this.#log.withdraw(recordKeys.cluster(body.clusterId), ctx);
      else if (body.kind === "cluster") this.#owned.restore(body, ctx);`,
    scenario: lasting("long-stop"),
    withinSeeds: 8,
  },
  {
    name: "discards its eventual keys after a stop of more than a day",
    file: `${REGISTRY}/registry.ts`,
    find: "const restored = stored.map((rumor) =>",
    replace: `const wasAway = stored.some(({ body }) => body.kind === "hub" && now - body.startedAt > 86_400_000);
    const restored = stored.filter(({ key }) => !wasAway || !isStateKey(key)).map((rumor) =>`,
    scenario: lasting("long-stop"),
    withinSeeds: 8,
  },
  {
    name: "discards its eventual keys when a peer returns after more than a day",
    file: `${REGISTRY}/merged/upkeep.ts`,
    find: "if (store.reopen(hubId))",
    replace: `for (const rumor of now - since > 86_400_000 ? this.#o.log.rumors() : [])
        if (rumor.body.kind === "state")
          this.#o.log.publish({ ...rumor, body: { ...rumor.body, contribution: null }, durable: true }, ctx);
      if (store.reopen(hubId))`,
    scenario: lasting("long-stop,long-partition"),
    withinSeeds: 8,
  },
  {
    name: "lets a tombstone expire before every hub has confirmed it",
    file: `${REGISTRY}/owned/cluster-tombstones.ts`,
    find: "at }, offer, at), null, ctx);",
    replace: "at }, offer, at), ctx.now + 86_400_000, ctx);",
    scenario: lasting("long-partition"),
    withinSeeds: 8,
  },
  {
    name: "does not wait for a failed hub to confirm a deletion",
    file: `${REGISTRY}/records/confirmations.ts`,
    find: "return until > 0 && usedSince <= until;",
    replace: "return false;",
    scenario: lasting("long-partition"),
    withinSeeds: 8,
  },
  {
    name: "keeps a record whose removal it has missed",
    file: `${REGISTRY}/records/record-store.ts`,
    find: "isVoid && seq <= compaction.upTo",
    replace: "isVoid && seq < compaction.from && seq <= compaction.upTo",
    scenario: lasting("long-freeze,long-partition,drain"),
    withinSeeds: 8,
  },
  {
    name: "deregisters an adopted cluster that a partition hides from it",
    file: `${REGISTRY}/owned/owned-clusters.ts`,
    find: "(record) => !this.#mayBeHidden(record)",
    replace: "() => true",
    scenario: lasting("long-partition"),
    withinSeeds: 8,
  },
  {
    name: "counts a drain or a maintenance window as downtime",
    file: `${REGISTRY}/owned/owned-cluster.ts`,
    find: "this.#decisions.drain.isOn || this.#isInWindow(now);",
    replace: "false;",
    scenario: lasting("long-freeze"),
    withinSeeds: 8,
  },
  {
    name: "stands still after its clock was set back",
    file: "hub-core/base/time/clock-watch.ts",
    find: "return hasStepped;",
    replace: "return false;",
    scenario: lasting("clock-step"),
    withinSeeds: 4,
  },
  {
    name: "refuses writes to a key that was written while a clock was ahead",
    file: "hub-core/protocols/state/eventual/writer.ts",
    find: "const isNew = read(key, state, config.state) === undefined;",
    replace: `if (state.context.newest / 1_024 - ctx.now > 60_000) return refused(503, "clock_skew", "too far ahead");
    const isNew = read(key, state, config.state) === undefined;`,
    scenario: lasting("clock-step"),
    withinSeeds: 4,
  },
];
