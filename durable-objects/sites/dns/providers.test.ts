/** The interoperability tests run RFC 2136 against Knot. */
import { createHmac } from "node:crypto";
import { afterEach, expect, test, vi } from "vitest";
import type { DnsSettings } from "../../../hub-core/services/declaration/declaration.ts";
import { typeOf } from "../../../hub-core/services/declaration/dns-values.ts";
import type { DnsChange, DnsOutcome, DnsRecord } from "../../../hub-core/sites/dns/calls.ts";
import { callDns, type DnsAccess } from "./index.ts";

const host = "www.shop.test";
const KEY = "a secret of 24 bytes or more";
const CLOUDFLARE = { provider: "cloudflare", token: "hunter2", ttl_ms: 60_000 } as const;
const WEBHOOK = {
  provider: "webhook",
  url: "https://hook.example/hunter2",
  secret: btoa(KEY),
  ttl_ms: 60_000,
} as const;
const RFC2136 = {
  provider: "rfc2136",
  server: "ns.test",
  zone: "shop.test",
  key_name: "k",
  secret: btoa(KEY),
  ttl_ms: 60_000,
} as const;

const connect = vi.fn<DnsAccess["connect"]>();
afterEach(() => {
  vi.unstubAllGlobals();
  connect.mockReset();
});

function call(settings: DnsSettings, parts?: Partial<DnsChange>, timeoutMs = 60_000): Promise<DnsOutcome> {
  const change = parts ? { keep: [], remove: [], add: [], reason: "why", ...parts } : null;
  const env = { CLOUDFLARE_API_BASE_URL: "http://127.0.0.1" };
  return callDns(
    { settings, host, change, timeoutMs },
    { env, connect, reach: { mayBePrivate: false, mayBeBare: true } },
  );
}

const record = (value: string, attributes = {}): DnsRecord => ({ type: typeOf(value), value, ttl: 60, attributes });
const failure = (words: string): object => ({ kind: "failed", detail: expect.stringContaining(words) });

/** Lists one record on each page, ignores the filter, and collects the batches. */
function zoneWith(...listed: readonly object[]): unknown[] {
  const batches: unknown[] = [];
  vi.stubGlobal("fetch", async (url: string, { body }: RequestInit) => {
    const { pathname, searchParams: query } = new URL(url);
    const ok = (result: unknown, total_pages = 1): Response =>
      Response.json({ success: true, result, result_info: { total_pages } });
    if (pathname === "/zones") return ok(query.get("name") === "shop.test" ? [{ id: "z" }] : []);
    if (!body) return ok(listed.slice(Number(query.get("page")) - 1).slice(0, 1), listed.length);
    batches.push(JSON.parse(String(body)));
    return ok({ posts: [{ id: "new" }] });
  });
  return batches;
}

test("Cloudflare: all pages are read, and only the host's addresses count", async () => {
  const a = { name: host, type: "A", content: "192.0.2.1", ttl: 1 };
  zoneWith(a, { ...a, type: "TXT" }, { ...a, name: `old.${host}` }, { ...a, content: "192.0.2.2", proxied: true });
  expect(await call(CLOUDFLARE)).toMatchObject({
    records: [
      { value: "192.0.2.1", ttl: 300 },
      { value: "192.0.2.2", ttl: 60 },
    ],
  });
});

test("Cloudflare: an address is replaced in place, and a new record inherits the attributes", async () => {
  const batches = zoneWith();
  const attributes = { proxied: true, comment: "shop", tags: ["a:b"], settings: { ipv4_only: true } };
  await call(CLOUDFLARE, {
    remove: [record("192.0.2.1", { id: "1", ...attributes })],
    add: [record("192.0.2.2"), record("192.0.2.3")],
  });
  const common = { name: host, type: "A", ttl: 1, proxied: true };
  expect(batches).toEqual([
    {
      deletes: [],
      patches: [{ ...common, id: "1", content: "192.0.2.2" }],
      posts: [{ ...common, ...attributes, content: "192.0.2.3" }],
    },
  ]);
});

