import { expect, onTestFinished, test, vi } from "vitest";
import { connect } from "./worker.ts";

const PROBLEM = { "content-type": "application/problem+json" };
const refusal = (code: string, more = {}) =>
  Response.json({ code, detail: "" }, { status: 503, headers: { ...PROBLEM, ...more } });
const errorPage = (status: number, text = "<h1>Error</h1>") => new Response(text, { status });
const redirect = (location: string) => new Response(null, { status: 307, headers: { location } });
const order = (init: RequestInit = {}) =>
  new Request("https://shop.example/orders?n=2", { method: "POST", body: "books", ...init });

/** Two edges, which give these answers and then 200. */
function edgesThat(...answers: (Response | Error)[]) {
  const sent: { url: string; body: string; headers: Record<string, string> }[] = [];
  const fetch = async (url: string, init: RequestInit) => {
    if (url.endsWith("/health")) return new Response();
    const request = new Request(url, init);
    request.signal.throwIfAborted();
    sent.push({ url, body: await request.text(), headers: Object.fromEntries(request.headers) });
    const answer = answers.shift() ?? new Response();
    return answer instanceof Error ? Promise.reject(answer) : answer;
  };
  return { sent, mpreg: connect({ edges: ["http://a", "http://b"], token: "ours", fetch }) };
}

test.each([
  [
    "a refused connection",
    2,
    new Error("fetch failed", { cause: Object.assign(new Error(), { code: "ECONNREFUSED" }) }),
  ],
  ["Cloudflare's 521", 2, new Response(null, { status: 521 })],
  ["wrangler's answer for a Worker that is not running", 2, errorPage(503, 'Worker "mpreg-eu-west" not found.')],
  ["an edge without hubs", 2, refusal("hub_unreachable")],
  ["a lost answer of another region", 1, refusal("region_unreachable")],
  ["an overloaded edge", 2, refusal("overloaded")],
  ["the same text from the service", 1, refusal("overloaded", { "x-mpreg-attempts": "1" })],
  ["Cloudflare's 524", 1, new Response(null, { status: 524 })],
  ["a broken connection", 1, new Error("Network connection lost.")],
])("CLIENT-6: after %s, a visitor's write has been sent %d times", async (_, times, answer) => {
  const { sent, mpreg } = edgesThat(answer);
  await mpreg.fetch("shop", order({ headers: { "idempotency-key": "theirs" } })).catch(String);
  const urls = ["a", "b"].slice(0, times).map((edge) => `http://${edge}/proxy/shop/orders?n=2`);
  expect(sent).toMatchObject(urls.map((url) => ({ url, body: "books" })));
});

test.each([500, 502, 503, 520])("a read goes to the next edge after a gateway's %d", async (status) => {
  const { sent, mpreg } = edgesThat(errorPage(status));
  expect((await mpreg.fetch("shop", "/")).status).toBe(200);
  expect(sent.map(({ url }) => new URL(url).host)).toEqual(["a", "b"]);
});

test.each([500, 502, 503, 520])("after a gateway's %d, only the next write goes to the next edge", async (status) => {
  const { sent, mpreg } = edgesThat(errorPage(status));
  const write = async () => (await mpreg.fetch("shop", "/", { method: "PUT" })).status;
  expect([await write(), await write()]).toEqual([status, 200]);
  expect(sent.map(({ url }) => new URL(url).host)).toEqual(["a", "b"]);
});

test.each([504, 524])("a read that is too slow for a gateway, which answers %d, is not sent again", async (status) => {
  const { sent, mpreg } = edgesThat(errorPage(status));
  expect([(await mpreg.fetch("shop", "/")).status, sent.length]).toEqual([status, 1]);
});

test("a read goes to the next edge if a gateway times out on the first edge's health page too", async () => {
  const fetch = async (url: string) => (url.startsWith("http://a") ? errorPage(504) : new Response("b"));
  expect(await (await connect({ edges: ["http://a", "http://b"], fetch }).fetch("shop", "/")).text()).toBe("b");
});

