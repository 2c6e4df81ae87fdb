import { expect, test } from "vitest";
import { requestOf } from "../../../lib/checks/request.ts";
import { homePageFault } from "./home-page.ts";
import { askThroughTunnel } from "./trials.ts";

type Copy = (host: string, path: string) => readonly [status: number, headers?: Record<string, string>];

function faultOf(copy: Copy, host_header?: string, endpoint = "https://a.test"): ReturnType<typeof homePageFault> {
  const page = { service: "web", site: "shop.test", cluster_id: "a", path: "/", stripped: "", headers: { key: "k" } };
  return homePageFault({ ...page, host_header, endpoint }, async (check, onHeaders) => {
    const { host = "a.test", key } = requestOf(check, "").headers;
    expect([key, new URL(check.url).origin]).toEqual([host === "a.test" || host_header ? "k" : undefined, endpoint]);
    const [status, headers] = copy(host, new URL(check.url).pathname);
    onHeaders(new Headers(headers));
    return { kind: "answered", status, latencyMs: 1 };
  });
}

test.each<[RegExp, string | undefined, Copy]>([
  [/refuses the host a.test.*host_header: site/, undefined, (host) => [host === "shop.test" ? 200 : 400]],
  [/refuses the host shop.test.*host_header: endpoint/, "site", (host) => [host === "a.test" ? 200 : 404]],
  [/certificate for shop.test.*host_header: endpoint/, "site", (host) => [host === "a.test" ? 200 : 526]],
  [/certificate.*ca_file/, "site", () => [526]],
  [/loop.*host_header: site/, undefined, () => [301, { location: "https://shop.test/" }]],
  [/loop.*Flexible/, "site", (_, path) => [302, { location: path === "/" ? "/a" : "/" }]],
  [
    /own address.*host_header: site/,
    undefined,
    (host, path) => (path === "/" ? [302, { location: `https://${host}/a` }] : [200]),
  ],
])("the home page shows %s", async (reason, rule, copy) => {
  expect((await faultOf(copy, rule))?.reason).toMatch(reason);
});

test.each<[string, Copy]>([
  ["an API without a home page", () => [404]],
  ["a sign-in elsewhere", () => [302, { location: "https://id.test/" }]],
  ["a redirect that sets a cookie", () => [302, { location: "/", "set-cookie": "a=1" }]],
])("%s is no fault", async (_, copy) => expect(await faultOf(copy, "site")).toBeNull());

test.each(["https://a.shop.example", "http://192.0.2.1"])("the example %s gets no request", async (endpoint) => {
  expect(await faultOf(() => expect.unreachable(), "site", endpoint)).toBeNull();
});

test.each<[RegExp, Copy]>([
  [/refuses the host shop.test.*host_header: endpoint/, (host) => [host === "shop.test" ? 400 : 200]],
  [/loop/, (_, path) => [302, { location: path === "/" ? "/a" : "/" }]],
  [/^nothing$/, () => [200]],
])("the home page behind a tunnel shows %s", async (reason, copy) => {
  const endpoint = "tunnel://endpoint-1";
  const page = { service: "web", site: "shop.test", cluster_id: "a", endpoint, path: "/", stripped: "", headers: {} };
  const fetch = async (url: unknown): Promise<Response> => {
    const { host, pathname } = new URL(String(url));
    const [status, headers = {}] = copy(host, pathname);
    return new Response(null, { status, headers });
  };
  const tunnels = { env: { TUNNELS: { fetch }, MPREG_PEER_KEY: "a key" }, namespace: "shop" };
  expect((await homePageFault(page, askThroughTunnel(tunnels, page)))?.reason ?? "nothing").toMatch(reason);
  expect(await homePageFault(page, askThroughTunnel(null, page))).toBeNull();
});