test("Cloudflare: a name stays proxied when its only proxied record goes, or when a wildcard has served it", async () => {
  const batches = zoneWith({ name: "*.shop.test", type: "A", content: "192.0.2.1", ttl: 1, proxied: true });
  await call(CLOUDFLARE, {
    remove: [record("192.0.2.1", { id: "1", proxied: true })],
    keep: [record("192.0.2.2", { id: "2" })],
  });
  await call(CLOUDFLARE, { add: [record("192.0.2.2")] });
  expect(batches).toMatchObject([
    { deletes: [{ id: "1" }], patches: [{ id: "2", proxied: true }] },
    { deletes: [], patches: [], posts: [{ name: host, proxied: true }] },
  ]);
});

test("Cloudflare: the last address goes only after one of the other family exists", async () => {
  const batches = zoneWith();
  await call(CLOUDFLARE, { remove: [record("192.0.2.1", { id: "1" })], add: [record("2001:db8::1")] });
  expect(batches).toEqual([
    { posts: [{ name: host, type: "AAAA", content: "2001:db8::1", ttl: 60, proxied: false }] },
    { deletes: [{ id: "1" }], patches: [{ id: "new" }], posts: [] },
  ]);
});

test.each([
  ["active", "A", { records: [{ value: `/zones/${host}/dns_records` }] }],
  ["pending", "A", { records: [{ value: "/zones/shop.test/dns_records" }] }],
  ["pending", "NS", failure(`delegates ${host}`)],
])(
  "Cloudflare: a host is read where resolvers ask, if its own zone is %s and it has %s",
  async (status, type, outcome) => {
    vi.stubGlobal("fetch", async (url: string) => {
      const { pathname, searchParams } = new URL(url);
      const name = searchParams.get("name");
      const zone = { id: name, name, status: name === host ? status : "active" };
      return Response.json({ success: true, result: [name ? zone : { name: host, type, content: pathname }] });
    });
    expect(await call({ ...CLOUDFLARE, token: status + type, zone: "shop.test" })).toMatchObject(outcome);
  },
);

test.each([CLOUDFLARE, WEBHOOK])("$provider: 429 sets a wait, and no failure reveals a secret", async (settings) => {
  const body = { success: false, errors: [{ code: 10_000, message: "bad hunter2" }] };
  const fetch = vi.fn().mockRejectedValue(new Error("hunter2"));
  for (const init of [{ status: 429, headers: { "retry-after": "7" } }, { status: 429 }, { status: 403 }])
    fetch.mockResolvedValueOnce(Response.json(body, init));
  vi.stubGlobal("fetch", fetch);
  for (const retryAfterMs of [7_000, 300_000, undefined, undefined])
    expect(await call(settings)).toEqual({
      kind: "failed",
      detail: expect.not.stringContaining("hunter2"),
      retryAfterMs,
    });
});

test("a webhook gets the whole set with a signature", async () => {
  const fetch = vi.fn().mockResolvedValue(new Response());
  vi.stubGlobal("fetch", fetch);
  await call(WEBHOOK, { keep: [record("192.0.2.1")], remove: [record("192.0.2.2")], add: [record("192.0.2.3")] });
  const { headers, body } = fetch.mock.lastCall?.[1] ?? {};
  const records = ["192.0.2.1", "192.0.2.3"].map((value) => ({ type: "A", value, ttl: 60 }));
  expect(JSON.parse(body)).toMatchObject({ type: "dns.set", data: { host, records, reason: "why" } });
  const mac = createHmac("sha256", KEY).update(`${headers["webhook-id"]}.${headers["webhook-timestamp"]}.${body}`);
  expect(headers["webhook-signature"]).toBe(`v1,${mac.digest("base64")}`);
});

