import { expect, test, vi } from "vitest";
import { Applier, answerOf, declaration, cluster as declaredCluster, service } from "../../apply/sites.test-helper.ts";
import type { Announcement } from "../../base/machine/announcement.ts";
import { Random } from "../../base/random.ts";
import type { HubId } from "../../base/types.ts";
import { EMPTY, HubWorld, type WorldHub } from "../../hub/hub-world.test-helper.ts";
import type { Caller, Question, Request } from "../../hub/index.ts";
import type { Receiver } from "../declaration/declaration.ts";
import type { PostOutcome } from "../notifications/index.ts";
import type { Post } from "./index.ts";
import { MAX_NOTIFICATIONS } from "./records.ts";

const HUBS: readonly WorldHub[] = [
  { id: "g", region: "east", tier: "global", parent: null },
  { id: "r-west", region: "west", tier: "regional", parent: "g" },
];
const HOOK: Receiver = { name: "hook", type: "webhook", url: "https://hook.example/hush", secret: "hush".repeat(8) };
const PAGER: Receiver = { name: "pager", type: "pagerduty", secret: "hush" };
const MINUTE = 60_000;
const SEED = Number(process.env.SEED ?? 1);
const RUNS = Number(process.env.RUNS ?? 1);

const status = (code: number, retryAfterMs = 0): PostOutcome => ({
  kind: "answered",
  status: code,
  retryAfterMs,
  text: "",
});
const declared = (notifications: readonly Receiver[], namespace = "default") => ({
  ...declaration([service("web", [])], namespace),
  notifications,
});

class Lab {
  readonly world: HubWorld;
  readonly api: Applier;
  readonly attempts: (Post & { readonly from: HubId; readonly at: number })[] = [];
  /** The texts that were accepted. */
  readonly received: string[] = [];
  respond: (from: HubId) => PostOutcome = () => status(200);

  constructor(receivers: readonly Receiver[] = [HOOK], hubs = HUBS) {
    this.world = new HubWorld(hubs);
    this.api = new Applier(this.world);
    this.world.receive = (post, from) => {
      // The hubs also announce the incidents that these tests cause.
      if (post.body.includes("/console/incidents")) return status(200);
      const outcome = this.respond(from);
      this.attempts.push({ ...post, from, at: this.world.now });
      if (outcome.kind === "answered" && outcome.status === 200) this.received.push(JSON.parse(post.body).data?.text);
      return outcome;
    };
    this.world.run(5_000);
    this.api.apply("g", declared(receivers));
  }

  announce(at: HubId, id: string, phase: Announcement["phase"], more: Partial<Announcement> = {}): void {
    const text = { summary: id, impact: phase, path: "/console/" };
    const event = { id, namespace: "default", phase, subject: id, severity: "warning", ...text, ...more } as const;
    this.world.act(at, (hub, ctx) => hub.features.view.notifications.announce(event, ctx));
  }

  /** Skips the hubs' idle work, which would take most of the test's time. */
  pass(minutes: number): void {
    for (let minute = 0; minute < minutes; minute++) {
      this.world.stepClock(MINUTE - 1_000);
      this.world.run(1_000);
    }
  }

  list(at: HubId = "r-west") {
    return answerOf(this.api.ask(at, { kind: "notifications-list" }));
  }
}

test("NOTIFY-1: an event that several hubs announce is sent once, and its end follows it", () => {
  const lab = new Lab();
  for (const phase of ["opened", "ended", "opened"] as const) for (const { id } of HUBS) lab.announce(id, "a", phase);
  lab.world.run(3_000);
  expect(lab.received).toEqual(["a opened", "a ended"]);
  lab.world.restart("g");
  lab.world.restart("r-west");
  lab.world.run(5_000);
  expect(lab.attempts).toHaveLength(2);
  expect(lab.list().receivers).toMatchObject([{ name: "hook", state: "ok", waiting: 0 }]);
});

