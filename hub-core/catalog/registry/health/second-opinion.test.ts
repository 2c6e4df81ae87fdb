import { expect, test } from "vitest";
import { contextAt } from "../../../base/machine/context.test-helper.ts";
import type { CheckOutcome } from "../../../base/machine/outbox.ts";
import type { HubIdentity } from "../../../base/types.ts";
import { World } from "../federation.test-helper.ts";
import { MAX_OPINIONS_ASKED } from "../limits.ts";
import { planet } from "../planet.test-helper.ts";
import { clusterAnswer } from "../requests/answers.ts";
import { isSameEverywhere } from "./same-everywhere.ts";

const URL = "https://a.example/health";
const OWNER = "r1-l1";
const OK: CheckOutcome = { kind: "answered", status: 200, latencyMs: 10 };
const REFUSED: CheckOutcome = { kind: "refused" };
const OPTIONS = {
  method: "GET",
  host: null,
  headers: [{ name: "a", value: "secret" }],
  status: [],
  bodyContains: "ok",
};

function fixture(hubs: readonly HubIdentity[] = planet(2, 1), url = URL, intervalMs = 2_000) {
  const world = new World({ hubs });
  world.run(1_000);
  world.register(OWNER, "a", { healthCheck: { url, intervalMs, timeoutMs: 1_000 }, checkOptions: OPTIONS });
  world.run(1_000);
  const node = world.node(OWNER);
  const shown = () => {
    const view = world.registry("r1").catalog.cluster("a");
    return view && clusterAnswer(view, world.now, "whole");
  };
  return {
    world,
    shown,
    states: () => node.published.flatMap(({ body }) => (body.kind === "cluster" ? [body.state] : [])),
    requests: () => node.sent.filter(({ kind }) => kind === "opinion-request").length,
    /** Makes the check fail for these hubs, and has the owner check at once. */
    failFor(...failing: string[]): void {
      world.outcome = (_id, _url, by) => (failing.includes(by) ? REFUSED : OK);
      node.registry.request({ kind: "cluster-check", clusterId: "a" }, contextAt(world.now, world.outbox(node)));
    },
  };
}

test("REG-141: a failure that another region confirms is critical as soon as without it", () => {
  const { world, shown, failFor } = fixture();
  failFor(OWNER, "r2");
  world.run(310);
  expect(shown()).toMatchObject({ state: "critical", check_views: [{ passes: false }, { passes: false }] });
  expect(world.node("r2").checks).toMatchObject([{ url: URL, options: OPTIONS }]);
});

test("REG-141: a cluster that another region finds healthy stays in use, and both views are shown", () => {
  const { world, shown, states, failFor } = fixture();
  failFor(OWNER);
  world.run(1_000);
  expect(shown()).toMatchObject({
    state: "warning",
    reason: "check: fails from r1-l1, but passes from r2",
    check_views: [
      { hub_id: OWNER, region: "r1", passes: false, detail: expect.stringContaining("cannot connect") },
      { hub_id: "r2", region: "r2", passes: true, detail: "passing" },
    ],
  });
  const published = states().length;
  for (let day = 0; day < 30; day++) {
    world.leap(86_400_000);
    world.run(5_000);
  }
  // Each day's compaction publishes the record once.
  expect(states().length - published).toBeLessThanOrEqual(30);
  failFor();
  world.run(6_000);
  expect(shown()).toMatchObject({ state: "passing" });
  expect(shown()).not.toHaveProperty("check_views");
  expect(states()).not.toContain("critical");
});

test("REG-141: a disputed cluster that dies is critical at the next check, and returns when one region reaches it", () => {
  const { world, shown, failFor } = fixture();
  failFor(OWNER);
  world.run(40_000);
  failFor(OWNER, "r2");
  world.run(200);
  expect(shown()?.state).toBe("critical");
  failFor(OWNER);
  world.run(40_000);
  expect(shown()?.state).toBe("warning");
});

test("REG-141: without an answer, the owner decides one second after the first failure", () => {
  const { world, shown, failFor } = fixture(planet(3, 1));
  world.node("r2").registry.receive = () => undefined;
  failFor(OWNER);
  world.run(900);
  expect(shown()?.state).toBe("passing");
  world.run(130);
  expect(shown()?.state).toBe("critical");
  // The next request goes to another hub.
  world.run(40_000);
  expect(shown()).toMatchObject({ state: "warning", check_views: [{}, { hub_id: "r3" }] });
});

