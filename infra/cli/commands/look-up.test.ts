import { describe, expect, test } from "vitest";
import { testEdge } from "./edge.test-helper.ts";
import { runGuarded } from "./guarded.test-helper.ts";

const edge = testEdge();

const UNKNOWN = "could not be looked up";
const CLUSTER = { cluster_id: "web-1", namespace: "default", state: "passing", services: [{ name: "web" }] };
const OTHER = { cluster_id: "web-2", hub_id: "b", window: null, rests_on_check: true, state_age_ms: 0 };

describe.each([403, 503])("if a look-up gets %i", (status) => {
  test.each([
    "state put limits 5",
    "state delete limits",
    "proposals create limits 5",
    "register --id web-2 --service web --place Dublin --endpoint http://127.0.0.1:1",
    "clusters drain web-1",
    "clusters remove web-1",
    "services promote web web-1",
    "canary clear web",
    "dns pause",
    "dns resume",
    "hubs remove a",
    "config set limits.max_clusters 5",
    "config set consensus.threshold 0.9",
    "token revoke --subject ada",
    "token revoke 641f338d-3586",
  ])("%s changes nothing", async (line) => {
    edge.says = ({ url }) =>
      url === "/api/clusters/web-1" ? [200, CLUSTER] : [status, { status, code: "refused", detail: "Not now." }];
    const refused = await runGuarded(edge, ...line.split(" "));
    expect(refused).toMatchObject({ hasWritten: false, messages: expect.stringContaining(UNKNOWN) });
    expect(refused.messages).toContain("add --yes");
    expect((await runGuarded(edge, ...line.split(" "), "--yes")).messages).not.toContain("add --yes");
  });
});

test("a look-up that is never answered stops the command", async () => {
  edge.says = ({ method }) => (method === "GET" ? undefined : [200, {}]);
  const { hasWritten, messages } = await runGuarded(edge, "state", "put", "limits", "5");
  expect([hasWritten, messages]).toEqual([false, expect.stringContaining(UNKNOWN)]);
});

test.each([
  "state put limits 5 --if-absent",
  'state put hits {"type":"counter","op":"increment"} --consistency eventual',
])("%s replaces nothing, so it needs no look-up", async (line) => {
  edge.says = () => [503, { status: 503 }];
  expect((await runGuarded(edge, ...line.split(" "))).hasWritten).toBe(true);
});

test("an invalid token is reported as such", async () => {
  edge.says = () => [401, { status: 401, code: "unauthorized", detail: "The token has expired." }];
  const { messages } = await runGuarded(edge, "state", "put", "limits", "5");
  expect(messages).toMatch(/^401 unauthorized: The token has expired\./);
});

test.each([
  ["its hub reports its checks", 200, true, true],
  ["its hub does not report its checks", 503, true, false],
  ["it is on a page that was not read, at a hub that lists no replacements", 200, false, false],
])("the last other copy counts only if it is known to be healthy: %s", async (_, status, isListed, hasWritten) => {
  edge.says = ({ url }) => {
    if (url === "/api/simulate") return [200, { warnings: [] }];
    if (url.includes("/traffic/use")) return [status, { views: [] }];
    const page = isListed
      ? { replacements: [{ filter: "", clusters: [OTHER] }] }
      : { clusters: [], next_cursor: "more" };
    return [200, url.startsWith("/api/clusters?") ? page : CLUSTER];
  };
  expect(await runGuarded(edge, "clusters", "remove", "web-1")).toMatchObject({ hasWritten });
});
