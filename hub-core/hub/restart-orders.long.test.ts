/** Nodes that stop, die, reboot and start in any order. Each has only its parent as a seed. */
import { expect, test } from "vitest";
import {
  OUTAGES,
  type Outage,
  ordersOfFive,
  RETURNS,
  type Return,
  textOf,
} from "../../test/bench/restart-orders/orders.ts";
import { answerOf } from "../apply/sites.test-helper.ts";
import { Random } from "../base/random.ts";
import type { WorldHub } from "./hub-world.test-helper.ts";
import { Servers, THREE_SERVERS } from "./servers.test-helper.ts";

const SERVES_WITHIN_MS = 5_000;
const FIVE_SERVERS: readonly WorldHub[] = [
  ...THREE_SERVERS,
  { id: "d", region: "north", tier: "regional", parent: "a" },
  { id: "e", region: "centre", tier: "regional", parent: "a" },
];
const idOf = (node: number): string => "abcde".charAt(node);
const three = (): Servers => new Servers(THREE_SERVERS).start("a", "b", "c");

function groupAt({ world }: Servers, id: string) {
  return world.hubs.get(id)?.agreement.of("global")?.status(world.now) ?? expect.unreachable();
}

/** Returns the token of a write that succeeds in time. */
function write({ api, world }: Servers, id: string, about = ""): number {
  for (const until = world.now + SERVES_WITHIN_MS; ; world.run(100)) {
    const reply = api.ask(id, { kind: "state-put", group: "global", key: `k${world.now}`, value: 1 });
    expect(world.now, about).toBeLessThanOrEqual(until);
    if (reply.ok) return reply.value.fencing_token;
  }
}

/** The hubs that return find their disks as the outage has left them. */
function tryOrders(outage: Outage, returns: readonly Return[]): void {
  const { leader, down } = outage;
  const ids = down.map((_, node) => idOf(node));
  const servers = new Servers(FIVE_SERVERS.slice(0, ids.length)).boot(...ids).meet(2_000);
  for (const kind of leader === 0 ? [] : (["drain", "undrain"] as const)) {
    servers.api.ask("a", { kind });
    servers.world.run(300);
  }
  expect(groupAt(servers, "a")).toMatchObject({ leader: idOf(leader), voters: ids });
  let token = 0;
  for (const { node, by } of down) {
    if (servers.world.hubs.size > ids.length / 2) {
      token = write(servers, idOf(node));
      servers.put(idOf(node), `after-${token}`);
    }
    if (by === "stop") servers.signal(idOf(node));
    else servers.world.kill(idOf(node));
    servers.world.run(100);
  }
  const disks = ids.map((id) => servers.snapshot(id));
  for (const up of returns) {
    const about = textOf({ ...outage, up });
    for (const { node, isRebooted } of up) disks[node]?.(isRebooted).meet(100);
    const running = [...servers.world.hubs.keys()];
    const [first = ""] = running;
    expect(write(servers, first, about), about).toBeGreaterThan(token);
    expect([servers.get(first, `after-${token}`), groupAt(servers, first).voters], about).toEqual([200, ids]);
    servers.stop(...running);
  }
}

test("RAFT-84: any two of three nodes serve within 5 s after every order of stops, kills and starts", () => {
  // The four combinations of reboots take turns.
  for (const [n, outage] of OUTAGES.entries())
    tryOrders(
      outage,
      RETURNS.filter((_, at) => process.env.ALL_ORDERS || (at + (at >> 2) + (n >> 3) + n) % 4 === 0),
    );
}, 240_000);

test("RAFT-84: three of five nodes serve within 5 s", () => {
  for (const order of ordersOfFive(6, 1)) tryOrders(order, [order.up]);
});

test.each([3, 5])("RAFT-84: %i nodes serve whenever most of them run, while stops and starts alternate", (size) => {
  const ids = [..."abcde".slice(0, size)];
  const servers = new Servers(FIVE_SERVERS.slice(0, size)).start(...ids);
  const random = new Random(size);
  const { world } = servers;
  for (let step = 0; step < 50; step++) {
    const id = random.pick(ids) ?? "";
    if (!world.hubs.has(id)) servers.reboot(id).boot(id);
    else if (random.below(3) > 0) servers.signal(id);
    else world.kill(id);
    servers.meet(100);
    if (world.hubs.size > size / 2) for (const at of world.hubs.keys()) write(servers, at, `step ${step} at ${at}`);
  }
});

