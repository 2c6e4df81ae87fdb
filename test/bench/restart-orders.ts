/**
 * Stops or kills all nodes, starts a bare quorum, and measures the time until it writes.
 *
 * --all            all 1,728 orders of three nodes, instead of one from each of their 108 classes
 * --only NAME      MPREG or etcd
 * --match REGEXP   only the orders whose description matches, such as "leads, stop ., stop"
 * --command FILE   the `mpreg.js` of another build
 * --results FILE   keeps each outcome, and skips the orders that the file already has
 * --minutes N      begins no further order after this time
 */
import { spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { COMMAND } from "../planet/node-process.ts";
import { freePort } from "../ports.ts";
import { GIVES_UP_AFTER_MS, Lab, type Outcome } from "./restart-orders/lab.ts";
import { distinctOrders, everyOrder, type Order, ordersOfFive, textOf } from "./restart-orders/orders.ts";
import { etcd, mpreg, type Place, type System } from "./restart-orders/systems.ts";
import { medianAndRange, printReport, thisMachine } from "./table.ts";

const flag = { type: "boolean" } as const;
const text = { type: "string" } as const;
const { values } = parseArgs({
  options: { all: flag, quick: flag, json: flag, only: text, match: text, command: text, results: text, minutes: text },
});
const SYSTEMS = { MPREG: (place: Place): System => mpreg(place, values.command ?? COMMAND), etcd };
const systems = Object.entries(SYSTEMS).filter(([name]) => name.toLowerCase() === (values.only ?? name).toLowerCase());
if (systems.length === 0) throw new Error("--only takes MPREG or etcd.");
if (systems.some(([name]) => name === "etcd") && spawnSync("etcd", ["--version"]).error)
  throw new Error("The control needs etcd. Run apt-get install etcd-server, or pass --only MPREG.");

const planned = [...(values.all ? everyOrder() : distinctOrders(1)), ...ordersOfFive(10, 1)];
const orders = planned.filter(
  (order, at) => (!values.quick || at % 37 === 0) && textOf(order).match(values.match ?? ""),
);
const outcomes: Record<string, Outcome> =
  values.results && existsSync(values.results) ? JSON.parse(readFileSync(values.results, "utf8")) : {};
const keyOf = (name: string, order: Order): string => `${name}: ${textOf(order)}`;
const hasTime = (): boolean => !values.minutes || performance.now() < Number(values.minutes) * 60_000;

for (const [name, open] of systems) {
  const untried = orders.filter((order) => !outcomes[keyOf(name, order)]);
  for (const [size, ofSize] of Map.groupBy(untried, ({ down }) => down.length)) {
    const directory = mkdtempSync(join(tmpdir(), "mpreg-restarts-"));
    const lab = new Lab(open({ size, directory, port: await freePort() }), size);
    try {
      for (const order of ofSize) {
        if (!hasTime()) break;
        const outcome = await lab.try(order);
        outcomes[keyOf(name, order)] = outcome;
        console.error(`${keyOf(name, order)}: ${outcome.ms ? `${Math.round(outcome.ms.sinceUp)} ms` : "no write"}`);
        if (values.results) writeFileSync(values.results, JSON.stringify(outcomes));
      }
    } finally {
      await lab.close();
      rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
    }
  }
}

function kindOf({ down }: Order): string {
  return down.length === 3 ? `2 of 3, after ${down[0]?.by} and ${down[1]?.by}` : "3 of 5";
}

function rowOf(kind: string, name: string, ofKind: readonly Order[]): (string | number)[] {
  const tried = ofKind.flatMap((order) => outcomes[keyOf(name, order)] ?? []);
  const times = tried.flatMap(({ ms }) => ms ?? []);
  const seconds = (since: "sinceUp" | "sinceSpawn"): string =>
    times.length === 0
      ? "-"
      : medianAndRange(
          times.map((ms) => ms[since] / 1_000),
          1,
        );
  const unsafe = tried.filter(({ isUnsafe }) => isUnsafe).length;
  return [kind, name, `${times.length} of ${tried.length}`, seconds("sinceUp"), seconds("sinceSpawn"), unsafe];
}

printReport(
  {
    title: "Time until a quorum writes again",
    machine: thisMachine(),
    columns: ["nodes", "system", "orders that serve", "seconds", "with the process's start", "unsafe"],
    rows: [...Map.groupBy(orders, kindOf)].flatMap(([kind, ofKind]) =>
      systems.map(([name]) => rowOf(kind, name, ofKind)),
    ),
    notes: [
      "A row names how the first two nodes went down. Times are the median and the range.",
      `An order serves if every running node accepts a write within ${GIVES_UP_AFTER_MS / 1_000} s of the last one's first answer.`,
      "An order is unsafe if the last write is lost, or a token does not rise.",
    ],
  },
  values.json ?? false,
);
if (Object.values(outcomes).some(({ ms, isUnsafe }) => !ms || isUnsafe)) process.exitCode = 1;
