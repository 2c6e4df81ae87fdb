import { expect, test } from "vitest";
import type { GroupLog } from "../../client/answers.ts";
import { answerOf, cluster, declaration, service } from "../../hub-core/apply/sites.test-helper.ts";
import { Servers, THREE_SERVERS } from "../../hub-core/hub/servers.test-helper.ts";
import {
  type GroupCalls,
  keepLog,
  regainQuorum,
  type SavedLog,
} from "../../infra/cli/commands/operate/keep-log-steps.ts";

const HOOK = { name: "hook", type: "webhook", url: "https://hook.example/", secret: "hush".repeat(8) } as const;
const sites = (name: string, more = {}) => ({
  ...declaration([service("web", [cluster(name, "east")], more)]),
  notifications: [HOOK],
});

function callsTo({ api, world }: Servers, group = "global"): GroupCalls {
  return {
    describe: async (hub) => answerOf(api.ask(hub, { kind: "group-log-get", group })) as GroupLog,
    contents: async (hub) => answerOf(api.ask(hub, { kind: "group-log-export", group })),
    repair: async (hub, asked) => answerOf(api.ask(hub, { kind: "group-log-repair", group, ...asked })),
    pause: async (ms) => world.run(ms),
  };
}

function keep(calls: GroupCalls, hub: string, more: Partial<Parameters<typeof keepLog>[1]> = {}): Promise<SavedLog[]> {
  return keepLog(calls, { hub, isGlobal: true, force: false, save: async () => {}, ...more });
}

/** The hub `a` has a log with the key and the cluster `new`. The others have one with `old`. */
function split(ids: string, more = {}): { servers: Servers; alerts: Set<string> } {
  const servers = new Servers(THREE_SERVERS).start(...ids);
  const alerts = new Set<string>();
  servers.world.receive = ({ id, body }) => {
    const [text] = /two logs|one log again/.exec(body) ?? [];
    if (text) alerts.add(`${text} ${id}`);
    return { kind: "answered", status: 200, retryAfterMs: 0, text: "" };
  };
  servers.put("b", "old");
  servers.api.apply("b", sites("old", more));
  servers.cutOff().loseDisks("a").cutOff("a").start("a").put("a", "new");
  servers.api.apply("a", sites("new", more));
  return { servers: servers.cutOff("a").cutOff(), alerts };
}

test.each([
  ["abc", "b", "old", "new"],
  ["abc", "a", "new", "old"],
  ["ab", "b", "old", "new"],
])("RAFT-79, RAFT-80: %s keep the log of %s, save the other, and end the alert", async (ids, hub, kept, lost) => {
  const { servers, alerts } = split(ids);
  servers.stop(...ids).start(...ids);
  expect([...alerts]).toEqual([expect.stringContaining("two logs")]);
  expect(await keep(callsTo(servers), hub)).toMatchObject([{ keys: [{ key: lost }], declarations: [sites(lost)] }]);
  servers.cutOff();
  for (const id of ids) {
    expect([servers.get(id, kept), servers.get(id, lost), servers.put(id, id)]).toEqual([200, 404, 201]);
    expect(servers.health(id)).toMatch(new RegExp(`^healthy: global: .* ${ids.length} votes \\(2 needed\\)`));
    expect(answerOf(servers.api.ask(id, { kind: "cluster-list" })).clusters).toMatchObject([{ cluster_id: kept }]);
  }
  expect([...alerts]).toEqual([expect.stringContaining("two logs"), expect.stringContaining("one log again")]);
  servers.stop(...ids).start(...ids);
  for (const id of ids) expect(servers.get(id, kept)).toBe(200);
});

test("RAFT-80: no log is deleted while it is in use, unsaved, or held by a hub that does not answer", async () => {
  const { servers } = split("abc");
  const calls = callsTo(servers);
  await expect(calls.repair("b", { step: "replace", keep: 1 })).rejects.toThrow("still uses its log");
  await expect(keep(calls, "a", { save: () => Promise.reject(new Error("disk full")) })).rejects.toThrow("disk full");
  servers.stop("c");
  await expect(keep(calls, "b")).rejects.toThrow("c does not show its log");
  servers.start("c");
  await keep(calls, "b");
  expect(servers.get("a", "old")).toBe(200);
});

test("RAFT-80: an interrupted run can be completed, but a voter never returns to the log that it has deleted", async () => {
  const { servers } = split("abc");
  const calls = callsTo(servers);
  for (const step of ["stop", "replace"] as const) await calls.repair("b", { step, keep: servers.lineage("a") ?? 0 });
  await expect(keep(calls, "c")).rejects.toThrow("b has already discarded that log");
  await keep(calls, "b");
  expect(servers.get("c", "new")).toBe(200);
});