test("NOTIFY-1: an event reaches only its namespace, or all of them if it has none", () => {
  const lab = new Lab();
  lab.api.apply("g", declared([{ ...HOOK, url: "https://team.example/" }], "team"));
  lab.announce("g", "a", "opened", { namespace: "team" });
  lab.announce("g", "b", "opened", { namespace: null });
  lab.world.run(500);
  const sent = lab.attempts.map(({ url, body }) => `${new URL(url).host} ${JSON.parse(body).data.id}`);
  expect(sent.sort()).toEqual(["hook.example b", "team.example a", "team.example b"]);
  const caller = {
    subject: "t",
    role: "operator",
    tokenId: null,
    issuedAt: 0,
    trace: null,
    requestId: "r",
    namespaces: ["team"],
  } as const;
  const { deliveries } = answerOf(lab.api.ask("g", { kind: "notifications-list" }, caller));
  expect(deliveries.map(({ namespace }) => namespace)).toEqual(["team", "team"]);
  const test = { kind: "notifications-test", namespace: "default", eventId: "t" } as const;
  expect(lab.api.ask("g", test, caller)).toMatchObject({ problem: { status: 403 } });
});

test("NOTIFY-14: a namespace without a receiver is named only to those who may know it", () => {
  const lab = new Lab();
  const register = (namespace: string): void => {
    const cluster = {
      clusterId: `${namespace}-1`,
      namespace,
      endpoints: [{ url: "http://a.example" }],
      services: [{ name: "web" }],
    };
    answerOf(lab.api.ask("g", { kind: "cluster-register", cluster }));
  };
  const limitedTo = (...namespaces: string[]): Caller => ({
    ...{ subject: "t", role: "operator", tokenId: null },
    ...{ issuedAt: 0, trace: null, requestId: "r", namespaces },
  });
  const missed = (caller?: Caller) =>
    answerOf(lab.api.ask("g", { kind: "notifications-list" }, caller)).namespaces_without_receivers;
  const tested = (namespace: string, caller?: Caller): string | undefined => {
    answerOf(lab.api.ask("g", { kind: "notifications-test", namespace, eventId: `t${lab.attempts.length}` }, caller));
    lab.world.run(2_000);
    return lab.received.pop();
  };
  for (const namespace of ["shop", "payroll", "team"]) register(namespace);
  for (const namespace of ["team", "empty"]) lab.api.apply("g", declared([HOOK], namespace));
  lab.api.apply("g", declared([], "payroll"));
  expect(missed()).toEqual(["payroll", "shop"]);
  expect(missed(limitedTo("team", "sh*"))).toEqual(["shop"]);

  expect(tested("default")).toMatch(/has no clusters.* but no receiver: payroll, shop\.$/);
  expect(tested("default", limitedTo("default", "shop"))).toMatch(/no receiver: shop\.$/);
  expect(tested("default", limitedTo("default"))).toMatch(/namespace of your clusters\.$/);
  expect(tested("empty")).toMatch(/namespace of your clusters\.$/);
  expect(tested("team")).toMatch(/receivers of their own\.$/);
  register("default");
  expect(tested("default")).toMatch(/receivers of their own\.$/);
});

test("NOTIFY-2: without a quorum, the other region repeats a dead sender's attempt with the same id", () => {
  const lab = new Lab();
  lab.respond = (from) => status(from === "g" ? 503 : 200);
  lab.announce("g", "a", "opened");
  lab.world.run(100);
  lab.world.kill("g");
  lab.announce("r-west", "b", "opened");
  lab.world.run(5_000);
  expect(lab.received).toEqual(["a opened", "b opened"]);
  expect(lab.attempts.map(({ from }) => from)).toEqual(["g", "r-west", "r-west"]);
  expect(lab.attempts[1]?.id).toBe(lab.attempts[0]?.id);

  lab.world.restart("g");
  lab.world.run(5_000);
  lab.announce("g", "b", "ended");
  lab.world.run(1_000);
  expect(lab.attempts.slice(3).map(({ from }) => from)).toEqual(["r-west"]);
});

