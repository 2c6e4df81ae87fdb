/** The requests of visitors, and the answers of the copies. */
import { createHash } from "node:crypto";
import type { OutgoingHttpHeaders, ServerResponse } from "node:http";
import { PassThrough } from "node:stream";
import { brotliCompressSync, constants, createGzip, gunzipSync, gzipSync } from "node:zlib";
import type { Kind, Lab, Received } from "./lab.ts";
import { type Asked, ECHOED_FRAME } from "./visitor.ts";

export const KINDS = {
  plain: { copies: ["a"] },
  // These two have few exchanges, because an isolate samples only twenty requests of a service in a burst.
  bodies: { copies: ["a"] },
  others: { copies: ["a"] },
  based: { copies: ["a"], base: "/base?own=1" },
  cookie: { copies: ["a"], rules: { affinity: "cookie" } },
  secret: { copies: ["a"], rules: { request_headers: { "x-secret": "s3cret" }, public: true } },
  closed: { copies: ["a"], rules: { request_headers: { "x-secret": "s3cret" } } },
  limited: { copies: ["a"], rules: { timeout_ms: 200, max_request_bytes: 1_024 } },
  failing: { copies: ["a"] },
  loop: { copies: ["a"] },
  empty: { copies: [] },
  dead: { copies: ["refusing"] },
  halfdead: { copies: ["refusing", "b"] },
  reads: { copies: ["a", "b"] },
  writes: { copies: ["a", "b"] },
  signed: { copies: ["a", "b"] },
  resets: { copies: ["a", "b"] },
  twins: { copies: ["a", "b"], areEqual: true, rules: { affinity: "cookie", drain_time_ms: 60_000 } },
} satisfies Record<string, Kind>;

export interface Exchange extends Asked {
  readonly kind?: keyof typeof KINDS;
  readonly scheme?: "http";
  readonly path?: string;
  readonly answer?: Lab["answer"];
  /** The status that the site gives. Without it, all ways could agree on a failure of the test's own. */
  readonly status?: number;
  /** The body that must arrive on every way, whether or not the request is sampled. */
  readonly arrives?: Buffer;
  /** Replaces `arrives` on the way `http`. */
  readonly arrivesOverHttp?: Buffer;
  readonly decode?: (body: Buffer) => Buffer;
}

type Exchanges = Record<string, Exchange>;

const BROWSER = { accept: "text/html,application/xhtml+xml,*/*;q=0.8" };
/** These bytes do not compress. */
const noise = (bytes: number): Buffer => createHash("shake256", { outputLength: bytes }).update("noise").digest();
const TEXT = Buffer.from(noise(20_000).toString("hex"));

function answering(status: number, headers: OutgoingHttpHeaders = {}, body: string | Buffer = ""): Exchange {
  return { status, answer: (response) => response.writeHead(status, headers).end(body) };
}

function each<T>(values: readonly T[], made: (value: T) => [string, Exchange]): Exchanges {
  return Object.fromEntries(values.map(made));
}

function named(title: string, exchanges: Exchanges): Exchanges {
  return each(Object.entries(exchanges), ([name, exchange]) => [`${title} ${name}`, exchange]);
}

const METHODS: Exchanges = {
  ...each(["GET", "HEAD", "OPTIONS", "TRACE", "DELETE", "POST", "PUT"], (method) => [method, { method }]),
  ...each(["POST", "PUT", "PATCH", "DELETE", "OPTIONS", "PROPFIND", "REPORT", "MKCOL", "PURGE"], (method) => [
    `${method} with a body`,
    { method, body: "<order/>", headers: { "content-type": "text/xml" } },
  ]),
  "GET with a body": { body: "{}", status: 400 },
  "GET with a chunked body": { body: ["{", "}"], status: 400 },
  "GET with an empty chunked body": { body: [] },
  "GET with a length of 0": { body: "" },
  preflight: {
    method: "OPTIONS",
    headers: { origin: "https://app.example", "access-control-request-method": "PUT" },
    ...answering(204, { "access-control-allow-origin": "https://app.example", vary: "origin" }),
  },
  "TRACE to a service with secrets": { method: "TRACE", kind: "secret", status: 405 },
};

