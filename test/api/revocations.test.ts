/** Revoking single tokens or whole subjects, and undoing it. */
import { beforeEach, expect, onTestFinished, test, vi } from "vitest";
import { revocationPageSchema, revocationSchema } from "../../workers/edge/handlers/admin/revocations.ts";
import { type Edge, signed, startEdge } from "./edge-in-process.ts";

let edge: Edge;
beforeEach(async () => {
  edge = await startEdge(Date.now());
});

const seconds = (ms: number): number => Math.floor(ms / 1_000);
const tokenOf = (sub: string, jti: string, iat = seconds(Date.now()) - 60) =>
  signed({ sub, jti, iat, exp: iat + 3_000, roles: ["admin"] });

async function call(method: string, path: string, token: string | null, body?: object) {
  const headers: Record<string, string> = token === null ? {} : { authorization: `Bearer ${token}` };
  const response = await edge.send(path, { method, headers, ...(body && { body: JSON.stringify(body) }) });
  const text = await response.text();
  const value = text.startsWith("{") ? (JSON.parse(text) as Record<string, unknown>) : null;
  return { status: response.status, code: value?.code, challenge: response.headers.get("www-authenticate"), value };
}

const revoke = async (body: object) => call("POST", "/admin/revocations", await tokenOf("root", "r"), body);

test("a revoked token is 401 on every protected route, and open routes still work", async () => {
  const stolen = await tokenOf("ada", "t1");
  const other = await tokenOf("ada", "t2");
  const headers = { authorization: `Bearer ${other}` };
  // From here on this edge has the catalog at hand.
  expect((await edge.send("/api/watch?kinds=clusters", { headers })).status).toBe(200);
  const revoked = await revoke({ token_id: "t1", reason: "laptop lost" });
  expect(revoked).toMatchObject({ status: 201, value: { token_id: "t1", reason: "laptop lost" } });
  expect(revocationSchema.safeParse(revoked.value).error?.issues ?? []).toEqual([]);
  for (const [method, path] of [
    ["GET", "/api/status"],
    ["GET", "/metrics"],
    ["GET", "/api/state/k"],
    ["PUT", "/api/state/k"],
    ["GET", "/api/watch?kinds=state&since=0"],
    ["GET", "/api/watch?kinds=clusters&since=0"],
    ["GET", "/sd/prometheus?kind=edge"],
    ["POST", "/admin/backup"],
    ["POST", "/admin/drain"],
  ] as const) {
    const refused = await call(
      method,
      path,
      stolen,
      method === "PUT" ? {} : path === "/admin/backup" ? { groups: [] } : undefined,
    );
    expect(refused, path).toMatchObject({ status: 401, code: "token_revoked" });
    expect(refused.challenge).toContain('error="invalid_token"');
  }
  const hub = [{ hub_id: "h", tier: "global", region: "r", coordinates: { latitude: 0, longitude: 0 }, parent: null }];
  const introduced = hub.map((each) => ({ ...each, address: "https://h.example" }));
  expect(await call("POST", "/admin/introduce", stolen, introduced)).toMatchObject({ code: "token_revoked" });
  expect((await call("GET", "/api/status", other)).status).toBe(200);
  expect((await call("GET", "/health", stolen)).status).not.toBe(401);
});

test("revoking a subject affects its existing tokens but not later ones", async () => {
  const before = await tokenOf("ada", "t1");
  expect(await revoke({ subject: "ada" })).toMatchObject({ status: 201, value: { subject: "ada" } });
  expect(await call("GET", "/api/status", before)).toMatchObject({ status: 401, code: "token_revoked" });
  expect((await call("GET", "/api/status", await tokenOf("ada", "t2", seconds(Date.now()) + 1))).status).toBe(200);
  expect((await call("GET", "/api/status", await tokenOf("bob", "t3"))).status).toBe(200);
});

test("an open catalog watch ends when its subject is revoked, even for the second time", async () => {
  await revoke({ subject: "ada", issued_before_at: new Date(Date.now() - 600_000).toISOString() });
  const headers = { authorization: `Bearer ${await tokenOf("ada", "t1")}` };
  const reader = (await edge.send("/api/watch?kinds=hubs", { headers })).body?.getReader();
  const next = async (): Promise<string> => new TextDecoder().decode((await reader?.read())?.value);
  await next();
  await edge.send("/admin/drain", { method: "POST", role: "admin" });
  expect(await next()).toContain("event: hubs");
  await revoke({ subject: "ada" });
  await edge.send("/admin/undrain", { method: "POST", role: "admin" });
  expect(await next()).toContain("token_revoked");
});

test("a retry with the same Idempotency-Key gets the first answer, and another revocation with that key is refused", async () => {
  onTestFinished(() => void vi.useRealTimers());
  const send = (subject: string): Promise<Response> => {
    const headers = { "idempotency-key": "once" };
    return edge.send("/admin/revocations", {
      method: "POST",
      role: "admin",
      headers,
      body: JSON.stringify({ subject }),
    });
  };
  const first = await (await send("ada")).json();
  vi.setSystemTime(Date.now() + 5_000);
  expect(await (await send("ada")).json()).toEqual(first);
  expect((await send("bob")).status).toBe(422);
});

test.each([[["ada ", "ada"]], [["ada "]]])("DECIDE-10: undoing ada removes the spellings %j", async (spellings) => {
  const root = await tokenOf("root", "r");
  const ada = await tokenOf("ada", "a");
  for (const subject of [...spellings, "Ada"]) await revoke({ subject });
  expect((await call("GET", "/api/status", ada)).status).toBe(401);
  expect((await call("DELETE", "/admin/revocations/subjects/ada", root)).status).toBe(204);
  expect((await call("GET", "/api/status", ada)).status).toBe(200);
  expect((await call("GET", "/admin/revocations", root)).value).toMatchObject({ revocations: [{ subject: "Ada" }] });
});

test("revocations are paginated and can be undone by name", async () => {
  const root = await tokenOf("root", "r");
  for (const id of ["a", "b/c", "d e"]) await revoke({ token_id: id });
  expect((await revoke({ token_id: "a" })).status).toBe(200);
  const page = await call("GET", "/admin/revocations?limit=2", root);
  const { revocations, next_cursor } = revocationPageSchema.parse(page.value);
  expect(revocations.map(({ token_id }) => token_id)).toEqual(["a", "b/c"]);
  const rest = await call("GET", `/admin/revocations?cursor=${encodeURIComponent(next_cursor ?? "")}`, root);
  expect(rest.value).toMatchObject({ revocations: [{ token_id: "d e" }], next_cursor: null });
  expect((await call("DELETE", "/admin/revocations/tokens/b%2Fc", root)).status).toBe(204);
  expect(await call("DELETE", "/admin/revocations/tokens/b%2Fc", root)).toMatchObject({
    status: 404,
    code: "revocation_unknown",
  });
  expect((await call("GET", "/api/status", await tokenOf("ada", "b/c"))).status).toBe(200);
});

test.each([
  [{}, "token_id"],
  [{ token_id: "a", subject: "b" }, "token_id"],
  [{ token_id: "a", issued_before_at: "2026-01-01T00:00:00Z" }, "issued_before_at"],
  [{ token_id: "a", expires_at: "2020-01-01T00:00:00Z" }, "expires_at"],
])("%j is refused at %s", async (body, path) => {
  const refused = await revoke(body);
  expect(refused).toMatchObject({ status: 400, value: { errors: [{ path }] } });
});