test("NOTIFY-11: deferred recipients get each message once and in order, also from the next sender, and delay nobody", () => {
  const to = ["a@shop.example", "b@shop.example", "c@shop.example"];
  const lab = new Lab([{ name: "team", type: "email", url: "smtp://mail.example", from: "m@shop.example", to }]);
  const boxes = to.map((): string[] => []);
  let greylisted = to.slice(1);
  lab.world.receive = ({ mail, body, timeoutMs }) => {
    if (!mail || body.includes("/console/incidents")) return status(250);
    if (body.startsWith("slow") && timeoutMs < 20_000) return { kind: "timeout" };
    const accepted = mail.to.filter((each) => !greylisted.includes(each));
    for (const each of accepted) boxes[to.indexOf(each)]?.push(body.split(" ")[0] ?? "");
    const deferred = mail.to.filter((each) => greylisted.includes(each));
    return accepted.length > 0 ? { ...status(250), deferred } : status(450);
  };
  lab.announce("g", "first", "opened");
  lab.world.run(4_000);
  greylisted = to.slice(2);
  lab.announce("g", "second", "opened");
  lab.world.run(6_000);
  expect(boxes.map(String)).toEqual(["first,second", "first,second", ""]);
  expect(lab.list().receivers).toMatchObject([{ waiting: 2 }]);
  lab.world.kill("g");
  greylisted = [];
  lab.announce("r-west", "slow", "opened");
  lab.world.run(20_000);
  expect(boxes.map(String)).toEqual(to.map(() => "first,second,slow"));
});

test("NOTIFY-12: a mail server that stalls gets five connections, and delays no other receiver", () => {
  const mail = (name: string, url: string): Receiver => ({
    name,
    type: "email",
    url,
    from: "m@x.example",
    to: ["a@x.example"],
  });
  const stalled = Array.from({ length: 7 }, (_, i) => mail(`a${i}`, "smtp://slow.example"));
  const lab = new Lab([...stalled, mail("other", "smtp://quick.example"), HOOK]);
  const hosts = new Map<string, string>();
  lab.world.receive = ({ id, url }) => {
    hosts.set(id, new URL(url).host);
    return status(200);
  };
  for (const { features } of lab.world.hubs.values()) {
    const { notifications } = features.view;
    const posted = notifications.posted.bind(notifications);
    vi.spyOn(notifications, "posted").mockImplementation((id, ...rest) => {
      if (hosts.get(id) !== "slow.example") posted(id, ...rest);
    });
  }
  for (const id of ["first", "second"]) {
    lab.announce("g", id, "opened");
    lab.world.run(2_000);
  }
  const countOf = (name: string): number => [...hosts.values()].filter((host) => host === `${name}.example`).length;
  expect(["slow", "quick", "hook"].map(countOf)).toEqual([5, 2, 2]);
});

test("NOTIFY-2: if a region cannot reach the receiver, the next one tries", () => {
  const lab = new Lab();
  lab.respond = (from) => (from === "g" ? { kind: "unreachable" } : status(200));
  lab.announce("g", "a", "opened");
  lab.world.run(3_000);
  expect(lab.attempts.map(({ from }) => from)).toEqual(["g", "r-west"]);
});