test.each([
  ["a binding", true, true, ["mpreg"]],
  ["an edge that answers its health page", false, true, ["a"]],
  ["an edge that has stopped", false, false, ["a", "b"]],
])(
  "a read that takes 50 minutes, and is sent through %s, is repeated only if that has failed",
  async (_, isBound, lives, expected) => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const hosts: string[] = [];
    const fetch = (url: string, { signal }: RequestInit) =>
      new Promise<Response>((resolve, reject) => {
        const { host, pathname } = new URL(url);
        if (pathname !== "/health") hosts.push(host);
        signal?.addEventListener("abort", () => reject(signal.reason));
        if (lives || host === "b") setTimeout(() => resolve(new Response()), pathname === "/health" ? 0 : 3_000_000);
      });
    const mpreg = connect(isBound ? { binding: { fetch } } : { edges: ["http://a", "http://b"], fetch });
    const answer = mpreg.fetch("shop", "/export");
    await vi.advanceTimersByTimeAsync(3_200_000);
    expect(hosts).toEqual(expected);
    expect((await answer).status).toBe(200);
  },
);

test("an error of the service, or the lack of a cluster, does not change the edge", async () => {
  const failure = new Response("broken", { status: 502, headers: { "x-mpreg-attempts": "1" } });
  const { sent, mpreg } = edgesThat(failure, refusal("no_eligible_cluster"));
  for (const status of [502, 503, 200]) expect((await mpreg.fetch("shop", "/")).status).toBe(status);
  expect(sent.map(({ url }) => new URL(url).host)).toEqual(["a", "a", "a"]);
});

test.each([{ body: "books" }, { method: "NO METHOD" }])("the invalid options %j are not an outage", async (init) => {
  const { sent, mpreg } = edgesThat();
  await expect(mpreg.fetch("shop", "/", init)).rejects.toThrow(TypeError);
  await mpreg.fetch("shop", "/");
  expect(sent).toMatchObject([{ url: "http://a/proxy/shop/" }]);
});

test("a binding does not get the length of a body that has been replaced", async () => {
  const fetch = async (url: string, init?: RequestInit) =>
    Response.json(new Request(url, init).headers.get("content-length"));
  const response = await connect({ binding: { fetch } }).fetch("shop", order({ headers: { "content-length": "9" } }));
  expect(await response.json()).toBeNull();
});

test("a visitor's upload that breaks off aborts the call, and does not end like a whole one", async () => {
  const fetch = (url: string, { body, signal }: RequestInit) =>
    new Promise((resolve, reject) => {
      if (signal?.aborted) reject(signal.reason);
      signal?.addEventListener("abort", () => reject(signal.reason));
      // Like workerd, this binding takes an error for the end.
      const end = (): void => resolve(new Response(url));
      new Response(body).text().then(end, end);
    });
  const body = new ReadableStream({ pull: (stream) => stream.error(new Error("the visitor has left")) });
  const upload = order({ body, duplex: "half" } as RequestInit);
  await expect(connect({ binding: { fetch } }).fetch("shop", upload)).rejects.toThrow("the visitor has left");
});

const FORGED = {
  "x-mpreg-authorization": "theirs",
  "x-mpreg-client-address": "192.0.2.1",
  "x-mpreg-origin": "https://bank.example",
  "x-mpreg-position": "1,2",
  "x-mpreg-namespace": "internal",
  "X-MPREG-Version": "2",
  cookie: "basket=7",
};

/** Like the headers of a request that a Worker has received. */
class ReceivedHeaders extends Headers {
  override delete = () => {
    throw new TypeError("Can't modify immutable headers.");
  };
}

test.each([
  ["a request", "/orders?n=2", (mpreg) => mpreg.fetch("shop", order({ headers: FORGED }))],
  ["a path and a request", "/v2", (mpreg) => mpreg.fetch("shop", "/v2", order({ headers: FORGED }))],
  [
    "a path and received headers",
    "/v2",
    (mpreg) => mpreg.fetch("shop", "/v2", { method: "POST", body: "books", headers: new ReceivedHeaders(FORGED) }),
  ],
  [
    "a request and received headers",
    "/orders?n=2",
    (mpreg) => mpreg.fetch("shop", order(), { headers: new ReceivedHeaders(FORGED) }),
  ],
] as [string, string, (mpreg: ReturnType<typeof connect>) => Promise<Response>][])(
  "CLIENT-6: with %s, a visitor's x-mpreg-* headers choose nothing",
  async (_, path, forward) => {
    const { sent, mpreg } = edgesThat();
    await forward(mpreg);
    const { "x-mpreg-origin": origin = "https://shop.example", ...headers } = sent[0]?.headers ?? {};
    const steering = Object.entries(headers).filter(([name]) => name.startsWith("x-mpreg-"));
    expect([origin, steering]).toEqual(["https://shop.example", [["x-mpreg-authorization", "Bearer ours"]]]);
    expect(sent).toMatchObject([{ url: `http://a/proxy/shop${path}`, body: "books", headers: { cookie: "basket=7" } }]);
  },
);