const PATHS = each(
  [
    ...["/a%2Fb%2fc", "/%zz%", "/%C3%BC%FC", "/a%20b+c", "/a%00b", "/a%252Fb", "/a;b=1,c", "/a|b[c]", "/~a/@b:c"],
    ...["//other.example/a", "/a//b/", "/a/./b/../c", "/../../api/status", "/%2e%2e/a", "/a\\b", "/.well-known/a"],
    ...["/proxy/other/a", "/hubs/local-eu/health", "/api/clusters", "/health", `/${"long/".repeat(800)}`],
    ...["/?", "/a?b=1&b=2&&c", "/a?b=%zz+%2B", "/a?b='c'", "/a?b[]=1&c={d}|e", "/a??b/../c", "/a?token=1"],
  ],
  (path) => [path.slice(0, 40), { path }],
);

const SPOOFED = [
  ...["x-forwarded-for", "x-forwarded-host", "x-forwarded-proto", "x-forwarded-port", "x-forwarded-prefix"],
  ...["x-real-ip", "x-client-ip", "true-client-ip", "forwarded", "x-original-url", "x-rewrite-url", "x-host"],
  ...["x-mpreg-namespace", "x-mpreg-origin", "x-mpreg-client-address", "x-mpreg-epoch", "x-mpreg-authorization"],
];
const forged = (names: string[]): Exchange => ({ headers: Object.fromEntries(names.map((it) => [it, "10.0.0.1"])) });

const HEADERS: Exchanges = {
  "that are forged": forged(SPOOFED),
  "that are forged in capitals": forged(SPOOFED.map((name) => name.toUpperCase())),
  "that are forged with underscores": forged([...SPOOFED, "cf-connecting-ip"].map((it) => it.replaceAll("-", "_"))),
  "of Cloudflare": forged(["cf-ray", "cf-ipcountry", "cf-visitor", "CF-Access-Jwt-Assertion", "cf-access-client-id"]),
  "of other proxies": { headers: { via: "1.1 cache", "cdn-loop": "cloudflare; loops=1", "max-forwards": "2" } },
  "of one hop": {
    headers: { connection: "close, x-private", "x-private": "1", te: "trailers", "proxy-authorization": "Basic YQ==" },
  },
  "with odd names and values": {
    headers: { X_Under: "1", "x.dot": "1", "x-empty": "", "x-twice": ["1", "2"], "x-long": "v".repeat(12_000) },
  },
  "in UTF-8": { headers: { "x-name": Buffer.from("Zoë 😀").toString("latin1") } },
  "in Latin-1": { headers: { "x-name": "Zoë", cookie: "name=Zoë" } },
  "of a browser": {
    headers: { ...BROWSER, "accept-encoding": "gzip, br", "sec-fetch-mode": "navigate", origin: "https://a.example" },
  },
  "for caches": { headers: { "if-none-match": 'W/"1"', "cache-control": "no-cache", pragma: "no-cache" } },
  "for tracing": { headers: { traceparent: `00-${"1".repeat(32)}-${"2".repeat(16)}-01`, tracestate: "a=1" } },
  "with an invalid request id": { headers: { "x-request-id": "<not valid>" } },
  "with a password": { headers: { authorization: "Basic YTpi" } },
  "with a token": { headers: { authorization: "Bearer a.b.c", "x-api-key": "key", "idempotency-key": "1" } },
  "with cookies": { headers: { cookie: `a=1;b="2 3"; session=${"s".repeat(3_000)}` } },
  "with our cookies": { headers: { cookie: "a=1; __Host-mpreg-0123abcd=x; mpreg-pass=y; mpreg-other=z" } },
  "with a forged secret": { kind: "secret", headers: { "x-secret": "forged", x_secret: "forged" } },
  "of a service that is not public": { kind: "closed" },
  "over http": { scheme: "http" },
  "to an endpoint with a path": { kind: "based", path: "/a?b=1" },
};

const UPLOADS: Exchanges = {
  "of nothing": { method: "POST", body: "" },
  "of nothing in chunks": { method: "POST", body: [] },
  "that is compressed": { method: "POST", body: gzipSync(TEXT), headers: { "content-encoding": "gzip" } },
  "that expects 100": { method: "PUT", body: "order", headers: { expect: "100-continue" } },
  ...each([100, 200_000, 1_100_000], (bytes) => [`of ${bytes} bytes`, { method: "PUT", body: noise(bytes) }]),
  ...each([100, 200_000, 1_100_000], (bytes) => [
    `of ${bytes} bytes in chunks`,
    { method: "PUT", body: [noise(bytes / 2), noise(bytes / 2)] },
  ]),
  "of a form in chunks": { method: "POST", body: ["a=1", "&b=2"], headers: { "content-type": "multipart/form-data" } },
  "beyond the declared limit": { kind: "limited", method: "POST", body: noise(2_000), headers: BROWSER, status: 413 },
};

