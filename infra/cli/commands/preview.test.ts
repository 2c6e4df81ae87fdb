import { expect, onTestFinished, test, vi } from "vitest";
import { testEdge } from "./edge.test-helper.ts";

const edge = testEdge();

const CLUSTER = { cluster_id: "web-1", state: "passing", services: [{ name: "web" }] };
const latency = { mean: null, p95: null };
const UNSAFE = {
  ...{ moves: [], filled: [], loads: [], unserved: { before: 0, after: 0 } },
  latency_ms: { before: latency, after: latency },
  warnings: [{ code: "no_cluster_left", message: "web: no healthy cluster would be left" }],
};

async function drain(preview: readonly [number, unknown], ...flags: readonly string[]) {
  const written = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  edge.says = ({ url }) => (url === "/api/simulate" ? preview : url.includes("?") ? [503, {}] : [200, CLUSTER]);
  const { out, error } = await edge.run("clusters", "drain", "web-1", "--json", ...flags);
  const posts = edge.asked.filter(({ method }) => method === "POST").map(({ url }) => url);
  return { json: JSON.parse(out), stderr: written.mock.calls.flat().join(""), posts, error, code: process.exitCode };
}

test.each([
  ["an unsafe drain", [200, UNSAFE], "warning: web: no healthy cluster would be left\n"],
  ["a drain whose preview fails", [500, {}], "note: the effect of this change could not be predicted\n"],
  ["a drain through an older edge", [400, {}], "note: the effect of this change could not be predicted\n"],
] as const)("%s is carried out, and adds only a line on standard error", async (_, preview, stderr) => {
  const posts = ["/api/simulate", "/api/clusters/web-1/drain"];
  expect(await drain(preview)).toEqual({ json: CLUSTER, stderr, posts, error: null, code: undefined });
});

test("a promotion of a mistyped cluster prints only the refusal", async () => {
  const written = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  edge.says = ({ url }) =>
    url === "/api/simulate" ? [422, { code: "id_unknown" }] : [404, { code: "cluster_unknown", detail: "No web-3." }];
  const { error } = await edge.run("services", "promote", "web", "web-3");
  expect([String(error), written.mock.calls]).toEqual([expect.stringContaining("No web-3."), []]);
});

test("a promotion that loses a service is refused under MPREG_CONFIRM=1, but an overload is only reported", async () => {
  vi.stubEnv("MPREG_CONFIRM", "1");
  onTestFinished(() => void vi.unstubAllEnvs());
  vi.spyOn(process.stderr, "write").mockReturnValue(true);
  for (const code of ["still_active", "overloaded"]) {
    const active = { service: "web", cluster_id: "web-2", change: null };
    edge.says = ({ url }) => [200, url === "/api/simulate" ? { warnings: [{ code, message: code }] } : active];
    const { error } = await edge.run("services", "promote", "web", "web-2");
    expect(error?.body).toEqual(code === "overloaded" ? undefined : expect.objectContaining({ losses: [code] }));
  }
  expect(edge.asked.filter(({ url }) => url.endsWith("/promote"))).toHaveLength(1);
});

test("a dry run only simulates", async () => {
  const json = { dry_run: true, ...UNSAFE };
  expect(await drain([200, UNSAFE], "--dry-run")).toMatchObject({ json, stderr: "", posts: ["/api/simulate"] });
});
