import { expect, test, vi } from "vitest";
import { answered, refused } from "../../../../hub-core/base/problem.ts";
import { edgeWorld } from "../../dispatch/edge-world.test-helper.ts";
import { HubSync } from "../../replica/index.ts";

const world = edgeWorld();
const PATH = "/api/flags/shop/closed";

test.each([
  ["valid", 200],
  ["unnamed", 200],
  ["revoked", 401],
  ["named", 401],
  ["unknown", 503],
] as const)("while no hub answers, a token that is %s gets %d for the copy of a flag", async (verdict, status) => {
  const held = { json: "1234567890123456789", needsHub: false, heardAt: 0 };
  vi.spyOn(HubSync.prototype, "checkedFlag").mockResolvedValue({ held, verdict });
  world.says = () => "silent";
  const response = await world.sendAndWait(PATH);
  const hasValue = /"value":1234567890123456789,"data_age_ms":[1-9]/.test(await response.text());
  expect([response.status, hasValue]).toEqual([status, status === 200]);
});

test("if hubs send no flags and those of this region fail, another region gets an ordinary stale read", async () => {
  world.says = (hub, { kind }) => {
    if (!hub.endsWith("-eu")) return "dead";
    return kind === "state-get" ? answered({ value: true, version: 3 }) : refused(404, "key_unknown", "");
  };
  const flag = await (await world.sendAndWait(PATH)).json();
  expect(flag).toEqual({ key: "shop/closed", exists: true, value: true, version: 3, data_age_ms: null });
  const urls = vi.mocked(fetch).mock.calls.map(([url]) => url);
  expect(urls).toContain("https://eu-west.example/hubs/regional-eu/api/state/shop%2Fclosed?consistency=stale");
});

test("ROUTE-110: the refusal of a flag that no hub has sent asks for no early retry", async () => {
  world.says = () => "silent";
  const { status, headers } = await world.sendAndWait(PATH);
  expect([status, headers.get("retry-after")]).toEqual([503, "15"]);
});
