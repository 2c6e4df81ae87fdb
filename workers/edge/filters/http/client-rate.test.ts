import { expect, test } from "vitest";
import { HeaderCopy } from "../../../../lib/http/request-head.ts";
import { clientOf, clientRefusal, networkOf } from "./client-rate.ts";

const from = (address: string | null, method = "GET", path = "/api/route") => ({
  method,
  url: `https://edge.example${path}`,
  headers: new HeaderCopy(new Map(address === null ? [] : [["cf-connecting-ip", address]])),
});

test("without the rate limit binding, each isolate counts per client", async () => {
  const limits = { maxRequestsPerClient: 20 };
  const answers = [];
  for (let i = 0; i < 30; i++) answers.push(await clientRefusal(from("192.0.2.1"), limits, undefined, 0));
  expect(answers.filter((refusal) => refusal === null)).toHaveLength(20);
  expect(answers.at(-1)).toMatchObject({
    status: 429,
    code: "rate_limited",
    extra: { limit: 20, counted_by: "isolate", frees_at: "1970-01-01T00:00:00.500Z" },
  });
  expect(await clientRefusal(from("192.0.2.2"), limits, undefined, 0)).toBeNull();
  expect(await clientRefusal(from("192.0.2.1"), limits, undefined, 500)).toBeNull();
});

test("the rate limit binding is used if present", async () => {
  const asked: string[] = [];
  const counter = { limit: async ({ key }: { key: string }) => ({ success: asked.push(key) < 2 }) };
  const limits = { maxRequestsPerClient: 1 };
  expect(await clientRefusal(from("2001:db8::1"), limits, counter, 0)).toBeNull();
  const refusal = await clientRefusal(from("2001:db8:0:0:ffff::2"), limits, counter, 0);
  expect(refusal?.extra).toMatchObject({ counted_by: "location" });
  expect(new Set(asked)).toEqual(new Set(["2001:db8:0:0"]));
});

test("clients that cannot be told apart are not limited", async () => {
  const limits = { maxRequestsPerClient: 1 };
  for (let i = 0; i < 5; i++) expect(await clientRefusal(from(null), limits, undefined, 0)).toBeNull();
});

test("Workers of other zones share an address, and are told apart by their zone", () => {
  const ofZone = (zone?: string) =>
    clientOf(new Headers({ "cf-connecting-ip": "2a06:98c0:3600::103", ...(zone && { "cf-worker": zone }) }));
  expect(ofZone("shop.example")).toBe("worker shop.example");
  expect(ofZone()).toBe("2a06:98c0:3600:0");
  expect(clientOf(new Headers({ "cf-connecting-ip": "192.0.2.1", "cf-worker": "shop.example" }))).toBe("192.0.2.1");
});

test.each([
  ["192.0.2.1", "192.0.2.1"],
  ["2001:DB8:1:2:3:4:5:6", "2001:db8:1:2"],
  ["2001:db8::", "2001:db8:0:0"],
  ["2001:0db8:0001:0002::9", "2001:db8:1:2"],
  ["::ffff:192.0.2.1", "192.0.2.1"],
  ["::1", "0:0:0:0"],
  ["fe80::1:2:3:4", "fe80:0:0:0"],
])("the network of %s is %s", (address, network) => {
  expect(networkOf(address)).toBe(network);
});

test("LOAD-7: a client that has used up its rate can still send heartbeats and renewals, at the same rate again", async () => {
  const limits = { maxRequestsPerClient: 2 };
  const passes = async (method?: string, path?: string) =>
    (await clientRefusal(from("192.0.2.1", method, path), limits, undefined, 0)) === null;
  expect([await passes(), await passes(), await passes(), await passes("GET", "/health")]).toEqual([
    true,
    true,
    false,
    false,
  ]);
  const beat = () => passes("POST", "/api/clusters/a/heartbeat");
  expect([await beat(), await passes("PUT", "/api/leases/l"), await beat()]).toEqual([true, true, false]);
});