test.each(Array.from({ length: RUNS }, (_, run) => SEED + run))(
  "NOTIFY-2: after crashes, partitions and outages of the receiver, every event has arrived (seed %i)",
  (seed) => {
    const random = new Random(seed);
    const hubs: WorldHub[] = [...HUBS, { id: "l-west", region: "west", tier: "local", parent: "r-west" }];
    const lab = new Lab([HOOK], hubs);
    const { world } = lab;
    const one = <T>(values: readonly T[]): T => random.sample(values, 1)[0] as T;
    const heal = (): void => {
      world.island = new Set();
      lab.respond = () => status(200);
      for (const { id } of hubs) if (!world.hubs.has(id)) world.restart(id);
    };
    const events = Array.from({ length: 12 }, (_, i) => `${i}`);
    for (const event of events) {
      const { id } = one(hubs);
      if (!world.hubs.has(id)) world.restart(id);
      world.run(100);
      lab.announce(id, event, "opened");
      world.run(one([0, 7, 12, 500]));
      one([
        () => world.restart(one(hubs).id),
        () => world.kill(one(hubs).id),
        () => Object.assign(world, { island: new Set([one(hubs).id]) }),
        () => Object.assign(lab, { respond: () => one([status(503), { kind: "timeout" }]) }),
        heal,
      ])();
      world.run(one([0, 2_000]));
    }
    heal();
    world.run(60_000);
    expect([...new Set(lab.received)].sort()).toEqual(events.map((event) => `${event} opened`).sort());
    expect(new Set(lab.attempts.map(({ id }) => id)).size).toBe(events.length);
    for (const { id } of hubs) expect(lab.list(id).receivers).toMatchObject([{ waiting: 0 }]);
  },
);

test("NOTIFY-3: notifications survive an outage of an hour, restarts and steps of the clock, in order", () => {
  const lab = new Lab();
  lab.respond = () => status(503);
  lab.announce("r-west", "a", "opened");
  lab.pass(30);
  lab.announce("r-west", "a", "ended");
  lab.pass(30);
  expect(lab.attempts.length).toBeLessThan(70);
  expect(lab.list().receivers).toMatchObject([{ state: "failing", waiting: 2, last_error: "status 503" }]);
  lab.world.stepClock(24 * 60 * MINUTE);
  lab.world.run(1_000);
  lab.world.stepClock(-25 * 60 * MINUTE);
  lab.respond = () => status(200);
  lab.world.run(5_000);
  lab.pass(2);
  expect(lab.received).toEqual(["a opened", "a ended"]);
});

test("NOTIFY-3: a notification waits for Retry-After, and is given up after three days", () => {
  const lab = new Lab();
  lab.respond = () => status(429, 5 * MINUTE);
  lab.announce("g", "a", "opened");
  lab.world.run(100);
  lab.pass(4);
  expect(lab.attempts).toHaveLength(1);
  lab.pass(2);
  expect(lab.attempts).toHaveLength(2);
  lab.world.stepClock(72 * 60 * MINUTE);
  lab.world.run(2_000);
  expect(lab.list().deliveries).toMatchObject([{ state: "failed", detail: "given up after three days" }]);
});

test("NOTIFY-3: a waiting notification goes to a corrected URL, and is skipped for a removed receiver", () => {
  const lab = new Lab([HOOK, PAGER]);
  lab.respond = () => status(503);
  lab.announce("g", "a", "opened");
  lab.api.apply("g", declared([{ ...HOOK, url: "https://hook.example/right" }]));
  lab.respond = () => status(200);
  lab.world.run(5_000);
  expect(lab.attempts.at(-1)?.url).toBe("https://hook.example/right");
  expect(
    lab
      .list()
      .deliveries.map(({ receiver, state }) => `${receiver} ${state}`)
      .sort(),
  ).toEqual(["hook delivered", "pager skipped"]);
});

test("NOTIFY-4: a subject that fails twenty times causes six messages, unless it gets worse", () => {
  const lab = new Lab();
  const flap = (id: string, severity: Announcement["severity"] = "warning"): void => {
    for (const phase of ["opened", "ended"] as const) {
      lab.announce("r-west", id, phase, { subject: "web", severity });
      lab.world.run(200);
    }
  };
  for (let i = 1; i <= 20; i++) flap(`${i}`);
  lab.pass(9);
  expect(lab.received).toEqual(["1 opened", "1 ended", "2 opened", "2 ended", "3 opened"]);
  flap("outage", "critical");
  expect(lab.received.slice(5)).toEqual(["outage opened"]);
  lab.pass(11);
  expect(lab.received.slice(6)).toEqual(["20 ended It failed 17 more times since the last message.", "outage ended"]);
  expect(JSON.parse(lab.attempts[6]?.body ?? "").data.id).toBe("3");
});

