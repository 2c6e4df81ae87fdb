/** Every route says who may call it, and keeps to what it says. */
import { expect, test } from "vitest";
import { refused } from "../../../hub-core/base/problem.ts";
import { apiDocument, apps } from "../app.test-helper.ts";
import { permissionOf } from "../filters/auth/index.ts";
import { edgeWorld } from "./edge-world.test-helper.ts";
import { prefixOf } from "./route-group.ts";

const world = edgeWorld();

/** Middleware for all paths is no route. */
const ofPrefix = async (prefix: string) =>
  (await apps.at(prefix)).routes.filter(({ path }) => prefixOf(path) === prefix);
const routes = (await Promise.all([...apps.prefixes].map(ofPrefix))).flat();
const named = ({ method, path }: { method: string; path: string }): string => `${method} ${path}`;

const declared = Map.groupBy(routes, named);
const permissions = [...declared].map(([name, handlers]) => {
  const [method = "", path = ""] = name.replace("ALL", "GET").split(" ");
  return { name, method, path, says: handlers.flatMap(({ handler }) => permissionOf(handler) ?? []) };
});

test("every route declares one permission", () => {
  expect(permissions.length).toBeGreaterThan(40);
  expect(permissions.filter(({ says }) => says.length !== 1)).toEqual([]);
});

const ROLES = [null, "viewer", "operator", "admin"] as const;
const RANK = { public: 0, viewer: 1, operator: 2, admin: 3, peer: 4 };

test.each(permissions)(
  "$name enforces its declared permission: $says",
  async ({ method, path, says: [says = "peer"] }) => {
    world.says = () => refused(404, "not_found", "it was let through");
    const url = path.replace(/:\w+(\{.*\})?/g, "x");
    for (const [rank, role] of ROLES.entries()) {
      const { status } = await world.send(url, { method, role });
      // Consul's clients expect 403 for a missing token.
      const refusal = (role === null && !path.startsWith("/v1/")) || says === "peer" ? 401 : 403;
      if (rank < RANK[says]) expect(status, String(role)).toBe(refusal);
      else expect([401, 403], String(role)).not.toContain(status);
    }
  },
);

test("the document says of each operation which role it takes by default", () => {
  const operations = Object.entries(apiDocument().paths ?? {}).flatMap(([path, item]) =>
    Object.entries(item as Record<string, { security?: unknown }>).map(([method, { security }]) => {
      return [`${method.toUpperCase()} ${path}`, security] as const;
    }),
  );
  const told = new Map<string, unknown>(operations);
  for (const {
    name,
    says: [says = ""],
  } of permissions) {
    const security = told.get(name.replace(/:(\w+)(\{.*\})?/, "{$1}"));
    if (security === undefined) continue;
    const role = says === "public" && /route|proxy|dns|latency/.test(name) ? "viewer" : says;
    const expected = role === "public" ? [] : role === "peer" ? [{ peer: [] }] : [{ bearer: [role] }];
    expect(security, name).toEqual(expected);
  }
  expect(operations.filter(([, security]) => security === undefined)).toEqual([]);
});

test("an agent's token passes only the routes that an agent needs", async () => {
  world.says = () => refused(404, "not_found", "it was let through");
  const passes = async (method: string, url: string): Promise<boolean> =>
    ![401, 403].includes((await world.send(url, { method, role: "agent" })).status);
  const passed: string[] = [];
  for (const { name, method, path, says } of permissions)
    if (says[0] !== "public" && (await passes(method, path.replace(/:\w+(\{.*\})?/g, "x")))) passed.push(name);
  expect(passed.sort()).toEqual([
    "DELETE /api/clusters/:id",
    "GET /api/active",
    "GET /api/agent",
    "GET /api/clusters",
    "GET /api/clusters/:id",
    "GET /api/consensus/status",
    "GET /api/registry/status",
    "GET /api/session",
    "GET /api/sites/hosts",
    "GET /api/tunnels/:id",
    "POST /api/catalog/slice",
    "POST /api/clusters",
    "POST /api/clusters/:id/check",
    "POST /api/clusters/:id/drain",
    "POST /api/clusters/:id/undrain",
    "POST /api/services/:name/promotion",
    "PUT /api/clusters/:id/heartbeat",
  ]);
  for (const url of [
    "/api/tunnels/y",
    "/api/tunnels/x?namespace=other",
    "/v1/kv/default/k?index=1",
    "/v1/session/list",
  ])
    expect(await passes("GET", url), url).toBe(false);
  expect(await passes("PUT", "/v1/txn")).toBe(false);
  expect(await passes("PUT", "/v1/mpreg/withdraw/x")).toBe(true);
  expect(world.callers.findLast((caller) => caller?.role)).toMatchObject({
    role: "agent",
    clusters: ["x"],
    services: ["web"],
    namespaces: ["default"],
  });
});
