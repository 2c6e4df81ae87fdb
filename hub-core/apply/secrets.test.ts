import { beforeEach, expect, test } from "vitest";
import type { Caller } from "../base/caller.ts";
import type { Reply } from "../base/problem.ts";
import { HubWorld } from "../hub/hub-world.test-helper.ts";
import type { Declaration } from "../services/declaration/declaration.ts";
import { withoutSecrets } from "./secrets.ts";
import { Applier, cluster, declaration, service } from "./sites.test-helper.ts";

const hook = { type: "webhook", url: "https://hook.test/hush", secret: "hush" } as const;
const headers = { key: "hush" };
const STORED: Declaration = {
  ...declaration([
    service("web", [cluster("a", "east")], { request_headers: headers }),
    service("api", [cluster("b", "east"), cluster("c", "east", { check: { url: "https://c.test/", headers } })], {
      check: { path: "/health", headers },
    }),
    service("db", [], {
      request_headers: headers,
      failover: "single_active",
      promotion: { ...hook, timeout_ms: 5_000 },
    }),
  ]),
  notifications: [
    { name: "hook", ...hook },
    { name: "pager", type: "pagerduty", secret: "hush" },
  ],
};
const NEW = "https://new.test/";

function as(role: Caller["role"], more: Partial<Caller> = {}): Caller {
  return {
    subject: "ada",
    role,
    tokenId: null,
    issuedAt: null,
    namespaces: null,
    requestId: "r",
    trace: null,
    ...more,
  };
}

function edited(from: Declaration, path: string, value: unknown): Declaration {
  const copy = JSON.parse(JSON.stringify(from));
  const steps = path.split(".");
  steps.slice(0, -1).reduce((at, step) => at[step], copy)[String(steps.at(-1))] = value;
  return copy;
}

function codeOf(reply: Reply): string {
  if (reply.ok) return "ok";
  expect(JSON.stringify(reply)).not.toContain("hush");
  return reply.problem.code;
}

let world: HubWorld;
let api: Applier;
beforeEach(() => {
  world = new HubWorld([{ id: "g", region: "east", tier: "global", parent: null }]);
  api = new Applier(world);
  world.run(5_000);
  api.apply("g", STORED, as("operator"));
});

function register(name: string, caller: Caller, url = NEW): string {
  const cluster = { clusterId: "own", endpoints: [{ url }], services: [{ name }] };
  return codeOf(api.ask("g", { kind: "cluster-register", assigned: true, cluster }, caller));
}

test.each<[string, unknown]>([
  ["notifications.0.url", "https://hook.test/other"],
  ["notifications.1.url", NEW],
  ["services.2.promotion.url", NEW],
  ["services.0.clusters.0.endpoints.0.url", "http://a.example"],
  ["services.0.clusters.0.endpoints.1", { url: NEW }],
  ["services.0.clusters.1", cluster("new", "east")],
  ["services.0.clusters", []],
  ["services.0.public", true],
  ["services.0.host_header", "new.test"],
  ["services.0.host_header", "site"],
  ["sites.2.hosts.1", "new.test"],
  ["services.1.host_header", "new.test"],
  ["services.1.check.path", "/echo"],
  ["services.1.check.host", "new.test"],
  ["services.1.clusters.0.endpoints.0.url", NEW],
  ["services.1.clusters.1.check.url", NEW],
  ["services.1.clusters.1.check", undefined],
  ["services.1.clusters.2", cluster("new", "east")],
])("SITE-20: setting %s to %j needs an admin or the secret itself", (path, value) => {
  const wanted = edited(withoutSecrets(STORED), path, value);
  const callers = [as("operator"), as("admin", { namespaces: ["default"] }), as("admin")];
  expect(callers.map((each) => codeOf(api.plan("g", wanted, each)))).toEqual([
    "secret_withheld",
    "secret_withheld",
    "ok",
  ]);
  expect(codeOf(api.plan("g", edited(STORED, path, value), as("operator")))).toBe("ok");
});