test("after a path and a request, the fourth argument has the program's own headers and signal", async () => {
  const { sent, mpreg } = edgesThat();
  await mpreg.fetch("shop", "/v2", order({ headers: FORGED }), { headers: { "x-mpreg-version": "1" } });
  expect(sent).toMatchObject([{ url: "http://a/proxy/shop/v2", body: "books", headers: { "x-mpreg-version": "1" } }]);
  const signal = AbortSignal.abort(new Error("mine"));
  await expect(mpreg.fetch("shop", "/v2", order(), { signal })).rejects.toThrow("mine");
});

test("after a request, another request or another option is refused", async () => {
  const { sent, mpreg } = edgesThat();
  const calls = [
    mpreg.fetch("shop", order(), order({ headers: FORGED })),
    mpreg.fetch("shop", "/v2", order(), order({ headers: FORGED })),
    mpreg.fetch("shop", "/v2", order(), { method: "PUT" } as RequestInit),
  ];
  for (const call of calls) await expect(call).rejects.toThrow("takes only headers and signal");
  expect(sent).toEqual([]);
});

test("a program's own call is recognisable as mpreg.fetch, and says whether it was redirected", async () => {
  const { sent, mpreg } = edgesThat(new Response(), redirect("next"));
  const responses = [await mpreg.fetch("shop", "/"), await mpreg.fetch("shop", "/")];
  expect(responses.map(({ redirected }) => redirected)).toEqual([false, true]);
  expect(sent.map(({ headers }) => headers["x-mpreg-authorization"])).toEqual(Array(3).fill("Bearer ours"));
});

test.each(["http://other.example/", "/api/state/k"])("a redirect to %s gets no credentials", async (location) => {
  const { sent, mpreg } = edgesThat(redirect("next"), redirect(location));
  await mpreg.fetch("shop", "/", { headers: { authorization: "theirs" } });
  expect(sent.map(({ url, headers }) => [url, headers.authorization, headers["x-mpreg-authorization"]])).toEqual([
    ["http://a/proxy/shop/", "theirs", "Bearer ours"],
    ["http://a/proxy/shop/next", "theirs", "Bearer ours"],
    [new URL(location, "http://a").href, undefined, undefined],
  ]);
});

test("a path that leaves the service, and a body that has been read, are refused", async () => {
  const { sent, mpreg } = edgesThat();
  await expect(mpreg.fetch("shop", "/%2e%2e/../api/state/k")).rejects.toThrow("leaves the service");
  const request = order();
  await request.text();
  await expect(mpreg.fetch("shop", request)).rejects.toThrow("request.clone()");
  expect(sent).toEqual([]);
});

test("a program's own PUT is not repeated after Cloudflare's 524", async () => {
  const { sent, mpreg } = edgesThat(new Response(null, { status: 524 }));
  expect([(await mpreg.fetch("shop", "/", { method: "PUT" })).status, sent.length]).toEqual([524, 1]);
});

test.each([
  ["PUT", {}, 1],
  ["DELETE", {}, 1],
  ["PUT", { "idempotency-key": "ours" }, 2],
])("after a broken connection, a program's own %s with %j has been sent %d times", async (method, headers, times) => {
  const { sent, mpreg } = edgesThat(new Error("Network connection lost."));
  await mpreg.fetch("shop", "/", { method, headers }).catch(String);
  expect(sent).toHaveLength(times);
});

