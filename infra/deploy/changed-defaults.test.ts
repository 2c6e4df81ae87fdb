import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import type { ActiveService } from "../../hub-core/services/active/answers.ts";
import { changedDefaults } from "./changed-defaults.ts";
import { deployedNow, hasCheckWithoutSite, hasDefaultCache } from "./changed-deployment.ts";
import { deployable } from "./deployable.ts";

const FEDERATION = `federation: { name: one }
regions: [{ id: eu, coordinates: { latitude: 0, longitude: 0 } }]
hubs: [{ id: g, region: eu, hub_tier: global }, { id: r, region: eu, hub_tier: regional, parent_hub: g }]
proxy: { protect_visits: true }`;
const KEYS = "jwks_url: https://login.example/keys";
const WRITTEN_KEYS = "jwks: { keys: [{ kty: OKP, crv: Ed25519, x: 11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo }] }";
const CLOSED = "authorization: { open: [/health] }";
const PATHS = "security.authorization.open";
const AUDIENCE = "security.authentication.audience";
const MAPPING = "security.authorization.role_mapping";

test.each([
  ["", ["0.6.0"], [PATHS]],
  ["", ["0.7.0", "0.6.0"], [PATHS]],
  ["", ["0.7.0", "0.10.0"], []],
  ["", [], []],
  [CLOSED, ["0.6.0"], []],
  [`authentication: { ${KEYS} }`, ["0.6.0"], [PATHS, AUDIENCE, MAPPING]],
  [`authentication: { ${KEYS}, audience: shop }, ${CLOSED}`, ["0.6.0"], [MAPPING]],
  [`authentication: { ${WRITTEN_KEYS}, audience: shop }, ${CLOSED}`, ["0.6.0"], [MAPPING]],
  [`authentication: { ${KEYS}, audience: shop }, authorization: { role_mapping: { admin: [a] } }`, ["0.6.0"], [PATHS]],
])("an update with security { %s } from %j names %j", (security, running, keys) => {
  const { federation } = deployable(`${FEDERATION}\nsecurity: { ${security} }`, "my.yaml");
  expect(changedDefaults(federation, { versions: running })).toEqual(keys.map((key) => expect.stringContaining(key)));
});

test("an update names the readmission only if a running service has a promotion", () => {
  const { federation } = deployable(`${FEDERATION}\nsecurity: { ${CLOSED} }`, "my.yaml");
  const named = (promotion: object | null) =>
    changedDefaults(federation, { versions: ["0.6.0"], active: [{ promotion } as ActiveService] });
  expect([named({ type: "agent" }), named(null)]).toEqual([[expect.stringContaining("readmit")], []]);
});

test("an update names the protection of visits only if the file has not asked for it", () => {
  const named = (text: string) =>
    changedDefaults(deployable(`${text}\nsecurity: { ${CLOSED} }`, "my.yaml").federation, { versions: ["0.6.0"] });
  expect(named(FEDERATION.replace("protect_visits: true", ""))).toEqual([expect.stringContaining("last_resorts")]);
  expect(named(FEDERATION)).toEqual([]);
});

test("a file that turns the protection of visits off is refused with the remedy, and no message offers the key", () => {
  const read = (key: string) => () => deployable(FEDERATION.replace("protect_visits: true", key), "my.yaml");
  expect(read("protect_visits: false")).toThrow(/always protected, so remove this key.*last_resorts: false/s);
  expect(read("unheard_of: true")).toThrow(/^(?!.*protect_visits).*retry_budget/s);
});

test.each([
  ["", true, 1],
  ["", false, 0],
  ["require_agent_tokens: true", true, 0],
  ["require_agent_tokens: false", true, 0],
])("an update with { %s } and request_headers (%s) names agents' tokens %i times", (keys, hasRequestHeaders, times) => {
  const { federation } = deployable(`${FEDERATION}\nsecurity: { authorization: { ${keys} } }`, "my.yaml");
  const changes = changedDefaults(federation, { versions: ["0.6.0"], hasRequestHeaders });
  expect(changes.filter((each) => each.includes("--role agent"))).toHaveLength(times);
});