const ANSWERS: Exchanges = {
  ...each([201, 202, 205, 299, 300, 400, 401, 403, 404, 410, 418, 429, 451, 499], (status) => [
    `${status}`,
    answering(status, { "retry-after": "1" }, status === 205 ? "" : "text"),
  ]),
  ...each([500, 501, 502, 503, 504, 599], (status) => [
    `${status}`,
    { ...answering(status, { "content-type": "text/html" }, "<p>Ours"), kind: "failing", headers: BROWSER },
  ]),
  "with a reason of its own": { answer: (response) => response.writeHead(200, "Fine").end() },
  "with a problem of its own": {
    ...answering(503, { "content-type": "application/problem+json" }, '{"code":"overloaded","detail":"","page":""}'),
    kind: "failing",
  },
  "with two challenges": answering(401, { "www-authenticate": ["Negotiate", 'Basic realm="a"'] }),
  "with headers for the origin": answering(200, {
    "strict-transport-security": "max-age=1",
    "clear-site-data": '"cache"',
    "service-worker-allowed": "/",
    "content-security-policy": "default-src 'self'",
    "access-control-allow-origin": "*",
    "alt-svc": 'h3=":8443"',
  }),
  "with headers for caches": answering(200, { "cache-control": "max-age=60", vary: "accept", etag: 'W/"1"', age: "2" }),
  "with odd headers": answering(200, { X_Under: "1", "x-empty": "", "x-name": "Zoë", "server-timing": "db;dur=1" }),
  "with a request id of its own": answering(200, { "x-request-id": "theirs" }),
  "with headers of one hop": answering(200, { connection: "x-private", "x-private": "1" }),
  "with cookies": answering(200, {
    "set-cookie": ["a=1; Expires=Wed, 01 Jan 2031 00:00:00 GMT", "__Host-b=2; Path=/; Secure", "c=Zoë; Path=/c"],
  }),
  "with a cookie for the domain": answering(200, { "set-cookie": "a=1; Domain=shop.example" }),
  "with a cookie for the endpoint's host": answering(200, { "set-cookie": "a=1; Domain=localhost" }),
  "with a cookie for the endpoint's path": { ...answering(200, { "set-cookie": "a=1; Path=/base/a" }), kind: "based" },
  "with affinity": { kind: "cookie" },
  "with affinity over http": { kind: "cookie", scheme: "http" },
  "with affinity, for any cache": { ...answering(200, { "cache-control": "max-age=60" }), kind: "cookie" },
};

/** `OWN` stands for the endpoint's host and port, `PORT` for that port, and `SHOWN` for the visitor's host. */
function redirecting(location: string, status = 302, header = "location"): Exchange {
  const answer = (response: ServerResponse, { request: { headers, socket } }: Received): unknown => {
    const names = { OWN: headers.host, PORT: socket.localPort, SHOWN: headers["x-forwarded-host"] };
    const filled = location.replace(/OWN|PORT|SHOWN/g, (name) => String(names[name as keyof typeof names]));
    return response.writeHead(status, { [header]: filled }).end();
  };
  return { path: "/cart?step=2", status, answer };
}

const LOCATIONS = [
  ...[
    "/login",
    "login",
    "../a?b#c",
    "?step=3",
    "/a%2Fb%zz",
    "/café",
    "mailto:a@shop.example",
    "app://open",
    "http://[",
  ],
  ...["http://OWN", "http://OWN?a", "http://OWN/a/../b c?d='e'#f", "//OWN/a", "http://OWN//other.example"],
  ...["https://OWN/cart?step=2", "https://OWN/login", "HTTPS://LOCALHOST:PORT/cart?step=2", "http://OWN/café"],
  ...["http://SHOWN/login", "http://SHOWN/cart?step=2", "https://SHOWN/cart?step=2", "//SHOWN/a", "https://SHOWN:80/a"],
  ...["http://SHOWN:PORT/a", "https://SHOWN:PORT/cart?step=2", "https://SHOWN:8443/a", "https://SHOWN/proxy/other/"],
  ...["https://other.example/?to=http://OWN/a", "http://localhost:1/a", "http://SHOWN.other.example/"],
];