test("NOTIFY-4: a flapping subject that stays down is reported as down", () => {
  const lab = new Lab();
  for (const event of ["1 opened", "1 ended", "2 opened", "2 ended", "3 opened", "3 ended", "4 opened"]) {
    const [id, phase] = event.split(" ") as [string, Announcement["phase"]];
    lab.announce("g", id, phase, { subject: "web" });
    lab.world.run(200);
  }
  lab.pass(11);
  expect(lab.received.slice(4)).toEqual(["3 opened", "3 ended", "4 opened"]);
});

test("NOTIFY-4: a notice about a flapping subject is sent at once, and its incident gets an end", () => {
  const lab = new Lab();
  for (const event of "1 opened,1 ended,2 opened,2 ended,3 opened,3 ended,4 opened,4 notice,4 ended".split(",")) {
    const [id, phase] = event.split(" ") as [string, Announcement["phase"]];
    lab.announce("g", id, phase, { subject: "web" });
    lab.world.run(200);
  }
  expect(lab.received.at(-1)).toBe("4 notice");
  lab.pass(11);
  expect(lab.received.at(-1)).toBe("4 ended");
});

test("NOTIFY-5: of a burst of warnings, twenty are sent at once and the open ones later, while an outage is not delayed", () => {
  const lab = new Lab();
  for (let i = 1; i <= 25; i++) {
    lab.announce("g", `${i}`, "opened");
    lab.world.run(20);
  }
  lab.announce("g", "25", "ended");
  lab.announce("g", "outage", "opened", { severity: "critical" });
  lab.world.run(1_000);
  expect(lab.received.slice(19)).toEqual(["20 opened", "outage opened"]);
  lab.pass(11);
  expect(lab.received.slice(21)).toEqual(["21 opened", "22 opened", "23 opened", "24 opened"]);
});

test("NOTIFY-5: Slack gets one message a second", () => {
  const lab = new Lab([{ name: "chat", type: "slack", url: "https://slack.example/" }]);
  for (const id of ["a", "b", "c"]) lab.announce("g", id, "opened");
  lab.world.run(1_900);
  expect(lab.attempts).toHaveLength(2);
});

test("NOTIFY-6: a hub keeps a bounded number of records, and reuses those of finished notifications first", () => {
  const lab = new Lab([HOOK], HUBS.slice(0, 1));
  lab.api.apply("g", declared([HOOK], "team"));
  lab.announce("g", "done", "notice");
  lab.world.run(100);
  lab.respond = () => status(503);
  lab.announce("g", "other", "notice", { namespace: "team" });
  lab.world.run(100);
  const ids = () => lab.list("g").deliveries.map(({ event_id }) => event_id);
  const fill = (from: number, to: number): void =>
    lab.world.act("g", (hub, ctx) => {
      const rest = {
        namespace: "default",
        phase: "notice",
        severity: "warning",
        summary: "",
        impact: "",
        path: "",
      } as const;
      for (let i = from; i < to; i++)
        hub.features.view.notifications.announce({ id: `${i}`, subject: "s", ...rest }, ctx);
    });
  fill(0, MAX_NOTIFICATIONS);
  expect(ids()).toHaveLength(MAX_NOTIFICATIONS);
  expect(ids()).not.toContain("done");
  fill(MAX_NOTIFICATIONS, MAX_NOTIFICATIONS + 1);
  expect(ids()).toHaveLength(MAX_NOTIFICATIONS);
  expect(ids()).toEqual(expect.arrayContaining(["other", `${MAX_NOTIFICATIONS}`]));
});

test("NOTIFY-7: the end of an outage of a month resolves both alerts", () => {
  const lab = new Lab([PAGER]);
  lab.announce("g", "a", "worsened", { severity: "critical" });
  lab.world.run(200);
  lab.pass(1);
  lab.world.stepClock(30 * 24 * 60 * MINUTE);
  lab.world.run(6_000);
  expect(lab.list().deliveries).toEqual([]);
  lab.announce("g", "a", "ended", { severity: "critical" });
  lab.world.run(200);
  expect(lab.attempts.filter(({ body }) => body.includes('"resolve"'))).toHaveLength(2);
});

