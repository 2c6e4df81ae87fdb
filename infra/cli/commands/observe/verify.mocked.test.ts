import { createServer } from "node:http";
import { devNull, tmpdir } from "node:os";
import { expect, onTestFinished, test, vi } from "vitest";
import { listen } from "../../../base/runtime/listen.ts";
import { onStopSignal } from "../../stop-signals.ts";
import { testEdge } from "../edge.test-helper.ts";

vi.mock("../../stop-signals.ts");
const edge = testEdge();

test("the advice for a rejected token names the role admin", async () => {
  edge.says = () => [401, { status: 401, code: "unauthenticated", detail: "the token has expired" }];
  const { error } = await edge.run("verify", "--report", devNull);
  expect(error?.message).toMatch(/has expired\n.*--role admin/);
});

test("an unwritable report is refused before any request", async () => {
  await expect(edge.run("verify", "--report", tmpdir())).rejects.toThrow("is a directory");
  expect(edge.asked).toEqual([]);
});

test("Ctrl-C skips the remaining checks and exits with 1", async () => {
  vi.mocked(onStopSignal).mockImplementationOnce((stop) => stop("SIGINT"));
  edge.says = () => [200, { federation: "one", role: "admin", hubs: [] }];
  const { out } = await edge.run("verify", "--report", devNull);
  expect(out).toMatch(/links: skipped.*cleanup: ok.*the run was interrupted/s);
  expect(out).not.toContain("failed");
  expect(process.exitCode).toBe(1);
});

test.each([
  ["only one end wants", [], "links: ok"],
  ["both ends want", ["a"], "a: no link"],
  ["leads to a hub that does not answer", null, "a: no link"],
])("for an absent link that %s (%j), the result is %s", async (_, neighboursOfB, result) => {
  const status = (neighbours: string[]) => ({ groups: { r: { neighbours } }, links: [], checks: {} });
  edge.says = ({ url }) => {
    if (url === "/hubs/a/api/status") return [200, status(["b"])];
    if (url === "/hubs/b/api/status") return neighboursOfB ? [200, status(neighboursOfB)] : [503, {}];
    if (url === "/admin/diagnostics/hubs") return [200, { hubs: ["a", "b"] }];
    return [200, { role: "admin", hubs: [{ hub_id: "a" }, { hub_id: "b" }] }];
  };
  const { out } = await edge.run("verify", "--only", "links", "--wait", "0", "--report", devNull);
  expect(out).toContain(result);
});

/** The default token is one letter, which would be redacted from every URL. */
const ROUTING = ["--only", "routing", "--token", "secret"];

/** The URL of an edge that drops its first `failures` connections, and then answers like an empty federation. */
async function edgeAfter(failures: number): Promise<string> {
  let requests = 0;
  const server = createServer((request, response) => {
    if (requests++ < failures) request.socket.destroy();
    else response.end(JSON.stringify({ federation: "one", role: "admin", hubs: [] }));
  });
  onTestFinished(() => void server.close());
  return `http://127.0.0.1:${await listen(server, 0)}`;
}

test("a dead edge is a failure with advice, and the checks run through an edge that answers", async () => {
  const dead = await edgeAfter(Number.POSITIVE_INFINITY);
  const live = await edgeAfter(0);
  const { out } = await edge.run("verify", dead, live, ...ROUTING, "--wait", "0", "--json", "--report", devNull);
  expect(JSON.parse(out)).toMatchObject({
    passed: false,
    edges: [dead, live],
    checks: [
      {
        check: "edges",
        findings: [
          { status: "failed", found: expect.stringContaining(dead), advice: expect.stringContaining("Check the URL") },
        ],
      },
      { check: "routing", findings: [{ status: "ok", found: expect.stringContaining(live) }] },
      { check: "cleanup", status: "ok" },
    ],
  });
  expect(process.exitCode).toBe(1);
});

test("an edge that answers within the wait takes part in the checks", async () => {
  const late = await edgeAfter(1);
  const live = await edgeAfter(0);
  const { out } = await edge.run("verify", late, live, ...ROUTING, "--report", devNull);
  expect(out).toContain(`${late}: routed`);
  expect(out).toContain("one passed");
});

test("if no edge works, the error names each one", async () => {
  const urls = [await edgeAfter(1), await edgeAfter(1)];
  const { error } = await edge.run("verify", ...urls, "--report", devNull);
  for (const url of urls) expect(error?.message).toContain(`${url} does not answer`);
});

test("a full catalog is not blamed on the cluster's page", async () => {
  const full = { status: 507, code: "capacity_exhausted", detail: "The catalog is full." };
  edge.says = ({ method }) => (method === "POST" ? [507, full] : [200, { role: "admin", hubs: [{ hub_id: "a" }] }]);
  const { out } = await edge.run(
    "verify",
    "--only",
    "cluster",
    "--token",
    "secret",
    "--wait",
    "0",
    "--report",
    devNull,
  );
  expect(out).toMatch(/The catalog is full.*Make room/s);
});