test("a forwarded stream times out once it has ended", async () => {
  const body = new ReadableStream({ start: (stream) => void setTimeout(() => stream.close(), 20) });
  const fetch = (_: string, { signal }: RequestInit) =>
    new Promise((_, reject) => signal?.addEventListener("abort", () => reject(signal.reason)));
  await expect(
    connect({ binding: { fetch }, timeoutMs: 1 }).fetch("shop", order({ body, duplex: "half" } as RequestInit)),
  ).rejects.toThrow("no answer in time");
});

test("a missing binding, and Cloudflare's error 1042, name their remedies", async () => {
  expect(() => connect({ binding: undefined as never })).toThrow("wrangler file");
  const { mpreg } = edgesThat(new Response("error code: 1042", { status: 404 }));
  await expect(mpreg.state.get("k")).rejects.toThrow("connect({ binding })");
});

test.each(["józef", "田中", "100%"])("the sticky key %s is sent as UTF-8, and is not encoded twice", async (key) => {
  const { sent, mpreg } = edgesThat();
  const encoded = Buffer.from(key).toString("latin1");
  for (const target of ["/", new Request("https://shop.example/")]) {
    await mpreg.fetch("shop", target, { headers: { "X-Mpreg-Sticky": key, other: "ó" } });
    await mpreg.fetch("shop", target, { headers: new Headers({ "x-mpreg-sticky": encoded, other: "ó" }) });
  }
  expect(sent).toMatchObject(Array(4).fill({ headers: { "x-mpreg-sticky": encoded, other: "ó" } }));
});

test("LAT-14: fetch and route name the visitor's data centre to a binding, unless the Worker is placed elsewhere", async () => {
  const seen: unknown[] = [];
  const fetch = async (_: string, { cf }: RequestInit) => Response.json(seen.push(cf));
  const visitor = (headers = {}) => Object.assign(order({ headers }), { cf: { colo: "SIN" } });
  const mpreg = connect({ binding: { fetch } });
  await mpreg.fetch("shop", visitor());
  await mpreg.route({ service: "shop" }, visitor());
  await mpreg.fetch("shop", visitor({ "cf-placement": "remote-IAD" }));
  await connect({ edges: ["http://a"], fetch }).fetch("shop", visitor());
  expect(seen).toEqual([{ visitorColo: "SIN" }, { visitorColo: "SIN" }, undefined, undefined]);
});

test.each([
  ["", "identity"],
  ["identity", "identity"],
  ["identity;q=1, *;q=0", "identity"],
  ["deflate, zstd", "identity"],
  ["GZIP", "gzip"],
  ["br;q=0.0, gzip ; q=0.5", "gzip"],
  ["gzip, deflate, br, zstd", "br, gzip"],
  [undefined, "br, gzip"],
  [null, "br, gzip"],
])("a visitor who accepts %j before Cloudflare replaces that asks the service for %s", async (theirs, expected) => {
  const { sent, mpreg } = edgesThat();
  const request = new Request("https://shop.example/log.txt", { headers: { "accept-encoding": "br, gzip" } });
  await mpreg.fetch("shop", Object.assign(request, { cf: { clientAcceptEncoding: theirs } }));
  expect(sent[0]?.headers["accept-encoding"]).toBe(expected);
});

test("a binding whose federation is not running says how to run it", async () => {
  const fetch = async () => errorPage(503, 'Worker "mpreg-eu-west" not found. Make sure it is running locally.');
  const mpreg = connect({ binding: { fetch }, attempts: 1 });
  const advice = 'Worker "mpreg-eu-west" not found: run wrangler dev with -c wrangler.mpreg.toml too';
  await expect(mpreg.state.get("k")).rejects.toThrow(advice);
  const response = await mpreg.fetch("shop", new Request("https://shop.test/"));
  expect([response.status, await response.text()]).toEqual([503, advice]);
});

test("a request in place of the service's name, and a binding in place of the options, are named", async () => {
  const { sent, mpreg } = edgesThat();
  await expect(mpreg.fetch(order() as never, "checkout")).rejects.toThrow("first argument");
  expect(sent).toEqual([]);
  const binding = new Proxy({}, { get: () => () => {}, has: () => true });
  expect(() => connect(binding as never)).toThrow("connect({ binding: env.MPREG })");
});
