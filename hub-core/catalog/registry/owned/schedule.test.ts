import { expect, test } from "vitest";
import { Random } from "../../../base/random.ts";
import type { OwnedCluster } from "./owned-cluster.ts";
import { Schedule } from "./schedule.ts";

test("a schedule agrees with a scan of all clusters after any changes", () => {
  const random = new Random(1);
  const time = () => Math.floor(random.float() * 20);
  const schedule = new Schedule();
  const all = Array.from({ length: 6 }, (_, n) => ({
    record: { clusterId: `c${n}` },
    at: 0,
    checkers: [{ dueAt: 0, running: false }],
    wakeAt(): number {
      return this.at;
    },
  }));
  const held = new Set<(typeof all)[number]>();
  for (let step = 0; step < 2_000; step++) {
    const cluster = random.pick(all) as (typeof all)[number];
    if (random.float() < 0.2) {
      held.delete(cluster);
      schedule.delete(cluster as unknown as OwnedCluster);
    } else {
      cluster.at = random.float() < 0.2 ? Number.POSITIVE_INFINITY : time();
      cluster.checkers = [{ dueAt: time(), running: random.float() < 0.5 }];
      held.add(cluster);
      schedule.touch(cluster as unknown as OwnedCluster);
    }
    // Several changes may come before the next question.
    if (random.float() < 0.5) continue;
    const now = time();
    const checkAt = Math.min(...[...held].flatMap(({ checkers }) => checkers.map(({ dueAt }) => dueAt)));
    expect(schedule.earliest).toEqual({ wakeAt: Math.min(...[...held].map(({ at }) => at)), checkAt });
    const indexes = (some: Iterable<unknown>) => [...some].map((each) => all.indexOf(each as never)).sort();
    expect(indexes(schedule.due("wakeAt", now))).toEqual(indexes([...held].filter(({ at }) => at <= now)));
    const overdue = all.filter((each) => held.has(each) && each.at <= now).sort((a, b) => a.at - b.at);
    expect(schedule.due("wakeAt", now, 2)).toEqual(overdue.slice(0, 2));
    expect(indexes(schedule.busy)).toEqual(indexes([...held].filter(({ checkers }) => checkers[0]?.running)));
  }
});