test("a webhook need not list records, but a wrong list is a failure", async () => {
  const read = (text: string): Promise<DnsOutcome> => {
    vi.stubGlobal("fetch", async () => new Response(text));
    return call(WEBHOOK);
  };
  const records = Array.from({ length: 32 }, (_, i) => ({ type: "AAAA", value: `2001:db8::${i + 1}` }));
  expect(await read(JSON.stringify({ records }))).toMatchObject({ records });
  expect(await read("ok")).toEqual({ kind: "read", records: null });
  expect(await read('{"records": ["192.0.2.1"]}')).toEqual(failure("invalid list"));
});

/** It returns each message byte by byte. */
function echo(opened: Promise<void> = Promise.resolve()): Socket {
  const transform = (bytes: Uint8Array, out: TransformStreamDefaultController): void => {
    for (const byte of bytes) out.enqueue(Uint8Array.of(byte));
  };
  const { readable, writable } = new TransformStream({ transform }, {}, { highWaterMark: 1 });
  return { readable, writable, opened, closed: opened, close: async () => undefined } as unknown as Socket;
}

test.each([
  ["ns.test", "ns.test:53"],
  ["::1", "[::1]:53"],
  ["[::1]:53", "[::1]:53"],
])("RFC 2136: %s is an address, and a wrong signature is no success", async (server, address) => {
  connect.mockReturnValue(echo());
  expect(await call({ ...RFC2136, server }, { add: [record("192.0.2.1")] })).toEqual(failure("did not sign"));
  expect(connect.mock.calls).toEqual([[address]]);
});

test("RFC 2136: a CNAME is deleted without naming its target, whose case PowerDNS would compare", async () => {
  const socket = echo();
  const [readable, copy] = socket.readable.tee();
  connect.mockReturnValue({ ...socket, readable });
  await call({ ...RFC2136, zone: host }, { remove: [record("old.shop.test")], add: [record("192.0.2.1")] });
  const reader = copy.getReader();
  let sent = "";
  while (!sent.includes("hmac")) sent += String.fromCharCode(...(await reader.read()).value);
  expect(sent).toContain("test\0\0\x05\0\xff\0\0\0\0\0\0");
  expect(sent).not.toContain("old");
});

test("RFC 2136: another private port is not contacted, and a silent server is a time-out", async () => {
  expect(await call({ ...RFC2136, server: "127.0.0.1:5353" }, {})).toEqual(failure("private_endpoints"));
  expect(connect).not.toHaveBeenCalled();
  connect.mockReturnValue(echo(new Promise(() => undefined)));
  expect(await call(RFC2136, {}, 20)).toEqual(failure("did not respond"));
});

test("Cloudflare: a general error is explained by its cause", async () => {
  const errors = [{ code: 1004, message: "DNS Validation Error", error_chain: [{ code: 9300, message: "many tags" }] }];
  vi.stubGlobal("fetch", async () => Response.json({ success: false, errors }, { status: 400 }));
  expect(await call(CLOUDFLARE)).toEqual(failure("many tags (9300)"));
});

test.each<DnsSettings>([
  { provider: "cloudflare", token: "t", ttl_ms: 60_000 },
  { provider: "webhook", url: "https://dns.test/", secret: "k".repeat(32), ttl_ms: 60_000 },
  { provider: "rfc2136", server: "ns.test", zone: "shop.test", key_name: "k", secret: btoa(KEY), ttl_ms: 60_000 },
])("a local federation does not call $provider, and says so", async (settings) => {
  const fetch = vi.fn();
  vi.stubGlobal("fetch", fetch);
  const access = { env: {}, connect, reach: { mayBePrivate: true, mayBeBare: true, calls: "loopback" } } as const;
  for (const change of [null, { keep: [], remove: [], add: [], reason: "why" }])
    expect(await callDns({ settings, host, change, timeoutMs: 60_000 }, access)).toMatchObject(failure("not called"));
  expect([fetch.mock.calls, connect.mock.calls]).toEqual([[], []]);
});
