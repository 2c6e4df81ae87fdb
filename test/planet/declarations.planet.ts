/** Applies declarations on the real runtime, where an edge tries new clusters and forwards to other regions. */
import { createServer } from "node:http";
import { afterAll, beforeAll, expect, onTestFinished, test } from "vitest";
import { cluster, declaration, service } from "../../hub-core/apply/sites.test-helper.ts";
import type { Declaration } from "../../hub-core/services/declaration/declaration.ts";
import { call, type Region, SOON } from "../hubs/region.ts";
import { crashAll, Service } from "../hubs/service.ts";
import { ALL_HUBS, startTwoRegions, type TwoRegions } from "../hubs/two-regions.ts";
import { until } from "./local-planet.ts";
import { listen } from "./site-lab.ts";

let running: TwoRegions;

beforeAll(async () => {
  running = await startTwoRegions();
});

afterAll(async () => {
  crashAll();
  await running.planet.stop();
});

async function apply(region: Region, wanted: Declaration, prefix = ""): Promise<unknown> {
  const sent = { method: "POST", role: "operator", body: { declaration: wanted } } as const;
  return (await call(region, `${prefix}/api/sites/apply`, sent)).body;
}

test("SITE-6: a move of all clusters is applied if a new address passes its check, and refused if none does", async () => {
  const old = await Service.start();
  const moved = await Service.start();
  const mistyped = await Service.start();
  const at = (url: string, body_contains = "in_flight"): Declaration =>
    declaration([
      service("web", [cluster("web-1", "eu-west", { endpoints: [{ url }] })], {
        check: { path: "/health", body_contains },
      }),
    ]);
  const closed = mistyped.url;
  mistyped.crash();
  expect(await apply(running.us, at(old.url))).toMatchObject({ version: 1, pending: [] });
  expect(await apply(running.eu, at(closed))).toMatchObject({
    code: "site_unserved",
    detail: expect.stringContaining("cannot connect"),
  });
  expect(await apply(running.eu, at(old.url, "in flight"))).toMatchObject({ code: "site_unserved" });
  expect(await apply(running.eu, at(moved.url), "/hubs/local-nyc")).toMatchObject({
    version: 2,
    unserved: [],
    pending: [],
  });
  expect((await call(running.us, "/proxy/web/")).body).toBe("ok");
  expect([old.served, moved.served]).toEqual([0, 1]);

  const copies = [moved.url, closed].map((url, i) => cluster(`web-${i + 1}`, "eu-west", { endpoints: [{ url }] }));
  expect(await apply(running.eu, declaration([service("web", copies, { check: { path: "/health" } })]))).toMatchObject({
    version: 3,
    failing: [{ cluster_id: "web-2", reason: expect.stringContaining("cannot connect") }],
  });
});

test("SITE-2: concurrent applies in two regions all succeed, except that only one gets a contested host", async () => {
  const outcomes = await Promise.all(
    Array.from({ length: 8 }, async (_, i) => {
      const own = declaration([service("api", [])], `team-${i}`);
      const wanted = i < 4 ? { ...own, sites: [{ hosts: ["contested.test"], service: "api", paths: [] }] } : own;
      const { code = "applied" } = (await apply(i % 2 === 0 ? running.us : running.eu, wanted)) as { code?: string };
      return code;
    }),
  );
  expect(outcomes.toSorted()).toEqual([...Array(5).fill("applied"), ...Array(3).fill("host_taken")]);
});

test("SITE-1: 1,000 sites with a service each reach every hub", async () => {
  const services = Array.from({ length: 1_000 }, (_, i) =>
    service(`s${i}`, [], { request_headers: { "x-key": crypto.randomUUID().repeat(4) } }),
  );
  const wanted = declaration(services, "large");
  expect(await apply(running.eu, wanted)).toMatchObject({ version: 1, changed: true });
  expect(await apply(running.us, wanted)).toMatchObject({ version: 1, changed: false });
  for (const hub of ALL_HUBS)
    await until(`${hub} lists the sites`, SOON, async () => {
      const { body } = await call(running.us, `/hubs/${hub}/api/sites?namespace=large`, { role: "viewer" });
      return (body as { sites: unknown[] }).sites.length === 1_000;
    });
});

test("SITE-6: an apply is refused if working copies refuse the Host that visitors or checks would send", async () => {
  const server = createServer(({ url, headers }, response) => {
    response.writeHead(url === "/any" || /^(known|127)\./.test(headers.host ?? "") ? 200 : 400).end();
  });
  onTestFinished(() => server.close().closeAllConnections());
  const copies = [cluster("strict-1", "eu-west", { endpoints: [{ url: await listen(server) }] })];
  const applied = { changed: true };
  const refused = { detail: expect.stringContaining("refuses the host alien.test") };
  for (const [hosts, host_header, path, expected] of [
    [["known.test", "alien.test"], "endpoint", "/any", applied],
    [["known.test", "alien.test"], "site", "/any", refused],
    [["known.test"], "site", "/health", applied],
    [["alien.test"], "site", "/any", refused],
    [["alien.test", "known.test"], "site", "/health", refused],
    [["known.test", "other.test"], "site", "/health", applied],
    [["alien.test", "known.test"], "site", "/any", applied],
  ] as const) {
    const file = declaration([service("strict", copies, { host_header, check: { path } })], "strict");
    const sites = [{ hosts: [...hosts], service: "strict", paths: [] }];
    expect(await apply(running.eu, { ...file, sites }), `${hosts} ${host_header} ${path}`).toMatchObject(expected);
  }
});