test("RAFT-80: logs that name different active clusters need --force", async () => {
  const calls = callsTo(split("abc", { failover: "single_active", automatic_failover: false }).servers);
  await expect(keep(calls, "b")).rejects.toThrow("default/web is old in it, but new at a");
  expect(await keep(calls, "b", { force: true })).toHaveLength(1);
});

test.each([
  ["ab", "a", "b"],
  ["ab", "b", "a"],
  ["abc", "ab", "c"],
])("RAFT-81: after %s lost the disks of %s, the log of %s continues", async (ids, lost, hub) => {
  const servers = new Servers(THREE_SERVERS, [...ids]).start(...ids);
  servers.put(hub, "old");
  expect(
    servers
      .loseDisks(...lost)
      .start(...lost)
      .health(hub),
  ).toContain("too many voters have lost their disks");
  const force = lost.length > 1;
  if (force) await expect(keep(callsTo(servers), hub)).rejects.toThrow("only on the lost disks");
  expect(await keep(callsTo(servers), hub, { force })).toEqual([]);
  for (const id of ids) expect([servers.get(id, "old"), servers.put(id, id)]).toEqual([200, 201]);
});

test("RAFT-78, RAFT-80: a region splits if nobody remembers its local hub, and is repaired", async () => {
  const servers = new Servers([...THREE_SERVERS, { id: "l", region: "west", tier: "local", parent: "b" }]);
  servers.start("a", "b", "l").put("l", "old", "west");
  expect(servers.stop("l").loseDisks("a", "b").start("a", "b").put("b", "new", "west")).toBe(201);
  expect(servers.start("l").health("b")).toContain("unhealthy: west: two logs");
  expect(await keep(callsTo(servers, "west"), "l", { isGlobal: false })).toMatchObject([{ keys: [{ key: "new" }] }]);
  expect(servers.get("b", "old", "west")).toBe(200);
});

test.each([
  ["ab", "a", true],
  ["ab", "b", true],
  ["abc", "ab", false],
])("RAFT-81: if %s lose the disks of %s, join repairs that only if no write can be lost", async (ids, lost, isSafe) => {
  const servers = new Servers(THREE_SERVERS, [...ids]).start(...ids);
  const [hub = ""] = lost;
  servers.put("b", "old");
  servers
    .cutOff()
    .loseDisks(...lost)
    .start(...lost);
  expect(await regainQuorum(callsTo(servers), hub)).toBe(false);
  expect(await regainQuorum(callsTo(servers.cutOff()), hub)).toBe(isSafe);
  expect(servers.get(hub, "old")).toBe(isSafe ? 200 : 503);
});

// With one restart, the copy leads the same term as the original did. Four writes make their logs equally long.
test.each([
  [0, 0],
  [1, 4],
  [1, 5],
])("RAFT-83: a sole voter's copy from before %i restarts stops after %i writes alone", async (restarts, writes) => {
  const servers = new Servers(THREE_SERVERS).start("a");
  const startCopy = servers.copyDisk("a");
  for (let n = 0; n < restarts; n++) servers.stop("a").start("a");
  servers.start("b").put("b", "later");
  servers.stop("a");
  startCopy("a");
  for (let n = 0; n < writes; n++) servers.put("a", `alone-${n}`);
  expect([servers.cutOff().put("a", "lost"), servers.get("a", "later")]).toEqual([503, 503]);
  for (const id of "ab") expect(servers.health(id)).toMatch(/contradict each other.*delete its state directory/);
  await regainQuorum(callsTo(servers.loseDisks("a").start("a")), "a");
  expect([servers.cutOff().get("a", "later"), servers.put("a", "more")]).toEqual([200, 201]);
});

test("RAFT-85: the command that health names ends the wait for a last voter whose disk is lost", async () => {
  const servers = new Servers(THREE_SERVERS, ["a", "b", "c"]).start("a", "b", "c");
  servers.put("a", "old");
  servers.shutDown("a", "b", "c").swapDisk("c").start("a", "b", "c");
  expect(servers.health("b")).toMatch(/lost their disks \(c\).*mpreg keep-log b --group global --force/);
  await keep(callsTo(servers), "b", { force: true });
  expect([servers.get("c", "old"), servers.put("a", "k")]).toEqual([200, 201]);
});
