import { devNull, tmpdir } from "node:os";
import { expect, test, vi } from "vitest";
import { onStopSignal } from "../stop-signals.ts";
import { testEdge } from "./edge.test-helper.ts";

vi.mock("../stop-signals.ts");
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
