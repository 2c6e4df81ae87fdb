/**
 * Orders in which all nodes go down and a bare quorum returns. Node 0 is the global node. The others are alike, except
 * that node 1 may be the leader.
 */
import { Random } from "../../../hub-core/base/random.ts";

export type Ending = "stop" | "kill";

export interface Outage {
  readonly leader: 0 | 1;
  readonly down: readonly { readonly node: number; readonly by: Ending }[];
}

export type Return = readonly { readonly node: number; readonly isRebooted: boolean }[];

export interface Order extends Outage {
  readonly up: Return;
}

const SEQUENCES = ["012", "021", "102", "120", "201", "210"].map((text) => [...text].map(Number));
const upTo = (length: number): number[] => Array.from({ length }, (_, n) => n);
const hasBit = (bits: number, at: number): boolean => ((bits >> at) & 1) === 1;

function outageOf(leader: 0 | 1, nodes: readonly number[], kills: number): Outage {
  return { leader, down: nodes.map((node, at) => ({ node, by: hasBit(kills, at) ? "kill" : "stop" })) };
}

function returnOf(nodes: readonly number[], reboots: number): Return {
  return nodes.map((node, at) => ({ node, isRebooted: hasBit(reboots, at) }));
}

/** All 72 for three nodes. While node 0 leads, exchanging the other two changes nothing. */
export const OUTAGES: readonly Outage[] = ([0, 1] as const).flatMap((leader) =>
  SEQUENCES.filter((nodes) => leader === 1 || nodes.indexOf(1) < nodes.indexOf(2)).flatMap((nodes) =>
    upTo(8).map((kills) => outageOf(leader, nodes, kills)),
  ),
);

/** All 24 for two of three nodes. */
export const RETURNS: readonly Return[] = SEQUENCES.flatMap((nodes) =>
  upTo(4).map((reboots) => returnOf(nodes.slice(0, 2), reboots)),
);

export function everyOrder(): Order[] {
  return OUTAGES.flatMap((outage) => RETURNS.map((up) => ({ ...outage, up })));
}

/**
 * Draws one order from each of the 108 classes that can differ in the returning nodes' logs. Those depend neither on
 * how the last node ends, because it has no quorum, nor on the reboots and the sequence of the starts.
 */
export function distinctOrders(seed: number): Order[] {
  const random = new Random(seed);
  const classes = Map.groupBy(everyOrder(), ({ leader, down, up }) =>
    JSON.stringify([leader, down.slice(0, 2), up.map(({ node }) => node).sort()]),
  );
  return [...classes.values()].map((orders) => random.pick(orders) as Order);
}

/** Every second order has only orderly stops, which a uniform sample would rarely contain. */
export function ordersOfFive(count: number, seed: number): Order[] {
  const random = new Random(seed);
  const shuffled = (): number[] =>
    upTo(5)
      .map((node) => ({ node, place: random.float() }))
      .sort((a, b) => a.place - b.place)
      .map(({ node }) => node);
  return upTo(count).map((n) => ({
    ...outageOf(random.below(2) === 0 ? 0 : 1, shuffled(), n % 2 === 0 ? 0 : random.below(32)),
    up: returnOf(shuffled().slice(0, 3), random.below(8)),
  }));
}

export function textOf({ leader, down, up }: Order): string {
  const starts = up.map(({ node, isRebooted }) => `${isRebooted ? "reboot and start" : "start"} ${node}`);
  return [`${leader} leads`, ...down.map(({ node, by }) => `${by} ${node}`), ...starts].join(", ");
}
