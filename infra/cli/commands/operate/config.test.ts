import { expect, test } from "vitest";
import { testEdge } from "../edge.test-helper.ts";
import { runGuarded } from "../guarded.test-helper.ts";

const edge = testEdge();
const ARMS = [{ version: "2", share: 0.1 }];
const HALF = [{ version: "2", share: 0.5 }];
const OFFERED = ["default/web", "shop/checkout", "shop/api", "mail/api"];
let agreed: unknown;

/** `splits` are in force, because a ballot or the configuration file has set them. */
function inForce(splits: object, source: "agreed" | "file"): void {
  agreed = source === "agreed" ? { routing: { splits } } : {};
  edge.says = ({ url, body }) => {
    if (url === "/api/simulate") return [200, { warnings: [] }];
    if (url === "/api/consensus/proposals") agreed = (body as { value: unknown }).value;
    const services = OFFERED.map((key) => key.split("/")).map(([namespace, name]) => ({ namespace, name }));
    const offered_by = services.filter(({ name }) => url === `/api/services/${name}`);
    if (url.startsWith("/api/services/"))
      return offered_by.length > 0 ? [200, { offered_by }] : [404, { status: 404, code: "service_unknown" }];
    const proposal = { proposal_id: "p", state: "committed" };
    return [
      200,
      {
        value: agreed,
        version: 1,
        agreed,
        effective: { routing: { splits } },
        services,
        next_cursor: null,
        ...proposal,
      },
    ];
  };
}

const set = (splits: object, ...flags: string[]) =>
  runGuarded(edge, "config", "set", "routing.splits", JSON.stringify(splits), ...flags);

test.each(["agreed", "file"] as const)("config set changes one service, and keeps the %s splits", async (source) => {
  inForce({ web: ARMS, api: ARMS }, source);
  expect(await set({ checkout: HALF, "shop/api": HALF })).toMatchObject({ hasWritten: true, messages: "" });
  expect(agreed).toEqual({ routing: { splits: { web: ARMS, api: ARMS, "shop/checkout": HALF, "shop/api": HALF } } });
  await set({ checkout: null, "shop/api": null });
  expect(agreed).toEqual({ routing: { splits: { web: ARMS, "mail/api": ARMS } } });
});

test("config set keeps a split that another operator sets at the same time", async () => {
  inForce({}, "agreed");
  const { says } = edge;
  let version = 1;
  edge.says = (asked, response) => {
    if (asked.url.includes("linearizable")) return [200, { value: agreed, version }];
    if (asked.url !== "/api/consensus/proposals" || version > 1) return says(asked, response);
    [agreed, version] = [{ routing: { splits: { "mail/api": ARMS } } }, 2];
    return [200, { proposal_id: "p", state: "rejected", votes: [] }];
  };
  await set({ web: HALF });
  expect(agreed).toEqual({ routing: { splits: { "mail/api": ARMS, "default/web": HALF } } });
});

test.each([
  [{ api: ARMS }, "as in shop/api or mail/api"],
  [{}, "To remove a split, write null"],
  [{ "shop/": ARMS }, "Expected SERVICE or NAMESPACE/SERVICE"],
  [{ checkout: ARMS, "shop/checkout": null }, "names a service twice"],
])("config set routing.splits %j is refused", async (splits, advice) => {
  inForce({ web: ARMS }, "agreed");
  expect(await set(splits, "--yes")).toMatchObject({ hasWritten: false, messages: expect.stringContaining(advice) });
});

test("config unset is guarded if it drops agreed entries", async () => {
  inForce({ web: ARMS, checkout: ARMS }, "agreed");
  const refused = await runGuarded(edge, "config", "unset", "routing.splits");
  expect(refused).toMatchObject({ hasWritten: false, messages: expect.stringContaining("entries for web, checkout") });
  inForce({ web: ARMS }, "file");
  expect((await runGuarded(edge, "config", "unset", "routing.splits")).messages).toBe("");
});

test("a split for a misspelt service is set, with a warning", async () => {
  inForce({}, "file");
  const warning = expect.stringContaining("no cluster offers default/chekout (did you mean checkout?)");
  expect(await set({ chekout: ARMS })).toMatchObject({ hasWritten: true, messages: warning });
});

test.each([
  ["gossip.interval", "500", false],
  ["gossip.interval", "500ms", true],
  ["registry.ramp_up", "0", true],
  ["gossip.fanout", "5", true],
])("config set %s %s is refused only if it is a time without a unit", async (name, value, hasWritten) => {
  inForce({}, "file");
  expect(await runGuarded(edge, "config", "set", name, value)).toMatchObject({ hasWritten });
});

function federationOf(group: object): void {
  inForce({}, "file");
  const { says } = edge;
  const hubs = [{ hub_id: "h", region: "r", tier: "regional", state: "alive", clusters: 7, capacity: 100 }];
  const global = { voters: ["a", "b", "c", "d", "e"], required_votes: 3, survives: { may_lose: 2 }, ...group };
  edge.says = (asked, response) =>
    asked.url.includes("status") ? [200, { hubs, consensus: { global } }] : says(asked, response);
}

test.each([
  ["consensus.proposal_timeout", "100ms", {}, "longer than 0.1s would fail"],
  ["consensus.proposal_timeout", "1s", {}, ""],
  ["consensus.threshold", "1", {}, "global would need 5 of its 5 voters, so one failed hub"],
  ["consensus.threshold", "0.8", {}, ""],
  ["consensus.threshold", "0.8", { survives: { may_lose: 0 } }, "need 4 of its 5 voters, of which only 3 are alive"],
  ["consensus.threshold", "1", { voters: ["a"], required_votes: 1, survives: { may_lose: 0 } }, ""],
  ["limits.max_clusters", "7", {}, "no room for another cluster: h with 7"],
  ["limits.max_clusters", "8", {}, ""],
])("config set is guarded if a value stops writes or registrations: %s %s %j", async (name, value, group, loss) => {
  federationOf(group);
  const run = await runGuarded(edge, "config", "set", name, value);
  expect(run).toMatchObject({ hasWritten: loss === "", messages: loss && expect.stringContaining(loss) });
});

test("a proposal timeout that fails every read and write can still be unset", async () => {
  let agreed: unknown = { consensus: { proposal_timeout: 0.1 } };
  const keys: unknown[] = [];
  edge.says = ({ url, body, headers }) => {
    if (url.includes("linearizable")) return [503, { status: 503, code: "no_quorum" }];
    if (url !== "/api/consensus/proposals") return [200, { value: agreed, version: 1, agreed }];
    if (keys.push(headers["idempotency-key"]) === 1) return [504, { status: 504, code: "outcome_unknown" }];
    agreed = (body as { value: unknown }).value;
    return [200, { proposal_id: "p", state: "committed" }];
  };
  expect((await runGuarded(edge, "config", "unset", "consensus.proposal_timeout")).messages).toBe("");
  expect([agreed, keys]).toEqual([{}, [expect.any(String), keys[0]]]);
  // A stale read cannot show that nothing needs to change.
  expect((await runGuarded(edge, "config", "unset", "consensus.proposal_timeout")).messages).toContain("no_quorum");
});