test("NOTIFY-7: an incident that worsens gets a second alert in PagerDuty, and its end resolves both", () => {
  const lab = new Lab([PAGER]);
  for (const phase of ["opened", "worsened", "ended"] as const) {
    lab.announce("g", "a", phase, { severity: phase === "opened" ? "warning" : "critical" });
    lab.world.run(200);
  }
  const events = lab.attempts
    .map(({ body }) => JSON.parse(body))
    .map((each) => `${each.event_action} ${each.dedup_key}`);
  expect(events.slice(0, 2)).toEqual(["trigger a/default", "trigger a/critical/default"]);
  expect(events.slice(2).sort()).toEqual(["resolve a/critical/default", "resolve a/default"]);
});

test("NOTIFY-8: URLs and secrets are in no answer, log line or record, and an export keeps them", () => {
  const lab = new Lab([HOOK, PAGER]);
  lab.respond = () => ({ kind: "answered", status: 404, retryAfterMs: 0, text: "Cannot POST /hush" });
  lab.announce("g", "a", "opened");
  lab.world.run(100);
  const exported = answerOf(lab.api.ask("g", { kind: "sites-export", namespace: "default" })).declaration;
  expect(lab.api.apply("g", exported).write).toBeNull();
  const { changes } = lab.api.apply("g", declared([{ ...HOOK, url: "https://hush.example/" }]));
  expect(changes.map(({ action, kind }) => `${action} ${kind}`)).toEqual(["change receiver", "remove receiver"]);
  const visible = lab.world.trace
    .flatMap(({ effects }) => effects)
    .flatMap((effect): unknown[] => {
      if (effect.kind === "persist" && effect.write.table === "record")
        return [new TextDecoder().decode(effect.write.bytes ?? undefined)];
      return effect.kind === "log" ? [effect] : [];
    });
  const text = JSON.stringify([exported, changes, lab.list(), visible]);
  expect(text).toContain("notification_failed");
  expect(text).not.toContain("hush");
});

const DAY = 1_440 * MINUTE;

/** Returns a function that makes requests with a token that has `leftDays` of its `days` left. */
function agentIn({ world }: Lab, days: number, leftDays: number, role: Caller["role"] = "agent") {
  const expiresAt = world.now + leftDays * DAY;
  const token = { subject: "s", role, tokenId: `t${leftDays}`, issuedAt: expiresAt - days * DAY, expiresAt };
  const caller: Caller = { ...token, clusters: ["*"], requestId: "r", trace: null };
  return (verb: "register" | "heartbeat" | "check" | "remove", clusterId: string): void => {
    const cluster = { clusterId, endpoints: [{ url: "https://c.example" }], services: [{ name: "search" }] };
    const request: Request =
      verb === "register"
        ? { kind: "cluster-register", cluster, assigned: true }
        : { kind: `cluster-${verb}`, clusterId };
    world.ask("r-west", `at ${world.now}`, { ...request, caller } as Question);
    world.run(12_000);
  };
}

const aboutTokens = (lab: Lab): string[] => lab.received.filter((text) => text.includes("token"));
const expiring = (lab: Lab): string[] =>
  answerOf(lab.api.ask("g", { kind: "cluster-list", agent_token: "expiring" })).clusters.map((one) => one.cluster_id);

test("NOTIFY-10: an expiring token is announced once despite restarts, and closed when its last cluster has a new one", () => {
  const lab = new Lab();
  const old = agentIn(lab, 90, 7 + MINUTE / DAY);
  for (const id of ["a", "b"]) old("register", id);
  expect(expiring(lab)).toEqual([]);
  lab.pass(1);
  for (const id of ["a", "b"]) old("heartbeat", id);
  for (const { id } of HUBS) lab.world.restart(id);
  lab.world.run(20_000);
  expect(expiring(lab)).toEqual(["a", "b"]);
  for (const verb of ["remove", "register"] as const) for (const id of ["a", "b"]) old(verb, id);
  const renewed = agentIn(lab, 90, 90);
  renewed("register", "a");
  expect(aboutTokens(lab)).toEqual([expect.stringContaining("token for a expires at")]);
  renewed("heartbeat", "b");
  expect(aboutTokens(lab).slice(1)).toEqual([expect.stringContaining("was renewed")]);
  expect(expiring(lab)).toEqual([]);
});