const REDIRECTS: Exchanges = {
  ...each(LOCATIONS, (location) => [`to ${location}`, redirecting(location)]),
  ...each(LOCATIONS.slice(9, 25), (to) => [`over http to ${to}`, { ...redirecting(to), scheme: "http" }]),
  ...each([200, 201, 202, 301, 303, 307, 308], (status) => [
    `with ${status} after a POST`,
    { ...redirecting("http://OWN/a", status), method: "POST", body: "order" },
  ]),
  ...each(
    ["http://OWN/base/a", "http://OWN/base", "/basement", "/base/a", "http://SHOWN/base/a", "http://OWN/a"],
    (to) => [`from an endpoint with a path to ${to}`, { ...redirecting(to), kind: "based" }],
  ),
};

const LINKS: Exchanges = {
  "to the next page": redirecting(
    '<https://OWN/a?page=2>; rel="next", <https://other.example/>; rel=help',
    200,
    "link",
  ),
  "to a token": redirecting('Bearer realm="https://OWN/v2/token",service="registry"', 401, "www-authenticate"),
  "to the content": redirecting("http://OWN/a", 200, "content-location"),
  "for a refresh": redirecting("0; URL=http://OWN/a", 200, "refresh"),
  "in a digest's realm": redirecting('Digest realm="http://OWN/", nonce="1"', 401, "www-authenticate"),
  "to another port": redirecting("<http://localhost:1/a>; rel=next, </a>; rel=preload", 200, "link"),
  "beside Latin-1": redirecting('<http://OWN/a>; title="café"', 200, "link"),
};

function body(bytes: Buffer, headers: OutgoingHttpHeaders, hasLength: boolean, status = 200): Exchange {
  const answer = (response: ServerResponse): void => {
    response.writeHead(status, { ...headers, ...(hasLength && { "content-length": bytes.length }) });
    response.write(bytes.subarray(0, 10));
    response.end(bytes.subarray(10));
  };
  return { kind: "bodies", headers: { "accept-encoding": "gzip, br" }, status, answer, arrives: bytes };
}

/** The stream ends only after the visitor has got its first event. */
function eventStream(isCompressed: boolean): Exchange {
  // The runtime compresses an event stream again when a Worker makes a new response from it.
  const decode = (bytes: Buffer): Buffer =>
    isCompressed ? gunzipSync(bytes, { finishFlush: constants.Z_SYNC_FLUSH }) : bytes;
  let end = (): unknown => undefined;
  return {
    kind: "others",
    headers: { "accept-encoding": "gzip" },
    arrives: Buffer.from("data: 1\n\ndata: 2\n\n"),
    decode,
    onBytes: (bytes) => String(decode(bytes)) === "data: 1\n\n" && end(),
    answer(response) {
      response.writeHead(200, { "content-type": "text/event-stream", ...(isCompressed && GZIP) });
      const events = isCompressed ? createGzip({ flush: constants.Z_SYNC_FLUSH }) : new PassThrough();
      end = () => events.writableEnded || events.end("data: 2\n\n");
      events.pipe(response);
      events.write("data: 1\n\n");
    },
  };
}

const GZIP = { "content-encoding": "gzip" };
const NOTHING = Buffer.alloc(0);
const BODIES: Exchanges = {
  ...Object.assign(
    {},
    ...[true, false].map((hasLength) =>
      named(hasLength ? "with a length" : "without a length", {
        "and plain": body(TEXT, {}, hasLength),
        "in gzip": body(gzipSync(TEXT), GZIP, hasLength),
        "in br": { ...body(brotliCompressSync(TEXT), { "content-encoding": "br" }, hasLength), arrivesOverHttp: TEXT },
        "in 2 MB of gzip": body(gzipSync(noise(2_200_000), { level: 1 }), GZIP, hasLength),
      }),
    ),
  ),
  "in an unknown coding": body(TEXT, { "content-encoding": "zstd" }, true),
  "of HEAD": { ...body(gzipSync(TEXT), GZIP, true), method: "HEAD", arrives: NOTHING },
  "of 204": body(NOTHING, {}, false, 204),
  "of 304": { ...answering(304, { ...GZIP, etag: '"1"', "content-length": 9 }), kind: "bodies", arrives: NOTHING },
  "of a range": {
    ...body(TEXT.subarray(10, 110), { "content-range": `bytes 10-109/${TEXT.length}` }, true, 206),
    headers: { range: "bytes=10-109" },
  },
  "of a range of gzip": body(
    gzipSync(TEXT).subarray(10, 110),
    { ...GZIP, "content-range": "bytes 10-109/*" },
    true,
    206,
  ),
  // The platform decodes a coding that the Worker's request has not accepted.
  "in gzip that nobody has asked for": {
    ...body(gzipSync(TEXT), GZIP, true),
    kind: "others",
    headers: {},
    arrives: TEXT,
  },
  ...each([302, 404, 500], (status) => [
    `of ${status} in gzip`,
    { ...body(gzipSync(TEXT), GZIP, status === 404, status), kind: "others" },
  ]),
  "of a redirect to café": { ...body(TEXT, { location: "../café" }, true, 302), kind: "others", path: "/a/b" },
  "of an event stream": eventStream(false),
  "of an event stream in gzip": eventStream(true),
  "of a WebSocket": {
    kind: "bodies",
    status: 101,
    headers: {
      connection: "Upgrade",
      upgrade: "websocket",
      "sec-websocket-version": "13",
      "sec-websocket-key": "dGhlIHNhbXBsZSBub25jZQ==",
      "sec-websocket-protocol": "chat",
    },
    arrives: ECHOED_FRAME,
  },
};