test.each<[string, unknown, string]>([
  ["notifications.0.secret", "another", "ok"],
  ["services.2.promotion.timeout_ms", 9_000, "ok"],
  ["services.0.clusters.0.id", "renamed", "ok"],
  ["services.0.clusters.0.endpoints.0.url", "https://A.example:443/", "ok"],
  ["services.1.clusters", [], "ok"],
  ["services.1.clusters.1.endpoints.0.url", NEW, "ok"],
  ["notifications.0.type", "pagerduty", "secret_unknown"],
  ["notifications.0.name", "renamed", "secret_unknown"],
  ["services.0.name", "renamed", "secret_unknown"],
])("SITE-20: an operator who sets %s to %j in an export gets %s", (path, value, code) => {
  expect(codeOf(api.plan("g", edited(withoutSecrets(STORED), path, value), as("operator")))).toBe(code);
});

test.each(["declared", "registered"])("SITE-20: a rollback brings no header to a cluster that was %s since", (how) => {
  const rollBack = (role: Caller["role"]): string => codeOf(api.plan("g", { kind: "rollback", version: 1 }, as(role)));
  api.apply("g", edited(STORED, "services.0.clusters.0.endpoints.0.url", NEW));
  expect(rollBack("operator")).toBe("ok");
  const without = edited(STORED, "services.0.request_headers", {});
  api.apply("g", without);
  expect(rollBack("operator")).toBe("ok");
  if (how === "declared") api.apply("g", edited(without, "services.0.clusters.1", cluster("own", "east")));
  else expect(register("web", as("operator"))).toBe("ok");
  expect([rollBack("operator"), rollBack("admin")]).toEqual(["secret_withheld", "ok"]);
});

test("SITE-20: an operator registers no new address for a service with headers and declared clusters", () => {
  expect(["api", "db", "web"].map((name) => register(name, as("operator")))).toEqual(["ok", "ok", "secret_withheld"]);
  const agent = as("agent", { clusters: ["own"] });
  expect(["db", "web"].map((name) => register(name, agent))).toEqual(["ok", "secret_withheld"]);
  expect(["db", "web"].map((name) => register(name, { ...agent, services: ["w*"] }))).toEqual(["forbidden", "ok"]);
  expect(register("web", as("operator"))).toBe("ok");
  expect(register("web", as("operator"), "https://moved.test")).toBe("secret_withheld");
  expect(register("web", as("admin"), "https://moved.test")).toBe("ok");
});

const leave = (): string => codeOf(api.ask("g", { kind: "cluster-remove", clusterId: "own" }, as("operator")));

test.each([NEW, "https://New.test:443", "tunnel://endpoint-1"])(
  "SITE-20: a cluster that has left may return at %s",
  (url) => {
    expect([register("web", as("admin"), url), leave()]).toEqual(["ok", "ok"]);
    api.apply("g", edited(STORED, "services.0.timeout_ms", 9_000));
    world.restart("g");
    world.run(60_000);
    expect(register("web", as("operator"), "https://moved.test")).toBe("secret_withheld");
    expect(register("web", as("operator"), url)).toBe("ok");
  },
);

test("SITE-20: a cluster that has left gets no header that it did not have", () => {
  const visit = (name: string): string[] => [register(name, as("operator")), leave()];
  expect([...visit("api"), register("web", as("operator"))]).toEqual(["ok", "ok", "secret_withheld"]);
  api.apply("g", edited(STORED, "services.0.request_headers", {}));
  expect(visit("web")).toEqual(["ok", "ok"]);
  api.apply("g", STORED);
  expect(register("web", as("operator"))).toBe("secret_withheld");
});

test.each<[string, string, string, string]>([
  ["web", "services.0.host_header", "site", "secret_withheld"],
  ["api", "services.1.host_header", "site", "secret_withheld"],
  ["web", "services.0.clusters.0.endpoints.0.url", "http://192.0.2.1", "secret_withheld"],
  ["web", "services.0.host_header", "endpoint", "ok"],
])("SITE-20: an operator's new site for %s, where %s is %s, gets %s", (name, path, value, code) => {
  const stored = edited(STORED, path, value);
  api.apply("g", stored);
  const exported = withoutSecrets(stored);
  const wanted = edited(exported, "sites.3", { hosts: ["new.test"], service: name, paths: [] });
  expect([exported, wanted].map((each) => codeOf(api.plan("g", each, as("operator"))))).toEqual(["ok", code]);
});
