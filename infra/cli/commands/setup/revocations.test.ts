import { UnsecuredJWT } from "jose";
import { expect, test, vi } from "vitest";
import { testEdge } from "../edge.test-helper.ts";
import { runGuarded } from "../guarded.test-helper.ts";

const edge = testEdge();

const REVOKED_AT = "2001-01-01T00:00:00.000Z";

test.each([
  ["no longer than the edge's answer", {}, ""],
  ["until edges stop routing, whatever its own clock shows", { may_route_until: "2001-01-01T00:00:00.900Z" }, "1 s"],
])("token revoke waits %s", async (_, more, wait) => {
  edge.says = () => [201, { clusters: [], token_id: "1", revoked_at: REVOKED_AT, ...more }];
  const { out, messages } = await runGuarded(edge, "token", "revoke", "1");
  expect(messages).toBe(wait && `the revocation reaches every edge within ${wait}\n`);
  expect(out).toContain("All hubs and edges enforce this now");
});

test("token unrevoke waits until every edge accepts the token again", async () => {
  edge.says = () => [200, { spread_ms: 1 }];
  const { messages } = await runGuarded(edge, "token", "unrevoke", "--subject", "ada");
  expect(messages).toBe("the change reaches every edge within 1 s\n");
});

const tokenOf = (sub: string, iat = 1_000): string => `${new UnsecuredJWT({ sub, iat, jti: "j" }).encode()}c2ln`;

test.each([
  ["admin-1", "the token with which you run this command would be revoked too"],
  ["grace", "every token that you have issued without --subject"],
  ["binding:shop", "every Worker with the binding binding:shop would lose"],
  ["web-1", "the agent of the cluster web-1"],
  ["ada", ""],
])("token revoke --subject is guarded if it reaches beyond one person's tokens: %s", async (subject, loss) => {
  vi.stubEnv("USER", "grace");
  edge.says = ({ method, url }) =>
    method === "POST" || url === "/api/clusters/web-1" ? [200, { subject, ttl_ms: 30_000 }] : [404, {}];
  const run = await runGuarded(edge, "token", "revoke", "--subject", subject, "--token", tokenOf("admin-1"));
  expect(run).toMatchObject({ hasWritten: loss === "", messages: loss && expect.stringContaining(loss) });
});

test.each([
  [tokenOf("ada"), "stays revoked because its subject is ada"],
  ["j", "stays revoked if its subject is ada"],
  [tokenOf("ada", 3_000), ""],
  [tokenOf("grace"), ""],
])("token unrevoke warns if the token's subject is still revoked: %#", async (token, warning) => {
  edge.says = () => [200, { revocations: [{ subject: "ada", revoked_at: new Date(2_000_000).toISOString() }] }];
  const { messages } = await runGuarded(edge, "token", "unrevoke", token);
  expect(messages).toEqual(warning && expect.stringContaining(warning));
});

test.each([
  ["alice", "use --subject alice"],
  ["alice2@shop.example", "use --subject alice2@shop.example"],
  ["641f338d-3586-4c19-abbb-c02cae0ccefb", ""],
])("token revoke is refused if it gets a name instead of a token's id: %s", async (id, warning) => {
  edge.says = () => [201, { clusters: [], token_id: id }];
  const run = await runGuarded(edge, "token", "revoke", id);
  expect(run).toMatchObject({ hasWritten: !warning, messages: warning && expect.stringContaining(warning) });
});

test.each([
  [[], false],
  [[{ cluster_id: "web-2", window: null, rests_on_check: false }], true],
])("token revoke is guarded for the agent of a service's last copy: %#", async (clusters, hasWritten) => {
  const own = { cluster_id: "web-1", namespace: "shop", state: "passing", ttl_ms: 30_000, services: [{ name: "web" }] };
  edge.says = ({ url }) => [200, url === "/api/clusters/web-1" ? own : { replacements: [{ filter: "", clusters }] }];
  const token = `${new UnsecuredJWT({ jti: "j", clusters: ["web-1"] }).encode()}c2ln`;
  const run = await runGuarded(edge, "token", "revoke", token);
  expect(run).toMatchObject({ hasWritten, messages: hasWritten ? "" : expect.stringContaining("agent of web-1") });
});

test.each([
  ["alcie", "run mpreg token revoke --subject alice"],
  ["Alice", "run mpreg token revoke --subject alice"],
  ["alice", ""],
  ["bob", ""],
])("token revoke --subject %s names a similar subject of the audit log", async (subject, warning) => {
  edge.says = ({ url }) => [200, url.includes("audit") ? { entries: [{ subject: "alice" }] } : { subject }];
  const run = await runGuarded(edge, "token", "revoke", "--subject", subject);
  expect(run).toMatchObject({ hasWritten: true, messages: warning && expect.stringContaining(warning) });
});

test.each([
  [30_000, false],
  [null, true],
])("token revoke with only an id is guarded if an agent may use that token: %s", async (ttl_ms, hasWritten) => {
  edge.says = () => [200, { clusters: [{ cluster_id: "web-1", state: "passing", ttl_ms }], next_cursor: null }];
  const run = await runGuarded(edge, "token", "revoke", "641f338d-3586-4c19-abbb-c02cae0ccefb");
  expect(run).toMatchObject({ hasWritten, messages: hasWritten ? "" : expect.stringContaining("agent of web-1") });
});