const reset = (response: ServerResponse): unknown => response.socket?.resetAndDestroy();
/** The copy `b` works. */
function atFirst(fail: (response: ServerResponse) => unknown): Lab["answer"] {
  return (response, { copy }) => (copy === "a" ? fail(response) : response.end("b"));
}
const unavailable = atFirst((response) => response.writeHead(503).end("a"));
const WRITE = { method: "POST", body: "order" };

const FAULTS: Exchanges = {
  "no cluster": { kind: "empty", status: 503 },
  "no cluster for HEAD": { kind: "empty", method: "HEAD", status: 503 },
  "no listener": { kind: "dead", status: 503 },
  "a reset read": { kind: "failing", answer: reset, status: 503 },
  "a reset write": { kind: "failing", ...WRITE, answer: reset, status: 502 },
  "no HTTP": { kind: "failing", ...WRITE, answer: ({ socket }) => socket?.end("hello\r\n\r\n"), status: 502 },
  "an invalid status": { kind: "failing", answer: (response) => response.writeHead(799).end(), status: 502 },
  "Cloudflare's 521": { ...answering(521, {}, "Web server is down"), kind: "failing", status: 503 },
  "Cloudflare's 520 after a write": { ...answering(520), kind: "failing", ...WRITE, status: 502 },
  "Cloudflare's 524": { ...answering(524), kind: "failing", status: 504 },
};

/** The copy breaks off once the visitor has bytes. An earlier break may end the visitor's connection before the head. */
function brokenBody(): Exchange {
  let breakOff = (): unknown => undefined;
  return {
    kind: "failing",
    onBytes: () => breakOff(),
    answer(response) {
      breakOff = () => response.destroy();
      response.writeHead(200, { "content-length": 9 }).write("half");
    },
  };
}

const FAILOVER: Exchanges = {
  "from a refused connection": { kind: "halfdead" },
  "from 503": { kind: "reads", answer: unavailable },
  "of a write from 503": { kind: "writes", ...WRITE, answer: unavailable, status: 503 },
  "of a write from a reset": { kind: "writes", ...WRITE, headers: BROWSER, answer: atFirst(reset), status: 502 },
  "with a session from 503": { kind: "signed", headers: { cookie: "session=1" }, answer: unavailable, status: 503 },
  "with only our cookie from 503": { kind: "signed", headers: { cookie: "mpreg-0123abcd=1" }, answer: unavailable },
  "from a reset": { kind: "resets", answer: atFirst(reset) },
  "of a read to the only copy": {
    kind: "failing",
    answer: (response, { attempt }) => (attempt === 1 ? response.socket?.end("hello\r\n\r\n") : response.end()),
  },
  "after the declared timeout": {
    kind: "limited",
    headers: BROWSER,
    status: 504,
    answer: (response) => setTimeout(() => response.end(), 400),
  },
  "within a body": brokenBody(),
};

export const EXCHANGES: Exchanges = {
  ...named("method", METHODS),
  ...named("path", PATHS),
  ...named("headers", HEADERS),
  ...named("upload", UPLOADS),
  ...named("answer", ANSWERS),
  ...named("redirect", REDIRECTS),
  ...named("link", LINKS),
  ...named("body", BODIES),
  ...named("program meets", FAULTS),
  ...named(
    "browser meets",
    each(Object.entries(FAULTS), ([name, fault]) => [name, { ...fault, headers: BROWSER }]),
  ),
  ...named("failover", FAILOVER),
};
