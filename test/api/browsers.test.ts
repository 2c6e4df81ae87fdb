/** CORS and security headers. */
import { beforeAll, expect, test } from "vitest";
import {
  MAX_HEADER_BYTES,
  MAX_QUERY_PARAMETERS,
  MAX_URL_BYTES,
} from "../../workers/edge/filters/http/request-limits.ts";
import { ALL_OPEN, type Edge, startEdge } from "./edge-in-process.ts";

const APP = "https://app.example.com";
const STRANGER = "https://elsewhere.example";

let plain: Edge;
let open: Edge;

beforeAll(async () => {
  plain = await startEdge();
  open = await startEdge(undefined, `{ ${ALL_OPEN}, cors: { allowed_origins: ["${APP}"], allow_credentials: true } }`);
});

const preflight = (edge: Edge, origin: string, method: string, headers: string): Promise<Response> =>
  edge.send("/api/state/a", {
    method: "OPTIONS",
    headers: { origin, "access-control-request-method": method, "access-control-request-headers": headers },
  });

test("a page of another origin may call the API only if the configuration lists that origin", async () => {
  for (const [edge, origin] of [
    [plain, APP],
    [open, STRANGER],
  ] as const) {
    const answers = [
      await preflight(edge, origin, "PUT", "authorization"),
      await edge.send("/health", { headers: { origin } }),
    ];
    for (const { headers } of answers) expect(headers.get("access-control-allow-origin")).toBeNull();
  }
});

test("cross-origin writes are rejected even when authentication is off", async () => {
  const off = await startEdge(undefined, `{ authentication: { method: none }, cors: { allowed_origins: ["${APP}"] } }`);
  const undrain = async (origin?: string) =>
    (await off.send("/admin/undrain", { method: "POST", ...(origin && { headers: { origin } }) })).status;
  expect([await undrain(STRANGER), await undrain("null")]).toEqual([403, 403]);
  expect([await undrain(), await undrain(APP), await undrain("http://127.0.0.1:8080")]).toEqual([200, 200, 200]);
});

test("a page of a named origin may use every method, a token, Idempotency-Key and If-Match", async () => {
  for (const method of ["GET", "POST", "PUT", "DELETE"]) {
    const { status, headers } = await preflight(open, APP, method, "authorization, idempotency-key, if-match");
    expect(status).toBe(204);
    expect(headers.get("access-control-allow-origin")).toBe(APP);
    expect(headers.get("access-control-allow-methods")).toContain(method);
    expect(headers.get("access-control-allow-headers")).toBe("authorization,idempotency-key,if-match");
    expect(headers.get("access-control-allow-credentials")).toBe("true");
  }
});

test("if /proxy needs a token, the edge answers the preflights of named origins, and no other request without one", async () => {
  const closed = await startEdge(undefined, `{ authorization: { open: [] }, cors: { allowed_origins: ["${APP}"] } }`);
  const asking = { "access-control-request-method": "PUT", "access-control-request-headers": "authorization" };
  const send = (edge: Edge, headers: Record<string, string>) =>
    edge.send("/proxy/shop/a", { method: "OPTIONS", headers });
  const { status, headers } = await send(closed, { origin: APP, ...asking });
  expect([status, headers.get("access-control-allow-origin"), headers.get("access-control-allow-headers")]).toEqual([
    204,
    APP,
    "authorization",
  ]);
  expect((await send(closed, { origin: STRANGER, ...asking })).status).toBe(401);
  expect((await send(closed, { origin: APP })).status).toBe(401);
  // An open proxy leaves the answer to the service, which does not exist here.
  expect((await send(open, { origin: APP, ...asking })).status).toBe(404);
});

test("CORS exposes the request id, ETag and MPREG headers, also on errors", async () => {
  for (const path of ["/health", "/api/clusters", "/nowhere"]) {
    const { headers } = await open.send(path, { headers: { origin: APP } });
    expect(headers.get("access-control-allow-origin")).toBe(APP);
    const exposed = headers.get("access-control-expose-headers")?.split(",");
    expect(exposed).toEqual(expect.arrayContaining(["x-request-id", "etag", "x-mpreg-hub", "retry-after"]));
  }
});

test("responses carry CSP, X-Frame-Options, nosniff and no-store", async () => {
  for (const path of ["/health", "/api/clusters", "/nowhere", "/openapi.json"]) {
    const { headers } = await plain.send(path, { role: "admin" });
    expect(Object.fromEntries(headers)).toMatchObject({
      "content-security-policy": "default-src 'none'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
      "x-content-type-options": "nosniff",
      "x-frame-options": "DENY",
      "referrer-policy": "no-referrer",
      "cache-control": "no-store",
    });
    // HSTS is not sent over plain HTTP.
    expect(headers.has("strict-transport-security")).toBe(false);
  }
});

test("oversized URLs, queries and headers are rejected with an explanation", async () => {
  const parameters = Array.from({ length: MAX_QUERY_PARAMETERS + 1 }, (_, i) => `p${i}=1`).join("&");
  const refused = [
    [await plain.send(`/health?${"x".repeat(MAX_URL_BYTES)}`), 414, "uri_too_long"],
    [await plain.send(`/health?${parameters}`), 400, "too_many_parameters"],
    [await plain.send("/health", { headers: { "x-much": "y".repeat(MAX_HEADER_BYTES) } }), 431, "headers_too_large"],
  ] as const;
  for (const [answer, status, code] of refused) {
    expect(answer.status).toBe(status);
    expect(answer.headers.get("content-type")).toBe("application/problem+json");
    expect(await answer.json()).toMatchObject({ status, code, limit: expect.any(Number) });
  }
});