test("RAFT-84: two nodes that have each seen the other leave find each other without their seed", () => {
  write(three().signal("b", "c").start("b").stop("a", "b").boot("b", "c"), "b");
});

test.each([
  ["ab", 0.6],
  ["abc", 0.7],
])("RAFT-84: %s with a threshold of %d give up their votes, and the last one serves after a reboot", (ids, share) => {
  const servers = new Servers(THREE_SERVERS, [...ids]).setThreshold(share).start(...ids);
  for (const id of ids) {
    const others = [...ids.replace(id, "")];
    servers.signal(id);
    for (const at of others) expect([servers.put(at, id + at), groupAt(servers, at).voters]).toEqual([201, others]);
    servers.start(id);
  }
  const token = write(servers, "a");
  const last = ids.slice(-1);
  expect(
    write(
      servers
        .signal(...ids)
        .reboot(last)
        .boot(last),
      last,
    ),
  ).toBeGreaterThan(token);
});

test("RAFT-84: a node keeps its vote in a group of three, and gives up the one in its region of two", () => {
  const servers = new Servers([...THREE_SERVERS, { id: "l", region: "west", tier: "local", parent: "b" }]);
  servers
    .start(..."abcl")
    .signal("b")
    .world.run(15_000);
  expect([servers.put("l", "k", "west"), groupAt(servers, "a").voters]).toEqual([201, [..."abc"]]);
});

test("RAFT-76: a shutdown counts a stopped node as a voter that is down", () => {
  const { api } = three().signal("c");
  expect(JSON.stringify(api.ask("b", { kind: "shutdown", keepsQuorum: true }))).toContain("First start c");
});

test.each(["", "ab"])("RAFT-42: a stopped node loses its vote when it is removed, after a restart of '%s'", (ids) => {
  const servers = three()
    .signal("c")
    .stop(...ids)
    .start(...ids);
  answerOf(servers.api.ask("a", { kind: "hub-remove", hubId: "c" }));
  expect(groupAt(servers.meet(1_000), "b").voters).toEqual([..."ab"]);
  expect(groupAt(servers.start("c").signal("c").cutOff(), "b").voters).toEqual([..."abc"]);
});

test("RAFT-42: a removal takes the vote of a node that membership has forgotten", () => {
  const servers = three();
  for (const { config } of servers.world.hubs.values()) Object.assign(config.membership, { reclaimAfterMs: 10_000 });
  servers.signal("c").meet(30_000);
  expect(servers.world.hubs.get("a")?.groups[0]?.membership.member("c")).toBeUndefined();
  answerOf(servers.api.ask("a", { kind: "hub-remove", hubId: "c" }));
  expect(groupAt(servers.meet(1_000), "b").voters).toEqual([..."ab"]);
});

test("RAFT-42: a removal that waits for a quorum outlasts a restart", () => {
  const servers = three().signal("c", "b");
  answerOf(servers.api.ask("a", { kind: "hub-remove", hubId: "c" }));
  expect(groupAt(servers.stop("a").start("a", "b"), "b").voters).toEqual([..."ab"]);
});

test.each([
  ["stopped", (servers: Servers) => servers.signal("b", "c")],
  ["were killed", (servers: Servers) => servers.stop("b", "c")],
  ["are cut off", (servers: Servers) => servers.cutOff("a")],
  ["did not return", (servers: Servers) => servers.signal(..."abc").boot("a")],
])("RAFT-85: health names the voters that %s, and the command", (_, lose) => {
  expect(lose(three()).meet(5_000).health("a")).toMatch(
    /^degraded: global: no quorum, 1 of 2 votes, waiting for 1 of b, c\. .*mpreg start-node.*cannot write/,
  );
});

test("RAFT-85: nodes that have given up their votes name the last voter, and serve with it", () => {
  const servers = three()
    .shutDown(..."abc")
    .start("a", "b");
  for (const id of "ab") expect(servers.health(id)).toMatch(/^degraded: global: no quorum, .* waiting for c\. /);
  servers.stop("b").reboot("c").boot("c").meet(2_500);
  expect(servers.health("a")).toContain("waiting for c, the only voter");
  expect(servers.meet(1_500).health("a")).toMatch(/^healthy/);
  expect(servers.put("a", "k")).toBe(201);
});