test.each([
  [{}, {}, 1],
  [{}, { cache: true }, 0],
  [{}, { cache: false }, 0],
  [{ delivery: "dns" }, {}, 0],
  [{ service: "other" }, {}, 0],
])("an update with the site %j and the service %j names the cache %i times", (site, service, times) => {
  const { federation } = deployable(`${FEDERATION}\nsecurity: { ${CLOSED} }`, "my.yaml");
  const declaration = { sites: [{ service: "web", paths: [], ...site }], services: [{ name: "web", ...service }] };
  const running = { versions: ["0.6.0"], hasDefaultCache: hasDefaultCache(declaration as never) };
  expect(changedDefaults(federation, running).filter((each) => each.includes("cache: true"))).toHaveLength(times);
});

test.each([
  ["/proxy", true, 1],
  ["/proxy", false, 0],
  ["/api/route", true, 0],
])("an update with an open %s and request_headers (%s) names strangers %i times", (path, hasRequestHeaders, times) => {
  const { federation } = deployable(`${FEDERATION}\nsecurity: { authorization: { open: [${path}] } }`, "my.yaml");
  const changes = changedDefaults(federation, { versions: ["0.6.0"], hasRequestHeaders });
  expect(changes.filter((each) => each.includes("/proxy without a token"))).toHaveLength(times);
});

test.each([
  [0, false, 1],
  [1, false, 1],
  [0.5, false, 0],
  [0.5, true, 1],
])("an update with a share of %d names withheld versions if some may exist", (share, withholds, count) => {
  const routing = `routing: { splits: { web: [{ version: "2", share: ${share} }] } }`;
  const { federation } = deployable(`${FEDERATION}\nsecurity: { ${CLOSED} }\n${routing}`, "my.yaml");
  const named = changedDefaults(federation, { versions: ["0.6.0"], withholds });
  expect(named.filter((change) => change.includes("priority"))).toHaveLength(count);
});

test.each([
  [[], { check: { path: "/up" } }, 1],
  [[], {}, 0],
  [[{ service: "web", paths: [] }], { check: { path: "/up" } }, 0],
])("an update with the sites %j and the service %j names the header of checks %i times", (sites, service, times) => {
  const { federation } = deployable(`${FEDERATION}\nsecurity: { ${CLOSED} }`, "my.yaml");
  const declaration = { sites, services: [{ name: "web", clusters: [{ id: "a" }], ...service }] };
  const running = { versions: ["0.6.0"], hasCheckWithoutSite: hasCheckWithoutSite(declaration as never) };
  expect(changedDefaults(federation, running).filter((each) => each.includes("x-forwarded-proto"))).toHaveLength(times);
});

test.each([
  [200, 0],
  [403, 1],
  [503, 1],
])(
  "if the running services are listed with the status %i, an update warns %i times that it may miss a change",
  async (status, times) => {
    const edge = createServer(({ url }, response) =>
      response.writeHead(url === "/health" ? 200 : status).end(url === "/health" ? '{"version":"0.6.0"}' : "{}"),
    );
    onTestFinished(() => void edge.close());
    await once(edge.listen(0, "127.0.0.1"), "listening");
    const url = `http://127.0.0.1:${(edge.address() as AddressInfo).port}`;
    const { federation } = deployable(FEDERATION, "my.yaml");
    const running = { ...federation, regions: federation.regions.map((region) => ({ ...region, url })) };
    const named = changedDefaults(federation, await deployedNow(running, { previous: null, token: undefined }));
    expect(named.filter((each) => each.includes("has not listed them all"))).toHaveLength(times);
    expect(named.filter((each) => each.includes("without a share"))).toHaveLength(times);
  },
);