test("REG-141: a disagreement ends when no other region answers any more", () => {
  const { world, shown, failFor } = fixture();
  failFor(OWNER);
  world.run(5_000);
  world.cut(["r2", "r2-l1"]);
  world.run(12_000);
  expect(shown()?.state).toBe("critical");
  expect(shown()).not.toHaveProperty("check_views");
});

test.each([
  ["there is one region", planet(1, 1), URL],
  ["the address is private", planet(2, 1), "http://10.0.0.7/health"],
])("REG-142: the owner asks no hub and does not wait if %s", (_, hubs, url) => {
  const { world, shown, requests, failFor } = fixture(hubs, url);
  failFor(OWNER);
  world.run(310);
  expect([shown()?.state, requests()]).toEqual(["critical", 0]);
});

test("REG-142: a private address is confirmed only if it is known to mean one machine", () => {
  const hubs = (...addresses: string[]) => addresses.map((address) => ({ address }));
  const servers = hubs("http://10.0.0.1:8080", "https://b.example");
  const laptop = hubs("http://127.0.0.1:8081", "http://127.0.0.1:8082");
  const same = ["a.example", "1.1.1.1", "[2606:4700::1]", "10.0.0.1:3000"];
  const other = ["10.0.0.2", "127.0.0.1", "localhost", "[::1]", "web", "web.shop.svc", "db.internal", "100.64.0.1"];
  expect([...same, ...other].filter((host) => isSameEverywhere(`http://${host}/`, servers))).toEqual(same);
  expect(isSameEverywhere("http://localhost:3000/", laptop)).toBe(true);
});

test("REG-142: a cluster that stays dead is confirmed ever more rarely", () => {
  const { world, requests, failFor } = fixture(planet(2, 1), URL, 10_000);
  failFor(OWNER, "r2");
  world.run(1_200_000);
  expect(requests()).toBeGreaterThan(5);
  expect(requests()).toBeLessThanOrEqual(10);
});

test("REG-142: when all clusters of a hub die, few requests are open and none delays a cluster beyond a second", () => {
  const { world, requests } = fixture();
  const ids = Array.from({ length: 50 }, (_, index) => `c${index}`);
  world.node("r2").registry.receive = () => undefined;
  world.outcome = () => REFUSED;
  for (const id of ids) world.register(OWNER, id, { healthCheck: { url: URL, intervalMs: 2_000, timeoutMs: 1_000 } });
  world.run(1_200);
  const states = ids.map((id) => world.registry(OWNER).catalog.cluster(id)?.record.state);
  expect(new Set(states)).toEqual(new Set(["critical"]));
  expect(requests()).toBe(MAX_OPINIONS_ASKED);
});

test("REG-45: a dead cluster that was adopted is not vouched for while a second opinion is awaited", () => {
  const { world } = fixture(planet(3, 0).concat(planet(1, 1).slice(2)));
  world.outcome = () => REFUSED;
  for (const hub of ["g", "r1", OWNER]) world.kill(hub);
  world.node("r3").registry.receive = () => undefined;
  world.run(20_000);
  const records = world.node("r2").published.flatMap(({ body }) => (body.kind === "cluster" ? [body] : []));
  expect(new Set(records.map(({ state, verified }) => `${state} ${verified}`))).toEqual(
    new Set(["passing false", "critical true"]),
  );
});

test("REG-143: a check's headers survive a restart, and an adoption by another region", () => {
  const { world } = fixture();
  world.kill(OWNER);
  world.start(OWNER);
  world.node(OWNER).checks.length = 0;
  world.run(3_000);
  expect(world.node(OWNER).checks[0]?.options).toEqual(OPTIONS);
  for (const hub of ["g", "r1", OWNER]) world.kill(hub);
  world.run(30_000);
  const { a: owner = "" } = world.owners("r2", ["a"]);
  expect(owner).toMatch(/^r2/);
  expect(world.node(owner).checks.at(-1)?.options).toEqual(OPTIONS);
});