test("NOTIFY-10: the warning for a cluster that has left ends with its token", () => {
  const lab = new Lab();
  const old = agentIn(lab, 30, MINUTE / DAY);
  old("register", "a");
  old("remove", "a");
  expect(aboutTokens(lab)).toHaveLength(1);
  lab.world.run(MINUTE);
  expect(aboutTokens(lab).slice(1)).toEqual([expect.stringContaining("no longer registered")]);
});

test("NOTIFY-10: short-lived tokens, and those that no cluster depends on, are not announced", () => {
  const lab = new Lab();
  agentIn(lab, 1, 0.01)("register", "daily");
  agentIn(lab, 7, 3)("register", "weekly");
  agentIn(lab, 30, 1, "operator")("register", "static");
  expect(answerOf(lab.api.ask("g", { kind: "cluster-list" })).clusters).toHaveLength(3);
  expect([...aboutTokens(lab), ...expiring(lab)]).toEqual([]);
});

test("NOTIFY-10: the token of an agent that only promotes is announced too, and an edit does not end the warning", () => {
  const lab = new Lab();
  const apply = (weight: number): void => {
    lab.api.apply("g", { ...declared([HOOK]), services: [service("web", [declaredCluster("a", "west", { weight })])] });
    lab.world.run(15_000);
  };
  apply(1);
  agentIn(lab, 30, 2)("check", "a");
  apply(2);
  expect(aboutTokens(lab)).toHaveLength(1);
  agentIn(lab, 30, 30)("check", "a");
  expect(aboutTokens(lab).slice(1)).toEqual([expect.stringContaining("was renewed")]);
});

test("the counters of notifications survive a restart", () => {
  const world = new HubWorld([{ id: "g", region: "east", tier: "global", parent: null }]);
  world.kill("g");
  const counts = { counters: [["notifications_dropped_total", {}, 3]], histograms: [] } as const;
  world.boot("g", { ...EMPTY, counts: { at: world.now, counts } }, 7);
  expect(world.hubs.get("g")?.metrics.counts().counters).toContainEqual(counts.counters[0]);
});

test("NOTIFY-6: an event for more receivers than a hub has slots reaches each of them once", () => {
  const lab = new Lab([], HUBS.slice(0, 1));
  const hooks = Array.from({ length: 10 }, (_, i) => ({ ...HOOK, name: `hook-${i}` }));
  for (let team = 0; team < 27; team++) lab.api.apply("g", declared(hooks, `team-${team}`));
  for (let i = 0; i < 2; i++) lab.announce("g", "region", "opened", { namespace: null });
  lab.world.run(5_000);
  expect([lab.received.length, new Set(lab.attempts.map(({ id }) => id)).size]).toEqual([270, 270]);
});

test("DECIDE-9: a removed region sends no notifications", () => {
  const lab = new Lab([HOOK], [...HUBS, { id: "r-south", region: "south", tier: "regional", parent: "g" }]);
  const removal = { key: "mpreg/regions/south", value: { state: "removed" } };
  lab.api.ask("g", { kind: "proposal-create", proposalKind: "ballot", ...removal });
  lab.world.run(MINUTE);
  // After a restart, the hub knows no older one that would send instead.
  lab.world.restart("r-south");
  lab.world.run(MINUTE);
  for (const hub of ["g", "r-south"]) lab.announce(hub, hub, "opened");
  lab.world.run(5 * MINUTE);
  expect(new Set(lab.attempts.map(({ from }) => from))).toEqual(new Set(["g"]));
});
